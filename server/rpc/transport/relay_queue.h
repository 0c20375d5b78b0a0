// A completion queue whose thread never polls sockets. It only passes completions on, in batches
// and in their order, to be run by another thread.
//
// Owns: the thread. Threading: thread-safe.
#pragma once

#include <grpcpp/completion_queue.h>

#include <functional>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace kvd::rpc {

class RelayQueue final : public grpc::CompletionQueue {
 public:
  struct Completed {
    void* tag = nullptr;
    bool ok = false;
  };

  // `on_batch` is called on the queue's thread for the first completion of each batch.
  explicit RelayQueue(std::function<void()> on_batch);

  // Waits until every operation on the queue has completed.
  ~RelayQueue() override;

  // The completions since the last call.
  [[nodiscard]] std::vector<Completed> TakeBatch() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void Run();

  // Returns true if `completed` begins a batch.
  [[nodiscard]] bool Add(Completed completed) ABSL_LOCKS_EXCLUDED(mu_);

  const std::function<void()> on_batch_;
  absl::Mutex mu_;
  std::vector<Completed> batch_ ABSL_GUARDED_BY(mu_);
  std::thread thread_;  // Declared last, because it uses all other members.
};

}  // namespace kvd::rpc
