// The transport of streamed calls. It keeps their requests, writes the messages that the engine has
// ready, and reports the answers. One background thread polls gRPC, gives the engine its ticks, and
// runs the callbacks.
//
// Threading: thread-safe. The lock of the engine guards its state.
#pragma once

#include <grpcpp/completion_queue.h>

#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <thread>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "client/codec/decode.h"
#include "client/result.h"
#include "client/transport/attempt_trace.h"
#include "client/transport/engine_driver.h"
#include "client/transport/pipeline_stream.h"

namespace kvd::client {

class StreamTransport final : private EngineDriver::Streams, private PipelineStream::Listener {
 public:
  // While calls are in flight, the thread looks at the time this often. A shorter timeout is
  // therefore not kept exactly.
  static constexpr Duration kTick = Engine::kCoalescingLimit;

  // `driver` must outlive this object. The numbers are as in PipelineOptions and Options.
  StreamTransport(EngineDriver& driver, size_t max_underway, uint64_t copy_id);
  ~StreamTransport() override;
  StreamTransport(const StreamTransport&) = delete;
  StreamTransport& operator=(const StreamTransport&) = delete;

  // Receives the result of an operation. It is called once, on the background thread.
  using Finish = absl::AnyInvocable<void(const Op&, const Result<Response>&)>;

  struct Submission {
    Op op;
    std::unique_ptr<AttemptTrace> trace;  // May be null.
    Finish finish;
    CallTraits traits{};
  };

  // Starts the operations together, so that they share their messages. Neither the background
  // thread nor a blocking call waits for `max_underway`.
  enum class Origin : bool { kPipeline, kBlockingCall };
  void Submit(std::span<Submission> submissions, Origin origin);

  // Blocks until all submitted operations are finished. Must not run on the background thread.
  void AwaitAll();

  [[nodiscard]] bool IsOwnThread() const { return std::this_thread::get_id() == thread_.get_id(); }

 private:
  using Lock = EngineDriver::Lock;

  struct Traced {
    const AttemptTrace* trace;  // Of an operation that RunCallbacks() has not destroyed yet.
    AttemptInfo attempt;
  };
  struct Finished {
    Submission submission;
    Result<Response> result;
  };
  struct Outgoing {
    std::shared_ptr<PipelineStream> stream;
    PipelineStream::Message message;
  };

  void On(const action::Close& close) override;
  void On(action::Trace trace) override;
  void On(action::Fail fail) override;
  void OnEngineChanged() override;
  void OnAnswers(PipelineStream& stream, v1::PipelineResponse& response) override;
  void OnClosed(PipelineStream& stream, const grpc::Status& status) override;

  void Run();

  // Waits for an event, and under load also handles those that are ready. False after the last.
  [[nodiscard]] bool HandleEvents();
  [[nodiscard]] Deadline NextTick();

  // Returns how many operations have finished, and sets how many have not.
  [[nodiscard]] size_t TickAndRunCallbacks(size_t& unfinished);

  // The following methods need the lock.
  [[nodiscard]] std::vector<Outgoing> TakeMessages(const Lock& lock);
  [[nodiscard]] bool IsAnyMessageDue() const;
  void End(CallId id, Result<Response> result);
  void Wake();

  EngineDriver& driver_;
  Engine& engine_;
  const size_t max_underway_;
  const uint64_t copy_id_;
  grpc::CompletionQueue queue_;

  absl::flat_hash_map<CallId, Submission> pending_;
  std::map<ConnectionId, std::shared_ptr<PipelineStream>> streams_;
  std::vector<std::shared_ptr<PipelineStream>>
      closed_;  // Kept until their last event has returned.
  std::vector<Finished> finished_;
  std::vector<Traced> traced_;
  size_t unfinished_ = 0;  // The operations whose callbacks have yet to run.
  std::condition_variable has_finished_some_;
  Instant idle_since_{};
  bool is_asleep_ = false;   // The thread is idle, and waits without a timeout.
  bool will_write_ = false;  // The thread writes the due messages before it waits again.
  bool is_closing_ = false;
  bool is_shut_down_ = false;
  std::thread thread_;
};

}  // namespace kvd::client
