#include "server/runtime/reader_pool.h"

#include <chrono>
#include <variant>

#include "server/runtime/thread_name.h"

namespace kvd::runtime {
namespace {

// How long a result waits for further ones.
constexpr Duration kReportWithin = std::chrono::microseconds(500);

// If no task is taken for this long, the next one gets a further thread although the disk is quick.
constexpr Duration kStuckAfter = std::chrono::milliseconds(5);

// On a quick disk, a further thread is worth waking if so many tasks wait for each that is awake.
constexpr size_t kBacklogPerReader = 4;

uint64_t ValueBytesOf(const driver::Reports& reports) {
  uint64_t bytes = 0;
  for (const driver::Report& report : reports) {
    const auto* read = std::get_if<driver::ReadResult>(&report);
    if (read != nullptr && read->value.ok() && *read->value) bytes += (*read->value)->value.size();
    const auto* parts = std::get_if<driver::PartsResult>(&report);
    if (parts == nullptr || !parts->found.ok()) continue;
    for (const Part& part : parts->found->parts) bytes += part.bytes();
  }
  return bytes;
}

}  // namespace

void ReaderPool::DoAll(std::span<Task> tasks) {
  std::unique_lock lock(mu_);
  if (is_stopped_) return;
  for (Task& task : tasks) tasks_.push_back(std::move(task));
  WakeAndUnlock(lock);
}

// REQUIRES: `mu_` is held.
bool ReaderPool::NeedsThread() const {
  if (tasks_.size() <= wakeups_ || awake_ == options_.max_threads) return false;
  if (awake_ < options_.quick_threads && tasks_.size() >= awake_ * kBacklogPerReader) return true;
  return clock_.Now() >= progress_at_ + kStuckAfter || options_.is_slow();
}

void ReaderPool::WakeAndUnlock(std::unique_lock<std::mutex>& lock) {
  size_t sleepers = 0;
  while (NeedsThread()) {
    progress_at_ = clock_.Now();
    if (++awake_ > threads_.size()) {
      threads_.emplace_back([this] { Run(); });
      break;  // The new thread starts the next one, if that is still needed.
    }
    ++wakeups_;
    ++sleepers;
  }
  lock.unlock();
  for (; sleepers > 0; --sleepers) woken_.notify_one();
}

// Returns null if the pool is stopped, or if it has no task and the caller does not wait.
ReaderPool::Task ReaderPool::Take(bool waits) {
  std::unique_lock lock(mu_);
  while (waits && tasks_.empty()) {
    --awake_;
    woken_.wait(lock, [this] { return wakeups_ > 0 || is_stopped_; });
    if (is_stopped_) return nullptr;
    --wakeups_;
  }
  if (tasks_.empty()) return nullptr;
  Task task = std::move(tasks_.front());
  tasks_.pop_front();
  progress_at_ = clock_.Now();
  WakeAndUnlock(lock);
  return task;
}

void ReaderPool::Run() {
  NameThread(options_.name);
  uint64_t unhandled_bytes = 0;
  while (Task task = Take(/*waits=*/true)) {
    const Instant report_at = clock_.Now() + kReportWithin;
    driver::Reports reports;
    while (task) {
      task(reports);
      task = clock_.Now() < report_at && !options_.is_slow() ? Take(/*waits=*/false) : nullptr;
    }
    unhandled_bytes += ValueBytesOf(reports);
    if (!reports.empty()) options_.on_done(std::move(reports));
    if (unhandled_bytes < kEnoughValueBytes / options_.max_threads) continue;
    options_.await_handled();
    unhandled_bytes = 0;
  }
}

void ReaderPool::Stop() {
  std::unique_lock lock(mu_);
  is_stopped_ = true;
  tasks_.clear();
  woken_.notify_all();
  std::vector<std::thread> threads = std::exchange(threads_, {});
  lock.unlock();
  for (std::thread& thread : threads) thread.join();
}

}  // namespace kvd::runtime
