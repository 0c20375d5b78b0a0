#include "server/storage/store.h"
#include "server/storage/index_reader.h"

namespace kvd::storage {

StatusOr<std::optional<StoredHead>> Store::Head(PartitionId partition, Generation generation,
                                                std::string_view key) const {
  KVD_ASSIGN_OR_RETURN(const auto value, Get(partition, generation, key));
  return HeadOf(value);
}

StatusOr<std::unique_ptr<IndexReader>> Store::OpenIndexFor(std::span<const PartitionId> partitions,
                                                           const IndexWindow& /*window*/) const {
  return OpenIndex(partitions);
}

}  // namespace kvd::storage
