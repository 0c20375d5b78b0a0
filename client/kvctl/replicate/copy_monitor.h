// Keeps `replicate` talking while it works or waits: it shows the lag, writes the metrics file,
// reports outages, and retries calls until --timeout is over.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/live_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/retrier.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/replicate/copy_report.h"
#include "client/kvctl/watch/outage_notes.h"
#include "client/result.h"
#include "client/watch.h"
#include "common/uuid.h"

namespace kvd::kvctl {

// How long a signal or --timeout waits for the end of an update that is being written to a standby.
inline constexpr Duration kFinishUpdateWithin = std::chrono::seconds(10);

// One of the two clusters.
struct CopySide {
  Session& session;
  OutageNotes outage;
};

class CopyMonitor {
 public:
  struct Metrics {
    std::string file{};  // Empty: none is written.
    std::string labels{};
  };

  // The session of the source is the command's own. REQUIRES: both sessions are connected.
  CopyMonitor(Session& source, Session& target, Metrics metrics);
  ~CopyMonitor() { line_.Erase(); }
  CopyMonitor(const CopyMonitor&) = delete;
  CopyMonitor& operator=(const CopyMonitor&) = delete;

  [[nodiscard]] CopySide& source() { return source_; }
  [[nodiscard]] CopySide& target() { return target_; }

  // Reports if that is due. Call it several times a second. Fails when --timeout is over.
  Result<> Tick();

  // Tick() calls `hook`, unless it is empty, before each report, and fails if that fails.
  void BeforeEachReport(std::function<Result<>()> hook) { before_report_ = std::move(hook); }

  void StopReports() { report_at_ = Duration::max(); }

  // Writes the metrics file a last time, erases the line on the terminal, and returns the report.
  CopyReport Finish();

  // Returns a Retrier that waits through the outages of `side` and reports them, until Tick()
  // fails. An error for which `ends_wait` returns true is not repeated.
  [[nodiscard]] Retrier RetrierOf(CopySide& side,
                                  std::function<bool(const client::Error&)> ends_wait = {});

  // Calls `holds` every `interval` until it returns true, or until it or Tick() fails.
  Result<> Await(Duration interval, absl::FunctionRef<Result<bool>()> holds);

  // Waits until a node of a founded cluster answers, keeps the session in that cluster from then
  // on, and returns its id.
  Result<Uuid> Identify(CopySide& side);

  Result<client::ClusterStatus> StatusOf(CopySide& side);

  // A reader that retries with RetrierOf().
  [[nodiscard]] WholeKeyReader ReaderOf(CopySide& side,
                                        std::function<bool(const client::Error&)> ends_wait = {});

  // Watches with `same_history` from `token`, or from now if that is empty, and drops its events.
  // Returns the first update that has caught up.
  Result<client::WatchUpdate> CatchUp(CopySide& side, const std::string& prefix,
                                      const std::string& token);

  // Allows a few seconds for last calls, whatever --timeout says. Errors are then not retried.
  void BeginOvertime() { overtime_.emplace(); }

  // While this is set, --timeout waits for up to kFinishUpdateWithin.
  void set_mid_update(bool is_mid_update) { is_mid_update_ = is_mid_update; }

  // The time limit of one scan or write, and of one question to a node.
  [[nodiscard]] Duration CallTimeout() const;
  [[nodiscard]] Duration AskTimeout() const;

  void Warn(std::string_view reason, std::string_view message) { session_.Warn(reason, message); }

  // Returns false if the source does not tell its time.
  bool ReadSourceClock();
  [[nodiscard]] std::optional<UnixMillis> SourceTime() const {
    return lag_.SourceTime(age_.Elapsed());
  }
  void OnCopyLost() { lag_.OnLost(age_.Elapsed()); }
  void OnCopied(UnixMillis as_of_ms) { lag_.OnCopied(as_of_ms, age_.Elapsed()); }
  void CountWrite(bool is_deletion) { ++(is_deletion ? report_.deleted : report_.written); }
  void set_phase(CopyPhase phase) { report_.phase = phase; }
  void EraseLine() { line_.Erase(); }

  [[nodiscard]] CopyReport Report() const;

 private:
  [[nodiscard]] bool IsOutOfTime();
  Result<> Show(const CopyReport& report);
  void WriteMetrics(const CopyReport& report);

  Session& session_;
  CopySide source_;
  CopySide target_;
  const Metrics metrics_;
  LiveLine line_;
  const Stopwatch age_;
  CopyLag lag_;
  CopyReport report_;
  Duration report_at_{};  // The age at which the next report is due.
  Duration log_at_{};     // Likewise for a line in a log, unless the phase changes earlier.
  std::optional<CopyPhase> logged_phase_;
  bool metrics_fail_ = false;
  std::optional<Stopwatch> overtime_;
  bool is_mid_update_ = false;
  std::optional<Stopwatch> since_timeout_;
  std::function<Result<>()> before_report_;
};

}  // namespace kvd::kvctl
