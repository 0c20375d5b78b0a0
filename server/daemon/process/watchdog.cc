#include "server/daemon/process/watchdog.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>
#include <utility>

#include "server/runtime/thread_name.h"

namespace kvd::daemon {

// One query to all parts. Shared with their callbacks, which may run after the watchdog is gone.
// Uses std::mutex, because abseil's timed waits use the wall clock (see runtime/queue.h).
struct Watchdog::Question {
  std::mutex mu = {};
  std::set<std::string> silent = {};
  std::string waiting_for = {};
};

Watchdog::Watchdog(std::vector<Part> parts) : parts_(std::move(parts)) {
  Ask();
}

void Watchdog::Ask() {
  question_ = std::make_shared<Question>();
  for (const Part& part : parts_) question_->silent.insert(part.name);
  for (const Part& part : parts_) {
    part.ask([question = question_, name = part.name](std::string waiting_for) {
      const std::lock_guard lock(question->mu);
      question->silent.erase(name);
      if (!waiting_for.empty()) question->waiting_for = std::move(waiting_for);
    });
  }
}

ServiceManager::Message Watchdog::Next() {
  ServiceManager::Message message;
  std::string status = "serving";
  {
    const std::lock_guard lock(question_->mu);
    const auto& silent = question_->silent;
    settled_ = silent.empty() && question_->waiting_for.empty();
    if (!question_->waiting_for.empty()) status = question_->waiting_for;
    if (!silent.empty()) status = fmt::format("no answer from {}", fmt::join(silent, ", "));
    if (silent.empty()) message.emplace_back("WATCHDOG", "1");
  }
  if (!message.empty()) Ask();
  if (status != status_) message.emplace_back("STATUS", status);
  status_ = std::move(status);
  return message;
}

void Watchdog::Start(const ServiceManager& manager) {
  thread_ = std::jthread([this, &manager](const std::stop_token& stop) {
    using std::chrono::seconds;
    runtime::NameThread("kvd-watchdog");
    const Duration often = manager.watchdog().value_or(seconds(30)) / 3;
    std::mutex mu;
    std::condition_variable_any stopped;
    std::unique_lock lock(mu);
    while (!stop.stop_requested()) {
      const Duration pause = settled_ ? often : std::min<Duration>(often, seconds(1));
      stopped.wait_for(lock, stop, pause, [] { return false; });
      if (stop.stop_requested()) return;
      // Errors are ignored: notifications are repeated, and the status is only informational.
      (void)manager.Say(Next());
    }
  });
}

std::vector<Watchdog::Part> PartsOf(runtime::Runtime& runtime) {
  std::vector<Watchdog::Part> parts;
  for (uint32_t shard = 0; shard < runtime.shards(); ++shard) {
    parts.push_back({fmt::format("shard {}", shard), [&runtime, shard](Watchdog::Answer answer) {
                       runtime.Enqueue(shard, [answer = std::move(answer)](const node::Node& node,
                                                                           Instant now) {
                         answer(node.ViewCluster(now).waiting_for);
                       });
                     }});
  }
  parts.push_back({"the log writer", [&runtime](Watchdog::Answer answer) {
                     runtime.AfterWrites([answer = std::move(answer)] { answer({}); });
                   }});
  return parts;
}

}  // namespace kvd::daemon
