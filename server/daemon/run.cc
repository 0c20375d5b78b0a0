#include "server/daemon/run.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string_view>
#include <thread>

#include "common/unicode/width.h"
#include "server/daemon/background.h"
#include "server/daemon/data/cold_start.h"
#include "server/daemon/instance.h"
#include "server/daemon/process/heap_trimmer.h"
#include "server/daemon/process/log_lines.h"
#include "server/daemon/process/manual.h"
#include "server/daemon/process/options.h"
#include "server/daemon/process/pid_file.h"
#include "server/daemon/process/scheduled_shutdown.h"
#include "server/daemon/process/service_manager.h"
#include "server/daemon/recover/recover.h"
#include "server/daemon/setup/dev.h"
#include "server/daemon/setup/dev_ports.h"
#include "server/daemon/setup/setup.h"
#include "server/daemon/stop.h"
#include "server/observability/http_server.h"
#include "server/observability/line_logger.h"
#include "server/observability/line_writer.h"
#include "server/rpc/transport/library_log.h"

#ifdef KVD_WRITES_PROFILE
extern "C" {
#include <gcov.h>
}
#endif

namespace kvd::daemon {
namespace {

// Wraps an error to the terminal's width. Multi-line diagnostics keep their layout.
std::string FitForTerminal(const std::string& error) {
  winsize size{};
  if (!error.starts_with("kvd") || ioctl(STDERR_FILENO, TIOCGWINSZ, &size) != 0) return error;
  return Fold(error, size.ws_col == 0 ? 80 : size.ws_col);
}

int Report(const Ended& ended) {
  const bool printed = std::fputs(ended.out.c_str(), stdout) >= 0 && std::fflush(stdout) == 0;
  std::fputs(FitForTerminal(ended.error).c_str(), stderr);
  return printed ? ended.code : kIoError;
}

// Prints `failure` and returns its exit code. It must not block on stderr: signals are blocked, so
// SIGTERM could not end the wait.
int Report(const ExitError& failure) {
  const bool several_lines = failure.message.ends_with('\n');
  observability::Tell(STDERR_FILENO, several_lines
                                         ? failure.message
                                         : FitForTerminal("kvd: " + failure.message + "\n"));
  return failure.code;
}

int Report(const OrFailure<Ended>& outcome) {
  return std::visit([](const auto& one) { return Report(one); }, outcome);
}

// Whether stderr is the systemd journal. JOURNAL_STREAM may also be set in a terminal that
// inherited it, so the device and inode in it are compared with those of stderr.
bool IsJournal() {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct stat file {};
  return stream != nullptr && fstat(STDERR_FILENO, &file) == 0 &&
         stream == fmt::format("{}:{}", file.st_dev, file.st_ino);
}

observability::LineFormat FormatOf(config::LogFormat format, bool to_file) {
  switch (format) {
    case config::LogFormat::kText:
      return observability::LineFormat::kText;
    case config::LogFormat::kJson:
      return observability::LineFormat::kJson;
    case config::LogFormat::kJournal:
      return observability::LineFormat::kJournal;
    case config::LogFormat::kAuto:
      break;
  }
  if (!to_file && IsJournal()) return observability::LineFormat::kJournal;
  return isatty(STDERR_FILENO) != 0 ? observability::LineFormat::kText
                                    : observability::LineFormat::kJson;
}

observability::StoredKeys KeysOf(config::LogKeys keys) {
  return keys == config::LogKeys::kPlain ? observability::StoredKeys::kPlain
                                         : observability::StoredKeys::kHashed;
}

sigset_t HandledSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2}) {
    sigaddset(&signals, signal);
  }
  return signals;
}

void ReadFileAgain(const NodeCommandLine& line, Instance& instance, Logger& logger) {
  auto setup = MakeSetup(line);
  if (const auto* failure = std::get_if<ExitError>(&setup)) {
    instance.NoteFailedReload();
    return logger.Write(
        ErrorLine("configuration not reloaded, nothing changed: " + failure->message));
  }
  const auto need_restart = instance.Reload(std::get<Setup>(setup));
  logger.Write(InfoLine("configuration reloaded", {{"needing_restart", need_restart.size()}}));
}

void Reload(const NodeCommandLine& line, Instance& instance, Logger& logger,
            const ServiceManager& manager) {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  (void)manager.Say({{"RELOADING", "1"}, {"MONOTONIC_USEC", Microseconds(now)}});
  ReadFileAgain(line, instance, logger);
  (void)manager.Say({{"READY", "1"}});
}

// Handles signals, and does the periodic work between them, until SIGTERM or SIGINT arrives.
void AwaitStop(const NodeCommandLine& line, Instance& instance, observability::LineLogger& logger,
               const ServiceManager& manager) {
  const sigset_t signals = HandledSignals();
  constexpr std::chrono::nanoseconds kTick = ScheduledShutdown::kPollEvery;
  const timespec interval{.tv_sec = 0, .tv_nsec = kTick.count()};
  HeapTrimmer trimmer;
  for (int64_t ticks = 1;; ++ticks) {
    const int signal = sigtimedwait(&signals, /*info=*/nullptr, &interval);
    if (ticks % (HeapTrimmer::kInterval / kTick) == 0) trimmer.Trim();
    instance.ReportScheduledShutdown();
    if (signal == SIGTERM || signal == SIGINT) return;
    if (signal == SIGHUP) Reload(line, instance, logger, manager);
    if (signal == SIGUSR2) instance.LogState();
    if (signal == SIGUSR1) logger.Reopen();
  }
}

// Exiting without a flush is safe, because every acknowledged write is in the log.
[[noreturn]] void StopAtOnce(Logger& logger, LogLevel level, const std::string& why) {
  logger.Write({level, "daemon", why + ", stopping at once", {}});
  observability::AwaitLines();
  RemovePidFile();
  _exit(kOk);
}

void StopAtOnceOnNextSignal(Logger& logger) {
  std::thread([&logger] {
    const sigset_t signals = HandledSignals();
    int signal = 0;
    do {
      sigwait(&signals, &signal);
    } while (signal != SIGTERM && signal != SIGINT);
    StopAtOnce(logger, LogLevel::kWarn, "second signal");
  }).detach();
}

// While this object exists, SIGTERM and SIGINT end the process at once, because log replay may take
// minutes. SIGHUP and SIGUSR1 stay pending.
class StopsWhileStarting {
 public:
  explicit StopsWhileStarting(Logger& logger)
      : thread_([this, &logger] {
          sigset_t signals;
          sigemptyset(&signals);
          for (const int signal : {SIGTERM, SIGINT, kWakes}) sigaddset(&signals, signal);
          int signal = 0;
          do {
            sigwait(&signals, &signal);
            if (signal != kWakes)
              StopAtOnce(logger, LogLevel::kInfo, "told to stop while starting");
          } while (!started_);
        }) {}

  StopsWhileStarting(const StopsWhileStarting&) = delete;
  StopsWhileStarting& operator=(const StopsWhileStarting&) = delete;

  ~StopsWhileStarting() {
    started_ = true;
    pthread_kill(thread_.native_handle(), kWakes);
    thread_.join();
  }

 private:
  static constexpr int kWakes = SIGUSR2;  // Wakes `thread_`. Blocked, and unused during the start.

  std::atomic<bool> started_ = false;
  std::thread thread_;
};

// Keeps a node that left its cluster running and answering probes until a signal stops it. If it
// exited, Kubernetes would restart it at once, and it would rejoin.
[[noreturn]] void Stay(const config::NodeSettings& node, Logger& logger) {
  const auto answer = [](const observability::HttpRequest& request) {
    const bool probes = request.path == "/livez" || request.path == "/readyz";
    return observability::HttpResponse{.code = probes ? 200 : 404,
                                       .body = "this node left its cluster\n"};
  };
  std::unique_ptr<observability::HttpServer> http;
  if (const auto& at = node.http_listen) {
    auto started =
        observability::HttpServer::Start({.host = at->host, .port = at->port, .handler = answer});
    if (started.ok()) http = *std::move(started);
  }
  logger.Write(InfoLine("left the cluster, and waits to be stopped"));
  while (true) pause();
}

// How long to wait for the node to serve. The wait is short if it cannot serve without other nodes,
// because the user may be starting them one after the other.
Duration StartTimeoutFor(const NodeCommandLine& line, const Setup& setup) {
  const bool is_alone = setup.file.nodes.size() == 1 && setup.join.empty();
  return std::chrono::seconds(line.starts_with_all || is_alone ? 30 : 2);
}

int Serve(const NodeCommandLine& line, const Setup& setup, const OnStarted& started) {
  auto logger = observability::LineLogger::Open(
      {.node = setup.node.name,
       .format = FormatOf(setup.node.log_format, !setup.file.log.file.empty()),
       .level = setup.node.log_level,
       .file = setup.file.log.file,
       .keys = KeysOf(setup.file.log.keys)});
  if (!logger.ok()) return Report(ExitError{kCannotCreate, Message(logger.status())});
  const rpc::LibraryLog libraries(**logger);
  const auto manager = ServiceManager::FromEnvironment();
  auto made = [&] {
    const StopsWhileStarting stops(**logger);
    return Instance::Start(
        setup, [line] { return MakeSetup(line); }, **logger, manager);
  }();
  if (const auto* failure = std::get_if<ExitError>(&made)) return Report(*failure);
  Instance& instance = *std::get<std::unique_ptr<Instance>>(made);
  if (started) {
    const std::string awaited = [&] {
      const StopsWhileStarting stops(**logger);
      std::string missing;
      do {  // The nodes of --dev lack nothing but time, and their start promises that they serve.
        missing = instance.AwaitService(StartTimeoutFor(line, setup));
      } while (line.starts_with_all && !missing.empty());
      return missing;
    }();
    started((instance.has_founded() ? fmt::format("  it has founded the new, empty cluster {}\n",
                                                  setup.file.cluster.name)
                                    : "") +
            (awaited.empty() ? "" : "  it does not serve yet: " + awaited + "\n"));
  }

  AwaitStop(line, instance, **logger, manager);
  StopAtOnceOnNextSignal(**logger);
  (*logger)->Write(InfoLine("draining, asked to stop"));
  instance.StartDraining();
  std::this_thread::sleep_for(instance.timeouts().drain_delay);
  if (const Status stopped = instance.Stop(instance.timeouts().drain_grace); !stopped.ok()) {
    return Report(ExitError{kIoError, Message(stopped)});
  }
  (*logger)->Write(InfoLine("stopped"));
  if (setup.stays && instance.WasSentAway()) Stay(setup.node, **logger);
  observability::AwaitLines();
  RemovePidFile();
#ifdef KVD_WRITES_PROFILE
  __gcov_dump();
#endif
  // The thread that waits for a second signal may still write to the logger.
  _exit(kOk);
}

// With SCHED_BATCH, a newly woken thread does not preempt the thread that woke it, so work is
// handed over in larger batches. Threads started later inherit the policy.
void PreferBatchesToSwitches() {
  const sched_param none{};
  (void)sched_setscheduler(0, SCHED_BATCH, &none);  // A failure only costs performance.
}

// Raises the soft limit of open files to the hard limit: each client and data file needs one.
void RaiseFileLimit() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = files.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &files);
}

int Run(const NodeCommandLine& line, const OnStarted& started) {
  PreferBatchesToSwitches();
  // Every thread inherits this mask, so signals arrive only through sigwait().
  const sigset_t signals = HandledSignals();
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  auto setup = MakeSetup(line);
  if (const auto* failure = std::get_if<ExitError>(&setup)) return Report(*failure);
  const auto& made = std::get<Setup>(setup);
  if (!made.warnings.empty()) observability::Tell(STDERR_FILENO, made.warnings);
  return Serve(line, made, started);
}

int RunAsTold(const NodeCommandLine& line, const OnStarted& started) {
  return line.action == NodeCommandLine::Action::kDev ? RunDev(line, Run, started)
                                                      : Run(line, started);
}

int StartOrStop(const NodeCommandLine& line) {
  if (line.stops) return Report(StopNode(line));
  if (line.in_background) return Report(StartInBackground(line, RunAsTold));
  return RunAsTold(line, /*started=*/{});
}

int StartOrStopDev(const NodeCommandLine& line) {
  const auto with_ports = WithDevPorts(line);
  if (const auto* failure = std::get_if<ExitError>(&with_ports)) return Report(*failure);
  return StartOrStop(std::get<NodeCommandLine>(with_ports));
}

// Old data is only a warning, because the service also makes this check to reload an older release.
Ended CheckConfigAndData(const NodeCommandLine& line) {
  Ended ended = CheckConfig(line);
  if (ended.code != kOk || !(line.node_flag || line.node_environment)) return ended;
  const auto made = MakeSetup(line);
  const auto* setup = std::get_if<Setup>(&made);
  if (setup == nullptr) return ended;
  if (const Status opens = CheckColdStart(*setup); !opens.ok()) {
    ended.error += fmt::format("{}: warning: {} would not start: {}\n", setup->path,
                               setup->node.name, Message(opens));
  }
  return ended;
}

// Opens /dev/null for closed standard streams. Otherwise a data file could get their descriptor,
// and terminal output would corrupt it.
void OpenStandardStreams() {
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(fd, F_GETFD) == -1) (void)open("/dev/null", O_RDWR);
  }
}

}  // namespace

int Main(int argc, const char* const* argv) {
  OpenStandardStreams();
  RaiseFileLimit();
  umask(S_IRWXG | S_IRWXO);             // Other users must not read the data.
  setenv("GRPC_VERBOSITY", "NONE", 0);  // kvd reports errors itself, in one line.
  if (argc > 1 && std::string_view(argv[1]) == "recover") {
    const auto parsed = ParseRecoverLine(argc - 1, argv + 1);
    if (const auto* ended = std::get_if<Ended>(&parsed)) return Report(*ended);
    return Report(Recover(std::get<RecoverLine>(parsed)));
  }
  if (argc == 4 && std::string_view(argv[1]) == "__manual") {  // The build generates the man pages.
    return Report(Ended{.out = Manual(argv[2], argv[3]), .error = {}});
  }
  auto parsed = ParseCommandLine(argc, argv);
  if (const auto* ended = std::get_if<Ended>(&parsed)) return Report(*ended);
  const auto& line = std::get<NodeCommandLine>(parsed);
  switch (line.action) {
    case NodeCommandLine::Action::kCheckConfig:
      return Report(CheckConfigAndData(line));
    case NodeCommandLine::Action::kCheckAccess:
      return Report(CheckAccess(line));
    case NodeCommandLine::Action::kPrintEffective:
    case NodeCommandLine::Action::kPrintSample:
      return Report(PrintConfig(line));
    case NodeCommandLine::Action::kDev:
      return StartOrStopDev(line);
    case NodeCommandLine::Action::kRun:
      return StartOrStop(line);
  }
  return kInternal;
}

}  // namespace kvd::daemon
