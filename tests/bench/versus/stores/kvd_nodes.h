// A kvd cluster, and a quick way to write millions of keys to it.
//
// Threading: confined to the program's main thread; client() is thread-safe.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/client.h"
#include "tests/support/cluster.h"

namespace kvd::bench {

class KvdNodes {
 public:
  explicit KvdNodes(testing::Cluster::Options options = {});

  // Writes the items 0 to `count` - 1, in batches by partition. Aborts if one fails.
  void Write(uint64_t count, const std::function<client::BatchItem(uint64_t)>& item_of) const;

  void PreferFirst() const { cluster_.Prefer(1); }

  [[nodiscard]] const client::Options& access() const { return access_; }
  [[nodiscard]] const client::Client& client() const { return client_; }
  [[nodiscard]] const std::vector<pid_t>& pids() const { return pids_; }

 private:
  testing::Cluster cluster_;
  const client::Options access_;
  const client::Client client_;
  std::vector<pid_t> pids_;
};

}  // namespace kvd::bench
