// wait --key: returns when a key exists, has a value, or is absent.

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/watch/commands.h"
#include "client/kvctl/watch/patient_watch.h"

namespace kvd::kvctl {
namespace {

// Decides from the updates of one key whether the wait is over. A state that has passed counts too.
class KeyWait {
 public:
  KeyWait(std::string key, const CommandLine& line)
      : key_(std::move(key)), value_(line.Value("value")), wants_absence_(line.Has("absent")) {}

  Result<> Run(Session& session) {
    OutageNotes outage(session, "the cluster");
    PatientWatch watch(session, {.key = key_}, {.omit_values = value_ == nullptr}, outage);
    while (!session.IsOutOfTime()) {
      KVD_ASSIGN_OR_RETURN(const std::optional<client::WatchUpdate> update, watch.Next());
      if (update && (IsOverWith(*update) || HasExpired(session, *update))) return Ok();
    }
    return WithSuffix(NotDoneInTime(), outage.is_out() ? outage.CauseSuffix() : WhatIsLacking());
  }

 private:
  bool IsOverWith(const client::WatchUpdate& update) {
    for (const client::WatchEvent& event : update.events) {
      exists_ = event.kind == client::WatchEvent::Kind::kPut;
      expires_at_ = event.expires_at_ms;
      if (event.kind == client::WatchEvent::Kind::kRestart) continue;
      const bool matches = value_ == nullptr || (!event.has_parts && *value_ == event.value);
      if (wants_absence_ ? !exists_ : exists_ && matches) return true;
    }
    return wants_absence_ && !exists_ && update.caught_up;
  }

  // The event of an expiry comes when the key is removed, which may be long after its expiry time.
  [[nodiscard]] bool HasExpired(const Session& session, const client::WatchUpdate& update) const {
    if (!wants_absence_ || expires_at_ == 0 || update.as_of_ms < expires_at_) return false;
    const auto found = session.cluster().Exists(key_, {.timeout = PollTimeout(session)});
    return found.ok() && !found->version;
  }

  [[nodiscard]] std::string WhatIsLacking() const {
    const char* state = wants_absence_ ? "is not known to be absent"
                        : exists_      ? "has another value"
                                       : "has not appeared";
    return fmt::format(": key {} {}", ShowKey(key_), state);
  }

  const std::string key_;
  const std::string* const value_;  // That of --value, or null.
  const bool wants_absence_;
  bool exists_ = false;
  UnixMillis expires_at_ = 0;
};

}  // namespace

Result<> WaitForKey(Session& session, const CommandLine& line) {
  if (line.Has("value") && line.Has("absent")) {
    return UsageFailure("wait: --value does not go with --absent; give one of them");
  }
  if (line.Has("nodes")) return UsageFailure("wait: --nodes goes with --ready, not with --key");
  KVD_ASSIGN_OR_RETURN(std::string key, KeyOf(*line.Value(kWatchedKey), line));
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  return KeyWait(std::move(key), line).Run(session);
}

}  // namespace kvd::kvctl
