#include "client/kvctl/replicate/copy_monitor.h"

#include <algorithm>
#include <chrono>

#include "client/files/file.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/replicate/second_cluster.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "client/kvctl/watch/patient_watch.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kCopyReportEvery = std::chrono::seconds(1);
constexpr Duration kCopyLogEvery = std::chrono::minutes(1);

// Tick() ends a wait at --timeout, because it may first let an update finish.
constexpr RetryPolicy kCopyPolicy{.call_timeout = std::chrono::seconds(10),
                                  .min_call_timeout = std::chrono::milliseconds(500),
                                  .pause = std::chrono::milliseconds(250),
                                  .retry_on = RetryOn::kAllButPermanent,
                                  .outlasts_timeout = true};

}  // namespace

CopyMonitor::CopyMonitor(Session& source, Session& target, Metrics metrics)
    : session_(source),
      source_{source, {source, "the source"}},
      target_{target, {source, "the target"}},
      metrics_(std::move(metrics)),
      line_(source) {}

Result<> CopyMonitor::Tick() {
  if (overtime_) return overtime_->Elapsed() < kPollLimit ? Ok() : NotDoneInTime();
  source_.outage.WarnIfDue();
  target_.outage.WarnIfDue();
  if (IsOutOfTime()) {
    return WithSuffix(NotDoneInTime(), source_.outage.CauseSuffix() + target_.outage.CauseSuffix() +
                                           "; run it again to go on");
  }
  if (age_.Elapsed() < report_at_) return Ok();
  if (before_report_) KVD_RETURN_IF_ERROR(before_report_());
  const CopyReport report = Report();
  WriteMetrics(report);
  report_at_ = age_.Elapsed() + kCopyReportEvery;
  return Show(report);
}

CopyReport CopyMonitor::Finish() {
  line_.Erase();
  const CopyReport report = Report();
  WriteMetrics(report);
  return report;
}

Retrier CopyMonitor::RetrierOf(CopySide& side,
                               std::function<bool(const client::Error&)> ends_wait) {
  const auto describe = [&side](const client::Error& error) {
    Failure failure = FromError(error);
    failure.metadata.erase("request_id");
    return WithPrefix(side.outage.subject() + ": ", std::move(failure));
  };
  const auto on_error = [this, &side, describe,
                         ends = std::move(ends_wait)](const client::Error& error) -> Result<> {
    if ((ends && ends(error)) || overtime_) return describe(error);
    side.outage.OnError(error);
    return Ok();
  };
  const auto on_wait = [this](std::string_view /*cause*/, Duration /*waited*/) { return Tick(); };
  return {session_, kCopyPolicy, {.on_error = on_error, .on_wait = on_wait, .describe = describe}};
}

Result<> CopyMonitor::Await(Duration interval, absl::FunctionRef<Result<bool>()> holds) {
  const auto on_wait = [this](std::string_view /*cause*/, Duration /*waited*/) { return Tick(); };
  Retrier retrier(session_, {.pause = interval, .outlasts_timeout = true}, {.on_wait = on_wait});
  return retrier.Await([&](Duration /*timeout*/) {
    const Result<bool> found = holds();
    if (!found.ok()) return PollResult::Fail(found.status());
    return *found ? PollResult::Done() : PollResult::NotYet(NotDoneInTime());
  });
}

Result<Uuid> CopyMonitor::Identify(CopySide& side) {
  const auto ask = [&] { return AskClusterId(side.session, AskTimeout()); };
  KVD_ASSIGN_OR_RETURN(const Uuid id, RetrierOf(side).Run(ask));
  side.outage.OnAnswer();
  side.session.Pin(id);
  return id;
}

Result<client::ClusterStatus> CopyMonitor::StatusOf(CopySide& side) {
  auto status = RetrierOf(side).Run(
      [&] { return side.session.cluster().GetStatus({.timeout = AskTimeout()}); });
  if (status.ok()) side.outage.OnAnswer();
  return status;
}

WholeKeyReader CopyMonitor::ReaderOf(CopySide& side,
                                     std::function<bool(const client::Error&)> ends_wait) {
  const auto on_page = [this, &side] {
    side.outage.OnAnswer();
    return Tick();
  };
  return {side.session, RetrierOf(side, std::move(ends_wait)), on_page};
}

Result<client::WatchUpdate> CopyMonitor::CatchUp(CopySide& side, const std::string& prefix,
                                                 const std::string& token) {
  client::Watcher watcher(side.session.cluster(), {.prefix = prefix},
                          {.from_now = true,
                           .resume = token,
                           .omit_values = true,
                           .timeout = kWatchTick,
                           .restarts = true,
                           .same_history = true});
  while (true) {
    auto next = watcher.NextWithin(kWatchTick);
    if (next.ok() && *next && (*next)->caught_up) return **std::move(next);
    KVD_RETURN_IF_ERROR(next.ok() ? Tick() : RetrierOf(side).PauseAfter(next.error()));
  }
}

Duration CopyMonitor::CallTimeout() const {
  return overtime_ ? kPollLimit : kvctl::CallTimeout(session_, kCopyPolicy);
}

Duration CopyMonitor::AskTimeout() const {
  return std::min(CallTimeout(), kPollLimit);
}

bool CopyMonitor::ReadSourceClock() {
  if (source_.outage.is_failing()) return false;
  const auto status = session_.cluster().GetStatus({.timeout = AskTimeout()});
  const std::optional<UnixMillis> time = status.ok() ? TimeOfCluster(*status) : std::nullopt;
  if (time) lag_.OnSourceTime(*time, age_.Elapsed());
  return time.has_value();
}

CopyReport CopyMonitor::Report() const {
  CopyReport report = report_;
  if (source_.outage.is_out() || target_.outage.is_out()) report.phase = CopyPhase::kWaiting;
  report.lag = lag_.At(age_.Elapsed());
  report.as_of_ms = lag_.as_of_ms();
  return report;
}

bool CopyMonitor::IsOutOfTime() {
  if (!session_.IsOutOfTime()) return false;
  if (!since_timeout_) since_timeout_.emplace();
  return !is_mid_update_ || since_timeout_->Elapsed() >= kFinishUpdateWithin;
}

Result<> CopyMonitor::Show(const CopyReport& report) {
  if (session_.json()) return session_.PrintUnlessQuiet(CopyJson(report));
  const bool is_due = logged_phase_ != report.phase || age_.Elapsed() >= log_at_;
  if (is_due) log_at_ = age_.Elapsed() + kCopyLogEvery;
  logged_phase_ = report.phase;
  line_.Show(CopyLine(report), CopyLine(report), is_due);
  return Ok();
}

// The copy matters more than its metrics, and an alert notices a file that is no longer written.
void CopyMonitor::WriteMetrics(const CopyReport& report) {
  if (metrics_.file.empty()) return;
  const Status written =
      files::ReplaceFile(metrics_.file, CopyMetrics(report, metrics_.labels, WallClockNow()),
                         files::Readers::kEverybody);
  if (!written.ok() && !metrics_fail_) {
    session_.Warn("LOCAL_FILE", "--metrics-file: " + Message(written) + "; copying goes on");
  }
  metrics_fail_ = !written.ok();
}

}  // namespace kvd::kvctl
