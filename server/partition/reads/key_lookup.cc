#include "server/partition/reads/key_lookup.h"

#include <cstdint>
#include <string>
#include <utility>

namespace kvd::partition {
namespace {

StatusOr<ScanEntry> LookUpKey(const storage::Store& store, const ScanQuery& query,
                              const ScanSource& source, const std::string& key) {
  const storage::AppliedRecord& applied = source.cut->applied();
  KVD_ASSIGN_OR_RETURN(auto stored, source.cut->Get(applied.generation, key));
  if (!stored) return ScanEntry{key};
  if (storage::HasExpired(stored->expires_at, applied.time)) {
    // The key is still there if a transaction has locked it. A scan knows how to find that out.
    ScanQuery of_key = query;
    of_key.range = {key, key + '\0'};
    const ScanSource state{.partition = source.partition, .cut = source.cut};
    KVD_ASSIGN_OR_RETURN(const ScanRead scanned, ReadPage(store, of_key, {&state, 1}, ScanPace()));
    if (scanned.page.entries.empty()) return ScanEntry{key};
  }
  return ScanEntry{.key = key,
                   .value = std::move(stored->value),
                   .version = stored->version,
                   .expires_at = stored->expires_at,
                   .has_parts = stored->has_parts()};
}

}  // namespace

StatusOr<ScanRead> LookUpKeys(const storage::Store& store, const ScanQuery& query,
                              const ScanSource& source, const ScanPace& pace) {
  ScanRead read;
  uint64_t bytes = 0;
  for (const std::string& key : source.keys) {
    KVD_ASSIGN_OR_RETURN(ScanEntry entry, LookUpKey(store, query, source, key));
    bytes += entry.value.size();
    if (bytes > query.max_bytes) break;
    read.page.entries.push_back(std::move(entry));
    if (read.page.entries.size() >= pace.min_steps && pace.is_late()) break;
    pace.between_steps();
  }
  return read;
}

}  // namespace kvd::partition
