// How far a rolling restart has come, and which node is next. The cluster stores this progress, so
// that a later run can continue, also from another machine.
//
// Pure. Threading: no shared state.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "common/clock.h"

namespace kvd::kvctl {

struct RollingRequest {
  static constexpr Duration kSettleOfNewRelease = std::chrono::seconds(60);

  std::set<std::string> nodes{};  // The nodes to restart. If it is empty, all members are.
  std::vector<std::string> command{};

  // The limit for each wait: for the check, the command, the node's return and its catching up.
  Duration node_timeout = std::chrono::minutes(15);

  // How long a node must stay up before the next one is stopped. If this is unset, only a node that
  // returns with another release has to, for kSettleOfNewRelease.
  std::optional<Duration> settle{};

  // A run continues only the progress of a request with the same nodes and the same command. After
  // half an upgrade, for example, the command that goes back must skip no node. Only this hash is
  // stored, because a command may contain a secret.
  [[nodiscard]] uint64_t Fingerprint() const;
};

struct RollingProgress {
  // A node whose command has succeeded, but which has not been seen to catch up yet.
  struct Returning {
    std::string node;
    Duration command_began_at{};  // On the clock of the `now` that the functions below are given.

    friend bool operator==(const Returning&, const Returning&) = default;
  };

  uint64_t fingerprint = 0;
  std::set<std::string> done{};
  std::optional<Returning> returning{};

  friend bool operator==(const RollingProgress&, const RollingProgress&) = default;
};

// The stored text has ages instead of times, so the two machines need no common clock.
[[nodiscard]] std::string EncodeRollingProgress(const RollingProgress& progress, Duration now);

// `written_at` is the time of the encoding on the reader's clock. Returns nullopt for other text.
[[nodiscard]] std::optional<RollingProgress> DecodeRollingProgress(std::string_view text,
                                                                   Duration written_at);

// The members that still need their restart, the next one first. A returning or incomplete node
// comes before the others, because no other node may stop without it.
[[nodiscard]] std::vector<std::string> NodesLeftToRoll(const RollingRequest& request,
                                                       const RollingProgress& progress,
                                                       const client::ClusterStatus& status);

// The requested nodes by the release that they run. A node that has not reported one is left out.
[[nodiscard]] std::map<std::string, std::vector<std::string>> NodesByRelease(
    const RollingRequest& request, const client::ClusterStatus& status);

// How long a node must stay up that has returned with `release`. If `former_release` is empty, it
// is not known, and the releases of the other members show whether it has changed.
[[nodiscard]] Duration TimeToSettle(const RollingRequest& request, std::string_view former_release,
                                    std::string_view release, const client::ClusterStatus& status);

}  // namespace kvd::kvctl
