#include "server/rpc/services/calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <variant>

#include "common/bytes.h"
#include "common/check.h"
#include "server/runtime/effect_lock.h"

namespace kvd::rpc {
namespace {

node::CallId IdOf(const Calls::Call* call) {
  return node::CallId{reinterpret_cast<uintptr_t>(call)};
}

constexpr Duration kRetryAfter = std::chrono::milliseconds(50);

// What the mailbox has left of it.
std::optional<Duration> Left(std::optional<Duration> budget, Instant posted, Instant now) {
  if (!budget) return std::nullopt;
  return std::max(Duration::zero(), *budget - (now - posted));
}

}  // namespace

void Calls::Judge(const Authorizer::Caller& caller, Asked& asked) {
  const auto* operation = std::get_if<node::Operation>(&asked);
  const auto kind = operation != nullptr ? std::optional(KindOf(*operation)) : std::nullopt;
  authorizer_.Judge(caller, asked);
  if (const auto* refusal = std::get_if<Refusal>(&asked)) {
    metrics_.CountRefused(kind, refusal->reason);
  }
}

bool Calls::Post(Asking asking) {
  Call& call = *asking.call;
  Begin(asking, clock_.Now());
  const uint32_t shard = runtime_.ShardFor(asking.operation);
  auto event = [asking = std::move(asking)](node::Node& node, Instant now) mutable {
    const Instant begun = asking.call->begun_.at;
    node.OnCall(IdOf(asking.call), std::move(asking.operation), Left(asking.budget, begun, now),
                now, now - begun);
  };
  if (PostEvent(shard, 1, std::move(event))) return true;
  Overload(call, clock_.Now());
  return false;
}

std::vector<Calls::Call*> Calls::Post(std::vector<Asking> asking) {
  const Instant begun = clock_.Now();
  for (const Asking& one : asking) Begin(one, begun);
  std::vector<std::vector<Asking>> dealt(runtime_.shards());
  if (dealt.size() == 1) {
    dealt.front() = std::move(asking);
  } else {
    for (Asking& one : asking) dealt[runtime_.ShardFor(one.operation)].push_back(std::move(one));
  }
  std::vector<Call*> refused;
  for (uint32_t shard = 0; shard < dealt.size(); ++shard) {
    std::vector<Call*> calls;
    for (const Asking& one : dealt[shard]) calls.push_back(one.call);
    if (calls.empty()) continue;
    auto event = [mine = std::move(dealt[shard])](node::Node& node, Instant now) mutable {
      for (Asking& one : mine) {
        const Instant at = one.call->begun_.at;
        node.OnCall(IdOf(one.call), std::move(one.operation), Left(one.budget, at, now), now,
                    now - at);
      }
    };
    if (PostEvent(shard, calls.size(), std::move(event))) continue;
    for (const Call* call : calls) Overload(*call, begun);
    refused.insert(refused.end(), calls.begin(), calls.end());
  }
  return refused;
}

void Calls::Begin(const Asking& asking, Instant now) {
  asking.call->begun_ = metrics_.Begin(asking.operation, now);
}

void Calls::Overload(const Call& call, Instant now) {
  metrics_.End(call.begun_, Reason::kOverloaded, now);
}

bool Calls::PostEvent(uint32_t shard, uint64_t operations, runtime::Runtime::Event event) {
  {
    const runtime::EffectLock lock(&mu_);
    underway_ += operations;
  }
  const bool posted = runtime_.TryPost(shard, std::move(event), operations);
  if (!posted) Answered(operations);
  return posted;
}

Refusal Calls::Overloaded() {
  return {.reason = Reason::kOverloaded,
          .message = "too many requests are queued at the node asked; try again in 50 ms",
          .retry_after = kRetryAfter};
}

ResponseBudget::Share Calls::TakeShare(Call& call, node::Answer& answer) {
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
                                     FormatBytes(response_budget_.room())),
              .retry_after = kRetryAfter};
  return {};
}

void Calls::Answer(std::vector<node::CallAnswer> answers) {
  const Instant now = clock_.Now();
  std::vector<std::pair<Batch*, uint64_t>> batches;
  for (node::CallAnswer& one : answers) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the id is the call's address, see Call.
    auto* call = reinterpret_cast<Call*>(one.first.value);
    ResponseBudget::Share share = TakeShare(*call, one.second);
    const auto* refusal = std::get_if<Refusal>(&one.second.result);
    metrics_.End(call->begun_, refusal == nullptr ? std::nullopt : std::optional(refusal->reason),
                 now);
    Batch* batch = call->Answer(std::move(one.second), std::move(share));
    if (batch == nullptr) continue;
    const auto known = std::ranges::find(batches, batch, &std::pair<Batch*, uint64_t>::first);
    auto& [to, count] = known != batches.end() ? *known : batches.emplace_back(batch, 0);
    ++count;
  }
  for (const auto& [batch, count] : batches) batch->Send(count);
  Answered(answers.size());
}

bool Calls::IsIdle() {
  const runtime::EffectLock lock(&mu_);
  return underway_ == 0;
}

void Calls::AwaitAnswered() {
  const auto all_answered = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return underway_ == 0; };
  const runtime::EffectLock lock(&mu_, absl::Condition(&all_answered));
}

void Calls::Answered(uint64_t operations) {
  const runtime::EffectLock lock(&mu_);
  KVD_CHECK_OP(>=, underway_, operations);
  underway_ -= operations;
}

}  // namespace kvd::rpc
