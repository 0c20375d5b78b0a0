#include "server/gateway/gateway.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <variant>

#include "common/bytes.h"
#include "common/check.h"
#include "server/node/core/validation.h"
#include "server/runtime/effect_lock.h"

namespace kvd::gateway {
namespace {

constexpr Duration kRetryAfter = std::chrono::milliseconds(50);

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
}

bool Gateway::Begin(const Asking& asking, Instant now) {
  Call& call = *asking.call;
  call.begun_ = metrics_.Begin(asking.operation, now);
  const bool may_be_large = std::holds_alternative<node::Command>(asking.operation) ||
                            std::holds_alternative<node::AtomicRead>(asking.operation);
  call.request_bytes_ = may_be_large ? node::SizeOf(asking.operation) : 0;
  if (request_budget_.Take(call.request_bytes_)) return true;
  metrics_.End(call.begun_, Reason::kOverloaded, now);
  return false;
}

void Gateway::End(const Call& call, std::optional<Reason> refused, Instant now) {
  request_budget_.GiveBack(call.request_bytes_);
  metrics_.End(call.begun_, refused, now);
}

bool Gateway::Post(Asking asking) {
  Call& call = *asking.call;
  if (!Begin(asking, clock_.Now())) return false;
  const uint32_t shard = runtime_.ShardFor(asking.operation);
  auto event = [asking = std::move(asking)](node::Node& node, Instant now) mutable {
    HandOver(asking, node, now);
  };
  if (PostEvent(shard, 1, std::move(event))) return true;
  End(call, Reason::kOverloaded, clock_.Now());
  return false;
}

std::vector<Gateway::Call*> Gateway::Post(std::vector<Asking> asking) {
  const Instant begun = clock_.Now();
  std::vector<Call*> refused;
  std::erase_if(asking, [&](const Asking& one) {
    if (Begin(one, begun)) return false;
    refused.push_back(one.call);
    return true;
  });
  std::vector<std::vector<Asking>> dealt(runtime_.shards());
  if (dealt.size() == 1) {
    dealt.front() = std::move(asking);
  } else {
    for (Asking& one : asking) dealt[runtime_.ShardFor(one.operation)].push_back(std::move(one));
  }
  for (uint32_t shard = 0; shard < dealt.size(); ++shard) {
    std::vector<Call*> calls;
    for (const Asking& one : dealt[shard]) calls.push_back(one.call);
    if (calls.empty()) continue;
    auto event = [mine = std::move(dealt[shard])](node::Node& node, Instant now) mutable {
      for (Asking& one : mine) HandOver(one, node, now);
    };
    if (PostEvent(shard, calls.size(), std::move(event))) continue;
    for (const Call* call : calls) End(*call, Reason::kOverloaded, begun);
    refused.insert(refused.end(), calls.begin(), calls.end());
  }
  return refused;
}

// Passes an operation to the node. Time spent in the shard's queue counts against its timeout.
void Gateway::HandOver(Asking& asking, node::Node& node, Instant now) {
  const Duration waited = now - asking.call->begun_.at;
  if (asking.budget) asking.budget = std::max(Duration::zero(), *asking.budget - waited);
  node.OnCall(node::CallId{reinterpret_cast<uintptr_t>(asking.call)}, std::move(asking.operation),
              asking.budget, now, waited);
}

bool Gateway::PostEvent(uint32_t shard, uint64_t operations, runtime::Runtime::Event event) {
  {
    const runtime::EffectLock lock(&mu_);
    in_flight_ += operations;
  }
  const bool posted = runtime_.TryPost(shard, std::move(event), operations);
  if (!posted) Answered(operations);
  return posted;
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
  for (node::CallAnswer& one : answers) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the id is the call's address, see Call.
    auto* call = reinterpret_cast<Call*>(one.first.value);
    ResponseBudget::Share share = TakeShare(*call, one.second);
    const auto* refusal = std::get_if<Refusal>(&one.second.result);
    End(*call, refusal == nullptr ? std::nullopt : std::optional(refusal->reason), now);
    Batch* batch = call->Answer(std::move(one.second), std::move(share));
    if (batch == nullptr) continue;
    const auto known = std::ranges::find(batches, batch, &std::pair<Batch*, uint64_t>::first);
    auto& [to, count] = known != batches.end() ? *known : batches.emplace_back(batch, 0);
    ++count;
  }
  for (const auto& [batch, count] : batches) batch->Send(count);
  Answered(answers.size());
}

bool Gateway::IsIdle() {
  const runtime::EffectLock lock(&mu_);
  return in_flight_ == 0;
}

void Gateway::AwaitAnswered() {
  const auto all_answered = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return in_flight_ == 0; };
  const runtime::EffectLock lock(&mu_, absl::Condition(&all_answered));
}

void Gateway::Answered(uint64_t operations) {
  const runtime::EffectLock lock(&mu_);
  KVD_CHECK_OP(>=, in_flight_, operations);
  in_flight_ -= operations;
}

}  // namespace kvd::gateway
