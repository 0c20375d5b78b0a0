// The one view of a cluster that status, ring and doctor judge: what a node says about it, and what
// kvctl found when it asked the nodes that seem down. status/surveyor.h collects it.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/activity.h"
#include "client/admin.h"
#include "client/answers.h"
#include "client/change.h"
#include "client/kvctl/health/crowding.h"

namespace kvd::kvctl {

// What kvctl found at one client address.
struct Probe {
  std::string address;
  std::string node{};                          // The name of the node expected there; empty: any.
  std::optional<client::PingAnswer> answer{};  // nullopt if the ping failed; see `error`.
  std::string error{};
  Duration took{};          // The time that the ping took, with that of its new connection.
  bool is_refused = false;  // Nothing listens there.
  bool has_expired_certificate = false;
  bool drops_large = false;  // The ping was answered, but a large request was not.

  // That node's own view. Only a member of the surveyed cluster is asked for it.
  std::optional<client::ClusterStatus> status{};
  std::optional<client::Ring> ring{};
};

// What the members have answered when they were asked to test their paths for large messages. In a
// probe's status, only the peers that have passed during the test have `large_ago`.
struct PathTest {
  std::vector<Probe> probes{};
  Duration waited{};  // How long the test has gone on since a path last passed.

  // The ends of failed paths whose peer port has accepted a new connection from this machine.
  std::set<std::string> open_peer_ports{};

  [[nodiscard]] std::vector<const client::ClusterStatus*> views() const;
};

struct ClusterActivity {
  client::Activity sum{};
  std::map<std::string, std::string> missing{};  // The nodes that are not in it, and why.
  std::map<std::string, client::Activity::Cache> caches{};                   // By node.
  std::map<std::string, client::Activity::ExpiringCertificates> expiring{};  // Likewise.
  std::map<std::string, double> accesses{};                                  // Likewise.
};

// A part is nullopt if it was not fetched, or could not be.
struct Survey {
  client::ClusterStatus status;
  std::optional<client::Ring> ring{};  // As reported. Judge it by CurrentRing() of ownership.h.
  std::optional<std::vector<client::Job>> jobs{};
  // The Raft groups whose actual members differ from those that the ring assigns to them.
  std::optional<std::vector<client::Group>> moving{};
  std::vector<Probe> probes{};  // Of the absent nodes, and of the others if they may know more.
  std::optional<PathTest> paths{};

  // Only `doctor` collects these.
  std::vector<Probe> endpoints{};  // The endpoints that were given to kvctl.
  std::vector<Probe> addresses{};  // The nodes that are up, at their listed addresses.
  std::optional<Crowding> crowding{};
  std::optional<client::Plan> rebalance{};     // Only an admin gets this plan.
  std::optional<client::NodeAccess> access{};  // Only an admin gets it, with mutual TLS.
  ClusterActivity activity{};                  // Empty unless the caller is an admin.

  [[nodiscard]] std::span<const client::Job> known_jobs() const;
  [[nodiscard]] const Probe* ProbeOf(const client::NodeStatus& node) const;  // Null: not asked.
};

[[nodiscard]] size_t CountUp(const client::ClusterStatus& status);

// Whether `node` is up and has a `load`, which is then current.
[[nodiscard]] bool Reports(const client::NodeStatus& node);
[[nodiscard]] bool ReportsDamage(const client::NodeStatus& node);
[[nodiscard]] std::map<PartitionId, size_t> CountHaltedReplicas(
    const client::ClusterStatus& status);
[[nodiscard]] bool IsDiskLow(const client::NodeLoad& load);

// Whether `node` is up, and lacks more than the writes that are in flight.
[[nodiscard]] bool IsCatchingUp(const client::NodeStatus& node);

// Why the replicas of `node` do not count toward a majority, such as "is stalled". Empty if they
// do.
[[nodiscard]] std::string_view WhyIncomplete(const client::NodeStatus& node);

// At the present rate, and at most a year. nullopt if the node makes no progress.
[[nodiscard]] std::optional<Duration> TimeToCatchUp(const client::NodeLoad& load);

// Whether `node` keeps the cluster at a lower feature level than others accept, and nobody has
// heard why. It then holds the upgrade or runs an older release.
[[nodiscard]] bool MayHoldUpgrade(const client::ClusterStatus& status,
                                  const client::NodeStatus& node);

// Whether the answering node does not reach a node in this state. That node may run all the same.
[[nodiscard]] bool IsAbsent(client::NodeState state);

// Whether `node` is an end of a cut link, and so reached by some member.
[[nodiscard]] bool IsBehindCut(const client::ClusterStatus& status, std::string_view node);

// What is known of the process of a member.
enum class Presence : uint8_t {
  kUnknown,   // Nothing answers at its address, or it was not asked.
  kRuns,      // It answers kvctl, or some member.
  kEmpty,     // A node of its name answers that does not have its data directory.
  kExpired,   // A process answers with a certificate that has expired.
  kStranger,  // Another node answers, or one of another cluster.
};

[[nodiscard]] Presence PresenceOf(const Survey& survey, const client::NodeStatus& node);

// Whose `answer` is, if `node` of the cluster of `status` was expected: kRuns, kEmpty or kStranger.
[[nodiscard]] Presence Identify(const client::PingAnswer& answer, const client::NodeStatus& node,
                                const client::ClusterStatus& status);

}  // namespace kvd::kvctl
