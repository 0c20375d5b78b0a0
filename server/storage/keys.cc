#include "server/storage/keys.h"

#include <limits>

#include "common/check.h"

namespace kvd::storage {
namespace {

constexpr size_t kDataPrefixBytes = 12;

// The kinds of records within one copy (generation) of a partition's data, in key order.
enum class DataSpace : uint8_t {
  kTransactions = 0,
  kSessions = 1,
  kValues = 2,
  kExpiryIndex = 3,
  kNotes = 4,
  kParts = 5
};

DataSpace NextSpace(DataSpace space) {
  return static_cast<DataSpace>(static_cast<int>(space) + 1);
}

template <typename T>
std::string BigEndian(T value) {
  std::string bytes;
  for (size_t i = sizeof(T); i > 0; --i) bytes += static_cast<char>(value >> (8 * (i - 1)));
  return bytes;
}

// REQUIRES: bytes.size() >= sizeof(T).
template <typename T>
T ParseBigEndian(std::string_view bytes) {
  T value = 0;
  for (size_t i = 0; i < sizeof(T); ++i) {
    value = static_cast<T>(value << 8U) | static_cast<uint8_t>(bytes[i]);
  }
  return value;
}

std::string DataPrefix(PartitionId partition, Generation generation) {
  return BigEndian(partition.value) + BigEndian(generation);
}

void CheckGeneration(Generation generation) {
  KVD_CHECK(generation >= 1 && generation < std::numeric_limits<Generation>::max(),
            "generations count from 1");
}

std::string SpacePrefix(PartitionId partition, Generation generation, DataSpace space) {
  CheckGeneration(generation);
  return DataPrefix(partition, generation) + static_cast<char>(space);
}

DataSpace SpaceOfValues(Generation table) {
  return IsPartTable(table) ? DataSpace::kParts : DataSpace::kValues;
}

// Begins a key that is above those of all partitions.
std::string BeyondPartitions(char kind) {
  return std::string(kDataPrefixBytes, '\xff') + kind;
}

void AppendEscaped(std::string& out, std::string_view key) {
  for (size_t zero = key.find('\0'); zero != std::string_view::npos; zero = key.find('\0')) {
    out.append(key.substr(0, zero + 1)).push_back('\xff');
    key.remove_prefix(zero + 1);
  }
  out.append(key).append(2, '\0');
}

}  // namespace

std::string DataKey(PartitionId partition, Generation generation, std::string_view key) {
  CheckGeneration(generation);
  std::string bytes = DataPrefix(partition, generation & ~kPartTableBit);
  bytes += static_cast<char>(SpaceOfValues(generation));
  bytes += key;
  return bytes;
}

std::string SessionKey(PartitionId partition, Generation generation, uint64_t client) {
  return SpacePrefix(partition, generation, DataSpace::kSessions) + BigEndian(client);
}

std::string TransactionKey(PartitionId partition, Generation generation, Index index) {
  return SpacePrefix(partition, generation, DataSpace::kTransactions) + BigEndian(index);
}

std::string IndexKey(PartitionId partition, Generation generation, const DueKey& entry) {
  return SpacePrefix(partition, generation, DataSpace::kExpiryIndex) + BigEndian(entry.due) +
         entry.key;
}

std::string NoteKey(PartitionId partition, Generation generation, uint32_t number) {
  return SpacePrefix(partition, generation, DataSpace::kNotes) + BigEndian(number);
}

std::string AppliedKey(PartitionId partition) {
  return DataPrefix(partition, 0);
}

std::string SealKey(PartitionId partition) {
  return AppliedKey(partition) + 's';
}

std::string PurgeKey(PartitionId partition) {
  return BeyondPartitions('d') + BigEndian(partition.value);
}

std::string KeyIndexKey(const IndexEntry& entry) {
  return KeyIndexBound(entry.key) + DataPrefix(entry.partition, entry.generation);
}

std::string KeyIndexBound(std::string_view key) {
  std::string bound = BeyondPartitions('k');
  bound.reserve(bound.size() + key.size() + 2 + kDataPrefixBytes);
  AppendEscaped(bound, key);
  return bound;
}

std::string EndOfKeyIndex() {
  return BeyondPartitions('k' + 1);
}

bool BeginsRange(std::string_view key) {
  return key.size() <= kDataPrefixBytes;
}

std::string EndOfPartition(PartitionId partition) {
  return DataPrefix(partition, std::numeric_limits<Generation>::max());
}

std::string BeginOfGeneration(PartitionId partition, Generation generation) {
  CheckGeneration(generation);
  return DataPrefix(partition, generation);
}

std::string EndOfTransactions(PartitionId partition, Generation generation) {
  return SpacePrefix(partition, generation, NextSpace(DataSpace::kTransactions));
}

std::string EndOfSessions(PartitionId partition, Generation generation) {
  return SpacePrefix(partition, generation, NextSpace(DataSpace::kSessions));
}

std::string EndOfValues(PartitionId partition, Generation generation) {
  CheckGeneration(generation);
  const auto next_space = static_cast<char>(NextSpace(SpaceOfValues(generation)));
  return DataPrefix(partition, generation & ~kPartTableBit) + next_space;
}

std::string EndOfExpiryIndex(PartitionId partition, Generation generation) {
  return SpacePrefix(partition, generation, NextSpace(DataSpace::kExpiryIndex));
}

std::string EndOfGeneration(PartitionId partition, Generation generation) {
  CheckGeneration(generation);
  return DataPrefix(partition, generation + 1);
}

std::string_view UserKey(std::string_view data_key) {
  KVD_CHECK_OP(>, data_key.size(), kDataPrefixBytes);
  return data_key.substr(kDataPrefixBytes + 1);
}

std::optional<IndexEntry> ParseDataKey(std::string_view bytes) {
  if (bytes.size() <= kDataPrefixBytes ||
      bytes[kDataPrefixBytes] != static_cast<char>(DataSpace::kValues)) {
    return std::nullopt;
  }
  return IndexEntry{.key = UserKey(bytes),
                    .partition = PartitionId{ParseBigEndian<uint32_t>(bytes)},
                    .generation = ParseBigEndian<Generation>(bytes.substr(sizeof(uint32_t)))};
}

std::optional<uint64_t> ClientOfSessionKey(std::string_view session_key) {
  if (session_key.size() != kDataPrefixBytes + 1 + 8) return std::nullopt;
  if (session_key[kDataPrefixBytes] != static_cast<char>(DataSpace::kSessions)) return std::nullopt;
  return ParseBigEndian<uint64_t>(session_key.substr(kDataPrefixBytes + 1));
}

std::optional<DueKey> EntryOfIndexKey(std::string_view index_key) {
  if (index_key.size() < kDataPrefixBytes + 1 + 8) return std::nullopt;
  if (index_key[kDataPrefixBytes] != static_cast<char>(DataSpace::kExpiryIndex))
    return std::nullopt;
  index_key.remove_prefix(kDataPrefixBytes + 1);
  return DueKey{.due = ParseBigEndian<uint64_t>(index_key),
                .key = std::string(index_key.substr(8))};
}

std::optional<IndexEntry> ParseKeyIndexKey(std::string_view bytes, std::string& buffer) {
  if (bytes.size() <= kDataPrefixBytes || bytes[kDataPrefixBytes] != 'k') return std::nullopt;
  bytes.remove_prefix(kDataPrefixBytes + 1);
  buffer.clear();
  while (true) {
    const size_t zero = bytes.find('\0');
    if (zero == std::string_view::npos || zero + 1 == bytes.size()) return std::nullopt;
    const bool is_end = bytes[zero + 1] == '\0';
    buffer.append(bytes.substr(0, is_end ? zero : zero + 1));
    bytes.remove_prefix(zero + 2);
    if (is_end) break;
  }
  if (bytes.size() != kDataPrefixBytes) return std::nullopt;
  const auto generation = ParseBigEndian<Generation>(bytes.substr(sizeof(uint32_t)));
  if (generation == 0 || generation == std::numeric_limits<Generation>::max()) return std::nullopt;
  return IndexEntry{buffer, PartitionId{ParseBigEndian<uint32_t>(bytes)}, generation};
}

std::optional<PartitionId> PartitionOfPurgeKey(std::string_view purge_key) {
  if (purge_key.size() != kDataPrefixBytes + 1 + sizeof(uint32_t)) return std::nullopt;
  return PartitionId{ParseBigEndian<uint32_t>(purge_key.substr(kDataPrefixBytes + 1))};
}

std::optional<PartitionId> PartitionOfDataKey(std::string_view data_key) {
  if (data_key.size() < kDataPrefixBytes) return std::nullopt;
  return PartitionId{ParseBigEndian<uint32_t>(data_key)};
}

}  // namespace kvd::storage
