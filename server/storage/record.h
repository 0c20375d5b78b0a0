// Every record kvd keeps on disk, to bytes and back:
//
//   format u8 | kind u8 | fields, little-endian | checksum u32 of all that precedes it
//
// Formats count per kind, from 1: a new one of one kind leaves all other records as they are, and
// the release before able to read them. A new format is written when common/features.h permits it.
//
// The format byte and the checksum keep their places in every future format, so that damage is
// never taken for a newer format. Decoders check the checksum first: damage is DATA_LOSS, a newer
// format FAILED_PRECONDITION naming both formats; each error names the record it is about. Decoding
// never repairs and never guesses: a record is read as it was written or not at all.
//
// Pure. Threading: values.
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

// Part of every record, so that none is read as another kind.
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
};

// Where a group's log begins, and the term of the entry before: what a prefix leaves behind when it
// is forgotten.
struct LogStart {
  Index first = 1;
  Term previous_term = 0;

  friend bool operator==(const LogStart&, const LogStart&) = default;
};

// The frame. The fields are written to what BeginRecord() returns, and read from what Unseal()
// returns; its errors do not name the record. `newest`: the newest format of this kind that the
// caller reads. Which one a record has is its first byte.
[[nodiscard]] ByteWriter BeginRecord(RecordKind kind, uint8_t format = 1);
[[nodiscard]] std::string Seal(ByteWriter record);
[[nodiscard]] StatusOr<ByteReader> Unseal(RecordKind kind, std::string_view bytes,
                                          uint8_t newest = 1);

// The error for a record whose checksum holds and whose fields do not make sense.
[[nodiscard]] Status MalformedRecord(std::string_view why);

[[nodiscard]] std::string EncodeEntry(const LogEntry& entry);

// The same behind what `out` holds, and how long it is.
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

// A value that expires has format 2: version u64 | end u64 | kind of value u8 | bytes.
// Errors name a key by its length and hash: stored keys do not belong in logs.
[[nodiscard]] std::string EncodeStoredValue(const StoredValue& value);
[[nodiscard]] StatusOr<StoredValue> DecodeStoredValue(PartitionId partition, std::string_view key,
                                                      std::string_view bytes);

// A record with a time has format 2, which begins with it.
[[nodiscard]] std::string EncodeApplied(const AppliedRecord& record);
[[nodiscard]] StatusOr<AppliedRecord> DecodeApplied(PartitionId partition, std::string_view bytes);

[[nodiscard]] std::string EncodeSession(const StoredSession& session);
[[nodiscard]] StatusOr<StoredSession> DecodeSession(PartitionId partition, uint64_t client,
                                                    std::string_view bytes);

}  // namespace kvd::storage
