// Keeps a watch going: it calls one endpoint after the other with the last token, and tells an
// outage that passes from one that has to be reported.
//
// Threading: confined to one thread at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>

#include "client/result.h"
#include "client/transport/member_updates.h"
#include "client/watch.h"
#include "client/watch/watch_backoff.h"
#include "client/watch/watch_filter.h"
#include "client/watch/watch_gap.h"
#include "client/watch/watch_stream.h"

namespace kvd::client {

// Whether another node, or the same one later, may serve a watch that has failed with `error`.
[[nodiscard]] bool MayPassForWatch(const Error& error);

class WatchSession {
 public:
  // `timeout` is used unless `options` has one. `accepts_parts` is as in Options.
  WatchSession(std::shared_ptr<const PoolLease> lease, WatchedKeys keys, WatchOptions options,
               Duration timeout, bool accepts_parts);

  // Also asks for the events of the log that the key names. Call it before Next().
  void IncludeEvents() { request_.set_with_events(true); }

  // As Watcher::NextWithin(). A stop request for `interrupt` makes it return nullopt early.
  Result<std::optional<WatchUpdate>> Next(Deadline until, const std::stop_token& interrupt = {});

  // Ends the current call. The next one resumes behind the last update.
  void Reconnect();

  // Likewise, but the next call begins with the state. REQUIRES: the option `restarts` is set.
  void StartOver();

  // What came before the last update.
  [[nodiscard]] const WatchGap& gap() const { return gap_; }

  // True if a call has replaced an earlier one, and has not caught up yet.
  [[nodiscard]] bool is_catching_up() const { return stream_ && broken_since_; }

 private:
  Result<std::optional<WatchUpdate>> NextOfStream(Deadline until, const std::stop_token& interrupt);

  // Each returns an error that ends the current attempt, or nullopt.
  [[nodiscard]] std::optional<Error> Call(const std::stop_token& interrupt);
  [[nodiscard]] std::optional<Error> CheckSilence();
  [[nodiscard]] std::optional<Error> CheckParts(const WatchUpdate& update) const;

  void OnUpdate(const WatchUpdate& update);

  // Returns the error to report, or nullopt to try again.
  [[nodiscard]] std::optional<Error> OnFailure(Error error);

  // Tells the engine why the call has ended. Returns whether a node is left to try.
  [[nodiscard]] bool PassOver(const Error& error);

  const std::shared_ptr<const PoolLease> lease_;
  const Duration timeout_;
  const Duration least_silence_;
  const bool refuses_parts_;
  const WatchStream::Assembly assembly_;
  std::optional<Error> invalid_;  // Why no node would accept the request.
  WatchFilter filter_;
  v1::WatchRequest request_;

  std::optional<WatchStream> stream_;
  ConnectionId called_on_;
  uint64_t called_in_ = 0;  // EngineDriver::generation() at the time of the call.
  Deadline called_at_;
  Duration most_silence_;
  std::set<NodeIndex> passed_over_;
  Deadline call_at_ = {};  // When to call again after all endpoints have failed.
  WatchBackoff backoff_;
  std::optional<Deadline> broken_since_;  // Unset while a call has caught up.
  WatchGap gap_;
  std::optional<Deadline> outage_since_;  // When the outage began, or was last reported.
  std::optional<Error> cause_;            // The most telling error of the outage.
};

}  // namespace kvd::client
