#include "server/observability/line_writer.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <pthread.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <future>
#include <optional>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/machine/owner.h"

namespace kvd::observability {
namespace {

// The pending lines of all writers. Global, so that a signal handler can read it.
std::atomic<uint64_t> pending_lines = 0;

void MakeFolder(const std::filesystem::path& folder) {
  std::error_code error;
  if (folder.empty() || std::filesystem::exists(folder, error)) return;
  MakeFolder(folder.parent_path());
  if (std::filesystem::create_directory(folder, error)) machine::LeaveToOwner(folder);
}

StatusOr<int> OpenForAppending(const std::string& file) {
  MakeFolder(std::filesystem::path(file).parent_path());
  const int fd = open(file.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) {
    return MakeStatus(
        StatusCode::kFailedPrecondition,
        fmt::format("open log file {}: {}", file, std::generic_category().message(errno)));
  }
  machine::LeaveToOwner(file);
  return fd;
}

size_t WriteAll(int fd, std::string_view text) {
  size_t done = 0;
  while (done < text.size()) {
    const ssize_t put = write(fd, text.data() + done, text.size() - done);
    if (put >= 0) {
      done += static_cast<size_t>(put);
    } else if (errno == EAGAIN) {  // Another process has set O_NONBLOCK on the descriptor.
      pollfd room{.fd = fd, .events = POLLOUT, .revents = 0};
      (void)poll(&room, 1, -1);
    } else if (errno != EINTR) {
      break;
    }
  }
  return done;
}

}  // namespace

struct LineWriter::State {
  // A line to write, or nullopt to reopen the file.
  using Order = std::optional<std::string>;
  struct Orders {
    std::vector<Order> orders;
    uint64_t dropped = 0;  // Lines dropped after the last of `orders`.
    bool ends = false;
  };

  explicit State(Options given) : options(std::move(given)), fd(options.descriptor) {}

  void Add(Order order);
  void End();
  [[nodiscard]] Orders Take();

  // Called only on the writer thread.
  void Run();
  void Open();
  void Say(std::string line);
  void SayWhatWasDropped();
  [[nodiscard]] bool Put(std::string line);

  const Options options;
  std::promise<Status> opened;  // The result of the first Open().
  std::atomic<uint64_t> all_dropped = 0;

  absl::Mutex mu;
  std::vector<Order> waiting ABSL_GUARDED_BY(mu);
  size_t bytes ABSL_GUARDED_BY(mu) = 0;
  uint64_t dropped ABSL_GUARDED_BY(mu) = 0;  // Lines dropped since the last Take().
  bool ends ABSL_GUARDED_BY(mu) = false;

  // Used only by the writer thread.
  int fd;
  bool was_opened = false;      // Open() has run, successfully or not.
  bool is_within_line = false;  // The last line was written only in part, as on a full disk.
  uint64_t unreported = 0;      // Dropped lines that no notice has reported yet.
};

// Queues `order`. Once the full queue has dropped a line, later lines are dropped too until Take()
// empties the queue. The output then has one gap instead of many.
void LineWriter::State::Add(Order order) {
  const absl::MutexLock lock(&mu);
  const size_t size = order ? order->size() + 1 : 0;
  if (order && (dropped > 0 || bytes + size > options.most_bytes)) {
    ++dropped;
    ++all_dropped;
    return;
  }
  bytes += size;
  ++pending_lines;
  waiting.push_back(std::move(order));
}

void LineWriter::State::End() {
  const absl::MutexLock lock(&mu);
  ends = true;
}

LineWriter::State::Orders LineWriter::State::Take() {
  const auto is_due = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu) { return ends || !waiting.empty(); };
  const absl::MutexLock lock(&mu, absl::Condition(&is_due));
  bytes = 0;
  return {.orders = std::exchange(waiting, {}), .dropped = std::exchange(dropped, 0), .ends = ends};
}

void LineWriter::State::Run() {
  (void)pthread_setname_np(pthread_self(), "kvd-lines");
  if (!options.file.empty()) Open();
  while (true) {
    Orders taken = Take();
    for (Order& order : taken.orders) {
      order ? Say(*std::move(order)) : Open();
      --pending_lines;
    }
    unreported += taken.dropped;
    SayWhatWasDropped();
    if (taken.ends) break;
  }
  if (fd != options.descriptor) close(fd);
}

void LineWriter::State::Open() {
  const auto fresh = OpenForAppending(options.file);
  const bool is_awaited = !std::exchange(was_opened, true);
  if (is_awaited) opened.set_value(fresh.status());
  if (!fresh.ok()) {
    if (!is_awaited) Say(options.say_not_opened(Message(fresh.status())));
    return;
  }
  if (fd != options.descriptor) close(fd);
  fd = *fresh;
  is_within_line = false;
}

void LineWriter::State::Say(std::string line) {
  SayWhatWasDropped();
  if (unreported == 0 && Put(std::move(line))) return;
  ++unreported;
  ++all_dropped;
}

void LineWriter::State::SayWhatWasDropped() {
  if (unreported > 0 && Put(options.say_dropped(unreported))) unreported = 0;
}

bool LineWriter::State::Put(std::string line) {
  line += '\n';
  if (is_within_line) line.insert(line.begin(), '\n');
  const size_t done = WriteAll(fd, line);
  if (done > 0) is_within_line = done < line.size();
  return done == line.size();
}

LineWriter::LineWriter(Options options) : state_(std::make_shared<State>(std::move(options))) {
  std::thread([state = state_] { state->Run(); }).detach();
}

LineWriter::~LineWriter() {
  AwaitLines();
  state_->End();
}

Status LineWriter::AwaitOpen(Duration timeout) {
  auto opened = state_->opened.get_future();
  return opened.wait_for(timeout) == std::future_status::ready ? opened.get() : OkStatus();
}

void LineWriter::Write(std::string line) {
  state_->Add(std::move(line));
}

void LineWriter::Reopen() {
  if (!state_->options.file.empty()) state_->Add(std::nullopt);
}

uint64_t LineWriter::dropped() const {
  return state_->all_dropped;
}

void Tell(int descriptor, std::string text) {
  const auto say = [descriptor, text = std::move(text)] {
    WriteAll(descriptor, text);
    --pending_lines;
  };
  ++pending_lines;
  try {
    std::thread(say).detach();
  } catch (const std::system_error&) {
    // No thread could be started. Write directly, because `text` may report that very problem.
    say();
  }
  AwaitLines();
}

void AwaitLines(Duration at_most) {
  using std::chrono::steady_clock;
  constexpr timespec kStep{.tv_sec = 0, .tv_nsec = 1'000'000};
  const auto until = steady_clock::now() + at_most;
  while (pending_lines > 0 && steady_clock::now() < until) nanosleep(&kStep, nullptr);
}

}  // namespace kvd::observability
