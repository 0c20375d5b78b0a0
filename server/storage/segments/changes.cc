#include "server/storage/segments/changes.h"

#include <fmt/format.h>

#include <utility>

#include "common/bytes.h"
#include "server/storage/record.h"

namespace kvd::storage {
namespace {

Status EntryDamaged(GroupId group, Index index, std::string_view why) {
  return Annotate(MalformedRecord(why),
                  fmt::format("log entry {} of group {}", index, group.value));
}

void WriteExtent(const GroupExtent& extent, ByteWriter& writer) {
  writer.U32(extent.group.value).U64(extent.hard_state.term);
  writer.U64(extent.hard_state.voted_for.value).U64(extent.first).U64(extent.last);
  writer.U64(extent.last_term).U64(extent.previous_term);
}

GroupExtent ReadExtent(ByteReader& reader) {
  GroupExtent extent;
  extent.group = GroupId{reader.U32().value_or(0)};
  extent.hard_state.term = reader.U64().value_or(0);
  extent.hard_state.voted_for = ReplicaId{reader.U64().value_or(0)};
  extent.first = reader.U64().value_or(0);
  extent.last = reader.U64().value_or(0);
  extent.last_term = reader.U64().value_or(0);
  extent.previous_term = reader.U64().value_or(0);
  return extent;
}

template <typename Read>
StatusOr<std::vector<GroupExtent>> ReadExtents(ByteReader& reader, Read read) {
  std::vector<GroupExtent> extents;
  while (!reader.rest().empty()) {
    GroupExtent extent = read(reader);
    if (!reader.ok()) return MalformedRecord("checkpoint of wrong length");
    const bool in_order = extents.empty() || extents.back().group < extent.group;
    if (!in_order || extent.first == 0 || extent.last < extent.first - 1) {
      return MalformedRecord("checkpoint makes no sense");
    }
    extents.push_back(std::move(extent));
  }
  return extents;
}

void WriteHeader(ByteWriter& out, ChangeKind kind, GroupId group, size_t bytes) {
  out.Integers(static_cast<uint8_t>(kind), group.value, static_cast<uint32_t>(bytes));
}

bool ChangesState(const GroupWrite& write) {
  return write.remove || write.create || write.hard_state || write.reset;
}

// Adds all of `write` but its entries.
void AddState(std::string& body, const GroupWrite& write) {
  const GroupId group = write.group;
  if (write.remove) AddChange(body, ChangeKind::kRemove, group, EncodeTombstone(*write.remove));
  if (write.create) AddChange(body, ChangeKind::kCreate, group, EncodeReplica(*write.create));
  if (write.hard_state) {
    AddChange(body, ChangeKind::kHardState, group, EncodeHardState(*write.hard_state));
  }
  if (write.reset) {
    const LogStart start{.first = write.reset->index + 1, .previous_term = write.reset->term};
    AddChange(body, ChangeKind::kReset, group, EncodeLogStart(start));
  }
}

}  // namespace

void AddChange(std::string& body, ChangeKind kind, GroupId group, std::string_view bytes) {
  ByteWriter out(std::move(body));
  WriteHeader(out, kind, group, bytes.size());
  body = out.Raw(bytes).Take();
}

std::optional<LogChange> ChangeReader::Next() {
  ByteReader reader(body_.substr(at_));
  LogChange change;
  change.kind = ChangeKind{reader.U8().value_or(0)};
  change.group = GroupId{reader.U32().value_or(0)};
  const auto bytes = reader.String();
  if (!bytes) return std::nullopt;
  change.bytes = *bytes;
  change.offset = static_cast<uint32_t>(at_);
  at_ += kChangeHeaderBytes + bytes->size();
  return change;
}

std::string EncodeCheckpoint(const std::vector<GroupExtent>& extents) {
  ByteWriter writer = BeginRecord(RecordKind::kCheckpoint);
  for (const GroupExtent& extent : extents) {
    WriteExtent(extent, writer);
    writer.U64(extent.replica.value).U64(extent.removed.value).String(extent.initial);
  }
  return Seal(std::move(writer));
}

StatusOr<std::vector<GroupExtent>> DecodeCheckpoint(std::string_view bytes) {
  auto fields = Unseal(RecordKind::kCheckpoint, bytes);
  if (!fields.ok()) return Annotate(fields.status(), "checkpoint");
  return ReadExtents(*fields, [](ByteReader& reader) {
    GroupExtent extent = ReadExtent(reader);
    extent.replica = ReplicaId{reader.U64().value_or(0)};
    extent.removed = ReplicaId{reader.U64().value_or(0)};
    extent.initial = std::string(reader.String().value_or(""));
    return extent;
  });
}

StatusOr<std::vector<GroupExtent>> DecodePlainExtents(std::string_view bytes) {
  ByteReader reader(bytes);
  return ReadExtents(reader, ReadExtent);
}

void AddWrite(std::string& body, const GroupWrite& write) {
  if (ChangesState(write)) AddState(body, write);
  ByteWriter out(std::move(body));
  for (const LogEntry& entry : write.entries) {
    WriteHeader(out, ChangeKind::kEntry, write.group, EntryRecordBytes(entry));
    WriteEntry(entry, out);
  }
  body = out.Take();
}

uint64_t BytesOfWrite(const GroupWrite& write) {
  uint64_t bytes = 0;
  for (const LogEntry& entry : write.entries) bytes += kChangeHeaderBytes + EntryRecordBytes(entry);
  if (!ChangesState(write)) return bytes;
  std::string state;
  AddState(state, write);
  return bytes + state.size();
}

StatusOr<EntryRange> EntryOf(const LogChange& change) {
  ByteReader reader(change.bytes);
  reader.Raw(2);  // Format and kind.
  const Index index = reader.U64().value_or(0);
  const Term term = reader.U64().value_or(0);
  if (!reader.ok()) return MalformedRecord("entry of wrong length");
  return EntryRange{.group = change.group,
                    .first = index,
                    .last = index,
                    .term = term,
                    .bytes = kChangeHeaderBytes + static_cast<uint32_t>(change.bytes.size())};
}

std::string LostEntryRecord(Index index, Term term) {
  std::string record = EncodeEntry({.index = index, .term = term, .payload = {}});
  record.back() = static_cast<char>(~record.back());
  return record;
}

uint64_t EntryOverheadBytes() {
  return kChangeHeaderBytes + EntryRecordBytes({});
}

StatusOr<LogEntry> DecodeEntryChange(GroupId group, Index index, Term term,
                                     std::string_view bytes) {
  const auto change = ChangeReader(bytes).Next();
  const bool holds_entry =
      change && change->bytes.size() + kChangeHeaderBytes == bytes.size() &&
      (change->kind == ChangeKind::kEntry || change->kind == ChangeKind::kMoved);
  if (!holds_entry) return EntryDamaged(group, index, "no entry stands where it was written");
  if (change->group != group) return EntryDamaged(group, index, "it is of another group");
  KVD_ASSIGN_OR_RETURN(LogEntry entry, DecodeEntry(group, index, change->bytes));
  if (entry.term != term) return EntryDamaged(group, index, "it is of another term");
  return entry;
}

}  // namespace kvd::storage
