// What it takes to ask many nodes at once, each at an address of its own.
//
// Threading: no shared state.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include "client/client.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/health/survey.h"
#include "common/clock.h"

namespace kvd::kvctl {

// The time for several calls in a row.
class CallBudget {
 public:
  CallBudget(const Session& session, Duration limit)
      : end_(std::chrono::steady_clock::now() +
             std::min(session.TimeLeft().value_or(limit), limit)) {}

  // A timeout of zero would mean "no limit".
  [[nodiscard]] client::CallOptions Left() const {
    return {.timeout = std::max<Duration>(end_ - std::chrono::steady_clock::now(),
                                          std::chrono::milliseconds(1))};
  }

 private:
  std::chrono::steady_clock::time_point end_;
};

template <typename T>
std::optional<T> IfAnswered(client::Result<T> result) {
  if (!result.ok()) return std::nullopt;
  return *std::move(result);
}

// Pings on a new connection, and notes the outcome in `probe`. Returns the client that has pinged,
// or nullopt if there was no answer.
std::optional<client::Client> PingAddress(const client::Options& options, const CallBudget& budget,
                                          Probe& probe);

// Calls `ask` for each index in parallel, so that a slow or silent node does not use up the time
// for the others.
void ForEachAtOnce(size_t count, const std::function<void(size_t)>& ask);

// Whether further clients can be opened. Each reads the TLS files anew, and a pipe would be empty
// by then, or block.
[[nodiscard]] bool CanReadAgain(const std::optional<client::Tls>& tls);

}  // namespace kvd::kvctl
