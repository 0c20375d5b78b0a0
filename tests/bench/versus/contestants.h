// Three nodes each of kvd, etcd and Redis that hold the records 0 to N - 1, as contestants. A
// contestant refers to its store. What does not come up ends the program, and says which.
//
// Threading: confined to the program's main thread.
#pragma once

#include <cstdint>
#include <string>

#include "client/load/records.h"
#include "client/load/workload.h"
#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/stores/etcd.h"
#include "tests/bench/versus/stores/kvd_nodes.h"
#include "tests/bench/versus/stores/redis.h"

namespace kvd::bench {

// Operations under way in a pipelined load.
inline constexpr int kPipelined = 2000;

class LoadedKvd {
 public:
  LoadedKvd(uint64_t records, double seconds);

  void PreferFirst() const { nodes_.PreferFirst(); }

  [[nodiscard]] Contestant Under(const std::string& name, Api api, const load::Workload& workload,
                                 int callers);

 private:
  const double seconds_;
  load::RecordCount records_;
  const KvdNodes nodes_;
};

class LoadedEtcd {
 public:
  // etcd's own client calls the members in turn. Calling the leader saves the forwarding.
  enum class Route { kInTurn, kLeader };

  explicit LoadedEtcd(const Plan& plan);

  // "etcd, 64" or "etcd, 64, leader".
  [[nodiscard]] Contestant Under(const load::Workload& workload, int callers, Route route);

 private:
  const double seconds_;
  load::RecordCount records_;
  const EtcdCluster members_;
};

class LoadedRedis {
 public:
  LoadedRedis(const Plan& plan, RedisTrio::Indexed indexed);

  [[nodiscard]] Contestant Under(const std::string& name, const load::Workload& workload,
                                 int connections, int pipeline);

 private:
  const double seconds_;
  load::RecordCount records_;
  const RedisTrio servers_;
};

}  // namespace kvd::bench
