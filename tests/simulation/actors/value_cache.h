// The values that clients have read last. Like the Redis port, they name cached versions in reads,
// and write patches instead of puts. It draws from a random stream of its own.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/hash.h"
#include "common/random.h"
#include "server/node/core/operation.h"

namespace kvd::simulation {

class ValueCache {
 public:
  explicit ValueCache(uint64_t seed) : random_(seed ^ Hash64("cache")) {}

  // Turns some of the puts that replace a cached version into patches.
  void Patch(partition::Mutation& mutation);

  // Has a read name the versions of some of its keys. Returns, for each key, what it has named.
  [[nodiscard]] std::vector<node::Found> NameVersions(node::Operation& operation);

  // Fills in the values that were named, and caches all. False if one was sent nevertheless.
  [[nodiscard]] bool Complete(const node::Operation& operation,
                              const std::vector<node::Found>& named, node::Result& result);

 private:
  Random random_;
  std::map<std::string, node::Found> values_;
};

}  // namespace kvd::simulation
