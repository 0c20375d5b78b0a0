#include "client/kvctl/replicate/source_watch.h"

#include <chrono>
#include <utility>

#include "common/features.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kAskLevelEvery = std::chrono::seconds(2);

// Nodes learn one after the other that the level has risen.
constexpr Duration kLevelSpreadsWithin = std::chrono::seconds(10);

// nullopt: the cluster does not answer.
std::optional<bool> HasStrictWatches(const Session& session) {
  const auto ping = session.cluster().Ping({.timeout = PollTimeout(session)});
  if (!ping.ok() || !ping->cluster_id) return std::nullopt;
  return Includes(ping->feature_level, Feature::kReigns);
}

client::Error LevelHasFallen() {
  return {.kind = client::ErrorKind::kRefused,
          .reason = Reason::kHistoryLost,
          .metadata = {{"history", "lost"}}};
}

}  // namespace

SourceWatch::SourceWatch(CopyMonitor& monitor, const CopyState& state)
    : monitor_(monitor), prefix_(state.prefix), token_(state.token), was_strict_(state.was_strict) {
  Open(/*strict=*/true);
}

Result<std::optional<client::WatchUpdate>> SourceWatch::Next(Duration wait) {
  auto next = watch_->Next(wait);
  if (next.ok()) {
    if (*next) OnUpdate(**next);
    return next;
  }
  // An earlier release cannot even read the token.
  if (was_strict_ && IsRefusedToken(next.status()) &&
      !HasStrictWatches(monitor_.source().session).value_or(true)) {
    return LevelHasFallen();
  }
  if (!is_strict_ || !HasReason(next.status(), Reason::kNodeTooOld)) return next;
  KVD_RETURN_IF_ERROR(OnTooOld(next.status()));
  return std::optional<client::WatchUpdate>();
}

void SourceWatch::Rewind(std::string token) {
  token_ = std::move(token);
  Open(is_strict_);
}

Result<bool> SourceWatch::Confirm() {
  if (!is_strict_) return true;
  const auto confirmed = monitor_.CatchUp(monitor_.source(), prefix_, ahead_.value_or(token_));
  if (confirmed.ok()) {
    ahead_ = confirmed->token;
    return true;
  }
  if (HasReason(confirmed.status(), Reason::kNodeTooOld)) return false;  // Next() decides.
  return confirmed.status();
}

void SourceWatch::Open(bool strict) {
  is_strict_ = strict;
  since_level_ = {};
  watch_.emplace(monitor_.source().session, client::WatchedKeys{.prefix = prefix_},
                 client::WatchOptions{.resume = token_, .strict = strict},
                 monitor_.source().outage);
}

void SourceWatch::OnUpdate(const client::WatchUpdate& update) {
  token_ = update.token;
  ahead_.reset();
  if (is_strict_) {
    was_strict_ = true;
    since_too_old_.reset();
    return;
  }
  if (!std::exchange(has_warned_, true)) {
    monitor_.Warn("HISTORY_UNCHECKED",
                  "the source is below feature level 7. If it returns from old snapshots, "
                  "replicate cannot notice that, and deletes the newer keys of the copy; upgrade "
                  "the source");
  }
  if (since_level_.Elapsed() < kAskLevelEvery) return;
  since_level_ = {};
  if (HasStrictWatches(monitor_.source().session).value_or(false)) Open(/*strict=*/true);
}

Result<> SourceWatch::OnTooOld(const Failure& refusal) {
  if (!was_strict_) {
    Open(/*strict=*/false);
    return Ok();
  }
  if (!since_too_old_) since_too_old_.emplace();
  if (since_too_old_->Elapsed() >= kLevelSpreadsWithin) return LevelHasFallen();
  Open(/*strict=*/true);
  return monitor_.OnError(monitor_.source(),
                          {.kind = client::ErrorKind::kUnreachable, .message = refusal.message});
}

}  // namespace kvd::kvctl
