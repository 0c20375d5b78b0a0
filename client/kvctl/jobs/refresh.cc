#include "client/kvctl/jobs/refresh.h"

#include <optional>

#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/progress.h"
#include "client/kvctl/term/layout.h"
#include "common/unicode/width.h"

namespace kvd::kvctl {
namespace {

// Adds escape codes so that `page` overwrites the screen line by line, which avoids flicker.
std::string InPlace(const std::string& page, bool first) {
  std::string out = first ? "\x1b[H\x1b[2J" : "\x1b[H";
  for (const char c : page) {
    if (c == '\n') out += "\x1b[K";
    out += c;
  }
  return out + "\x1b[J";
}

class Screen {
 public:
  explicit Screen(Session& session)
      : session_(session),
        redraws_(session.settings().animated && session.settings().on_terminal && !session.json()) {
  }

  Result<> Show(const Frame& frame) {
    const Duration now = stopwatch_.Elapsed();
    const bool first = !shown_at_;
    if (!redraws_ && !first && frame.state == state_ && now - *shown_at_ < Milestones::kEvery) {
      return Ok();
    }
    shown_at_ = now;
    state_ = frame.state;
    const std::string page = Fold(frame.page, session_.columns());
    return session_.Print(redraws_ ? InPlace(page, first) : page);
  }

 private:
  Session& session_;
  const bool redraws_;
  Stopwatch stopwatch_;
  std::optional<Duration> shown_at_;
  std::string state_;
};

Frame Described(const Session& session, const client::Error& error) {
  const Failure failure = FromError(error);
  return {.page = session.json() ? FailureJson(failure)
                                 : FailureText(failure, session.settings().out_colour),
          .state = failure.reason,
          .result = ExitWith(failure.exit_code)};
}

// Waits for `interval`, or until the command times out. Returns false if the user pressed q.
bool AwaitNextPoll(Session& session, Duration interval) {
  if (!session.settings().on_terminal) {
    Rest(session, interval);
    return true;
  }
  const Duration pause = std::min(interval, session.TimeLeft().value_or(interval));
  for (const Stopwatch waited; waited.Elapsed() < pause;) {
    const char key = session.console().AwaitKey(pause - waited.Elapsed()).value_or('\0');
    if (key == 'q' || key == 'Q') return false;
  }
  return true;
}

}  // namespace

Result<> RefreshUntilDone(Session& session, Duration interval, const std::function<Frame()>& poll) {
  session.LiftDefaultTimeout();
  DiscoverNodes(session);
  Screen screen(session);
  Result<> last = Ok();
  for (bool first = true; true; first = false) {
    Frame seen = poll();
    if (seen.error) {
      if (first || !IsTransient(*seen.error)) return *seen.error;
      // If the command's timeout cut this poll short, end with the previous poll's result.
      if (session.IsOutOfTime()) return last;
      seen = Described(session, *seen.error);
    }
    if (!seen.page.empty()) KVD_RETURN_IF_ERROR(screen.Show(seen));
    if (seen.is_last || session.IsOutOfTime()) return seen.result;
    last = seen.result;
    if (!AwaitNextPoll(session, interval)) return last;
  }
}

}  // namespace kvd::kvctl
