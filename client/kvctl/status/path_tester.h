// Has all members test their paths to each other for large messages, and collects their own views
// of the cluster. It asks the session's endpoint, and each member at its listed address. If that
// does not reach them all, it asks every endpoint of the settings too, which may be tunnels.
//
// A node that is asked opens a connection to every other one. Only a few nodes do so at a time,
// because hundreds of handshakes at once would delay the heartbeats of a busy cluster.
//
// Threading: confined to one thread; the calls run on threads of their own.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/health/paths.h"
#include "client/kvctl/health/survey.h"
#include "common/clock.h"

namespace kvd::kvctl {

class PathTester {
 public:
  // Each call may take `limit`. A path that has passed up to `grace` before now counts as proven.
  // REQUIRES: `session` is connected when Test() is called, and outlives this object.
  PathTester(const Session& session, Duration limit, Duration grace = {});

  // Returns when every path that can be tested has passed, when none has for kPathTestPatience, or
  // when the command's time is up. A later call continues the test on the same connections, so a
  // distant node has as long as the caller keeps asking.
  [[nodiscard]] PathTest Test(const client::ClusterStatus& status);

  // As Test(), and then tries a new connection to the peer ports at the ends of the failed paths,
  // which FaultOf() needs.
  [[nodiscard]] PathTest TestAndExplain(const client::ClusterStatus& status);

 private:
  using Time = std::chrono::steady_clock::time_point;

  // One way to a member. The route with the empty address uses the session's own client.
  struct Route {
    Probe probe;
    std::optional<client::Client> client{};
    Time retry_at{};      // After a failure, the route is left alone until then.
    Time asked_at{};      // When `probe.status` was fetched.
    Time exchanged_at{};  // When the node last began an exchange.
    int exchanges = 0;    // How many it has begun in this Test().

    // The plan for the present round.
    bool lacks_proof = false;
    bool begins_exchange = false;
  };

  // AddRoute() and AddEndpoints() return whether a route is new.
  bool AddRoute(const std::string& address);
  void AddRoutes(const client::ClusterStatus& status);
  [[nodiscard]] bool AddEndpoints();

  // Chooses the nodes that begin an exchange now, from the ends of the `open` paths. Returns
  // whether it is the first one for any of them.
  bool PlanRound(const std::vector<UnprovenPath>& open);

  // Fetches the views that may have changed.
  [[nodiscard]] PathTest RunRound(const std::optional<Uuid>& cluster_id);
  void Ask(Route& route, const std::optional<Uuid>& cluster_id) const;
  [[nodiscard]] std::optional<client::ClusterStatus> FetchView(
      Route& route, const std::optional<Uuid>& cluster_id) const;

  const Session& session_;
  const Duration limit_;
  const Time proofs_since_;
  std::vector<Route> routes_;
};

}  // namespace kvd::kvctl
