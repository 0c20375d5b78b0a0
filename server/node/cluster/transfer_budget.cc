#include "server/node/cluster/transfer_budget.h"

#include <algorithm>
#include <chrono>

namespace kvd::node {
namespace {

// The most time that one call counts, which avoids overflow. An idle leader calls this often.
constexpr Duration kLongestRefill = std::chrono::seconds(5);

// Caps the charge for an implausible report.
constexpr uint64_t kLargestCharge = 1ULL << 44U;

// The cap on the transfer rate, which avoids overflow. Higher rates are effectively unlimited.
constexpr uint64_t kMostBytesPerSecond = 1ULL << 40U;

}  // namespace

uint64_t TransferBudget::At(Instant now, uint32_t receivers) {
  const auto rate = static_cast<int64_t>(
      std::clamp<uint64_t>(bytes_per_second_, 1, kMostBytesPerSecond) * receivers);
  const Duration since = counted_at_ == Instant::min() ? kLongestRefill : now - counted_at_;
  const int64_t gained =
      rate * (std::min(since, kLongestRefill) / std::chrono::milliseconds(1)) / 1000;
  if (gained > 0) counted_at_ = now;
  left_ = std::min(left_ + gained, rate);
  return left_ > 0 ? static_cast<uint64_t>(left_) : 0;
}

void TransferBudget::Expect(const topology::Step& step, const topology::GroupReport& report) {
  for (const raft::ReplicaDescriptor& learner : step.learners) {
    if (!report.configuration.Contains(learner.id)) expected_.emplace(step.partition, learner.id);
  }
}

void TransferBudget::Account(const topology::Reports& reports, const std::set<NodeId>& silent) {
  std::erase_if(charged_, [&](const auto& each) {
    const auto [partition, id] = each.first;
    const topology::GroupReport* report = reports.Of(partition);
    if (report == nullptr || report->configuration.IsVoter(id)) return true;
    const raft::ReplicaDescriptor* learner = report->configuration.Find(id);
    if (learner != nullptr && !silent.contains(learner->node)) return false;
    if (left_ < 0) left_ = std::min<int64_t>(left_ + each.second, 0);
    return true;
  });
  std::erase_if(expected_, [&](const Learner& learner) {
    const topology::GroupReport* report = reports.Of(learner.first);
    if (report == nullptr || !report->configuration.Contains(learner.second)) return false;
    const auto bytes = static_cast<int64_t>(std::min(report->bytes, kLargestCharge));
    if (charged_.try_emplace(learner, bytes).second) left_ -= bytes;
    return true;
  });
}

}  // namespace kvd::node
