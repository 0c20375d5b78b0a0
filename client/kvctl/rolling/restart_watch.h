// Decides whether a node has really restarted after its command, and how long to wait for it.
//
// The evidence is the node's uptime: a process that is younger than the command was started after
// it. Both are durations, so no wall clock is involved, and it does not matter whether kvctl saw
// the node while it was down.
//
// Pure. Threading: no shared state.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "client/answers.h"
#include "common/clock.h"

namespace kvd::kvctl {

// Returns null if the cluster has no member of that name.
[[nodiscard]] const client::NodeStatus* FindMemberToRoll(const client::ClusterStatus& status,
                                                         std::string_view name);

// Whether the node's process is so young that it could be mistaken for a restarted one, because
// other nodes learn its uptime with a delay. Its command must then wait for a few seconds.
[[nodiscard]] bool HasJustStarted(const client::ClusterStatus& status, std::string_view node);

class RestartWatch {
 public:
  enum class Phase : uint8_t {
    kOldProcess,      // The process from before the command still runs.
    kAwaitsShutdown,  // The host has scheduled a reboot, and only a restart after that counts.
    kAway,            // The node is stopping or down, or nothing is known yet.
    kRestarted,
  };

  // A command such as `shutdown -r` returns before the node stops, by default one minute before.
  static constexpr Duration kLongestDelayOfStop = std::chrono::seconds(90);

  // All times are of one monotonic clock. The wait begins at `now`.
  RestartWatch(std::string node, Duration command_began_at, Duration timeout, Duration now);

  // `asked_at` is when the request for `status` was sent.
  Phase Observe(const client::ClusterStatus& status, Duration asked_at);

  [[nodiscard]] Phase phase() const { return phase_; }

  // Whether to give up. The timeout begins anew when the node is first seen restarted, and whenever
  // it has less left to catch up on than ever before, so it does not limit the amount of data.
  [[nodiscard]] bool IsOverdue(Duration now) const;

 private:
  [[nodiscard]] Phase PhaseOf(const client::NodeStatus& node, Duration asked_at) const;

  std::string node_;
  Duration command_began_at_;
  Duration timeout_;
  Duration progress_at_;
  Phase phase_ = Phase::kAway;
  bool has_restarted_ = false;
  uint64_t least_bytes_behind_ = UINT64_MAX;
};

// Notices if a node restarts once more after it has returned, as one of a faulty release does.
class RelapseWatch {
 public:
  // Watches the present process of `node`, unless an earlier one is watched or the node is not up.
  // `status` has arrived by `answered_at`.
  void Add(const std::string& node, const client::ClusterStatus& status, Duration answered_at);

  // Returns a watched node that runs a later process. `status` was asked for at `asked_at`.
  [[nodiscard]] std::optional<std::string> FindRelapse(const client::ClusterStatus& status,
                                                       Duration asked_at) const;

 private:
  // The latest time at which the watched process of each node can have started.
  std::map<std::string, Duration> started_by_;
};

}  // namespace kvd::kvctl
