// Sends operations on gRPC streams and tracks those in flight. One background thread receives
// responses, detects timeouts, and retries by the rules of Attempts.
//
// An operation goes to the owner of its key if that is known, else to any node that answers. The
// first definite answer counts, whichever attempt it belongs to.
//
// An attempt begins when the operation is queued on an open stream, and ends in EndAttempt(), which
// withdraws it unless it has left. An operation that has ended is thus in no queue.
//
// Threading: thread-safe.
#pragma once

#include <grpcpp/completion_queue.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "client/codec/decode.h"
#include "client/engine/attempt_trace.h"
#include "client/engine/attempts.h"
#include "client/engine/pipeline_stream.h"
#include "client/engine/pipeline_streams.h"
#include "client/engine/send_window.h"
#include "client/engine/write_ids.h"
#include "client/result.h"

namespace kvd::client {

class PipelineCore final : public PipelineStreamListener {
 public:
  // The resolution of backoff pauses, the shortest timeout that is kept exactly, and the longest
  // wait for a fuller message.
  static constexpr Duration kTick = std::chrono::milliseconds(20);

  struct Settings {
    Duration timeout{};      // The time limit of one operation with all retries; zero: none.
    Duration try_timeout{};  // The time limit of an operation's first attempt; zero: none.
    size_t max_underway = 0;
  };

  // `guard` and `names` must outlive this object.
  PipelineCore(Access access, ClusterGuard& guard, WriteNames& names, const Settings& settings);

  ~PipelineCore() override;
  PipelineCore(const PipelineCore&) = delete;
  PipelineCore& operator=(const PipelineCore&) = delete;

  // Receives the result of an operation. Called once, on the background thread.
  using Finish = absl::AnyInvocable<void(const Op&, const Result<Response>&)>;

  // Starts `op`. Neither the background thread nor a blocking call waits for `max_underway`.
  enum class Origin : bool { kPipeline, kBlockingCall };
  void Submit(Op op, std::unique_ptr<AttemptTrace> trace, Finish finish,
              Origin origin = Origin::kPipeline) ABSL_LOCKS_EXCLUDED(mu_);

  // Whether a stream is open, and this thread may wait for an operation. Begins to open a stream if
  // there is none.
  [[nodiscard]] bool TakesCalls() ABSL_LOCKS_EXCLUDED(mu_);

  // Blocks until all submitted operations are finished. Must not run on the background thread.
  void AwaitAll() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct RingCall;
  struct Operation {
    Operation(Op asked, Finish on_finish, const Retry::Options& options, WriteNames& names,
              Deadline now)
        : op(std::move(asked)),
          finish(std::move(on_finish)),
          attempts(options, op.options.request_id, names, now),
          next_at(now) {}

    // Begins an attempt and returns the request to send. Later attempts do not modify that request.
    [[nodiscard]] std::shared_ptr<Op::Request> Try(uint64_t tag, Deadline now);

    Op op;
    Finish finish;
    Attempts attempts;
    std::unique_ptr<AttemptTrace> trace;  // May be null.
    bool lacks_base = attempts.owns_id();
    Deadline awaits_base_until = Deadline::max();  // Once it has had to wait for a base.
    PipelineStream* at = nullptr;  // The stream of the current attempt; nullptr: there is none.
    uint64_t position = 0;         // In the queue of `at`.
    bool awaits_stream = false;    // It is sent as soon as any stream opens.
    const PipelineStream* opening = nullptr;  // The stream that it expects to open.
    const size_t write_bytes = op.WriteBytes();
    PipelineStream* in_window_of = nullptr;  // Where a large write waits or is admitted.
    bool is_waiting = false;
    bool prefers_near_node = false;
    Duration delay{};  // SendWindow::delay() at `sent_at`.
    Deadline sent_at;
    Deadline next_at;  // When the current attempt may time out, or the next one begins.
  };
  struct Traced {
    const AttemptTrace* trace;  // Of an operation that TellFinished() has not destroyed yet.
    AttemptInfo attempt;
  };
  struct Told {
    std::unique_ptr<Operation> operation;
    Result<Response> result;
  };

  bool Admits(PipelineStream& stream, const v1::PingResponse& ping) override
      ABSL_LOCKS_EXCLUDED(mu_);
  void OnOpen(PipelineStream& stream) override ABSL_LOCKS_EXCLUDED(mu_);
  void OnAnswers(PipelineStream& stream, v1::PipelineResponse& response) override
      ABSL_LOCKS_EXCLUDED(mu_);
  void OnClosed(PipelineStream& stream, bool was_open, const grpc::Status& status) override
      ABSL_LOCKS_EXCLUDED(mu_);

  void Run();
  // Waits for an event, and under load also handles those that are ready. False after the last.
  [[nodiscard]] bool HandleEvents() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool IsMine() const { return std::this_thread::get_id() == thread_.get_id(); }
  [[nodiscard]] Deadline NextTick() ABSL_LOCKS_EXCLUDED(mu_);
  void TickIfDue() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] size_t TellFinished() ABSL_LOCKS_EXCLUDED(mu_);  // Returns their number.
  // Returns the streams to flush.
  [[nodiscard]] std::vector<PipelineStream*> EndIteration() ABSL_LOCKS_EXCLUDED(mu_);
  void Wake() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  // Returns the stream on which the operation was queued, for flushing; nullptr if none.
  PipelineStream* Send(uint64_t tag, Operation& operation) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns false if the operation must wait for SendAdmitted().
  [[nodiscard]] bool EnterWindow(uint64_t tag, Operation& operation, PipelineStream& stream)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void LeaveWindow(uint64_t tag, Operation& operation, SendWindow::Feedback feedback)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SendAdmitted() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Sets a write's RequestId::base. Returns false if the write must wait until one is fetched.
  [[nodiscard]] bool ChooseBase(Operation& operation, PipelineStream& stream, Deadline now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SendWaiting() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns whether the attempt, if there was one, may have reached the node.
  static bool EndAttempt(Operation& operation);
  void OnNobody(uint64_t tag, Operation& operation, Deadline now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Handles the answer to one operation. Returns the time at which the answered attempt was sent,
  // or Deadline() if that time is unknown.
  Deadline OnAnswer(PipelineStream& stream, v1::PipelineResponse::Answer& answer)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnError(uint64_t tag, Operation& operation, PipelineStream& stream, const Error& error)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Trace(Operation& operation, const PipelineStream& stream, const Error* error)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnTick(uint64_t tag, Operation& operation) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void End(uint64_t tag, Result<Response> result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Learn(PipelineStream& stream, const Op& op, const Summary& summary)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void FetchRing(PipelineStream& stream) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnRing() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool HasCapacity() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return unfinished_ < settings_.max_underway;
  }
  [[nodiscard]] bool IsIdle() const ABSL_SHARED_LOCKS_REQUIRED(mu_) { return unfinished_ == 0; }

  const Settings settings_;
  // Routes blocking scans without a key tag to one node, where they share the work of a round.
  const std::string key_of_scans_ = std::to_string(DrawClientNumber());
  grpc::CompletionQueue queue_;
  WriteNames& names_;
  std::atomic<int> open_streams_ = 0;

  absl::Mutex mu_;
  PipelineStreams streams_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint64_t, std::unique_ptr<Operation>> operations_ ABSL_GUARDED_BY(mu_);
  std::map<size_t, SendWindow> windows_ ABSL_GUARDED_BY(mu_);  // By the number of the stream.
  std::vector<Told> finished_ ABSL_GUARDED_BY(mu_);
  std::vector<Traced> traced_ ABSL_GUARDED_BY(mu_);
  uint64_t last_tag_ ABSL_GUARDED_BY(mu_) = 0;
  size_t unfinished_ ABSL_GUARDED_BY(mu_) = 0;  // Operations whose callback has yet to run.
  std::unique_ptr<RingCall> ring_call_ ABSL_GUARDED_BY(mu_);
  Deadline ring_asked_at_ ABSL_GUARDED_BY(mu_);
  Deadline tick_at_ ABSL_GUARDED_BY(mu_);
  Deadline idle_since_ ABSL_GUARDED_BY(mu_);
  bool asleep_ ABSL_GUARDED_BY(mu_) = false;      // thread_ is idle, and waits without a timeout.
  bool will_flush_ ABSL_GUARDED_BY(mu_) = false;  // thread_ flushes before it waits again.
  bool closing_ ABSL_GUARDED_BY(mu_) = false;
  bool shut_down_ ABSL_GUARDED_BY(mu_) = false;
  std::thread thread_;
};

}  // namespace kvd::client
