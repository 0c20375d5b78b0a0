#include "tests/bench/versus/load/routes.h"

#include <algorithm>

#include "client/client.h"
#include "common/check.h"
#include "common/hash.h"

namespace kvd::bench {

Routes Routes::ToOwners(const std::vector<std::string>& endpoints) {
  const auto client = client::Client::Open({.endpoints = endpoints});
  KVD_CHECK(client.ok(), "open a client");
  const auto ring = client->GetRing();
  if (!ring.ok()) return InTurn(endpoints);
  std::vector<size_t> owners;
  for (const client::RingPartition& partition : ring->partitions) {
    const auto at = std::ranges::find(endpoints, ring->nodes[partition.owner].address);
    if (at == endpoints.end()) return InTurn(endpoints);
    owners.push_back(static_cast<size_t>(at - endpoints.begin()));
  }
  return {endpoints.size(), std::move(owners)};
}

size_t Routes::Of(const std::string& key) {
  if (owners_.empty()) return turn_++ % endpoints_;
  return owners_[PartitionOf(key, static_cast<uint32_t>(owners_.size())).value];
}

}  // namespace kvd::bench
