#include "client/transport/engine_driver.h"

#include <pthread.h>

#include <algorithm>
#include <csignal>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "client/transport/instant.h"
#include "common/check.h"

namespace kvd::client {

EngineDriver::EngineDriver(const Engine::Options& options, std::shared_ptr<Credentials> credentials)
    : credentials_(std::move(credentials)),
      engine_(options),
      has_connected_(engine_.nodes().has_connected()) {}

EngineDriver::~EngineDriver() {
  {
    const Lock lock = Acquire();
    is_closing_ = true;
  }
  for (Worker& worker : workers_) worker.thread.request_stop();
  workers_.clear();
}

void EngineDriver::Act(const Lock& lock, std::unique_ptr<Task>* own) {
  CarryOut(lock, own);
  if (streams_ != nullptr) streams_->OnEngineChanged();
}

void EngineDriver::CarryOut(const Lock& lock, std::unique_ptr<Task>* own) {
  for (Action& action : engine_.TakeActions()) {
    std::unique_ptr<Task> task = Begin(action);
    if (task == nullptr) continue;
    if (own != nullptr && *own == nullptr) {
      *own = std::move(task);
      continue;
    }
    // A thread can wait for only one task, so two of them both run in the background.
    if (own != nullptr) Detach(lock, std::move(*std::exchange(own, nullptr)));
    Detach(lock, std::move(task));
  }
  if (lacks_thread_ && !is_closing_) StartThreads();
  const NodeTable& nodes = engine_.nodes();
  if (nodes.has_connected() && !has_connected_) has_connected_ = true;
  if (nodes.generation() != generation_) generation_ = nodes.generation();
}

// Carries out an action that takes no time, or else returns its task.
std::unique_ptr<Task> EngineDriver::Begin(Action& action) {
  if (const auto* connect = std::get_if<action::Connect>(&action)) {
    return ConnectTask(*connect, credentials_, connections_);
  }
  // The engine asks on an open connection, and an action that closes it comes later in the list.
  if (const auto* base = std::get_if<action::FetchBase>(&action)) {
    return BaseTask(*base, connections_.open.at(base->connection));
  }
  if (const auto* ring = std::get_if<action::FetchRing>(&action)) {
    return RingTask(*ring, connections_.open.at(ring->connection));
  }
  if (const auto* close = std::get_if<action::Close>(&action)) {
    if (streams_ != nullptr) streams_->On(*close);
    connections_.open.erase(close->connection);
  } else if (const auto* wake = std::get_if<action::Wake>(&action)) {
    if (const auto found = waiting_.find(wake->call); found != waiting_.end()) {
      found->second->notify_one();
    }
  } else if (auto* trace = std::get_if<action::Trace>(&action)) {
    streams_->On(std::move(*trace));
  } else {
    streams_->On(std::get<action::Fail>(std::move(action)));
  }
  return nullptr;
}

void EngineDriver::Wait(Lock& lock, CallId call, Instant until, std::unique_ptr<Task>& own,
                        const std::stop_token& stop) {
  if (own != nullptr && own->may_block()) Detach(lock, std::exchange(own, nullptr));
  if (own != nullptr) {
    lock.unlock();
    const bool has_ended = own->Advance(ToDeadline(std::min(until, Now() + Task::kSlice)));
    lock.lock();
    own->Report(engine_, connections_, Now());
    if (has_ended) own.reset();
    return Act(lock, &own);
  }
  std::condition_variable_any woken;
  waiting_[call] = &woken;
  // The test fails only the first time, so any notification ends the wait.
  (void)woken.wait_until(lock, stop, ToDeadline(until), [has_waited = false]() mutable {
    return std::exchange(has_waited, true);
  });
  waiting_.erase(call);
}

void EngineDriver::Detach(const Lock& /*lock*/, std::unique_ptr<Task> task) {
  if (task == nullptr || is_closing_) return;
  workers_.remove_if([](const Worker& worker) { return worker.is_done; });
  workers_.emplace_back(std::move(task));
  StartThreads();
}

void EngineDriver::StartThreads() {
  // A thread inherits this mask, so it takes no signal that the program waits for elsewhere.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const absl::Cleanup restore = [&before] { pthread_sigmask(SIG_SETMASK, &before, nullptr); };
  lacks_thread_ = false;
  for (Worker& worker : workers_) {
    if (worker.thread.joinable()) continue;
    try {
      worker.thread =
          std::jthread([this, &worker](const std::stop_token& stop) { Work(worker, stop); });
    } catch (const std::system_error&) {
      lacks_thread_ = true;  // The process is at its limit of threads. The next event tries again.
      return;
    }
  }
}

void EngineDriver::Work(Worker& worker, const std::stop_token& stop) {
  std::unique_ptr<Task>& task = worker.task;
  for (bool has_ended = false; !has_ended && !stop.stop_requested();) {
    has_ended = task->Advance(ToDeadline(Now() + Task::kSlice));
    const Lock lock = Acquire();
    task->Report(engine_, connections_, Now());
    Act(lock);
  }
  task.reset();
  const Lock lock = Acquire();
  worker.is_done = true;
}

const std::shared_ptr<Connection>& EngineDriver::ConnectionOf(const Lock& /*lock*/,
                                                              ConnectionId id) const {
  const auto found = connections_.open.find(id);
  KVD_CHECK(found != connections_.open.end(), "the engine chooses only open connections");
  return found->second;
}

}  // namespace kvd::client
