// Keeps a watch going: it calls one endpoint after the other with the last token, and tells an
// outage that passes from one that has to be reported.
//
// Threading: confined to one thread at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <set>

#include "client/engine/cluster_guard.h"
#include "client/engine/watch_filter.h"
#include "client/engine/watch_stream.h"
#include "client/net/failover.h"
#include "client/result.h"
#include "client/watch.h"
#include "common/random.h"

namespace kvd::client {

class WatchSession {
 public:
  // `timeout` is used unless `options` has one. `accepts_parts` is as in Options.
  WatchSession(std::shared_ptr<Failover> endpoints, std::shared_ptr<ClusterGuard> guard,
               WatchedKeys keys, WatchOptions options, Duration timeout, bool accepts_parts);

  // As Watcher::NextWithin().
  Result<std::optional<WatchUpdate>> Next(Deadline until);

 private:
  // Each returns an error that ends the current attempt, or nullopt.
  [[nodiscard]] std::optional<Error> Call();
  [[nodiscard]] std::optional<Error> CheckCluster(const Connection& at);
  [[nodiscard]] std::optional<Error> CheckSilence();
  [[nodiscard]] std::optional<Error> CheckParts(const WatchUpdate& update) const;

  void OnUpdate(const WatchUpdate& update);

  // Returns the error to report, or nullopt to try again.
  [[nodiscard]] std::optional<Error> OnFailure(Error error);

  const std::shared_ptr<Failover> endpoints_;
  const std::shared_ptr<ClusterGuard> guard_;
  const Duration timeout_;
  const Duration least_silence_;
  const bool refuses_parts_;
  const WatchStream::Assembly assembly_;
  std::optional<Error> invalid_;  // Why no node would accept the request.
  WatchFilter filter_;
  v1::WatchRequest request_;
  Random random_;

  std::optional<WatchStream> stream_;
  uint64_t called_in_ = 0;  // The guard's generation.
  Deadline called_at_;
  Duration most_silence_;
  std::set<size_t> passed_over_;
  Deadline call_at_ = {};  // When to call again after all endpoints have failed.
  Duration pause_{};
  std::optional<Deadline> outage_since_;
  std::optional<Error> cause_;  // The most telling error of the outage.
};

}  // namespace kvd::client
