// The addresses that a client may dial. They change with the members of its cluster. An address
// keeps its index for good, because operations and connections name their endpoint by it.
//
// Threading: thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/net/dial.h"
#include "config/host_port.h"

namespace kvd::client {

struct Endpoint {
  std::string name;  // The endpoint as written in Options::endpoints.
  config::HostPort at;
  bool is_learned = false;  // The cluster has told this address, not the user.
};

class EndpointList {
 public:
  // Both REQUIRE: learned endpoints come last.
  explicit EndpointList(const std::vector<Endpoint>& endpoints) { Replace(endpoints); }
  void Replace(const std::vector<Endpoint>& endpoints) ABSL_LOCKS_EXCLUDED(mu_);

  // The current endpoints that are not in `passed_over`, in their order.
  [[nodiscard]] std::vector<DialCandidate> Except(const std::set<size_t>& passed_over) const
      ABSL_LOCKS_EXCLUDED(mu_);

  // Also returns an endpoint that was replaced. The reference lives as long as this object.
  [[nodiscard]] const Endpoint& at(size_t index) const ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] bool has_learned() const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  mutable absl::Mutex mu_;
  std::deque<Endpoint> all_ ABSL_GUARDED_BY(mu_);
  std::vector<size_t> current_ ABSL_GUARDED_BY(mu_);  // Indexes in `all_`.
};

}  // namespace kvd::client
