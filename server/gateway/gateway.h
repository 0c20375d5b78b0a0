// Carries clients' operations to the node and the answers back, for any protocol. The gateway
// validates an operation, checks the caller's rights, posts it to its shard, limits the memory of
// requests and unread answers, gives each client its share, and records who does what. A protocol
// only parses requests and writes answers.
//
// Threading: thread-safe. No method waits for a shard, except AwaitAnswered().
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "common/refusal.h"
#include "server/gateway/authorizer.h"
#include "server/gateway/client_certificates.h"
#include "server/gateway/fair_queue.h"
#include "server/gateway/port_watches.h"
#include "server/gateway/recorder.h"
#include "server/gateway/request_budget.h"
#include "server/gateway/request_metrics.h"
#include "server/gateway/response_budget.h"
#include "server/node/core/effects.h"
#include "server/runtime/runtime.h"
#include "server/runtime/steady_clock.h"

namespace kvd::gateway {

class Gateway {
 public:
  // `max_inflight_bytes` limits the requests in flight, and once more the values that clients have
  // yet to read.
  Gateway(runtime::Runtime& runtime, const Authorizer& authorizer, uint64_t max_inflight_bytes,
          Logger& logger)
      : runtime_(runtime),
        authorizer_(authorizer),
        request_budget_(max_inflight_bytes),
        response_budget_(max_inflight_bytes),
        fair_queue_(max_inflight_bytes, runtime.shards()),
        audit_(logger),
        port_watches_(runtime) {}

  // Collects the answers from one iteration of a shard's event loop, to send them together.
  class Batch {
   public:
    virtual ~Batch() = default;

    // Sends the answers just added; `answered` is their count. The batch may be destroyed once it
    // has sent its last answer.
    virtual void Send(uint64_t answered) = 0;
  };

  // A protocol's state for one posted operation. The object's address serves as its node::CallId.
  class Call {
   public:
    virtual ~Call() = default;

    // Delivers `answer` to the client, and may destroy this Call. Keep `share` until the answer is
    // sent. Returns the batch that the answer was added to; nullptr if it was sent alone.
    virtual Batch* Answer(node::Answer answer, ResponseBudget::Share share) = 0;

    // The account in the ResponseBudget that the values in the answer are charged to.
    [[nodiscard]] virtual ResponseBudget::Reader& Reader() = 0;

   private:
    friend class Gateway;

    RequestMetrics::Begun begun_;
    uint64_t request_bytes_ = 0;  // Taken from the RequestBudget.
    FairQueue::Turn turn_;        // Has no account if it counts toward no share.
    std::unique_ptr<Recorder::Notes> notes_;
  };

  struct Asking {
    Call* call = nullptr;
    node::Operation operation;
    std::optional<Duration> budget = {};  // The caller's timeout; nullopt: it set none.
  };

  // Returns, and counts, a refusal if the operation is malformed or forbidden; else nullopt.
  [[nodiscard]] std::optional<Refusal> Admit(const Caller& caller, node::Operation& operation);

  // The same for the Redis port, which may also use messages and up to node::kMaxPortItems keys.
  [[nodiscard]] std::optional<Refusal> AdmitFromPort(const Caller& caller,
                                                     node::Operation& operation);

  // Checks the rights for a request that the protocol serves itself, such as reading the ring.
  [[nodiscard]] std::optional<Refusal> Admit(const Caller& caller,
                                             const security::AccessRequest& access);

  // Queues an operation that passed Admit() for its shard. Returns false if a queue is
  // full; the caller must then answer with Overloaded().
  [[nodiscard]] bool Post(const Origin& origin, Asking asking);

  // Posts several operations at once. Returns the calls of those that were not posted.
  [[nodiscard]] std::vector<Call*> Post(const Origin& origin, std::vector<Asking> asking);

  // The same for the Redis port, which charges its clients by itself.
  [[nodiscard]] std::vector<Call*> Post(std::vector<Asking> asking);

  [[nodiscard]] static Refusal Overloaded();

  // Passes the node's answers to their calls. REQUIRES: once per posted operation.
  void Answer(std::vector<node::CallAnswer> answers);

  void SetMaxInflightBytes(uint64_t bytes);

  // Call it when operations arrive from another node, whose clients may suffer from a flood here.
  void OnForwards(const std::vector<node::Forward>& forwards);

  // Call it once a second.
  void Tick();

  void AddTo(observability::MetricsPage& page);

  [[nodiscard]] std::shared_ptr<const security::Rules> rules() const { return authorizer_.rules(); }
  [[nodiscard]] RequestMetrics& metrics() { return metrics_; }
  [[nodiscard]] ResponseBudget& response_budget() { return response_budget_; }
  [[nodiscard]] FairQueue& fair_queue() { return fair_queue_; }
  [[nodiscard]] ActivitySampler& activity() { return activity_; }
  [[nodiscard]] AuditLog& audit() { return audit_; }
  [[nodiscard]] Recorder& recorder() { return recorder_; }
  [[nodiscard]] PortWatches& port_watches() { return port_watches_; }
  [[nodiscard]] ClientCertificates& client_certificates() { return client_certificates_; }

  [[nodiscard]] bool IsIdle() const { return in_flight_ == 0; }
  void AwaitAnswered() const;

 private:
  // Counts an operation as in flight until End(). Returns false if there is no memory for it.
  [[nodiscard]] bool Begin(const Asking& asking, Instant now);
  void End(Call& call, std::optional<Reason> refused, uint64_t answer_bytes, Instant now);
  void EndUnposted(Call& call, Instant now);

  // Removes the operations that Begin() refuses, and returns their calls.
  [[nodiscard]] std::vector<Call*> BeginAll(std::vector<Asking>& asking, Instant now);

  // Posts a begun operation when its client has room for it. Returns false if it has ended instead.
  [[nodiscard]] bool PostLater(uint64_t client, Asking asking, Instant now);
  [[nodiscard]] bool PostNow(Asking&& asking, Instant begun);
  void PostNow(std::vector<Asking> asking, Instant begun, std::vector<Call*>& refused);

  [[nodiscard]] static uint64_t CostOf(const Asking& asking);
  static void GiveTurn(const Asking& asking, const FairQueue::Turn& turn);

  [[nodiscard]] bool PostEvent(uint32_t shard, uint64_t operations,
                               runtime::Runtime::Event&& event);
  [[nodiscard]] bool AreMailboxesFull() const;
  [[nodiscard]] static runtime::Runtime::Event EventOf(Asking&& asking);
  static void HandOver(Asking& asking, node::Node& node, Instant now);
  void Answered(uint64_t operations);

  // Reserves budget for the values in `answer`. If they do not fit, turns `answer` into a refusal.
  [[nodiscard]] ResponseBudget::Share TakeShare(Call& call, node::Answer& answer);

  runtime::Runtime& runtime_;
  const Authorizer& authorizer_;
  const runtime::SteadyClock clock_;
  RequestMetrics metrics_;
  RequestBudget request_budget_;
  ResponseBudget response_budget_;
  FairQueue fair_queue_;
  ActivitySampler activity_{clock_.Now()};
  AuditLog audit_;
  Recorder recorder_{activity_, audit_};
  PortWatches port_watches_;
  ClientCertificates client_certificates_;
  std::atomic<uint64_t> in_flight_ = 0;  // Operations that the node has yet to answer.
};

}  // namespace kvd::gateway
