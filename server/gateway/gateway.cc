#include "server/gateway/gateway.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <variant>

#include "absl/container/inlined_vector.h"
#include "common/bytes.h"
#include "common/check.h"
#include "server/node/core/validation.h"
#include "server/observability/metrics_page.h"

namespace kvd::gateway {
namespace {

constexpr Duration kRetryAfter = std::chrono::milliseconds(50);

// For all shards together, so that more shards take no more memory.
constexpr uint64_t kMaxQueuedEvents = 1U << 16U;

Gateway::Call* CallOf(node::CallId id) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the id is the call's address, see Call.
  return reinterpret_cast<Gateway::Call*>(id.value);
}

// An operator must get through, and a commit frees the keys that its transaction has reserved.
bool NeverWaits(const node::Operation& operation) {
  if (const auto* command = std::get_if<node::Command>(&operation)) {
    return command->reservation != node::Age();
  }
  return std::holds_alternative<node::Administer>(operation) ||
         std::holds_alternative<node::Cut>(operation);
}

}  // namespace

std::optional<Refusal> Gateway::Admit(const Caller& caller, node::Operation& operation) {
  if (auto refusal = AdmitFromPort(caller, operation)) return refusal;
  auto refusal = node::RefuseIfOnlyForPort(operation);
  if (refusal) metrics_.CountRefused(KindOf(operation), refusal->reason);
  return refusal;
}

std::optional<Refusal> Gateway::AdmitFromPort(const Caller& caller, node::Operation& operation) {
  if (auto refusal = node::Validate(operation)) {
    metrics_.CountRefused(std::nullopt, refusal->reason);
    return refusal;
  }
  if (!caller) return std::nullopt;
  auto refusal = authorizer_.Authorize(*caller, operation);
  if (refusal) metrics_.CountRefused(KindOf(operation), refusal->reason);
  return refusal;
}

std::optional<Refusal> Gateway::Admit(const Caller& caller, const security::AccessRequest& access) {
  if (!caller) return std::nullopt;
  auto refusal = authorizer_.Authorize(*caller, access);
  if (refusal) metrics_.CountRefused(node::Kind::kAdmin, refusal->reason);
  return refusal;
}

void Gateway::SetMaxInflightBytes(uint64_t bytes) {
  request_budget_.SetMaxInflightBytes(bytes);
  response_budget_.SetCapacity(bytes);
  fair_queue_.SetMaxInflightBytes(bytes);
}

// Scans, watches and transactions reach all nodes also if their client is alone.
void Gateway::OnForwards(const std::vector<node::Forward>& forwards) {
  const auto is_of_one_partition = [](const node::Forward& forward) {
    return std::holds_alternative<node::Get>(forward.operation) ||
           std::holds_alternative<node::Command>(forward.operation);
  };
  fair_queue_.CountForwarded(
      static_cast<uint64_t>(std::ranges::count_if(forwards, is_of_one_partition)));
}

void Gateway::Tick() {
  const Instant now = clock_.Now();
  fair_queue_.Tick(now);
  activity_.Tick(now);
  audit_.Tick(now);
}

void Gateway::AddTo(observability::MetricsPage& page) {
  metrics_.AddTo(page);
  fair_queue_.AddTo(page);
  activity_.AddTo(page, clock_.Now());
  const auto expiring = client_certificates_.Expiring(*rules(), CertificateTime());
  page.AddGauge("kvd_rpc_expiring_client_certificates",
                "Certificates that clients have used at this node, and that expire soon.",
                expiring.size());
}

bool Gateway::Begin(const Asking& asking, Instant now) {
  Call& call = *asking.call;
  call.begun_ = metrics_.Begin(asking.operation, now);
  const bool may_be_large = std::holds_alternative<node::Command>(asking.operation) ||
                            std::holds_alternative<node::AtomicRead>(asking.operation) ||
                            std::holds_alternative<node::RangeRead>(asking.operation);
  call.request_bytes_ = may_be_large ? call.begun_.bytes : 0;
  if (request_budget_.Take(call.request_bytes_)) return true;
  call.request_bytes_ = 0;
  EndUnposted(call, now);
  return false;
}

std::vector<Gateway::Call*> Gateway::BeginAll(std::vector<Asking>& asking, Instant now) {
  std::vector<Call*> refused;
  std::erase_if(asking, [&](const Asking& one) {
    if (Begin(one, now)) return false;
    refused.push_back(one.call);
    return true;
  });
  return refused;
}

void Gateway::End(Call& call, std::optional<Reason> refused, uint64_t answer_bytes, Instant now) {
  request_budget_.GiveBack(call.request_bytes_);
  metrics_.End(call.begun_, refused, now);
  if (call.notes_ != nullptr) recorder_.End(std::move(*call.notes_), refused, answer_bytes);
}

void Gateway::EndUnposted(Call& call, Instant now) {
  End(call, Reason::kOverloaded, 0, now);
  if (call.turn_.account != nullptr) fair_queue_.Leave({&call.turn_, 1}, now);
}

uint64_t Gateway::CostOf(const Asking& asking) {
  return kCostPerOperation + asking.call->begun_.bytes;
}

void Gateway::GiveTurn(const Asking& asking, const FairQueue::Turn& turn) {
  asking.call->turn_ = {turn.account, CostOf(asking), turn.since,
                        std::holds_alternative<node::Command>(asking.operation)};
}

bool Gateway::Post(const Origin& origin, Asking asking) {
  const Instant now = clock_.Now();
  asking.call->notes_ = recorder_.Begin(origin, asking.operation, now);
  if (!Begin(asking, now)) return false;
  if (!NeverWaits(asking.operation)) {
    const auto turn = fair_queue_.TryEnter(origin.share_id(), CostOf(asking), now);
    if (!turn) return PostLater(origin.share_id(), std::move(asking), now);
    GiveTurn(asking, *turn);
  }
  return PostNow(std::move(asking), now);
}

std::vector<Gateway::Call*> Gateway::Post(const Origin& origin, std::vector<Asking> asking) {
  const Instant now = clock_.Now();
  for (Asking& one : asking) one.call->notes_ = recorder_.Begin(origin, one.operation, now);
  std::vector<Call*> refused = BeginAll(asking, now);
  if (asking.empty()) return refused;
  const uint64_t client = origin.share_id();
  uint64_t cost = 0;
  for (const Asking& one : asking) cost += CostOf(one);
  if (const auto turn = fair_queue_.TryEnter(client, cost, now)) {
    for (const Asking& one : asking) GiveTurn(one, *turn);
    PostNow(std::move(asking), now, refused);
    return refused;
  }
  for (Asking& one : asking) {
    Call* call = one.call;
    if (!PostLater(client, std::move(one), now)) refused.push_back(call);
  }
  return refused;
}

std::vector<Gateway::Call*> Gateway::Post(std::vector<Asking> asking) {
  const Instant now = clock_.Now();
  std::vector<Call*> refused = BeginAll(asking, now);
  PostNow(std::move(asking), now, refused);
  return refused;
}

bool Gateway::PostLater(uint64_t client, Asking asking, Instant now) {
  if (NeverWaits(asking.operation)) return PostNow(std::move(asking), now);
  if (fair_queue_.IsFull(client, now)) {
    EndUnposted(*asking.call, now);
    return false;
  }
  ++in_flight_;
  const uint64_t cost = CostOf(asking);
  // A turn usually comes among the effects of a shard, where no node may be run.
  auto start = [this, asking = std::move(asking)](FairQueue::Turn turn) mutable {
    GiveTurn(asking, turn);
    const uint32_t shard = runtime_.ShardFor(asking.operation);
    runtime_.Enqueue(shard, EventOf(std::move(asking)));
  };
  fair_queue_.Wait(client, cost, now, std::move(start));
  return true;
}

runtime::Runtime::Event Gateway::EventOf(Asking&& asking) {
  return [asking = std::move(asking)](node::Node& node, Instant now) mutable {
    HandOver(asking, node, now);
  };
}

bool Gateway::PostNow(Asking&& asking, Instant begun) {
  Call& call = *asking.call;
  const uint32_t shard = runtime_.ShardFor(asking.operation);
  if (PostEvent(shard, 1, EventOf(std::move(asking)))) return true;
  EndUnposted(call, begun);
  return false;
}

void Gateway::PostNow(std::vector<Asking> asking, Instant begun, std::vector<Call*>& refused) {
  std::vector<std::vector<Asking>> dealt(runtime_.shards());
  if (dealt.size() == 1) {
    dealt.front() = std::move(asking);
  } else {
    for (Asking& one : asking) dealt[runtime_.ShardFor(one.operation)].push_back(std::move(one));
  }
  for (uint32_t shard = 0; shard < dealt.size(); ++shard) {
    if (dealt[shard].empty()) continue;
    std::vector<Call*> calls;
    calls.reserve(dealt[shard].size());
    for (const Asking& one : dealt[shard]) calls.push_back(one.call);
    auto event = [mine = std::move(dealt[shard])](node::Node& node, Instant now) mutable {
      for (Asking& one : mine) HandOver(one, node, now);
    };
    if (PostEvent(shard, calls.size(), std::move(event))) continue;
    for (Call* call : calls) EndUnposted(*call, begun);
    refused.insert(refused.end(), calls.begin(), calls.end());
  }
}

// Passes an operation to the node. Time spent in the shard's queue counts against its timeout.
void Gateway::HandOver(Asking& asking, node::Node& node, Instant now) {
  const Duration waited = now - asking.call->begun_.at;
  if (asking.budget) asking.budget = std::max(Duration::zero(), *asking.budget - waited);
  node.OnCall(node::CallId{reinterpret_cast<uintptr_t>(asking.call)}, std::move(asking.operation),
              asking.budget, now, waited);
}

bool Gateway::PostEvent(uint32_t shard, uint64_t operations, runtime::Runtime::Event&& event) {
  const bool is_full = in_flight_.fetch_add(operations) >= kMaxQueuedEvents && AreMailboxesFull();
  const bool posted = !is_full && runtime_.TryPost(shard, std::move(event));
  if (!posted) Answered(operations);
  return posted;
}

bool Gateway::AreMailboxesFull() const {
  uint64_t events = 0;
  for (uint32_t i = 0; i < runtime_.shards(); ++i) events += runtime_.mailbox_depth(i);
  return events >= kMaxQueuedEvents;
}

Refusal Gateway::Overloaded() {
  return {.reason = Reason::kOverloaded,
          .message =
              "too many requests are queued at the node asked (limits.max_inflight_bytes); try "
              "again in 50 ms",
          .retry_after = kRetryAfter};
}

ResponseBudget::Share Gateway::TakeShare(Call& call, node::Answer& answer) {
  const uint64_t bytes = node::DataBytesOf(answer.result);
  if (bytes == 0) return {};
  if (auto share = response_budget_.Take(call.Reader(), bytes)) {
    return *std::move(share);
  }
  answer.result =
      Refusal{.reason = Reason::kOverloaded,
              .message = fmt::format("{} of values wait for clients to read them, and this one has "
                                     "its share of {} (limits.max_inflight_bytes); not read, try "
                                     "again in 50 ms",
                                     FormatBytes(response_budget_.bytes()),
                                     FormatBytes(response_budget_.capacity())),
              .retry_after = kRetryAfter};
  return {};
}

void Gateway::Answer(std::vector<node::CallAnswer> answers) {
  const Instant now = clock_.Now();
  std::vector<std::pair<Batch*, uint64_t>> batches;
  absl::InlinedVector<FairQueue::Turn, 64> turns;
  turns.reserve(answers.size());
  for (node::CallAnswer& one : answers) {
    Call* call = CallOf(one.first);
    ResponseBudget::Share share = TakeShare(*call, one.second);
    const auto* refusal = std::get_if<Refusal>(&one.second.result);
    if (call->notes_ != nullptr) recorder_.OnResult(*call->notes_, one.second.result, now);
    End(*call, refusal == nullptr ? std::nullopt : std::optional(refusal->reason), share.bytes(),
        now);
    if (call->turn_.account != nullptr) turns.push_back(call->turn_);
    Batch* batch = call->Answer(std::move(one.second), std::move(share));
    if (batch == nullptr) continue;
    const auto known = std::ranges::find(batches, batch, &std::pair<Batch*, uint64_t>::first);
    auto& [to, count] = known != batches.end() ? *known : batches.emplace_back(batch, 0);
    ++count;
  }
  if (!turns.empty()) fair_queue_.Leave(turns, now);
  for (const auto& [batch, count] : batches) batch->Send(count);
  Answered(answers.size());
}

// Only a node that stops waits here. It polls, so that answers need no lock.
void Gateway::AwaitAnswered() const {
  while (!IsIdle()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
}

void Gateway::Answered(uint64_t operations) {
  const uint64_t before = in_flight_.fetch_sub(operations);
  KVD_CHECK_OP(>=, before, operations);
}

}  // namespace kvd::gateway
