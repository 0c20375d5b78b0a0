// The keys of records in a database that orders its keys by bytes. Numbers are big-endian, so that
// the order by bytes is the order by number. All data of one generation of a partition is thus one
// contiguous range, which can be read and deleted as a whole.
//
//   data             partition u32 | generation u64 | space u8 | key, client u64, or index u64
//   expiry index     partition u32 | generation u64 | space u8 | due u64 | key
//   note             partition u32 | generation u64 | space u8 | number u32
//   table of parts   partition u32 | generation u64 | space u8 | key
//   applied record   partition u32 | generation 0, which no data has
//   its seal         partition u32 | generation 0 | 's'
//   order to purge   12 bytes 0xff | 'd' | partition u32
//   key index        12 bytes 0xff | 'k' | escaped key | partition u32 | generation u64
//
// An escaped key has 0xff after each zero byte, and ends with two zero bytes. The last three kinds
// belong to rocks/key_index.h. Earlier releases do not see them.
//
// These layouts are part of the on-disk format. Tests with golden vectors pin them.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/types.h"
#include "server/storage/index_reader.h"
#include "server/storage/store.h"

namespace kvd::storage {

// These functions build database keys. REQUIRES, in this whole file: 1 <= generation < 2^63.
// DataKey() and EndOfValues() also take a table of parts.
[[nodiscard]] std::string DataKey(PartitionId partition, Generation generation,
                                  std::string_view key);
[[nodiscard]] std::string SessionKey(PartitionId partition, Generation generation, uint64_t client);
[[nodiscard]] std::string TransactionKey(PartitionId partition, Generation generation, Index index);
[[nodiscard]] std::string IndexKey(PartitionId partition, Generation generation,
                                   const DueKey& entry);
[[nodiscard]] std::string NoteKey(PartitionId partition, Generation generation, uint32_t number);
[[nodiscard]] std::string AppliedKey(PartitionId partition);
[[nodiscard]] std::string SealKey(PartitionId partition);
[[nodiscard]] std::string PurgeKey(PartitionId partition);
[[nodiscard]] std::string KeyIndexKey(const IndexEntry& entry);

// Returns a key below the index entries of `key`, and above those of all lower keys.
[[nodiscard]] std::string KeyIndexBound(std::string_view key);
[[nodiscard]] std::string EndOfKeyIndex();

// Whether `key` is the first of a partition or of a generation.
[[nodiscard]] bool BeginsRange(std::string_view key);

// Returns a key above every key of `partition`, and below every key of the next partition.
[[nodiscard]] std::string EndOfPartition(PartitionId partition);

// Bounds of the keys in one generation. The begin is inclusive, and the ends are exclusive.
[[nodiscard]] std::string BeginOfGeneration(PartitionId partition, Generation generation);
[[nodiscard]] std::string EndOfTransactions(PartitionId partition, Generation generation);
[[nodiscard]] std::string EndOfSessions(PartitionId partition, Generation generation);
[[nodiscard]] std::string EndOfValues(PartitionId partition, Generation generation);
[[nodiscard]] std::string EndOfExpiryIndex(PartitionId partition, Generation generation);
[[nodiscard]] std::string EndOfGeneration(PartitionId partition, Generation generation);

// Extracts the client's key from a database key. REQUIRES: `data_key` was made by DataKey().
[[nodiscard]] std::string_view UserKey(std::string_view data_key);

// The parts of a key made by DataKey(), which refer to it; nullopt for any other key.
[[nodiscard]] std::optional<IndexEntry> ParseDataKey(std::string_view bytes);

// The client id in a key made by SessionKey(); nullopt for any other key.
[[nodiscard]] std::optional<uint64_t> ClientOfSessionKey(std::string_view session_key);

// The expiry index entry encoded in a key made by IndexKey(); nullopt for any other key.
[[nodiscard]] std::optional<DueKey> EntryOfIndexKey(std::string_view index_key);

// The entry in a key made by KeyIndexKey(), which refers to `buffer`; nullopt for any other key.
[[nodiscard]] std::optional<IndexEntry> ParseKeyIndexKey(std::string_view bytes,
                                                         std::string& buffer);

// The partition in a key made by PurgeKey(); nullopt for a key of another length.
[[nodiscard]] std::optional<PartitionId> PartitionOfPurgeKey(std::string_view purge_key);

// The partition that a database key belongs to; nullopt if the key is too short.
[[nodiscard]] std::optional<PartitionId> PartitionOfDataKey(std::string_view data_key);

}  // namespace kvd::storage
