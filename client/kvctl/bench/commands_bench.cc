#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "client/kvctl/bench/bench_plan.h"
#include "client/kvctl/bench/commands.h"
#include "client/kvctl/bench/render_bench.h"
#include "client/kvctl/cli/live_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/progress.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"
#include "client/load/records.h"
#include "client/load/run.h"
#include "client/load/sweep.h"
#include "client/pipeline.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kProgressInterval = std::chrono::milliseconds(200);

// How long to wait for operations in flight when a run ends or is interrupted.
constexpr Duration kLastAnswers = std::chrono::seconds(1);

class PhaseDisplay {
 public:
  explicit PhaseDisplay(Session& session) : session_(session), line_(session) {}

  [[nodiscard]] double PerSecond(uint64_t done) {
    return speedometer_.OnPoll(done, stopwatch_.Elapsed());
  }

  void Show(const BenchProgress& progress) {
    const bool due = milestones_.OnPoll(progress.percent, stopwatch_.Elapsed());
    const std::string title = progress.title + "   ";
    line_.Show(BarLine(title, progress.percent, progress.figures, session_.console().err_columns()),
               title + progress.figures, due);
  }

  void Erase() { line_.Erase(); }

  [[nodiscard]] Duration elapsed() const { return stopwatch_.Elapsed(); }

 private:
  Session& session_;
  LiveLine line_;
  Stopwatch stopwatch_;
  Milestones milestones_;
  Speedometer speedometer_;
};

class Bencher {
 public:
  Bencher(Session& session, BenchPlan plan)
      : session_(session), plan_(std::move(plan)), format_(plan_.format), records_(plan_.records) {}

  Result<> Run() {
    KVD_RETURN_IF_ERROR(Connect());
    // With --clean, an interrupted run must report that records are left.
    const LastWords words(plan_.cleans ? fmt::format("kvctl: {}\n", WhatIsLeft()) : "");
    const ExitCode code = session_.Report(RunPhases());
    if (plan_.cleans && !cleaned_) session_.Report(NotCleaned(code));
    if (interruption_.asked()) interruption_.EndProcess();
    if (code != ExitCode::kDone) return ExitWith(code);
    const auto failure = BenchFailure(results_);
    return failure ? *failure : Ok();
  }

 private:
  Result<> RunPhases() {
    if (plan_.loads) KVD_RETURN_IF_ERROR(Load());
    if (plan_.runs && !interruption_.asked()) KVD_RETURN_IF_ERROR(RunAll());
    return plan_.cleans && !interruption_.asked() ? Clean() : Ok();
  }

  // Connects, and adds all nodes as endpoints: the user's endpoint may be killed during the run.
  Result<> Connect() {
    KVD_RETURN_IF_ERROR(session_.Connect());
    const auto status = session_.cluster().GetStatus();
    if (!status.ok()) return status.error();
    session_.Widen(*status);
    if (status->cluster_id) session_.Pin(*status->cluster_id);
    return Ok();
  }

  // Runs the load or clean phase, which `doing` names, and shows its progress.
  template <typename Sweep>
  Result<load::Swept> SweepOver(const std::string& doing, Sweep sweep) {
    auto pipeline = client::Pipeline::Open(session_.access());
    if (!pipeline.ok()) return pipeline.error();
    PhaseDisplay display(session_);
    const load::Swept swept = sweep(*pipeline, [&](const load::Swept& so_far) {
      display.Show(SweepProgress(doing, so_far.looked_at, plan_.records,
                                 display.PerSecond(so_far.looked_at)));
      return !interruption_.asked();
    });
    display.Erase();
    took_ = display.elapsed();
    if (!swept.error) return swept;
    Failure failure = FromError(*swept.error);
    failure.message = fmt::format("{}: {}", doing, swept.error->message);
    return failure;
  }

  Result<> Load() {
    const auto fill = [&](client::Pipeline& pipeline, const load::Watch& watch) {
      return load::Fill(pipeline, format_, plan_.records, watch);
    };
    KVD_ASSIGN_OR_RETURN(const load::Swept swept, SweepOver("load", fill));
    if (swept.changed > 0 || interruption_.asked()) {
      session_.Note(fmt::format("{} of {} written in {}, as {}", swept.changed,
                                Plural(plan_.records, "record"), FormatAge(took_), ShownKeys()));
    }
    return Ok();
  }

  Result<> Clean() {
    const auto clean = [&](client::Pipeline& pipeline, const load::Watch& watch) {
      return load::Clean(pipeline, format_, records_.count(), watch);
    };
    KVD_ASSIGN_OR_RETURN(const load::Swept swept, SweepOver("clean", clean));
    cleaned_ = !interruption_.asked();
    session_.Note(fmt::format("{} deleted in {}, {}", Plural(swept.changed, "record"),
                              FormatAge(took_), ShownKeys()));
    return Ok();
  }

  [[nodiscard]] std::string WhatIsLeft() const {
    const load::RecordFormat::Options& format = format_.options();
    return fmt::format(
        "not cleaned: up to {} are left, {}; to delete them: kvctl bench --no-load --no-run "
        "--clean --records {} --prefix {} --key-size {}",
        Plural(records_.count(), "record"), ShownKeys(), records_.count(), format.prefix,
        format.key_bytes);
  }

  [[nodiscard]] Failure NotCleaned(ExitCode code) const {
    if (interruption_.asked()) code = static_cast<ExitCode>(128 + interruption_.signal());
    return {.exit_code = code,
            .reason = "NOT_CLEANED",
            .message = WhatIsLeft(),
            .metadata = {{"records_left", std::to_string(records_.count())}}};
  }

  [[nodiscard]] std::string ShownKeys() const { return fmt::format("{} and on", format_.Key(0)); }

  Result<> RunAll() {
    if (!session_.json()) KVD_RETURN_IF_ERROR(session_.Print(BenchTitle(plan_)));
    for (const size_t callers : plan_.callers) {
      KVD_RETURN_IF_ERROR(RunOne(callers));
      if (session_.json()) KVD_RETURN_IF_ERROR(session_.Print(BenchJson(plan_, results_.back())));
      if (interruption_.asked()) break;
    }
    if (session_.json()) return Ok();
    Result<> printed = session_.Print(BenchTable(plan_, results_, session_.settings().out_colour));
    for (const std::string& remark : BenchRemarks(results_)) session_.Note(remark);
    return printed;
  }

  Result<> RunOne(size_t callers) {
    const load::Target target{.format = format_, .records = records_};
    if (plan_.pipelined) {
      auto started = load::StartPipelined(session_.access(), target, plan_.RunWith(callers));
      if (!started.ok()) return started.error();
      run_ = *std::move(started);
    } else {
      run_ = load::StartCalls(session_.cluster(), target, plan_.RunWith(callers));
    }
    Follow(callers);
    const bool interrupted = interruption_.asked();
    results_.push_back({.callers = callers,
                        .figures = run_->Look(),
                        .interrupted = interrupted,
                        .records_left = interrupted && plan_.cleans ? records_.count() : 0});
    // After an interrupt, do not wait for hanging operations: they end when the process exits.
    if (!interrupted) run_.reset();
    return Ok();
  }

  void Follow(size_t callers) {
    PhaseDisplay display(session_);
    while (!run_->Await(kProgressInterval) && !interruption_.asked()) {
      const load::Figures figures = run_->Look();
      const double per_second = display.PerSecond(figures.tally.Total().answered());
      display.Show(RunProgress(callers, figures, plan_.length, per_second));
    }
    run_->Stop();
    (void)run_->Await(kLastAnswers);
    display.Erase();
  }

  Session& session_;
  const BenchPlan plan_;
  const load::RecordFormat format_;
  load::RecordCount records_;
  const Interruption interruption_;
  std::unique_ptr<load::Run> run_;
  std::vector<BenchResult> results_;
  Duration took_{};  // The duration of the latest load or clean phase.
  bool cleaned_ = false;
};

Result<> Bench(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(BenchPlan plan, MakeBenchPlan(line));
  return Bencher(session, std::move(plan)).Run();
}

constexpr std::string_view kBenchHelpText =
    "Loads the records unless they already exist, and then runs a YCSB workload:\n"
    "  a   50% reads, 50% updates\n"
    "  b   95% reads, 5% updates\n"
    "  c   100% reads\n"
    "  d   95% reads, mostly of the latest records, 5% inserts\n"
    "  e   95% scans of 1 to 100 records in key order, 5% inserts\n"
    "  f   50% reads, 50% read-modify-writes (rmw)\n"
    "\n"
    "A read-modify-write succeeds only if the key still has the version that was\n"
    "read, and is retried otherwise.\n"
    "\n"
    "The records are stored in the keys bench/000000000000000000 and up, and the\n"
    "workloads d and e add more of them. No other keys are touched. The records\n"
    "remain for the next run. --clean deletes them, including those of earlier runs.\n"
    "\n"
    "By default, each thread starts an operation as soon as its previous one ends.\n"
    "With --rate, operations are scheduled at a fixed rate, and latency is measured\n"
    "from the scheduled time, even if no thread was free then.\n"
    "\n"
    "Latencies cover only the operations that were answered, and failures are\n"
    "counted separately. If the outcome of a write is unknown, the exit code is 7.\n"
    "After other failures, it is the code of the first error. --timeout applies to\n"
    "each operation. Ctrl-C ends the run and prints the results so far.";

}  // namespace

CommandSpec BenchCommand() {
  return {.name = "bench",
          .run = Bench,
          .usage = "[--workload NAME] [--threads N] [--duration D] [--rate N]",
          .text = "run a benchmark against the cluster",
          .more = kBenchHelpText,
          .examples = {"kvctl bench --workload b --threads 32 --duration 30s",
                       "kvctl bench --workload c --threads 1,16,64 --pipeline",
                       "kvctl bench --mix read=80,update=20 --keys uniform --rate 5000",
                       "kvctl bench --no-load --no-run --clean"},
          .options = {{"workload", 0, "NAME", "", "YCSB workload from a to f (default a)", false,
                       "a|b|c|d|e|f"},
                      {"mix", 0, "KIND=%,..", "", "custom mix of read, update, insert, rmw, scan"},
                      {"keys", 0, "HOW", "", "zipf, uniform or latest (default as in YCSB)", false,
                       "zipf|uniform|latest"},
                      {"records", 0, "N", "", "number of records (default 100000)"},
                      {"key-size", 0, "SIZE", "", "size of each key (default 24)"},
                      {"value-size", 0, "SIZE", "", "size of each random value (default 1KiB)"},
                      {"ttl", 0, "DUR", "", "let the keys that the run writes expire after DUR"},
                      {"threads", 0, "N[,N..]", "", "concurrency (default 16); one run for each N"},
                      {"duration", 0, "DUR", "", "length of each run (default 10s)"},
                      {"rate", 0, "N", "", "total operations per second of all threads"},
                      {"pipeline", 0, "", "", "use callbacks instead of one thread per caller"},
                      {"seed", 0, "N", "", "seed that determines the operations (default 1)"},
                      {"prefix", 0, "TEXT", "", "key prefix; must begin with the default, bench/"},
                      {"no-load", 0, "", "", "skip loading, because the records exist"},
                      {"no-run", 0, "", "", "skip the workload, and only load or clean"},
                      {"clean", 0, "", "", "delete the records afterwards"}}};
}

}  // namespace kvd::kvctl
