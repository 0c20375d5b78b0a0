#include "client/kvctl/bulk/between_updates.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/retrier.h"
#include "client/kvctl/jobs/follow.h"

namespace kvd::kvctl {
namespace {

// A pause lapses by itself. Ending it early could end that of a promotion or of another backup.
constexpr Duration kFirstPauseForRead = std::chrono::seconds(2);
constexpr Duration kLongestPauseForRead = std::chrono::seconds(32);

// A copy that is alive reports every second, also in the middle of an update.
constexpr Duration kSilenceOfDeadCopy = std::chrono::seconds(10);

constexpr RetryPolicy kBetweenUpdatesPolicy{.call_timeout = kPollLimit,
                                            .min_call_timeout = std::chrono::seconds(1),
                                            .pause = std::chrono::milliseconds(50),
                                            .give_up_after = std::chrono::minutes(1)};

class MomentPicker {
 public:
  MomentPicker(Session& session, std::span<const Standby> standbys,
               std::string_view override_option)
      : session_(session), override_option_(override_option) {
    for (const Standby& standby : standbys) copies_.push_back({.standby = standby});
  }

  PollResult Try(TakeState take, Duration timeout) {
    const Stopwatch since_pause;
    for (Copy& copy : copies_) {
      if (auto error = LookAndPause(copy, timeout)) return EndWith(*std::move(error));
    }
    for (const Copy& copy : copies_) {
      if (auto obstacle = WhyNotNow(copy)) return *std::move(obstacle);
    }
    if (auto error = take()) return EndWith(*std::move(error));
    for (const Copy& copy : copies_) {
      const auto after = admin_.GetStandbyState(copy.standby, {.timeout = timeout});
      if (!after.ok()) return EndWith(after.error());
      if (HasStayedWhole(copy, *after, since_pause.Elapsed())) continue;
      pause_ = std::min(2 * pause_, kLongestPauseForRead);
      return PollResult::NotYet(NeverBetweenUpdates(copy));
    }
    WarnOfUnnumberedReports();
    return PollResult::Done();
  }

  // The error of a call that has ended the tries.
  [[nodiscard]] const std::optional<client::Error>& error() const { return error_; }

 private:
  struct Copy {
    Standby standby;
    StandbyState state{};
    Stopwatch since_report{};
    bool is_paused_here = false;
  };

  PollResult EndWith(client::Error error) {
    error_ = std::move(error);
    return PollResult::Done();
  }

  // A pause that somebody else has asked for may be longer, so it stays as it is.
  std::optional<client::Error> LookAndPause(Copy& copy, Duration timeout) {
    auto state = admin_.GetStandbyState(copy.standby, {.timeout = timeout});
    if (state.ok() && may_pause_ && state->complete_at != 0 &&
        (copy.is_paused_here || !state->is_paused)) {
      auto paused = admin_.PauseStandbyCopy(copy.standby, pause_, {.timeout = timeout});
      copy.is_paused_here = paused.ok();
      // The caller is no admin, or the standby has just been promoted.
      may_pause_ = paused.ok() || paused.error().reason != Reason::kPermissionDenied;
      if (may_pause_) state = std::move(paused);
    }
    if (!state.ok()) return state.error();
    if (state->sequence != copy.state.sequence) copy.since_report = {};
    copy.state = *state;
    return std::nullopt;
  }

  [[nodiscard]] std::optional<PollResult> WhyNotNow(const Copy& copy) const {
    if (copy.state.complete_at == 0) {
      return PollResult::Fail(
          Refuse(copy,
                 "is incomplete, and may lack any key; let kvctl replicate catch up, or end a copy "
                 "that you have given up with kvctl promote --allow-incomplete"));
    }
    if (!copy.state.is_mid_update) return std::nullopt;
    if (copy.since_report.Elapsed() < kSilenceOfDeadCopy) {
      return PollResult::NotYet(NeverBetweenUpdates(copy));
    }
    return PollResult::Fail(
        Refuse(copy,
               "may have a part of a transaction, because its copy has stopped within an update; "
               "start kvctl replicate again with its state file"));
  }

  // An update takes two reports, one at its beginning and one at its end. The copy also repeats its
  // last report once a second, so a slow `take` can only be vouched for by the pause.
  [[nodiscard]] bool HasStayedWhole(const Copy& copy, const StandbyState& after,
                                    Duration since_pause) const {
    const StandbyState& before = copy.state;
    if (after.complete_at == 0 || after.is_mid_update) return false;
    if (after.sequence == before.sequence || after.sequence == before.sequence + 1) return true;
    return copy.is_paused_here && after.is_paused && since_pause < pause_;
  }

  void WarnOfUnnumberedReports() const {
    for (const Copy& copy : copies_) {
      if (copy.state.sequence != 0) continue;
      session_.Warn("TWO_STATES",
                    fmt::format("the standby {} may have a part of a transaction, because the copy "
                                "or one of the clusters is too old to keep them whole",
                                ShowKey(copy.standby.prefix)));
    }
  }

  [[nodiscard]] Failure NeverBetweenUpdates(const Copy& copy) const {
    return Refuse(copy, may_pause_
                            ? "was always within an update; check that kvctl replicate runs, and "
                              "allow more time with --timeout"
                            : "was always within an update; use the certificate of an admin, who "
                              "may pause the copy");
  }

  [[nodiscard]] Failure Refuse(const Copy& copy, std::string_view why) const {
    return RefusalFor(Surprise{"COPY_INCOMPLETE",
                               fmt::format("the standby {} {}", ShowKey(copy.standby.prefix), why),
                               fmt::format("add {}", override_option_)});
  }

  Session& session_;
  const client::Admin admin_{session_.cluster()};
  const std::string_view override_option_;
  std::vector<Copy> copies_;
  Duration pause_ = kFirstPauseForRead;
  bool may_pause_ = true;
  std::optional<client::Error> error_;
};

}  // namespace

std::vector<Standby> StandbysIn(const client::KeyRange& range,
                                const client::ClusterStatus& status) {
  std::vector<Standby> standbys = status.standbys;
  std::erase_if(standbys, [&](const Standby& standby) {
    const bool is_before = standby.prefix < range.start && !range.start.starts_with(standby.prefix);
    const bool is_after = !range.end.empty() && standby.prefix >= range.end;
    return standby.is_promoted || !standby.Overlaps(range.prefix) || is_before || is_after;
  });
  return standbys;
}

client::Result<std::optional<Failure>> TakeBetweenUpdates(Session& session,
                                                          std::span<const Standby> standbys,
                                                          std::string_view override_option,
                                                          TakeState take) {
  bool has_said_so = false;
  const auto on_wait = [&](std::string_view /*cause*/, Duration waited) {
    if (waited >= std::chrono::seconds(1) && !std::exchange(has_said_so, true)) {
      session.Note("waiting for the copy to finish its update");
    }
    return Ok();
  };
  MomentPicker picker(session, standbys, override_option);
  const Result<> taken =
      Retrier(session, kBetweenUpdatesPolicy, {.on_wait = on_wait}).Await([&](Duration timeout) {
        return picker.Try(take, timeout);
      });
  if (const std::optional<client::Error>& error = picker.error()) return *error;
  return taken.ok() ? std::nullopt : std::optional(taken.status());
}

}  // namespace kvd::kvctl
