// Chooses the endpoint for a client's calls. The first endpoint that responds is used until it
// fails. One connection per endpoint stays open, so that a refused call can go elsewhere at once.
//
// Threading: thread-safe. One caller at a time connects, without holding a lock. Other callers that
// need a new connection wait for its result.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/net/connection.h"
#include "client/net/dial.h"
#include "client/net/endpoint_list.h"
#include "client/result.h"

namespace kvd::client {

class Failover {
 public:
  // The handshake timeout if there are other endpoints to try. Four round-trip times are added.
  static constexpr Duration kHandshakeLimit = std::chrono::milliseconds(500);

  // Limits for finding a second endpoint while one is connected: the timeout for dialling, the
  // timeout for the handshake, and how long an endpoint is skipped after it failed to connect.
  static constexpr Duration kSpareSearchLimit = std::chrono::milliseconds(400);
  static constexpr Duration kSpareHandshakeLimit = std::chrono::milliseconds(200);
  static constexpr Duration kLeftAlone = std::chrono::milliseconds(500);

  // Behind a tunnel the learned addresses may be silent for good. With them, one search ends early
  // so that the next one tries the given endpoints again: these limit each dial and each handshake.
  static constexpr Duration kLearnedDialLimit = std::chrono::seconds(1);
  static constexpr Duration kLearnedHandshakeLimit = std::chrono::seconds(3);

  Failover(std::shared_ptr<const EndpointList> endpoints, std::shared_ptr<Credentials> credentials);

  // Returns an open connection to an endpoint outside `passed_over`, and makes it the current one.
  // Prefers the current connection, then any open one, then a new one. Fails with kUnreachable,
  // listing the reason per endpoint, if no endpoint connects by the deadline. Fails with
  // UNAUTHENTICATED instead if some node could not authenticate this client.
  Result<std::shared_ptr<Connection>> Connect(const std::set<size_t>& passed_over,
                                              Deadline deadline) ABSL_LOCKS_EXCLUDED(mu_);

  void Forget(const std::shared_ptr<Connection>& broken) ABSL_LOCKS_EXCLUDED(mu_);

  // Makes the endpoint the last choice. The connection stays open, and may serve stale reads.
  void Avoid(const std::shared_ptr<Connection>& failing) ABSL_LOCKS_EXCLUDED(mu_);

  // The endpoints of all open connections if the current one is avoided, and otherwise none.
  [[nodiscard]] std::set<size_t> Avoided() const ABSL_LOCKS_EXCLUDED(mu_);

  // Whether the connection is neither broken nor forgotten.
  [[nodiscard]] bool IsOpen(const std::shared_ptr<Connection>& connection) const
      ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] const EndpointList& endpoints() const { return *endpoints_; }
  [[nodiscard]] bool has_connected() const { return has_connected_; }

 private:
  using Failures = std::map<size_t, std::string>;
  struct Found {
    std::shared_ptr<Connection> connection;  // nullptr: every candidate failed.
    Failures failures;
    bool not_authenticated = false;  // Some node could not authenticate this client.
  };

  std::shared_ptr<Connection> FindOpen(const std::set<size_t>& passed_over)
      ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::vector<DialCandidate> CandidatesLocked(
      const std::set<size_t>& passed_over) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  // Connects to one of `candidates`. `is_spare`: another endpoint is already connected.
  [[nodiscard]] Found Search(std::vector<DialCandidate> candidates, bool is_spare,
                             Deadline deadline) const;
  [[nodiscard]] DialOutcome Dial(const std::vector<DialCandidate>& candidates,
                                 Deadline deadline) const;
  [[nodiscard]] OpenedChannel Open(const DialOutcome::Connected& at, Deadline deadline) const;
  [[nodiscard]] std::string WhyClosed(size_t endpoint, std::string why, Deadline deadline) const;
  [[nodiscard]] std::shared_ptr<Connection> MakeConnection(
      size_t endpoint, std::shared_ptr<grpc::Channel> channel) const;
  [[nodiscard]] std::string Listed(const Failures& failures) const;
  [[nodiscard]] bool IsQuietLocked() const ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !connecting_; }

  const std::shared_ptr<const EndpointList> endpoints_;
  const std::shared_ptr<Credentials> credentials_;
  mutable Resolver resolver_;  // Only the thread that is in Search() uses it.
  std::atomic<bool> has_connected_ = false;

  mutable absl::Mutex mu_;
  bool connecting_ ABSL_GUARDED_BY(mu_) = false;  // A thread is in Search().
  // The open connections. The first one is the connection that calls currently use.
  std::vector<std::shared_ptr<Connection>> open_ ABSL_GUARDED_BY(mu_);
  // For each endpoint that failed to connect, the time until which it is skipped. While no
  // connection is open, it is tried last instead.
  std::map<size_t, Deadline> left_alone_until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::client
