// Says on standard error when an outage begins and ends, for commands that wait through outages. A
// failover of less than a second is not mentioned.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "client/error.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/jobs/follow.h"

namespace kvd::kvctl {

class OutageNotes {
 public:
  // `subject` names the cluster in messages, such as "the target".
  OutageNotes(Session& session, std::string subject)
      : session_(session), subject_(std::move(subject)) {}

  void OnError(const client::Error& error);

  // The cluster has served all partitions that the command needs. Ends the outage.
  void OnSuccess();

  // A node has answered, or some partitions have. That does not end the outage, but there are no
  // warnings until the next error.
  void OnAnswer();

  // Warns of an outage that has lasted a second, and repeats the warning every minute.
  void WarnIfDue();

  [[nodiscard]] const std::string& subject() const { return subject_; }
  [[nodiscard]] bool is_out() const { return outage_.has_value(); }

  // Whether nothing was answered since the last error.
  [[nodiscard]] bool is_failing() const { return outage_ && !outage_->has_answered; }

  // "; waiting for the target: CAUSE", to end a message with. Empty without an outage.
  [[nodiscard]] std::string CauseSuffix() const;

 private:
  struct Outage {
    std::string cause;
    Stopwatch age{};
    std::optional<Duration> warned_at{};  // The age at the last warning.
    bool has_answered = false;
  };

  Session& session_;
  const std::string subject_;
  std::optional<Outage> outage_;
};

}  // namespace kvd::kvctl
