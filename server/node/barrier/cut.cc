#include "server/node/barrier/cut.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/barrier/pauses.h"
#include "server/node/requests/refusals.h"

namespace kvd::node {
namespace {

class CutPurpose final : public ReadBarrier::Purpose {
 public:
  CutPurpose(const ShardParts& shard, Ticket ticket) : shard_(shard), ticket_(ticket) {
    const Age age = shard.locks.NewAge();
    cut_ = (age.stamp << 8U) + age.shard;
    marks_.resize(shard.context.topology->partitions());
    for (uint32_t p = 0; p < marks_.size(); ++p) partitions_.push_back(PartitionId{p});
  }

  [[nodiscard]] std::span<const PartitionId> partitions() const override { return partitions_; }

  // Each round pauses all writes of the cluster.
  [[nodiscard]] std::optional<uint32_t> max_rounds() const override { return 3; }

  // An owner stays paused after its Mark, even if there is no other partition.
  [[nodiscard]] bool NeedsRelease() const override { return true; }
  [[nodiscard]] bool IsAbandoned() const override { return shard_.Find(ticket_) == nullptr; }

  [[nodiscard]] Errand LockRequest(PartitionId partition) const override {
    return {partition, partition::Mark{cut_}};
  }

  [[nodiscard]] Verdict OnGranted(PartitionId partition, LockGranted granted) override {
    marks_[partition.value] = {granted.grant.number,
                               std::get<MarkApplied>(std::move(granted.reply))};
    return {};
  }

  [[nodiscard]] Errand ReleaseRequest(PartitionId partition, Grant grant,
                                      bool /*is_intact*/) const override {
    return {partition, Resume{cut_, grant}};
  }

  [[nodiscard]] Errand CancelRequest(PartitionId partition) const override {
    return {partition, Resume{cut_}};
  }

  [[nodiscard]] Refusal GiveUp(bool is_out_of_rounds) const override {
    if (!is_out_of_rounds) return Busy(shard_.RequestOf(ticket_));
    return {.reason = Reason::kOverloaded,
            .message =
                "the partitions could not be paused at one moment, because a node is slow or "
                "owners change; try again, and if it lasts run kvctl doctor",
            .retry_after = Pauses::kCutEvery};
  }

  // A transaction is in the cut if its home has a record, or has forgotten it after it finished.
  void OnConsistent() override {
    std::map<PartitionId, std::vector<Index>> committed;
    for (const LoggedMark& mark : marks_) {
      for (const partition::Vote& vote : mark.reply.votes) {
        committed[vote.partition].push_back(vote.index);
      }
    }
    CutTokens answer;
    for (const PartitionId partition : partitions_) {
      const LoggedMark& mark = marks_[partition.value];
      answer.tokens.push_back(CutToken(
          partition,
          {.id = cut_, .index = mark.index, .committed = std::move(committed[partition])}));
      answer.states.push_back({mark.index, mark.reply.fingerprint});
    }
    shard_.router.Finish(ticket_, std::move(answer));
  }

  void OnFailed(Refusal refusal) override { shard_.router.Finish(ticket_, std::move(refusal)); }

 private:
  struct LoggedMark {
    Index index = 0;
    MarkApplied reply = {};
  };

  const ShardParts& shard_;
  const Ticket ticket_;
  uint64_t cut_ = 0;  // All rounds use this id, and a later Mark replaces the earlier one.
  std::vector<PartitionId> partitions_;
  std::vector<LoggedMark> marks_;  // One for each partition.
};

}  // namespace

void CutExecutor::Execute(Ticket ticket, Request& /*request*/) {
  barrier_.StartForClient(ticket, std::make_unique<CutPurpose>(shard_, ticket));
}

}  // namespace kvd::node
