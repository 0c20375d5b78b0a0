#include "server/node/requests/roll_calls.h"

#include <algorithm>
#include <cstdint>
#include <variant>

#include "server/node/replicas/group_members.h"

namespace kvd::node {
namespace {

// How long a call waits for all voters, and how long a late or a differing answer is remembered.
constexpr Duration kAWhile = std::chrono::milliseconds(100);

}  // namespace

void RollCalls::OnMessage(NodeId peer, const RollCall& message) {
  has_news_ = true;
  if (!message.is_answer) {
    questions_.emplace_back(peer, message);
  } else if (const auto call = calls_.find(message.number); call != calls_.end()) {
    call->second.answers.emplace_back(peer, message);
    call->second.has_news = true;
  }
}

std::vector<RollCalls::Verdict> RollCalls::Settle() {
  has_news_ = false;
  for (const auto& [peer, question] : questions_) {
    outbox_.FrameTo(peer).roll_calls.push_back({question.number, context_.shard, /*is_answer=*/true,
                                                digests_.Following(peer, question.shard)});
  }
  questions_.clear();

  std::vector<Verdict> verdicts;
  for (auto at = calls_.begin(); at != calls_.end();) {
    auto& [number, call] = *at;
    const bool is_over = Decide(call, verdicts);
    if (!is_over && context_.now >= call.due) {
      ask_all_until_ = context_.now + kAWhile;
      call.asks_all = true;
      Ask(number, call);
    }
    at = is_over ? calls_.erase(at) : std::next(at);
  }
  if (!next_.empty() && (calls_.empty() || context_.now >= begin_at_)) Begin(verdicts);
  return verdicts;
}

void RollCalls::Begin(std::vector<Verdict>& verdicts) {
  const Instant now = context_.now;
  begin_at_ = now + kGatherFor;
  const uint64_t number = std::exchange(next_number_, next_number_ + context_.shard.count);
  Call call{.reads = std::exchange(next_, {}), .due = now, .asks_all = now < ask_all_until_};
  if (now >= paused_until_) Ask(number, call);
  // Some reads may need no answer.
  call.has_news =
      call.asked.empty() || std::ranges::any_of(call.reads, [this](Ticket read) {
        const Request* request = requests_.Find(read);
        return request != nullptr && (request->is_stale_read() || request->cut() != nullptr);
      });
  if (!Decide(call, verdicts)) calls_.emplace(number, std::move(call));
}

void RollCalls::Ask(uint64_t number, Call& call) {
  call.due =
      context_.now + (call.asks_all ? kAWhile + 2 * replicas_->longest_round_trip() : kLateAfter);
  for (const Ticket read : call.reads) {
    for (const PartitionId partition : PartitionsOf(read)) {
      if (const raft::Replica* leader = FindLeader(partition)) AskVoters(number, call, *leader);
    }
    if (call.asks_all && call.asked.size() + 1 == context_.topology->members.size()) return;
  }
}

void RollCalls::AskVoters(uint64_t number, Call& call, const raft::Replica& leader) {
  const auto is_asked = [&](const raft::ReplicaDescriptor& voter) {
    return voter.node == context_.self || std::ranges::count(call.asked, voter.node) > 0;
  };
  if (!call.asks_all && leader.ReadIndexIf(is_asked)) return;
  const auto distance_to = [this](NodeId peer) { return peers_->DistanceTo(peer); };
  for (const raft::ReplicaDescriptor& voter :
       call.asks_all ? leader.configuration().All() : NearestMajority(leader, distance_to)) {
    if (is_asked(voter) || !peers_->IsReachable(voter.node)) continue;
    call.asked.push_back(voter.node);
    outbox_.FrameTo(voter.node).roll_calls.push_back({number, context_.shard});
  }
}

// Returns whether all reads of the call have their verdicts. Digests are compared anew each time,
// because an answer says nothing about a replica or a term that has come since.
bool RollCalls::Decide(Call& call, std::vector<Verdict>& verdicts) {
  const bool is_given_up = call.asks_all && context_.now >= call.due;
  if (!std::exchange(call.has_news, false) && !is_given_up) return false;
  if (is_given_up && !call.asked.empty() && call.answers.empty()) Pause();
  Messages agreeing;
  for (const auto& [peer, answer] : call.answers) {
    if (answer.digest == digests_.Led(peer, answer.shard)) {
      agreeing.emplace_back(peer, answer);
    } else {
      Pause();
    }
  }
  const auto is_confirmed = [&](PartitionId partition) {
    const auto has_answered = [&](const raft::ReplicaDescriptor& voter) {
      return std::ranges::any_of(agreeing, [&](const auto& one) {
        return one.first == voter.node && one.second.shard.Holds(partition);
      });
    };
    const raft::Replica* leader = FindLeader(partition);
    return leader == nullptr || leader->ReadIndexIf(has_answered);
  };
  const bool is_over = is_given_up || IsAnswered(call);
  std::erase_if(call.reads, [&](Ticket read) {
    const Verdict verdict{read, std::ranges::all_of(PartitionsOf(read), is_confirmed)};
    if (verdict.is_confirmed || is_over) verdicts.push_back(verdict);
    return verdict.is_confirmed || is_over;
  });
  return call.reads.empty();
}

void RollCalls::Pause() {
  paused_until_ = context_.now + kAWhile + 10 * replicas_->longest_round_trip();
}

// One shard of a peer answers if both nodes are divided alike, and otherwise all do.
bool RollCalls::IsAnswered(const Call& call) const {
  return std::ranges::all_of(call.asked, [&](NodeId peer) {
    uint32_t answers = 0;
    return std::ranges::any_of(call.answers, [&](const auto& one) {
      const uint32_t shards = one.second.shard.count;
      return one.first == peer && (shards == context_.shard.count || ++answers == shards);
    });
  });
}

Instant RollCalls::NextWakeAt() const {
  Instant wake = Instant::max();
  if (!next_.empty()) wake = calls_.empty() ? context_.now : begin_at_;
  for (const auto& [number, call] : calls_) wake = std::min(wake, call.due);
  return wake;
}

std::span<const PartitionId> RollCalls::PartitionsOf(Ticket read) const {
  const Request* request = requests_.Find(read);
  if (request == nullptr || request->cut() != nullptr) return {};  // Any replica may serve a cut.
  if (const auto* part = std::get_if<ScanPart>(&request->operation)) return part->partitions;
  return {&request->partition, 1};
}

const raft::Replica* RollCalls::FindLeader(PartitionId partition) const {
  const raft::Replica* replica = replicas_->Find(partition);
  return replica != nullptr && replica->role() == raft::Role::kLeader ? replica : nullptr;
}

}  // namespace kvd::node
