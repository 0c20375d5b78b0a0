#include "client/kvctl/replicate/standby_reporter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/jobs/follow.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kAskPausedStandbyEvery = std::chrono::milliseconds(100);

client::Result<StandbyState> SendStandbyReport(const client::Admin& admin, const Standby& standby,
                                               const StandbyState& report) {
  auto stored = admin.ReportStandbyState(standby, report, {.timeout = kPollLimit});
  if (stored.ok() || stored.error().reason != Reason::kNotFound) return stored;
  // The target has gone back to a time before it was a standby. The next report gets through.
  const auto begun = admin.SetStandby(standby, {.timeout = kPollLimit});
  if (!begun.ok()) return begun.error();
  return stored;
}

// Fails only if the copy cannot go on. The copy's other calls report outages.
Result<> RepeatStandbyReport(const client::Admin& admin, const Standby& standby,
                             const StandbyState& report) {
  const auto stored = SendStandbyReport(admin, standby, report);
  if (stored.ok()) return Ok();
  const client::Error& error = stored.error();
  if (error.metadata.contains(kBarredCopy) || error.reason == Reason::kJobConflict) return error;
  return Ok();
}

// A cluster below feature level 11 stores the time of every report, and nothing else.
bool HasStoredReport(const StandbyState& stored, const StandbyState& report) {
  if (stored.sequence == 0) return report.sequence == 0 || !stored.is_paused;
  return stored.sequence == report.sequence && stored.complete_at == report.complete_at &&
         stored.is_mid_update == report.is_mid_update;
}

}  // namespace

StandbyReporter::StandbyReporter(CopyMonitor& monitor, Standby standby)
    : monitor_(monitor), standby_(std::move(standby)) {}

StandbyReporter::~StandbyReporter() {
  monitor_.BeforeEachReport(nullptr);
}

Result<> StandbyReporter::Start() {
  CopySide& target = monitor_.target();
  const auto ask = [&] {
    return client::Admin(target.session.cluster())
        .GetStandbyState(standby_, {.timeout = monitor_.AskTimeout()});
  };
  KVD_ASSIGN_OR_RETURN(state_, monitor_.RetrierOf(target).Run(ask));
  // Without a number, nothing shows that the last process has ended between two updates.
  if (state_.sequence == 0 && state_.complete_at != 0) state_.is_mid_update = true;
  monitor_.BeforeEachReport([this] { return RepeatInBackground(); });
  return Ok();
}

Result<> StandbyReporter::BeginUpdate() {
  const auto stored = Store({.complete_at = state_.complete_at, .is_mid_update = true});
  if (!stored.ok()) return stored.status();
  state_.is_mid_update = true;
  return Ok();
}

Result<> StandbyReporter::ReportIncomplete() {
  if (state_.complete_at == 0 && !state_.is_mid_update) return Ok();
  state_ = {.sequence = state_.sequence};
  return monitor_.Await(kAskPausedStandbyEvery, [&]() -> Result<bool> {
    KVD_ASSIGN_OR_RETURN(const StandbyState stored, Store(state_));
    // A promotion that has found the standby whole may be about to take effect.
    return !stored.is_paused;
  });
}

Result<> StandbyReporter::ReportWhole(UnixMillis complete_at, bool is_one_state) {
  is_one_state_ = is_one_state;
  const bool was_whole = state_.complete_at != 0 && !state_.is_mid_update;
  state_ = {.complete_at = complete_at, .sequence = state_.sequence};
  if (was_whole) return Ok();
  const auto stored = Store(state_);
  return stored.ok() ? Ok() : stored.status();
}

Result<> StandbyReporter::Flush() {
  if (background_.valid()) background_.wait();
  KVD_RETURN_IF_ERROR(RepeatInBackground());
  return background_.get();
}

Result<> StandbyReporter::RepeatInBackground() {
  if (background_.valid()) {
    if (background_.wait_for(Duration::zero()) != std::future_status::ready) return Ok();
    KVD_RETURN_IF_ERROR(background_.get());
  }
  background_ =
      std::async(std::launch::async, RepeatStandbyReport,
                 client::Admin(monitor_.target().session.cluster()), standby_, Numbered(state_));
  return Ok();
}

StandbyState StandbyReporter::Numbered(StandbyState report) {
  const bool is_complete = report.complete_at != 0 && !report.is_mid_update;
  report.sequence = is_complete && !is_one_state_ ? 0 : ++state_.sequence;
  return report;
}

Result<StandbyState> StandbyReporter::Store(StandbyState report) {
  CopySide& target = monitor_.target();
  const auto send = [&] {
    // A cluster below feature level 11 ignores the numbers, so the reports must arrive in order.
    if (background_.valid()) background_.wait();
    report = Numbered(report);
    return SendStandbyReport(client::Admin(target.session.cluster()), standby_, report);
  };
  StandbyState stored;
  KVD_RETURN_IF_ERROR(monitor_.Await(kAskPausedStandbyEvery, [&]() -> Result<bool> {
    KVD_ASSIGN_OR_RETURN(stored, monitor_.RetrierOf(target).Run(send));
    target.outage.OnAnswer();
    state_.sequence = std::max(state_.sequence, stored.sequence);
    return HasStoredReport(stored, report);
  }));
  return stored;
}

}  // namespace kvd::kvctl
