// What the streams of one backup share: the cut, the rate, and the progress line. It takes a new
// cut if one is lost.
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

  struct Options {
    uint64_t rate = 0;         // In bytes per second; 0: no limit.
    bool is_one_state = true;  // If false, each partition is read at its own moment.
  };

  struct Amount {
    uint32_t partitions = 0;
    uint64_t keys = 0;
    uint64_t bytes = 0;
    uint64_t cost = 0;  // What counts for the rate.
  };

  // REQUIRES: the session is connected.
  BackupRun(Session& session, const backup::Manifest& head, Options options)
      : session_(session), head_(head), options_(options), progress_(session, "backing up") {}

  // Returns the cut to read, and takes it if necessary; nullptr if the backup goes without one.
  [[nodiscard]] client::Result<SharedCut> AcquireCut(Duration timeout);

  // Returns how many cuts the backup has lost. Reporting the same cut again changes nothing.
  uint32_t OnCutLost(const SharedCut& cut, std::string_view note);

  // Counts a page that was requested at `asked_at`. Returns when its stream may request the next.
  [[nodiscard]] Time Count(const Amount& read, Time asked_at);

  // The rate delays a stream by `delay`. Tells the user once that it does.
  void OnHeldBack(Duration delay);

  void ShowProgress();
  void Note(std::string_view text);

  // Returns a status for `failure`. FailureOf() recovers the details of the first such status.
  [[nodiscard]] Status GiveUp(Failure failure);
  [[nodiscard]] std::optional<Failure> FailureOf(const Status& status) const;

  [[nodiscard]] const Session& session() const { return session_; }
  [[nodiscard]] const backup::Manifest& head() const { return head_; }
  [[nodiscard]] uint64_t rate() const { return options_.rate; }

 private:
  // Takes a cut between two updates of the standbys. If none comes, the whole run gives up.
  [[nodiscard]] client::Result<SharedCut> TakeWholeCut(Duration timeout)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] client::Result<SharedCut> TakeCut(Duration timeout) const;
  void NoteLocked(std::string_view text) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  Session& session_;
  const backup::Manifest& head_;
  const Options options_;

  mutable absl::Mutex mu_;
  BulkProgress progress_ ABSL_GUARDED_BY(mu_);
  SharedCut cut_ ABSL_GUARDED_BY(mu_);
  uint32_t lost_cuts_ ABSL_GUARDED_BY(mu_) = 0;
  Amount done_ ABSL_GUARDED_BY(mu_);
  Time next_page_at_ ABSL_GUARDED_BY(mu_);
  Duration held_back_ ABSL_GUARDED_BY(mu_) = Duration::zero();
  std::optional<Failure> failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::kvctl
