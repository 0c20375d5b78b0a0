// A completion queue, and the one thread that polls it. A call or stream belongs to one loop, from
// its first completion to its deletion. A connection belongs to none: any loop may read it.
//
// gRPC keeps all sockets in one poll set. If a second thread waits in gRPC, for whatever reason,
// each event wakes it too, which costs more than the event itself. That is why kvd has no callback
// services, and further loops (event_loops.h) only if it has cores to spare.
//
// Owns: the queue and the thread. Threading: thread-safe. Completions run on the loop's thread, and
// must not block.
#pragma once

#include <grpcpp/completion_queue.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/rpc/transport/relay_queue.h"
#include "server/runtime/round_runner.h"

namespace kvd::rpc {

// Receives the completion of an asynchronous gRPC operation. Its address is the operation's tag.
class Completion {
 public:
  virtual ~Completion() = default;

  // `ok`: the operation succeeded. May destroy this object.
  virtual void Proceed(bool ok) = 0;
};

// A completion that calls a function, for calls with several operations in flight.
class Tag final : public Completion {
 public:
  explicit Tag(std::function<void(bool)> proceed) : proceed_(std::move(proceed)) {}
  void Proceed(bool ok) override { proceed_(ok); }

 private:
  const std::function<void(bool)> proceed_;
};

class EventLoop {
 public:
  enum class Role : uint8_t { kGeneral, kLinks };

  // The loop's thread also runs the node's events and timers, through `rounds`.
  explicit EventLoop(runtime::RoundRunner& rounds, Role role = Role::kGeneral);
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  // Like builder.BuildAndStart(), but this loop handles the server's calls. The first server
  // creates the queue, and must have a service. Returns nullptr if the server cannot listen.
  [[nodiscard]] std::unique_ptr<grpc::Server> Serve(grpc::ServerBuilder& builder);

  // Instead of Serve(): lets this loop handle calls of a server that another loop will build. Such
  // a loop has no watch_queue().
  void Join(grpc::ServerBuilder& builder);

  // REQUIRES: Serve() or Join() was called.
  void Start();

  // Runs `function` on the loop's thread, soon; drops it once Stop() was called.
  void Post(std::function<void()> function) ABSL_LOCKS_EXCLUDED(mu_);

  // Like Post(), but does not wait for the next millisecond of gRPC's timer.
  void PostAtOnce(std::function<void()> function) ABSL_LOCKS_EXCLUDED(mu_);

  // Whether the caller runs on this loop's thread.
  [[nodiscard]] bool IsCurrent() const;

  // Whether the caller runs on the thread of any loop, and so must not block.
  [[nodiscard]] static bool IsAnyCurrent();

  // Waits until all completions that are queued now have run. REQUIRES: not IsAnyCurrent().
  void AwaitReported();

  // Stops the thread, if it was started. No operation may start on the queue afterwards.
  // Idempotent. REQUIRES: the servers were shut down, but not destroyed; all other calls are done.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] Role role() const { return role_; }
  [[nodiscard]] grpc::ServerCompletionQueue& queue() { return *queue_; }

  // The queue for streams that are many and mostly idle. Debian's gRPC searches all open calls of a
  // queue at each completion, so on queue() they would slow every other call. Their completions
  // also run on the loop's thread.
  [[nodiscard]] grpc::CompletionQueue& watch_queue() { return *watch_queue_; }

 private:
  using Status = grpc::CompletionQueue::NextStatus;
  struct Next {
    Status status;
    Completion* completion;
    bool ok;
  };

  void PostAt(gpr_timespec time, std::function<void()> function) ABSL_LOCKS_EXCLUDED(mu_);
  void Run();
  Next Await(gpr_timespec deadline);
  void HandleReadyEvents(Next next);
  void HandleRelayed();

  runtime::RoundRunner& rounds_;
  const Role role_;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  std::vector<std::unique_ptr<grpc::ServerCompletionQueue>> unused_;  // Extra queues, never polled.
  std::unique_ptr<RelayQueue> watch_queue_;
  std::thread thread_;
  absl::Mutex mu_;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace kvd::rpc
