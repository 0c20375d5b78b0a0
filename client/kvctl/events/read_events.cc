// events read: prints the events of a log, and with --follow waits for more.

#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "client/event_log.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/events/commands.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/watch/outage_notes.h"
#include "client/kvctl/watch/patient_watch.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// The lines of events that have arrived together are printed in writes of about this size.
constexpr size_t kEventLinesBytes = size_t{64} << 10U;

class EventPrinter {
 public:
  EventPrinter(Session& session, std::string log, std::optional<uint64_t> after, uint64_t limit)
      : session_(session), log_(std::move(log)), after_(after), left_(limit) {
    if (on_terminal_ && format_ == Format::kRaw) format_ = Format::kText;
  }

  Result<> PrintExisting() {
    client::EventIterator events(
        session_.cluster(), log_,
        {.after = after_, .limit = left_, .timeout = PageTimeout(session_)});
    Retrier retrier = BulkRetrier(session_);
    while (!session_.IsOutOfTime()) {
      const auto next = events.Next();
      if (next.ok()) {
        if (!*next) return Flush();
        KVD_RETURN_IF_ERROR(Add(**next));
        retrier.Reset();
        continue;
      }
      const bool may_wait = has_printed_ || WaitsForFirstPage(session_, next.error());
      if (!may_wait || !retrier.PauseAfter(next.error()).ok()) return Fail(next.error());
    }
    return StopEarly(NotDoneInTime());
  }

  Result<> Follow() {
    // OutageNotes decides which outage is worth a word, so the follower reports each at once.
    client::EventFollower follower(session_.cluster(), log_,
                                   {.after = after_, .timeout = kWatchTick});
    while (left_ > 0 && !session_.IsOutOfTime()) {
      const auto next = follower.NextWithin(kWatchTick);
      if (!next.ok()) {
        if (!IsTransient(next.error())) return Fail(next.error());
        outage_.OnError(next.error());
      } else if (*next) {
        outage_.OnSuccess();
        KVD_RETURN_IF_ERROR(Add(**next));
        if (follower.buffered() > 0) continue;
      } else {
        CheckSilence();
      }
      KVD_RETURN_IF_ERROR(Flush());
      outage_.WarnIfDue();
      // Without this, `kvctl events read --follow | head -1` would last until the next event.
      if (left_ > 0 && session_.console().AwaitReader({}) == Console::Reader::kGone) {
        return ExitWith(ExitCode::kError);
      }
    }
    if (!outage_.is_out() && (has_printed_ || has_waited_)) return Flush();
    return StopEarly(WithSuffix(NotDoneInTime(), outage_.CauseSuffix()));
  }

 private:
  // A follower is silent both when the log is idle and when it cannot reach the log. At the start
  // and after an error, a read of the counter tells these apart.
  void CheckSilence() {
    if ((has_waited_ && !outage_.is_out()) || session_.IsOutOfTime()) return;
    const auto counter = session_.cluster().Exists(log_, {.timeout = PollTimeout(session_)});
    if (!counter.ok()) return outage_.OnError(counter.error());
    outage_.OnSuccess();
    if (!std::exchange(has_waited_, true)) session_.Note("waiting for new events");
  }

  [[nodiscard]] std::string LineOf(const client::Event& event) const {
    if (format_ != Format::kJson) {
      return fmt::format("{}\t{}\n", event.position,
                         ValueInLine(event.value, format_, on_terminal_));
    }
    nlohmann::ordered_json object{{"position", event.position}};
    object.update(KeyObject("", event.value));
    object.erase("key");
    return object.dump() + "\n";
  }

  Result<> Add(const client::Event& event) {
    lines_ += LineOf(event);
    after_ = event.position;
    has_printed_ = true;
    --left_;
    return lines_.size() < kEventLinesBytes ? Ok() : Flush();
  }

  Result<> Flush() { return lines_.empty() ? Ok() : session_.Print(std::exchange(lines_, {})); }

  Result<> Fail(const client::Error& error) {
    const std::optional<uint64_t> next = client::NextPosition(error);
    if (!next) return StopEarly(BulkFailure(session_, error));
    KVD_RETURN_IF_ERROR(Flush());
    if (*next <= after_.value_or(0)) {
      return WithSuffix(FromError(error), ". To read the log as it is now, leave out --after");
    }
    return WithSuffix(FromError(error), fmt::format(": --after {}", *next - 1));
  }

  Result<> StopEarly(Failure failure) {
    KVD_RETURN_IF_ERROR(Flush());
    if (!has_printed_) return failure;
    return WithSuffix(std::move(failure), fmt::format(". To continue: --after {}", *after_));
  }

  Session& session_;
  const std::string log_;
  const bool on_terminal_ = session_.console().out_is_terminal();
  Format format_ = session_.settings().output;
  OutageNotes outage_{session_, "the cluster"};
  std::optional<uint64_t> after_;  // The position of the last event that the user has.
  uint64_t left_;                  // How many more events --limit allows.
  std::string lines_;              // These lines are still to be printed.
  bool has_printed_ = false;
  bool has_waited_ = false;  // True once the follower was idle while the log could be read.
};

}  // namespace

Result<> ReadEventLog(Session& session, const CommandLine& line, const std::string& log) {
  std::optional<uint64_t> after;
  KVD_RETURN_IF_ERROR(TakeOption(line, "after", config::ParseNumber, after));
  KVD_ASSIGN_OR_RETURN(const uint64_t limit,
                       PositiveNumberOf(line, "limit", std::numeric_limits<uint64_t>::max()));
  const bool follows = line.Has("follow");
  // A timeout from an environment variable is meant for commands that end by themselves.
  follows && !line.Has("timeout") ? session.LiftTimeout() : session.LiftDefaultTimeout();
  KVD_RETURN_IF_ERROR(session.Connect());
  // Another cluster at the same endpoints may have other events at the same positions.
  if (const auto id = DiscoverNodes(session).cluster_id) session.Pin(*id);
  EventPrinter printer(session, log, after, limit);
  return follows ? printer.Follow() : printer.PrintExisting();
}

}  // namespace kvd::kvctl
