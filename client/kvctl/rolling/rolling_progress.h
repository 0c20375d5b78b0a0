// How far a rolling restart has come, and which node is next. The cluster stores this progress, so
// that a later run can continue, also from another machine.
//
// Pure. Threading: no shared state.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "common/clock.h"

namespace kvd::kvctl {

struct RollingRequest {
  std::set<std::string> nodes{};  // The nodes to restart. If it is empty, all members are.
  std::vector<std::string> command{};

  // The limit for each wait: for the check, the command, the node's return and its catching up.
  Duration node_timeout = std::chrono::minutes(15);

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

}  // namespace kvd::kvctl
