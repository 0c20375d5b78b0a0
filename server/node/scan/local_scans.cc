#include "server/node/scan/local_scans.h"

#include <algorithm>

#include "server/node/scan/scan_executor.h"
#include "server/partition/rules.h"

namespace kvd::node {

// Longer pages are read partition by partition, and that work is better spread over the owners.
bool LocalScans::MayServe(const Scan& scan) const {
  const topology::Topology& topology = *context_.topology;
  const size_t nodes = topology.members.size();
  const auto is_divided_alike = [this](NodeId peer) {
    return peers_->ShardsOf(peer) == context_.shard.count;
  };
  return !scan.partition && !scan.stale && nodes <= std::min<size_t>(topology.replication, 3) &&
         scan.query.limit <= partition::kLookupsPerSeek * topology.partitions() &&
         CountPartitions() > 0 && topology.Permits(Feature::kRollCalls) &&
         context_.now >= paused_until_ && std::ranges::all_of(peers_->ids(), is_divided_alike);
}

size_t LocalScans::CountPartitions() const {
  const Shard& shard = context_.shard;
  return (context_.topology->partitions() + shard.count - 1 - shard.index) / shard.count;
}

uint64_t LocalScans::NewNumber() {
  return std::exchange(next_number_, next_number_ + context_.shard.count);
}

void LocalScans::Add(Ticket scan, ScanQuery query, Instant deadline) {
  waiting_.push_back({scan, std::move(query), deadline});
  first_deadline_ = std::min(first_deadline_, deadline);
}

void LocalScans::OnMessage(NodeId peer, RollCall message) {
  if (!message.is_answer) {
    questions_.emplace_back(peer, std::move(message));
  } else if (round_ && round_->number == message.number && std::erase(round_->unanswered, peer)) {
    round_->answers.emplace_back(peer, std::move(message));
  }
}

// Pages that arrive while others are read gather for the next round, which makes rounds cheap.
bool LocalScans::HasWork() const {
  if (!questions_.empty() || NextWakeAt() <= context_.now) return true;
  if (!round_) return waiting_.size() > reading_.size();
  if (round_->sources.empty()) return round_->unanswered.empty();
  return IsApplied(round_->sources[round_->applied]);
}

Instant LocalScans::NextWakeAt() const {
  return round_ ? std::min(round_->give_up_at, first_deadline_) : first_deadline_;
}

void LocalScans::Settle() {
  for (const auto& [peer, question] : std::exchange(questions_, {})) Answer(peer, question);
  if (first_deadline_ <= context_.now) GiveBackDue(context_.now);
  if (!round_ && waiting_.size() > reading_.size()) Begin();
  if (!round_) return;
  Round& round = *round_;
  if (round.unanswered.empty()) {
    if (round.sources.empty() && !FindSources(round)) return Fail(*std::exchange(round_, {}));
    while (IsApplied(round.sources[round.applied])) {
      if (++round.applied == round.sources.size()) return Read(*std::exchange(round_, {}));
    }
  }
  if (round.give_up_at <= context_.now) Fail(*std::exchange(round_, {}));
}

void LocalScans::Answer(NodeId peer, const RollCall& question) {
  RollCall answer{.number = question.number,
                  .shard = context_.shard,
                  .is_answer = true,
                  .digest = digests_.Following(peer, question.shard),
                  .for_scans = true};
  const bool follows = question.digest == digests_.Led(peer, question.shard);
  if (follows && question.shard == context_.shard) {
    const auto is_asker = [peer](const raft::ReplicaDescriptor& one) { return one.node == peer; };
    for (const LocalReplica* leader : replicas_->led().all()) {
      if (const auto index = leader->raft().ReadIndexIf(is_asker)) {
        answer.commits.push_back({leader->partition(), leader->raft().term(), *index});
      }
    }
  }
  outbox_.FrameTo(peer).roll_calls.push_back(std::move(answer));
}

void LocalScans::Begin() {
  round_ = {.number = NewNumber(),
            .give_up_at = context_.now + kPatience + 2 * replicas_->longest_round_trip(),
            .pages = std::exchange(waiting_, {})};
  for (const NodeId peer : peers_->ids()) {
    if (!peers_->IsReachable(peer)) continue;
    round_->unanswered.push_back(peer);
    outbox_.FrameTo(peer).roll_calls.push_back({.number = round_->number,
                                                .shard = context_.shard,
                                                .digest = digests_.Following(peer, context_.shard),
                                                .for_scans = true});
  }
}

// Returns whether every partition has a read index and a replica here.
bool LocalScans::FindSources(Round& round) {
  const Shard& shard = context_.shard;
  std::vector<partition::ScanSource> sources(CountPartitions());
  const auto note = [&](PartitionId partition, Index index) {
    if (partition.value >= context_.topology->partitions() || !shard.Holds(partition)) return;
    Index& applied = sources[partition.value / shard.count].applied;
    applied = std::max(applied, index);
  };
  std::vector<NodeId> following;
  for (const auto& [peer, answer] : round.answers) {
    if (answer.shard == shard && answer.digest == digests_.Led(peer, shard)) {
      following.push_back(peer);
    }
    for (const auto& [partition, term, index] : answer.commits) {
      const LocalReplica* replica = replicas_->Get(partition);
      if (replica == nullptr || !replica->is_sound()) continue;
      note(partition, index);
      // A follower would learn of the commit, and apply it, only with the next heartbeat.
      if (replica->applied() < index) replicas_->Change(partition)->raft().OnCommitted(index, term);
    }
  }
  const auto follows = [&](const raft::ReplicaDescriptor& voter) {
    return std::ranges::count(following, voter.node) > 0;
  };
  for (const LocalReplica* leader : replicas_->led().all()) {
    note(leader->partition(), leader->raft().ReadIndexIf(follows).value_or(0));
  }
  for (uint32_t i = 0; i < sources.size(); ++i) {
    if (sources[i].applied == 0) return false;
    if (partition::IsBroken(partition::ReadRule::kScanSkipsApplying)) sources[i].applied = 0;
    sources[i].partition = PartitionId{shard.index + i * shard.count};
    sources[i].heeds_locks = true;
  }
  round.sources = std::move(sources);
  return true;
}

bool LocalScans::IsApplied(const partition::ScanSource& source) const {
  const LocalReplica* replica = replicas_->Get(source.partition);
  return replica != nullptr && replica->applied() >= source.applied;
}

void LocalScans::Read(Round round) {
  for (Page& page : round.pages) {
    const Ticket job{NewNumber()};
    effects_.scans.push_back(
        {job, std::move(page.query), round.sources, page.deadline, round.number});
    reading_.emplace_hint(reading_.end(), job, std::move(page));
  }
}

void LocalScans::OnScanned(Ticket job, StatusOr<partition::ScanRead> read) {
  const auto page = reading_.extract(job);
  if (!page) return;
  if (!read.ok()) paused_until_ = context_.now + kPause;
  if (!read.ok() || read->page.partitions.size() != CountPartitions()) {
    return GiveBack(page.mapped());
  }
  records_ += read->records;
  for (const auto& [partition, expires_at] : read->earliest_expiries) {
    if (expires_at <= expiry_.NowForReads(partition)) return GiveBack(page.mapped());
  }
  SetTimesLeft(context_, expiry_, read->page);
  inbox_.results.push_back({page.mapped().scan, std::move(read->page)});
}

void LocalScans::Fail(const Round& round) {
  paused_until_ = context_.now + kPause + 10 * replicas_->longest_round_trip();
  for (const Page& page : round.pages) GiveBack(page);
  for (const Page& page : std::exchange(waiting_, {})) GiveBack(page);
}

void LocalScans::GiveBackDue(Instant now) {
  first_deadline_ = Instant::max();
  const auto is_due = [&](const Page& page) {
    if (page.deadline > now) first_deadline_ = std::min(first_deadline_, page.deadline);
    if (page.deadline <= now) GiveBack(page);
    return page.deadline <= now;
  };
  std::erase_if(waiting_, is_due);
  if (round_) std::erase_if(round_->pages, is_due);
  std::erase_if(reading_, [&](const auto& each) { return is_due(each.second); });
}

}  // namespace kvd::node
