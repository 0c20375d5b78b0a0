// What the streams of one backup share: the cut, the rate, and the progress line. It takes a cut if
// the backup is to be of one moment, and a new one if that is lost.
//
// Threading: thread-safe by one lock. While streams run, all printing goes through this class.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/synchronization/mutex.h"
#include "client/backup/format.h"
#include "client/kvctl/backup/backup_cut.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

class BackupRun {
 public:
  using Time = std::chrono::steady_clock::time_point;
  using SharedCut = std::shared_ptr<const BackupCut>;

  // When to take a cut. kIfNeeded: once a partition reports transactions. kIfAllowed: at once, but
  // the backup goes on without one if the client lacks the right.
  enum class Cut : uint8_t { kNever, kIfNeeded, kIfAllowed, kAlways };

  struct Amount {
    uint32_t partitions = 0;
    uint64_t keys = 0;
    uint64_t bytes = 0;
    uint64_t cost = 0;  // What counts for the rate.
  };

  // `rate` is in bytes per second; 0: no limit. REQUIRES: the session is connected.
  BackupRun(Session& session, const backup::Manifest& head, uint64_t rate, Cut cut)
      : session_(session),
        head_(head),
        rate_(rate),
        progress_(session, "backing up"),
        policy_(cut) {}

  // Returns the cut to read, and takes it if necessary; nullptr if the backup goes without one.
  [[nodiscard]] client::Result<SharedCut> AcquireCut(Duration timeout);

  // Returns how many cuts the backup has lost. Reporting the same cut again changes nothing.
  uint32_t OnCutLost(const SharedCut& cut, std::string_view note);

  // A partition has reported transactions. Returns whether the backup must start over with a cut.
  [[nodiscard]] bool OnTransactions();

  // Counts a page that was requested at `asked_at`. Returns when its stream may request the next.
  [[nodiscard]] Time Count(const Amount& read, Time asked_at);

  // The rate delays a stream by `delay`. Tells the user once that it does.
  void OnHeldBack(Duration delay);

  void ShowProgress();
  void Note(std::string_view text);

  // Returns a status for `error`. FailureOf() recovers the details of the first such status.
  [[nodiscard]] Status GiveUp(const client::Error& error);
  [[nodiscard]] std::optional<Failure> FailureOf(const Status& status) const;

  [[nodiscard]] const Session& session() const { return session_; }
  [[nodiscard]] const backup::Manifest& head() const { return head_; }
  [[nodiscard]] uint64_t rate() const { return rate_; }

 private:
  void NoteLocked(std::string_view text) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  Session& session_;
  const backup::Manifest& head_;
  const uint64_t rate_;

  mutable absl::Mutex mu_;
  BulkProgress progress_ ABSL_GUARDED_BY(mu_);
  Cut policy_ ABSL_GUARDED_BY(mu_);
  SharedCut cut_ ABSL_GUARDED_BY(mu_);
  uint32_t lost_cuts_ ABSL_GUARDED_BY(mu_) = 0;
  Amount done_ ABSL_GUARDED_BY(mu_);
  Time next_page_at_ ABSL_GUARDED_BY(mu_);
  Duration held_back_ ABSL_GUARDED_BY(mu_) = Duration::zero();
  std::optional<Failure> failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::kvctl
