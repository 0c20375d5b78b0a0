// Encodes and decodes the records that kvd keeps on disk:
//
//   format u8 | kind u8 | fields, little-endian | checksum u32 of all that precedes it
//
// Each kind numbers its formats from 1. A new format of one kind thus leaves all other records
// readable by the previous release. A new format is written when common/features.h permits it.
//
// The format byte and the checksum keep their places in every future format, so that damage is
// never mistaken for a newer format. Decoders check the checksum first. Damage is DATA_LOSS, and a
// newer format is FAILED_PRECONDITION. Errors name the record. Decoders never repair a record.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/bytes.h"
#include "common/status.h"
#include "common/types.h"
#include "server/storage/log.h"
#include "server/storage/store.h"

namespace kvd::storage {

// Stored in every record, so that a record is never decoded as another kind.
enum class RecordKind : uint8_t {
  kEntry = 'e',
  kHardState = 'h',
  kLogStart = 's',
  kStoredValue = 'v',
  kApplied = 'a',
  kSession = 'c',
  kIdentity = 'i',
  kSegment = 'g',
  kReplica = 'r',
  kTombstone = 't',
  kCheckpoint = 'x',
  kTransaction = 'n',
  kNote = 'y',
  kOutvoted = 'o',
  kIndexSummary = 'u',
  kIndexBucket = 'b',
};

// The first index of a group's truncated log, and the term of the entry before that index.
struct LogStart {
  Index first = 1;
  Term previous_term = 0;

  friend bool operator==(const LogStart&, const LogStart&) = default;
};

// To encode a record, write its fields to the result of BeginRecord() and pass that to Seal(). To
// decode one, read its fields from the result of Unseal(), whose errors do not name the record.
// `newest` is the newest format that the caller can read. A record's first byte is its format.
[[nodiscard]] ByteWriter BeginRecord(RecordKind kind, uint8_t format = 1);
[[nodiscard]] std::string Seal(ByteWriter record);
[[nodiscard]] StatusOr<ByteReader> Unseal(RecordKind kind, std::string_view bytes,
                                          uint8_t newest = 1);

// The DATA_LOSS error for a record with a valid checksum but invalid fields.
[[nodiscard]] Status MalformedRecord(std::string_view why);

[[nodiscard]] std::string EncodeEntry(const LogEntry& entry);

void WriteEntry(const LogEntry& entry, ByteWriter& out);
[[nodiscard]] size_t EntryRecordBytes(const LogEntry& entry);
[[nodiscard]] StatusOr<LogEntry> DecodeEntry(GroupId group, Index index, std::string_view bytes);

[[nodiscard]] std::string EncodeHardState(const HardState& state);
[[nodiscard]] StatusOr<HardState> DecodeHardState(GroupId group, std::string_view bytes);

[[nodiscard]] std::string EncodeLogStart(const LogStart& start);
[[nodiscard]] StatusOr<LogStart> DecodeLogStart(GroupId group, std::string_view bytes);

[[nodiscard]] std::string EncodeReplica(const GroupWrite::Create& replica);
[[nodiscard]] StatusOr<GroupWrite::Create> DecodeReplica(GroupId group, std::string_view bytes);

[[nodiscard]] std::string EncodeTombstone(ReplicaId removed);
[[nodiscard]] StatusOr<ReplicaId> DecodeTombstone(GroupId group, std::string_view bytes);

// A value that expires has format 2: version u64 | expiry time u64 | kind of value u8 | bytes.
// So has a value with parts. Its kind is 1, followed by their id u64, and its time may be 0.
// Errors name a key by its length and hash: stored keys do not belong in logs.
[[nodiscard]] std::string EncodeStoredValue(const StoredValue& value);
[[nodiscard]] StatusOr<StoredValue> DecodeStoredValue(PartitionId partition, std::string_view key,
                                                      std::string_view bytes);

// What EncodeStoredValue() writes before and after the value's bytes.
struct ValueFraming {
  std::string header;
  std::string trailer;
};
[[nodiscard]] ValueFraming FramingOf(const StoredValue& value);

// An applied record with a nonzero `time` has format 2, in which the time is the first field.
// Format 3 adds the counts of transactions. Format 4 has a flag before these, and after them the
// nonce and the removals that are kept. Format 5 begins with the totals of parts, and with the
// format u8 of the rest.
[[nodiscard]] std::string EncodeApplied(const AppliedRecord& record);
[[nodiscard]] StatusOr<AppliedRecord> DecodeApplied(PartitionId partition, std::string_view bytes);

[[nodiscard]] std::string EncodeTransaction(Index index, std::string_view state);
[[nodiscard]] StatusOr<StoredTransaction> DecodeTransaction(PartitionId partition,
                                                            std::string_view bytes);

[[nodiscard]] std::string EncodeNote(std::string_view state);
[[nodiscard]] StatusOr<std::string> DecodeNote(PartitionId partition, std::string_view bytes);

[[nodiscard]] std::string EncodeSession(const StoredSession& session);
[[nodiscard]] StatusOr<StoredSession> DecodeSession(PartitionId partition, uint64_t client,
                                                    std::string_view bytes);

}  // namespace kvd::storage
