#include "client/mirror.h"

#include <chrono>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "client/api/boot_time.h"
#include "client/codec/decode.h"
#include "client/engine/core.h"
#include "client/engine/warning.h"
#include "client/mirror/mirror_table.h"
#include "client/net/fork.h"
#include "client/watch.h"

namespace kvd::client {

class MirrorCore {
 public:
  MirrorCore(Client client, std::string prefix, MirrorOptions options)
      : client_(std::move(client)),
        keys_{std::move(prefix)},
        options_(std::move(options)),
        watcher_(client_, keys_, {.atomic = options_.atomic, .restarts = true}),
        table_(options_.atomic) {}

  ~MirrorCore() {
    stopping_.Notify();
    if (thread_.joinable()) thread_.join();
  }

  // Reads the first state, and then starts the thread.
  std::optional<Error> Start() {
    for (bool caught_up = false; !caught_up;) {
      auto update = watcher_.Next();
      if (!update.ok()) return update.error();
      caught_up = update->caught_up;
      Apply(*std::move(update));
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

 private:
  void Follow() {
    constexpr Duration kLookEvery = std::chrono::milliseconds(100);
    while (!stopping_.HasBeenNotified()) {
      auto update = watcher_.NextWithin(kLookEvery);
      if (!update.ok()) {
        OnError(update.error());
      } else if (*update) {
        Apply(**std::move(update));
      }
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
    if (!IsOutage(error)) stopping_.WaitForNotificationWithTimeout(absl::Seconds(2));
  }

  void BeginAnew() ABSL_LOCKS_EXCLUDED(mu_) {
    watcher_ = Watcher(client_, keys_, {.atomic = options_.atomic, .restarts = true});
    const absl::MutexLock lock(&mu_);
    table_.BeginAnew();
  }

  void Apply(WatchUpdate update) ABSL_LOCKS_EXCLUDED(mu_) {
    if (update.caught_up) has_warned_ = false;
    const bool is_current =
        update.caught_up && std::exchange(as_of_, update.as_of_ms) != update.as_of_ms;
    MirrorTable::Changes changes;
    MirrorChanges updated;
    {
      const absl::MutexLock lock(&mu_);
      table_.Apply(std::move(update), options_.on_change ? &changes : nullptr,
                   options_.on_update ? &updated : nullptr);
      if (is_current) current_at_ = TimeSinceBoot();
    }
    for (const auto& [key, entry] : changes) options_.on_change(key, entry);
    if (!updated.empty()) options_.on_update(updated);
  }

  const Client client_;
  const WatchedKeys keys_;
  const MirrorOptions options_;
  Watcher watcher_;
  UnixMillis as_of_ = 0;
  bool has_warned_ = false;  // True if a warning was printed since the mirror last caught up.
  mutable absl::Mutex mu_;
  MirrorTable table_ ABSL_GUARDED_BY(mu_);
  Duration current_at_ ABSL_GUARDED_BY(mu_) = TimeSinceBoot();
  absl::Notification stopping_;
  std::thread thread_;
};

Mirror::Mirror(std::unique_ptr<MirrorCore> core) : core_(std::move(core)) {}
Mirror::Mirror(Mirror&&) noexcept = default;
Mirror& Mirror::operator=(Mirror&&) noexcept = default;
Mirror::~Mirror() {
  LeakInForkedChild(core_);
}

Result<Mirror> Mirror::Open(const Client& client, std::string prefix, MirrorOptions options) {
  auto core =
      std::make_unique<MirrorCore>(Client(client.core_), std::move(prefix), std::move(options));
  if (auto error = core->Start()) return *std::move(error);
  return Mirror(std::move(core));
}

std::optional<Entry> Mirror::Get(std::string_view key) const {
  return core_->Get(key);
}

std::map<std::string, Entry> Mirror::All() const {
  return core_->All();
}

Duration Mirror::age() const {
  return core_->age();
}

}  // namespace kvd::client
