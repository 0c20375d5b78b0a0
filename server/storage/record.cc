#include "server/storage/record.h"

#include <fmt/format.h>

#include <utility>

#include "common/hash.h"

namespace kvd::storage {
namespace {

constexpr uint8_t kEntryFormat = 1;
// The format of values that expire, and of applied records that have a time.
constexpr uint8_t kFormatWithTime = 2;
// The format of applied records that count transactions. They have a time too, which may be 0.
constexpr uint8_t kFormatWithTransactions = 3;
// The format of applied records that name their reign. They may count transactions too.
constexpr uint8_t kFormatWithReign = 4;
// The format of applied records that count parts. It encloses one of the others.
constexpr uint8_t kFormatWithParts = 5;
// The kinds of values.
constexpr uint8_t kPlainBytes = 0;
constexpr uint8_t kBytesWithParts = 1;
constexpr size_t kChecksumBytes = 4;
constexpr size_t kLeastBytes = 2 + kChecksumBytes;

Status NewerKind(uint8_t found, uint8_t known) {
  return MakeStatus(StatusCode::kFailedPrecondition,
                    fmt::format("is for kind {}, this kvd knows up to kind {}; start the newer kvd "
                                "that wrote it",
                                found, known));
}

std::string EntryName(GroupId group, Index index) {
  return fmt::format("log entry {} of group {}", index, group.value);
}

std::string GroupRecordName(std::string_view record, GroupId group) {
  return fmt::format("{} of group {}", record, group.value);
}

std::string ValueName(PartitionId partition, std::string_view key) {
  return fmt::format("value in partition {} under a key of {} (hash {:016x})", partition.value,
                     FormatBytes(key.size()), Hash64(key));
}

std::string AppliedName(PartitionId partition) {
  return fmt::format("applied record of partition {}", partition.value);
}

}  // namespace

ByteWriter BeginRecord(RecordKind kind, uint8_t format) {
  ByteWriter record;
  record.U8(format).U8(static_cast<uint8_t>(kind));
  return record;
}

std::string Seal(ByteWriter record) {
  record.U32(Checksum32(record.bytes()));
  return record.Take();
}

StatusOr<ByteReader> Unseal(RecordKind kind, std::string_view bytes, uint8_t newest) {
  if (bytes.size() < kLeastBytes)
    return MalformedRecord(fmt::format("{} bytes long", bytes.size()));
  const std::string_view body = bytes.substr(0, bytes.size() - kChecksumBytes);
  const uint32_t expected = *ByteReader(bytes.substr(body.size())).U32();
  if (const uint32_t found = Checksum32(body); found != expected) {
    return MalformedRecord(fmt::format("checksum {:08x} instead of {:08x}", found, expected));
  }
  ByteReader fields(body);
  const uint8_t format = *fields.U8();
  if (format > newest) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("written in format {}, this kvd reads up to format {}; start the "
                                  "newer kvd that wrote it",
                                  format, newest));
  }
  if (format == 0) return MalformedRecord("format 0");
  if (const uint8_t found = *fields.U8(); found != static_cast<uint8_t>(kind)) {
    return MalformedRecord(fmt::format("record of kind 0x{:02x} instead of 0x{:02x}", found,
                                       static_cast<uint8_t>(kind)));
  }
  return fields;
}

Status MalformedRecord(std::string_view why) {
  return MakeStatus(StatusCode::kDataLoss, fmt::format("damaged ({})", why));
}

size_t EntryRecordBytes(const LogEntry& entry) {
  return kLeastBytes + sizeof(Index) + sizeof(Term) + 1 + entry.payload.size();
}

void WriteEntry(const LogEntry& entry, ByteWriter& out) {
  const size_t begin = out.bytes().size();
  out.Integers(kEntryFormat, static_cast<uint8_t>(RecordKind::kEntry), entry.index, entry.term,
               static_cast<uint8_t>(entry.kind));
  out.Raw(entry.payload);
  out.U32(Checksum32(std::string_view(out.bytes()).substr(begin)));
}

std::string EncodeEntry(const LogEntry& entry) {
  ByteWriter record;
  record.Reserve(EntryRecordBytes(entry));
  WriteEntry(entry, record);
  return record.Take();
}

StatusOr<LogEntry> DecodeEntry(GroupId group, Index index, std::string_view bytes) {
  auto fields = Unseal(RecordKind::kEntry, bytes);
  if (!fields.ok()) return Annotate(fields.status(), EntryName(group, index));
  const Index found = fields->U64().value_or(0);
  const Term term = fields->U64().value_or(0);
  const uint8_t kind = fields->U8().value_or(0);
  if (!fields->ok()) return Annotate(MalformedRecord("too short"), EntryName(group, index));
  if (found != index) {
    return Annotate(MalformedRecord(fmt::format("holds entry {}", found)), EntryName(group, index));
  }
  if (kind > static_cast<uint8_t>(EntryKind::kConfiguration)) {
    // Skipping an unknown entry would make this replica diverge from the others.
    return Annotate(NewerKind(kind, static_cast<uint8_t>(EntryKind::kConfiguration)),
                    EntryName(group, index));
  }
  return LogEntry{.index = index,
                  .term = term,
                  .payload = SharedBytes::CopyOf(fields->rest()),
                  .kind = static_cast<EntryKind>(kind)};
}

std::string EncodeHardState(const HardState& state) {
  ByteWriter record = BeginRecord(RecordKind::kHardState);
  record.U64(state.term).U64(state.voted_for.value);
  return Seal(std::move(record));
}

StatusOr<HardState> DecodeHardState(GroupId group, std::string_view bytes) {
  const auto name = [&] { return GroupRecordName("term and vote", group); };
  auto fields = Unseal(RecordKind::kHardState, bytes);
  if (!fields.ok()) return Annotate(fields.status(), name());
  HardState state;
  state.term = fields->U64().value_or(0);
  state.voted_for = ReplicaId{fields->U64().value_or(0)};
  if (!fields->exhausted()) return Annotate(MalformedRecord("wrong length"), name());
  return state;
}

std::string EncodeLogStart(const LogStart& start) {
  ByteWriter record = BeginRecord(RecordKind::kLogStart);
  record.U64(start.first).U64(start.previous_term);
  return Seal(std::move(record));
}

StatusOr<LogStart> DecodeLogStart(GroupId group, std::string_view bytes) {
  const auto name = [&] { return GroupRecordName("start of the log", group); };
  auto fields = Unseal(RecordKind::kLogStart, bytes);
  if (!fields.ok()) return Annotate(fields.status(), name());
  LogStart start;
  start.first = fields->U64().value_or(0);
  start.previous_term = fields->U64().value_or(0);
  if (!fields->exhausted()) return Annotate(MalformedRecord("wrong length"), name());
  if (start.first == 0) return Annotate(MalformedRecord("first index 0"), name());
  return start;
}

std::string EncodeReplica(const GroupWrite::Create& replica) {
  ByteWriter record = BeginRecord(RecordKind::kReplica);
  record.U64(replica.id.value).String(replica.initial);
  return Seal(std::move(record));
}

StatusOr<GroupWrite::Create> DecodeReplica(GroupId group, std::string_view bytes) {
  const auto name = [&] { return GroupRecordName("replica", group); };
  auto fields = Unseal(RecordKind::kReplica, bytes);
  if (!fields.ok()) return Annotate(fields.status(), name());
  GroupWrite::Create replica;
  replica.id = ReplicaId{fields->U64().value_or(0)};
  replica.initial = fields->String().value_or("");
  if (!fields->exhausted()) return Annotate(MalformedRecord("wrong length"), name());
  if (replica.id == ReplicaId{}) return Annotate(MalformedRecord("replica 0"), name());
  return replica;
}

std::string EncodeTombstone(ReplicaId removed) {
  ByteWriter record = BeginRecord(RecordKind::kTombstone);
  record.U64(removed.value);
  return Seal(std::move(record));
}

StatusOr<ReplicaId> DecodeTombstone(GroupId group, std::string_view bytes) {
  const auto name = [&] { return GroupRecordName("tombstone", group); };
  auto fields = Unseal(RecordKind::kTombstone, bytes);
  if (!fields.ok()) return Annotate(fields.status(), name());
  const ReplicaId removed{fields->U64().value_or(0)};
  if (!fields->exhausted()) return Annotate(MalformedRecord("wrong length"), name());
  if (removed == ReplicaId{}) return Annotate(MalformedRecord("replica 0"), name());
  return removed;
}

ValueFraming FramingOf(const StoredValue& value) {
  const bool has_kind = value.expires_at != 0 || value.has_parts();
  ByteWriter record = BeginRecord(RecordKind::kStoredValue, has_kind ? kFormatWithTime : 1);
  record.U64(value.version);
  if (has_kind) record.U64(value.expires_at).U8(value.has_parts() ? kBytesWithParts : kPlainBytes);
  if (value.has_parts()) record.U64(value.parts);
  const uint32_t checksum = Checksum32(record.bytes(), value.value);
  return {.header = record.Take(), .trailer = ByteWriter().U32(checksum).Take()};
}

std::string EncodeStoredValue(const StoredValue& value) {
  const ValueFraming framing = FramingOf(value);
  std::string record;
  record.reserve(framing.header.size() + value.value.size() + framing.trailer.size());
  record.append(framing.header).append(value.value).append(framing.trailer);
  return record;
}

StatusOr<StoredValue> DecodeStoredValue(PartitionId partition, std::string_view key,
                                        std::string_view bytes) {
  auto fields = Unseal(RecordKind::kStoredValue, bytes, kFormatWithTime);
  if (!fields.ok()) return Annotate(fields.status(), ValueName(partition, key));
  const auto version = fields->U64();
  const bool has_kind = bytes.front() == kFormatWithTime;
  const UnixMillis end = has_kind ? fields->U64().value_or(0) : 0;
  const uint8_t kind = has_kind ? fields->U8().value_or(0) : kPlainBytes;
  const PartsId parts = kind == kBytesWithParts ? fields->U64().value_or(0) : 0;
  if (!fields->ok()) return Annotate(MalformedRecord("too short"), ValueName(partition, key));
  if (kind > kBytesWithParts) {
    return Annotate(NewerKind(kind, kBytesWithParts), ValueName(partition, key));
  }
  if (has_kind && (kind == kPlainBytes ? end : parts) == 0) {
    return Annotate(MalformedRecord(kind == kPlainBytes ? "end 0" : "parts 0"),
                    ValueName(partition, key));
  }
  return StoredValue{
      .version = *version, .value = std::string(fields->rest()), .expires_at = end, .parts = parts};
}

namespace {

DataSize ReadDataSize(ByteReader& fields) {
  return {.keys = fields.U64().value_or(0), .bytes = fields.U64().value_or(0)};
}

PartsSize ReadPartsSize(ByteReader& fields) {
  return {fields.U64().value_or(0), fields.U64().value_or(0)};
}

// Decodes a SizeEstimate. Records of older releases have no sample, so it is derived from `total`.
SizeEstimate ReadSizeEstimate(const DataSize& total, ByteReader& fields) {
  if (fields.exhausted()) return SizeEstimate::Of(total);
  SizeEstimate size_estimate{.all = total, .sample = ReadDataSize(fields)};
  if (fields.U8() == 0) size_estimate.all.reset();
  return size_estimate;
}

}  // namespace

std::string EncodeApplied(const AppliedRecord& record) {
  uint8_t format = record.time != 0 ? kFormatWithTime : 1;
  if (record.transactions) format = kFormatWithTransactions;
  if (record.reign_nonce) format = kFormatWithReign;
  ByteWriter writer = BeginRecord(RecordKind::kApplied, record.parts ? kFormatWithParts : format);
  if (record.parts) {
    const auto& [live, trash] = *record.parts;
    writer.Integers(live.count, live.bytes, trash.count, trash.bytes, format);
  }
  if (format >= kFormatWithTime) writer.U64(record.time);
  if (format == kFormatWithReign) writer.U8(record.transactions ? 1 : 0);
  if (const auto& open = record.transactions) writer.Integers(open->intents, open->records);
  if (record.reign_nonce) {
    writer.Integers(*record.reign_nonce, record.removals.after, record.removals.pages);
  }
  writer.U64(record.index).U64(record.term).U64(record.generation);
  const DataSize total = record.size_estimate.total();
  writer.U64(total.keys).U64(total.bytes).String(record.configuration);
  writer.U64(record.floor).U64(record.snapshot_index);
  const DataSize& sample = record.size_estimate.sample;
  writer.U64(sample.keys).U64(sample.bytes).U8(record.size_estimate.all ? 1 : 0);
  return Seal(std::move(writer));
}

StatusOr<AppliedRecord> DecodeApplied(PartitionId partition, std::string_view bytes) {
  auto fields = Unseal(RecordKind::kApplied, bytes, kFormatWithParts);
  if (!fields.ok()) return Annotate(fields.status(), AppliedName(partition));
  AppliedRecord record;
  auto format = static_cast<uint8_t>(bytes.front());
  if (format == kFormatWithParts) {
    record.parts = {ReadPartsSize(*fields), ReadPartsSize(*fields)};
    format = fields->U8().value_or(0);
    if (format == 0 || format >= kFormatWithParts) {
      return Annotate(MalformedRecord("unknown inner format"), AppliedName(partition));
    }
  }
  if (format >= kFormatWithTime) record.time = fields->U64().value_or(0);
  if (format == kFormatWithTime && record.time == 0) {
    return Annotate(MalformedRecord("time 0"), AppliedName(partition));
  }
  const uint8_t flag = format == kFormatWithReign ? fields->U8().value_or(0) : 0;
  if (flag > 1) return Annotate(MalformedRecord("unknown flag"), AppliedName(partition));
  if (flag == 1 || format == kFormatWithTransactions) {
    record.transactions = {.intents = fields->U32().value_or(0),
                           .records = fields->U32().value_or(0)};
  }
  if (format == kFormatWithReign) {
    record.reign_nonce = fields->U64().value_or(0);
    record.removals = {.after = fields->U64().value_or(0), .pages = fields->U64().value_or(0)};
  }
  record.index = fields->U64().value_or(0);
  record.term = fields->U64().value_or(0);
  record.generation = fields->U64().value_or(0);
  const DataSize total = ReadDataSize(*fields);
  record.configuration = fields->String().value_or("");
  record.floor = fields->U64().value_or(0);
  record.snapshot_index = fields->U64().value_or(0);
  record.size_estimate = ReadSizeEstimate(total, *fields);
  if (!fields->exhausted()) {
    return Annotate(MalformedRecord("wrong length"), AppliedName(partition));
  }
  return record;
}

std::string EncodeTransaction(Index index, std::string_view state) {
  ByteWriter record = BeginRecord(RecordKind::kTransaction);
  record.U64(index).Raw(state);
  return Seal(std::move(record));
}

StatusOr<StoredTransaction> DecodeTransaction(PartitionId partition, std::string_view bytes) {
  const auto name = [&] { return fmt::format("transaction in partition {}", partition.value); };
  auto fields = Unseal(RecordKind::kTransaction, bytes);
  if (!fields.ok()) return Annotate(fields.status(), name());
  const auto index = fields->U64();
  if (!index) return Annotate(MalformedRecord("too short"), name());
  return StoredTransaction{.index = *index, .state = std::string(fields->rest())};
}

std::string EncodeNote(std::string_view state) {
  ByteWriter record = BeginRecord(RecordKind::kNote);
  record.Raw(state);
  return Seal(std::move(record));
}

StatusOr<std::string> DecodeNote(PartitionId partition, std::string_view bytes) {
  const auto fields = Unseal(RecordKind::kNote, bytes);
  if (fields.ok()) return std::string(fields->rest());
  return Annotate(fields.status(), fmt::format("note of partition {}", partition.value));
}

std::string EncodeSession(const StoredSession& session) {
  ByteWriter record = BeginRecord(RecordKind::kSession);
  record.U64(session.client).Raw(session.state);
  return Seal(std::move(record));
}

StatusOr<StoredSession> DecodeSession(PartitionId partition, uint64_t client,
                                      std::string_view bytes) {
  const auto name = [&] {
    return fmt::format("session of client {:016x} in partition {}", client, partition.value);
  };
  auto fields = Unseal(RecordKind::kSession, bytes);
  if (!fields.ok()) return Annotate(fields.status(), name());
  const auto found = fields->U64();
  if (!found) return Annotate(MalformedRecord("too short"), name());
  if (*found != client) {
    return Annotate(MalformedRecord(fmt::format("holds client {:016x}", *found)), name());
  }
  return StoredSession{.client = client, .state = std::string(fields->rest())};
}

}  // namespace kvd::storage
