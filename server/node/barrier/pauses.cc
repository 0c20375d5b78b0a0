#include "server/node/barrier/pauses.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>
#include "common/bytes.h"
#include "common/check.h"
#include "common/hash.h"

namespace kvd::node {

namespace {

// Two cuts that have refused each other come again at different times, because their ids differ.
Refusal TooSoon(uint64_t cut, Duration left) {
  const auto spread = static_cast<uint64_t>(Milliseconds(Pauses::kRetryEvery));
  const Duration wait = std::max(left, Pauses::kRetryEvery) +
                        std::chrono::milliseconds(Hash64(fmt::to_string(cut)) % spread);
  return {.reason = Reason::kOverloaded,
          .message = fmt::format("a backup has just paused the writes, which is allowed once in {} "
                                 "s; try again in {} ms",
                                 Milliseconds(Pauses::kCutEvery) / 1000, Milliseconds(wait)),
          .retry_after = wait};
}

// An index names the same state only within one history, such as one term of one process. Any
// replica may have served an earlier cut, so the stamp also changes when one of them is outvoted.
uint64_t StampOf(const ShardParts& shard, PartitionId partition, Term term, Index unchanged_since) {
  ByteWriter facts;
  facts.Integers(shard.context.incarnation.nonce, term, unchanged_since);
  for (const NodeId node : shard.context.DesiredNodes(partition)) {
    if (shard.peers->SoundnessOf(node, partition) != Soundness::kSound) facts.U64(node.value);
  }
  return Hash64(facts.bytes());
}

}  // namespace

void Pauses::OnMark(Ticket ticket, const Request& request) {
  shard_.CheckReigns(request.partition);
  const PartitionId partition = request.partition;
  const Instant now = shard_.context.now;
  const auto mark = std::get<partition::Mark>(std::get<Errand>(request.operation).step);
  Pause& pause = last_[partition];
  if (mark.cut != pause.cut && now < pause.next_cut_at) {
    return shard_.Reply(ticket, TooSoon(mark.cut, pause.next_cut_at - now));
  }
  End(partition, pause);
  const Index index = shard_.Propose(partition, mark);
  if (index == 0) return shard_.router.Wait(ticket, now);
  KVD_CHECK(!pause.ticket, "the last Mark is answered before the next one");
  pause = {mark.cut, {shard_.TermOf(partition), index}, now + kCutEvery, ticket};
  shard_.replicas->Change(partition)->PauseUntil(now + shard_.locks.lapse());
  shard_.router.table().Move(ticket, Stage::kLog, now);
}

void Pauses::OnMarkApplied(PartitionId partition, const partition::CutState& state) {
  Pause& pause = last_[partition];
  if (!pause.ticket || shard_.router.AppliedOf(partition) < pause.grant.number) return;
  if (!IsUnbroken(partition, pause.grant)) return End(partition, pause);
  MarkApplied mark;
  if (state.unchanged_since && state.snapshot->applied().index == pause.grant.number) {
    mark.fingerprint = StampOf(shard_, partition, pause.grant.term, *state.unchanged_since);
  }
  for (const auto& [attempt, record] : shard_.locks.Of(partition).list().records) {
    mark.votes.insert(mark.votes.end(), record->votes.begin(), record->votes.end());
  }
  shard_.Reply(*std::exchange(pause.ticket, std::nullopt),
               LockGranted{pause.grant, std::move(mark)});
}

void Pauses::OnResume(Ticket ticket, const Request& request) {
  shard_.CheckReigns(request.partition);
  const PartitionId partition = request.partition;
  const auto [cut, grant] = std::get<Resume>(std::get<Errand>(request.operation).step);
  if (Pause& pause = last_[partition]; pause.cut == cut) {
    End(partition, pause);
    if (grant == Grant{}) pause.next_cut_at = shard_.context.now + kRetryEvery;
  }
  if (!IsUnbroken(partition, grant)) return shard_.Reply(ticket, Broken{});
  shard_.gets.AnswerIfOwner(ticket, Unbroken{});
}

bool Pauses::IsUnbroken(PartitionId partition, const Grant& grant) const {
  const raft::Replica& replica = *shard_.replicas->Find(partition);
  return grant == Grant{replica.term(), replica.last()};
}

void Pauses::End(PartitionId partition, Pause& pause) {
  if (LocalReplica* replica = shard_.replicas->Change(partition))
    replica->PauseUntil(Instant::min());
  if (const auto ticket = std::exchange(pause.ticket, std::nullopt)) {
    shard_.Reply(*ticket, Broken{});
  }
}

void Pauses::OnOwnershipLost(PartitionId partition) {
  const auto pause = last_.find(partition);
  if (pause == last_.end()) return;
  End(partition, pause->second);
  last_.erase(pause);
}

}  // namespace kvd::node
