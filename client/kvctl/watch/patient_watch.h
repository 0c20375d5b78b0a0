// A watch that goes on through outages. It learns the nodes of the cluster at its start and once a
// minute, so that it outlives the nodes that the user has named.
//
// Its caller must handle restarts, because a Watcher that is opened anew knows no keys.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>
#include <optional>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/watch/outage_notes.h"
#include "client/watch.h"

namespace kvd::kvctl {

// How long a command waits for an update before it looks at signals and timers.
inline constexpr Duration kWatchTick = std::chrono::milliseconds(100);

// Whether a watch has failed because the cluster cannot use its token.
[[nodiscard]] bool IsRefusedToken(const Failure& failure);

class PatientWatch {
 public:
  // `outage` is told of errors and updates. REQUIRES: the session is connected.
  PatientWatch(Session& session, client::WatchedKeys keys, client::WatchOptions options,
               OutageNotes& outage);

  // Returns the next update, or nullopt after `wait`. Fails only if the watch is refused for good.
  Result<std::optional<client::WatchUpdate>> Next(Duration wait = kWatchTick);

  // Whether the last update had `caught_up`, and no error has come since.
  [[nodiscard]] bool is_caught_up() const { return is_caught_up_; }

 private:
  // Starts the watcher anew, behind the last update, if the session has other endpoints by now.
  void Discover();
  [[nodiscard]] bool IsDiscoveryDue() const;
  void NoteProgress(const client::WatchUpdate& update);

  Session& session_;
  const client::WatchedKeys keys_;
  client::WatchOptions options_;
  OutageNotes& outage_;
  std::optional<client::Watcher> watcher_;
  client::Options access_;  // With which `watcher_` was opened.
  Stopwatch since_discovery_;
  std::optional<Stopwatch> since_events_;  // Since the first events after the last error.
  bool discovers_after_outage_ = false;
  bool is_caught_up_ = false;
};

}  // namespace kvd::kvctl
