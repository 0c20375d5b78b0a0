// Operations of clients on their way to the node and back. The event loop posts each to the shard
// that serves it, and the shard answers it. Neither waits for the other.
//
// Threading: thread-safe.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/refusal.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/rpc/services/authorizer.h"
#include "server/rpc/services/request_metrics.h"
#include "server/rpc/services/response_budget.h"
#include "server/rpc/transport/response_timeout.h"
#include "server/runtime/runtime.h"
#include "server/runtime/steady_clock.h"

namespace kvd::rpc {

class Calls {
 public:
  // `response_budget_bytes`: for values that clients have yet to read.
  Calls(runtime::Runtime& runtime, const Authorizer& authorizer, ResponseTimeout& response_timeout,
        uint64_t response_budget_bytes)
      : runtime_(runtime),
        authorizer_(authorizer),
        response_timeout_(response_timeout),
        response_budget_(response_budget_bytes) {}

  // What answers are collected in until the shard has no more of them.
  class Batch {
   public:
    virtual ~Batch() = default;

    // So many of the shard's answers were collected. It may be gone once Send() was called for all
    // that were ever posted.
    virtual void Send(uint64_t answered) = 0;
  };

  // A call, as the node knows it: its CallId is its address.
  class Call {
   public:
    virtual ~Call() = default;

    // May destroy the call. `share`: of the value in the answer, until that is sent. Returns what
    // is to be sent with other answers, if any.
    virtual Batch* Answer(node::Answer answer, ResponseBudget::Share share) = 0;

    // Who is to read the value in the answer.
    [[nodiscard]] virtual ResponseBudget::Reader& Reader() = 0;

   private:
    friend class Calls;

    RequestMetrics::Begun begun_;
  };

  // An operation of a call. nullopt: the caller set no limit.
  struct Asking {
    Call* call = nullptr;
    node::Operation operation;
    std::optional<Duration> budget = {};
  };

  // Turns `asked` into a refusal if the caller may not do it (see Authorizer). Counts refusals,
  // because they are not posted.
  void Judge(const Authorizer::Caller& caller, Asked& asked);

  // Posts an operation, counted until it is answered. False: it is not, the mailbox is full.
  [[nodiscard]] bool Post(Asking asking) ABSL_LOCKS_EXCLUDED(mu_);

  // Several at once. Returns those that are not posted.
  [[nodiscard]] std::vector<Call*> Post(std::vector<Asking> asking) ABSL_LOCKS_EXCLUDED(mu_);

  // What is answered then.
  [[nodiscard]] static Refusal Overloaded();

  // Answers calls that were posted under these ids. REQUIRES: once per operation.
  void Answer(std::vector<node::CallAnswer> answers) ABSL_LOCKS_EXCLUDED(mu_);

  // Of what is posted here, and of what was refused and hence was not.
  [[nodiscard]] RequestMetrics& metrics() { return metrics_; }

  // For requests that do not go to the node as operations.
  [[nodiscard]] const Authorizer& authorizer() const { return authorizer_; }

  // How long a client may take to read an answer, and how much memory unread answers may take.
  [[nodiscard]] ResponseTimeout& response_timeout() { return response_timeout_; }
  [[nodiscard]] ResponseBudget& response_budget() { return response_budget_; }

  void SetResponseBudget(uint64_t bytes) { response_budget_.SetRoom(bytes); }

  // The node has answered what was posted to it.
  [[nodiscard]] bool IsIdle() ABSL_LOCKS_EXCLUDED(mu_);

  // Waits until the node has answered what was posted to it.
  void AwaitAnswered() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  [[nodiscard]] bool PostEvent(uint32_t shard, uint64_t operations, runtime::Runtime::Event event)
      ABSL_LOCKS_EXCLUDED(mu_);
  void Begin(const Asking& asking, Instant now);
  void Overload(const Call& call, Instant now);
  void Answered(uint64_t operations) ABSL_LOCKS_EXCLUDED(mu_);

  // Of the value in the answer, which becomes a refusal if there is no room for it.
  [[nodiscard]] ResponseBudget::Share TakeShare(Call& call, node::Answer& answer);

  runtime::Runtime& runtime_;
  const Authorizer& authorizer_;
  ResponseTimeout& response_timeout_;
  const runtime::SteadyClock clock_;
  RequestMetrics metrics_;
  ResponseBudget response_budget_;
  absl::Mutex mu_;
  uint64_t underway_ ABSL_GUARDED_BY(mu_) = 0;  // Operations that the node has and must answer.
};

}  // namespace kvd::rpc
