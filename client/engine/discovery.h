// Keeps a client's endpoints up to date with the members of its cluster, while a watch or a lock
// needs that. proto/README.md has the rule, under "Endpoints".
//
// Threading: thread-safe. It asks on a thread of its own, which starts with the first use. The
// destructor may wait a second for that thread, if it is connecting.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>

#include "client/engine/cluster_guard.h"
#include "client/net/access.h"
#include "client/net/endpoint_list.h"
#include "client/net/failover.h"

namespace kvd::client {

class Discovery : public std::enable_shared_from_this<Discovery> {
 public:
  Discovery(Access access, std::shared_ptr<ClusterGuard> guard);

  // Those of `access`, and then the members.
  [[nodiscard]] const std::shared_ptr<EndpointList>& endpoints() const { return endpoints_; }

  // Returns another pointer to `pool`. While it lives, the members are asked for through `pool`.
  [[nodiscard]] std::shared_ptr<Failover> KeepLearning(const std::shared_ptr<Failover>& pool);

 private:
  void Run(const std::stop_token& stop);
  void AskAt(Failover& pool, const std::stop_token& stop);
  [[nodiscard]] bool IsAdmitted(const Connection& at, const std::stop_token& stop);
  void Learn(const v1::GetStatusResponse& status);

  const Access access_;
  const std::shared_ptr<ClusterGuard> guard_;
  const std::shared_ptr<EndpointList> endpoints_;

  // Of the answer from which the members were taken. Only the thread uses them.
  std::string cluster_id_;
  uint64_t epoch_ = 0;

  std::mutex mu_;
  std::condition_variable_any used_;
  std::map<std::shared_ptr<Failover>, size_t> users_;  // Of each pool that has any.
  std::jthread thread_;                                // Last: its destructor waits.
};

}  // namespace kvd::client
