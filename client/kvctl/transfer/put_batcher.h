// Gathers puts into batches, one partition each, because a node pays for each log entry far more
// than for a key in it. A batch fails as a whole, so one whose condition fails, or that is refused,
// is sent again key by key. Each put thus gets the answer that it would get alone.
//
// Threading: confined to the main thread. Answers arrive on the pipeline's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <future>
#include <map>
#include <optional>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/kvctl/cli/session.h"
#include "common/key_placement.h"

namespace kvd::kvctl {

// Whether a write's outcome is unknown because the cluster no longer remembered its request id when
// it was retried. This can happen to the first writes of a pipeline. The original can no longer be
// applied, so it may be sent again as a new write.
[[nodiscard]] bool HasForgottenId(const client::Error& error);

class PutBatcher {
 public:
  using Answer = client::Result<client::PutAnswer>;

  // Without a `placement`, each put is sent alone.
  PutBatcher(const Session& session, client::Pipeline& pipeline,
             std::optional<KeyPlacement> placement)
      : session_(session), pipeline_(pipeline), placement_(placement) {}

  // Waits for the requests in flight, and drops the puts that were not sent.
  ~PutBatcher() { AwaitFewerThan(1); }
  PutBatcher(const PutBatcher&) = delete;
  PutBatcher& operator=(const PutBatcher&) = delete;

  // The put stays in memory until its batch is full, or until Flush(). Both may wait for capacity.
  // REQUIRES: no unanswered put has the same key.
  [[nodiscard]] std::future<Answer> Add(client::BatchItem put);
  void Flush();

  // Answers the puts that were not sent with an error.
  void Cancel();

 private:
  struct Batch {
    std::vector<client::BatchItem> puts;
    std::vector<std::promise<Answer>> answers;
    size_t bytes = 0;
    std::optional<Duration> timeout;
    std::chrono::steady_clock::time_point sent_at;
  };

  static void Drop(Batch& batch);
  void Send(Batch batch);
  void SendKeyByKey(Batch& batch);
  void OnAnswer(Batch& batch, const client::Result<client::BatchAnswer>& answer);
  void CountRequests(int change) ABSL_LOCKS_EXCLUDED(mu_);
  void AwaitFewerThan(size_t requests) ABSL_LOCKS_EXCLUDED(mu_);

  const Session& session_;
  client::Pipeline& pipeline_;
  const std::optional<KeyPlacement> placement_;
  std::map<PartitionId, Batch> filling_;
  absl::Mutex mu_;
  int in_flight_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace kvd::kvctl
