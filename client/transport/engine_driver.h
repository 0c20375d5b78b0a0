// Runs a client's Engine for its threads. It has the lock that guards the engine, keeps the open
// connections, and passes each action to whoever carries it out. It decides nothing.
//
// Dials and requests for a base or a ring are tasks. A unary call that would only wait runs such a
// task itself, so a lone call starts no thread. A task that outlasts that wait, or that a stream
// needs, gets a thread of its own.
//
// Threading: thread-safe. Methods that take a Lock need the one that Acquire() returns.
#pragma once

#include <grpc/grpc.h>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>
#include <utility>

#include "client/engine/engine.h"
#include "client/net/connection.h"
#include "client/net/credentials.h"
#include "client/transport/tasks.h"

namespace kvd::client {

class EngineDriver {
 public:
  using Lock = std::unique_lock<std::mutex>;

  // The transport of streamed calls. The driver calls it with the lock held.
  class Streams {
   public:
    virtual ~Streams() = default;
    virtual void On(const action::Close& close) = 0;
    virtual void On(action::Trace trace) = 0;
    virtual void On(action::Fail fail) = 0;

    // Another transport or a task has reported an event, which may have made a message due.
    virtual void OnEngineChanged() = 0;
  };

  EngineDriver(const Engine::Options& options, std::shared_ptr<Credentials> credentials);

  // Waits for the threads of tasks, which end within Task::kSlice unless they diagnose a failure.
  ~EngineDriver();
  EngineDriver(const EngineDriver&) = delete;
  EngineDriver& operator=(const EngineDriver&) = delete;

  [[nodiscard]] Lock Acquire() { return Lock(mu_); }
  [[nodiscard]] Engine& engine(const Lock& /*lock*/) { return engine_; }
  void SetStreams(const Lock& /*lock*/, Streams* streams) { streams_ = streams; }

  // Carries out the engine's actions. Call it after each event. If `own` is given, the caller is
  // about to wait, and may get a task there that it must pass to Wait() or to Detach().
  void Act(const Lock& lock, std::unique_ptr<Task>* own = nullptr);

  // Like Act(), for the events of the streams themselves.
  void ActForStreams(const Lock& lock) { CarryOut(lock, /*own=*/nullptr); }

  // Waits until `until`, an action::Wake for `call`, or a stop request. If there is a task in
  // `own`, advances that for one slice instead.
  void Wait(Lock& lock, CallId call, Instant until, std::unique_ptr<Task>& own,
            const std::stop_token& stop);

  // Lets a task, if there is one, go on in the background.
  void Detach(const Lock& lock, std::unique_ptr<Task> task);

  // REQUIRES: the engine has just chosen this connection.
  [[nodiscard]] const std::shared_ptr<Connection>& ConnectionOf(const Lock& lock,
                                                                ConnectionId id) const;

  // These two are as in NodeTable, and need no lock.
  [[nodiscard]] bool has_connected() const { return has_connected_; }
  [[nodiscard]] uint64_t generation() const { return generation_; }

 private:
  // It keeps gRPC initialized, by which the child of a fork() knows that it lacks a thread.
  struct Worker {
    explicit Worker(std::unique_ptr<Task> to_run) : task(std::move(to_run)) { grpc_init(); }
    ~Worker() {
      thread = {};
      task.reset();
      grpc_shutdown();
    }
    Worker(const Worker&) = delete;
    Worker& operator=(const Worker&) = delete;

    std::unique_ptr<Task> task;
    bool is_done = false;
    std::jthread thread;
  };

  void StartThreads();
  void CarryOut(const Lock& lock, std::unique_ptr<Task>* own);
  [[nodiscard]] std::unique_ptr<Task> Begin(Action& action);
  void Work(Worker& worker, const std::stop_token& stop);

  const std::shared_ptr<Credentials> credentials_;
  std::mutex mu_;
  Engine engine_;
  Connections connections_;
  std::map<CallId, std::condition_variable_any*> waiting_;
  Streams* streams_ = nullptr;
  std::list<Worker> workers_;
  bool lacks_thread_ = false;  // The system has refused a thread for one of the workers.
  bool is_closing_ = false;
  std::atomic<bool> has_connected_;
  std::atomic<uint64_t> generation_ = 0;
};

}  // namespace kvd::client
