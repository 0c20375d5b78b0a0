#include "client/mirror.h"

#include <chrono>
#include <stop_token>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/api/boot_time.h"
#include "client/codec/decode.h"
#include "client/codec/lock_value.h"
#include "client/codec/own_errors.h"
#include "client/core/core.h"
#include "client/mirror/mirror_syncs.h"
#include "client/mirror/mirror_table.h"
#include "client/mirror/outage_hold.h"
#include "client/net/fork.h"
#include "client/transport/warning.h"
#include "client/watch/watch_session.h"

namespace kvd::client {

class MirrorCore {
 public:
  MirrorCore(std::shared_ptr<Core> core, std::string prefix, MirrorOptions options)
      : core_(std::move(core)),
        options_(std::move(options)),
        watch_(core_->PoolForWatch(), {std::move(prefix)},
               {.progress = kProgress, .atomic = options_.atomic, .restarts = true},
               core_->timeout(), core_->accepts_parts()),
        table_(options_.atomic) {}

  ~MirrorCore() {
    syncs_.Close();
    if (thread_.joinable()) thread_.join();
  }

  // Reads the first state, and then starts the thread.
  std::optional<Error> Start() {
    for (bool caught_up = false; !caught_up;) {
      auto update = watch_.Next(Deadline::max());
      if (!update.ok()) return update.error();
      caught_up = (*update)->caught_up;
      Apply(**std::move(update), /*ends_hold=*/true);
    }
    thread_ = std::thread([this] { Follow(); });
    return std::nullopt;
  }

  std::optional<Entry> Get(std::string_view key) const ABSL_LOCKS_EXCLUDED(mu_) {
    const absl::ReaderMutexLock lock(&mu_);
    return table_.Get(key);
  }

  std::map<std::string, Entry> All() const ABSL_LOCKS_EXCLUDED(mu_) {
    const absl::ReaderMutexLock lock(&mu_);
    return table_.All();
  }

  Duration age() const ABSL_LOCKS_EXCLUDED(mu_) {
    const absl::ReaderMutexLock lock(&mu_);
    return TimeSinceBoot() - current_at_;
  }

  Result<std::monostate> Sync(CallOptions options) {
    if (IsForkedChild()) return ForkError();
    if (std::this_thread::get_id() == thread_.get_id()) {
      return BadRequest(
          "a callback of a mirror cannot wait for that mirror; call Sync() on another thread");
    }
    return syncs_.Await(options.timeout.value_or(core_->timeout()));
  }

 private:
  static constexpr Duration kProgress = std::chrono::seconds(1);

  // What the callbacks have to be told once the lock is released.
  struct Report {
    MirrorTable::Changes changes;
    MirrorChanges updated;
  };

  void Follow() {
    constexpr Duration kLookEvery = std::chrono::milliseconds(100);
    while (const auto turn = syncs_.NextTurn(watch_.is_catching_up())) {
      if (turn->needs_new_watch) watch_.Reconnect();
      auto update = watch_.Next(std::chrono::steady_clock::now() + kLookEvery, turn->interrupt);
      if (!update.ok()) {
        OnError(update.error());
      } else if (*update) {
        const bool caught_up = (*update)->caught_up;
        const bool ends_hold = caught_up && syncs_.IsAwaited();
        Apply(**std::move(update), ends_hold);
        if (caught_up) syncs_.OnCaughtUp();
      }
      if (is_holding_ && !hold_.AwaitedUpTo(TimeSinceBoot())) ShowHeld();
    }
  }

  // A refusal may pass too: rights come back, and an upgrade is finished.
  void OnError(const Error& error) ABSL_LOCKS_EXCLUDED(mu_) {
    const auto field = error.metadata.find("field");
    if (field != error.metadata.end() && field->second == "resume") return BeginAnew();
    if (IsPartsRefusal(error)) {
      BeginAnew();  // The token would bring the same event again, even after the key is deleted.
      if (!options_.on_error && !std::exchange(has_warned_, true)) WarnMirrorIsStale(error);
    }
    if (options_.on_error) options_.on_error(error);
    syncs_.OnError(error);
    if (!IsOutage(error)) syncs_.Pause(std::chrono::seconds(2));
  }

  void BeginAnew() ABSL_LOCKS_EXCLUDED(mu_) {
    watch_.StartOver();
    const absl::MutexLock lock(&mu_);
    table_.BeginAnew();
  }

  void Apply(WatchUpdate update, bool ends_hold) ABSL_LOCKS_EXCLUDED(mu_) {
    if (update.caught_up) has_warned_ = false;
    const Duration now = TimeSinceBoot();
    if (update.caught_up && std::exchange(as_of_, update.as_of_ms) != update.as_of_ms) {
      followed_at_ = now;
    }
    hold_.OnUpdate(update, watch_.gap(), is_holding_, now);
    const std::optional<UnixMillis> awaited = hold_.AwaitedUpTo(now);
    Report report;
    {
      const absl::MutexLock lock(&mu_);
      if (!awaited && !is_holding_) {
        table_.Apply(std::move(update), ChangesOf(report), UpdatedOf(report));
      } else {
        table_.Stage(std::move(update));
        is_holding_ = !ends_hold && awaited && table_.LacksKeyExpiringBy(*awaited);
        if (is_holding_) return;
        table_.ShowStaged(ChangesOf(report), UpdatedOf(report));
      }
      current_at_ = followed_at_;
    }
    Tell(report);
  }

  void ShowHeld() ABSL_LOCKS_EXCLUDED(mu_) {
    is_holding_ = false;
    Report report;
    {
      const absl::MutexLock lock(&mu_);
      table_.ShowStaged(ChangesOf(report), UpdatedOf(report));
      current_at_ = followed_at_;
    }
    Tell(report);
  }

  MirrorTable::Changes* ChangesOf(Report& report) const {
    return options_.on_change ? &report.changes : nullptr;
  }

  MirrorChanges* UpdatedOf(Report& report) const {
    return options_.on_update ? &report.updated : nullptr;
  }

  void Tell(const Report& report) const {
    for (const auto& [key, entry] : report.changes) options_.on_change(key, entry);
    if (!report.updated.empty()) options_.on_update(report.updated);
  }

  const std::shared_ptr<Core> core_;
  const MirrorOptions options_;
  MirrorSyncs syncs_;

  // Only the thread that follows uses these members.
  WatchSession watch_;
  OutageHold hold_{kProgress};
  bool is_holding_ = false;  // The table has updates that it does not show yet.
  UnixMillis as_of_ = 0;
  Duration followed_at_ = TimeSinceBoot();  // When `as_of_` last changed.
  bool has_warned_ = false;  // True if a warning was printed since the mirror last caught up.

  mutable absl::Mutex mu_;
  MirrorTable table_ ABSL_GUARDED_BY(mu_);
  Duration current_at_ ABSL_GUARDED_BY(mu_) = followed_at_;  // Likewise, for the shown state.
  std::thread thread_;
};

Mirror::Mirror(std::unique_ptr<MirrorCore> core) : core_(std::move(core)) {}
Mirror::Mirror(Mirror&&) noexcept = default;
Mirror& Mirror::operator=(Mirror&&) noexcept = default;
Mirror::~Mirror() {
  LeakInForkedChild(core_);
}

Result<Mirror> Mirror::Open(const Client& client, std::string prefix, MirrorOptions options) {
  auto core = std::make_unique<MirrorCore>(client.core_, std::move(prefix), std::move(options));
  if (auto error = core->Start()) return *std::move(error);
  return Mirror(std::move(core));
}

std::optional<Entry> Mirror::Get(std::string_view key) const {
  return core_->Get(key);
}

std::map<std::string, Entry> Mirror::All() const {
  return core_->All();
}

std::optional<std::string> Mirror::LockHolder(std::string_view key) const {
  const std::optional<Entry> entry = Get(key);
  return entry ? std::optional(HolderOfLockValue(entry->value)) : std::nullopt;
}

Result<std::monostate> Mirror::Sync(CallOptions options) const {
  return core_->Sync(options);
}

Duration Mirror::age() const {
  return core_->age();
}

}  // namespace kvd::client
