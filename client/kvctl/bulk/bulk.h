// What the commands that process many keys share: timeouts, the progress display, and the scan of
// all partitions.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "client/admin.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/live_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/retrier.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/jobs/progress.h"
#include "client/scan.h"

namespace kvd::kvctl {

// The timeout of one scan page or write. It is what is left of --timeout if that was given, and
// otherwise long enough for several failovers.
[[nodiscard]] std::optional<Duration> BulkTimeout(const Session& session);

// The reads of a command on many keys outlast a failover, but not a long outage. Each call is
// short, so that another node is tried soon.
inline constexpr RetryPolicy kBulkPolicy{.call_timeout = std::chrono::seconds(5),
                                         .pause = std::chrono::milliseconds(100),
                                         .give_up_after = std::chrono::seconds(30)};

// Retries by kBulkPolicy, and fails with BulkFailure().
[[nodiscard]] Retrier BulkRetrier(const Session& session);

// Whether a command waits if its first page fails with `error`. Only --timeout makes it wait.
[[nodiscard]] bool WaitsForFirstPage(const Session& session, const client::Error& error);

[[nodiscard]] UnixMillis WallClockNow();

// Returns kDeadlineExceeded if the command's --timeout has passed, else OK.
[[nodiscard]] Status CheckTimeLeft(const Session& session);

// Prints what a command has done. --quiet leaves out text, but not JSON.
Result<> PrintSummary(Session& session, std::string_view summary);

// The failure of a command that stops because one page or one write failed.
[[nodiscard]] Failure BulkFailure(const Session& session, const client::Error& error);

// Shows progress on standard error after the first second. The destructor erases the line.
class BulkProgress {
 public:
  // With an empty `title`, no progress is shown.
  BulkProgress(Session& session, std::string_view title);
  ~BulkProgress() { line_.Erase(); }
  BulkProgress(const BulkProgress&) = delete;
  BulkProgress& operator=(const BulkProgress&) = delete;

  // Shows that `keys` keys are processed. `done` and `total` give the percentage, in any unit; a
  // `total` of 0 means unknown. If `bytes` is given, also shows bytes per second and the time left.
  void Show(uint64_t keys, uint64_t done, uint64_t total, std::optional<uint64_t> bytes = {});

  // Erases the progress line. Call this before printing anything else.
  void Erase() { line_.Erase(); }

 private:
  Session& session_;
  const std::string title_;
  const std::chrono::steady_clock::time_point started_at_ = std::chrono::steady_clock::now();
  Duration next_update_ = std::chrono::seconds(1);
  LiveLine line_;
  Milestones milestones_;
  Speedometer speedometer_;
};

// The text "kvctl: interrupted; `advice`" for LastWords. It overwrites any progress line.
[[nodiscard]] std::string InterruptedText(const Session& session, std::string_view advice);

// Prints a hint if the prefix ends in *, like a glob. Call this when a scan has found no key.
void NoteIfPattern(Session& session, const client::KeyRange& range);

// The timeout of one request of a long scan.
[[nodiscard]] Duration PageTimeout(const Session& session);

// Handles one page of WalkRange(); a failure ends the scan. `walk` is already past the page.
using PageVisitor =
    std::function<Result<>(const client::ScanPage& page, const client::PartitionWalk& walk)>;

// Visits every page of a range, in no order, and shows the progress under `title`.
// REQUIRES: the session is connected.
Result<> WalkRange(Session& session, RangeQuery query, std::string_view title,
                   const PageVisitor& visit);

// REQUIRES: the session is connected.
Result<uint64_t> CountRange(Session& session, RangeQuery query);

// A node cannot tell the writes of a restore or a mass deletion from others, so it is told for its
// audit log. A deletion has no `backup`. Warns if that fails.
void AnnounceToAuditLog(Session& session, const client::RestoreNotice& notice);

// Demands --confirm with the cluster's name before a command destroys all keys. An empty prefix is
// often an unset variable, so --yes is not enough. `danger` is the reason to show, such as
// "an empty prefix deletes all keys". REQUIRES: the session is connected.
Result<> ConfirmCluster(Session& session, const CommandLine& line, std::string_view danger);

}  // namespace kvd::kvctl
