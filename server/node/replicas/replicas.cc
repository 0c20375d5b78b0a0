#include "server/node/replicas/replicas.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/check.h"
#include "common/cpu_cache.h"
#include "common/hash.h"
#include "server/node/replicas/group_members.h"
#include "server/partition/command.h"
#include "server/topology/reports.h"

namespace kvd::node {

Replicas::Replicas(Options options, NodeId self, uint64_t reign_nonce)
    : options_(options),
      self_(self),
      reign_entry_(
          partition::EncodeCommand({.mutation = {}, .phase = partition::BeginReign{reign_nonce}})) {
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): try_emplace moves `order`.
void Replicas::Add(const RecoveredReplica& found, std::vector<NodeId> order, Instant now) {
  const PartitionId partition = found.partition;
  KVD_CHECK(found.id != ReplicaId{}, "a replica has an id");
  const raft::Replica::Options options{
      .group = GroupOf(partition),
      .self = {.id = found.id, .node = self_},
      .election_timeout = options_.election_timeout,
      .max_append_bytes = options_.max_append_bytes,
      .max_inflight_bytes = options_.max_inflight_bytes,
      .max_uncommitted_bytes = options_.max_uncommitted_bytes,
      .cache_bytes = options_.cache_bytes,
      .applied_together = options_.applied_together,
      .seed = options_.seed ^ Hash64(std::to_string(partition.value)),
      .first_index = found.first_index,
      .first_entry = partition == topology::kSystemPartition ? "" : reign_entry_};
  const auto [it, fresh] = replicas_.try_emplace(partition, options, found, std::move(order), now);
  KVD_CHECK(fresh, "a node holds one replica of a partition");
  LocalReplica& replica = it->second;
  replica.raft().SetRoundTrip(longest_round_trip_);
  const size_t group = GroupOf(partition).value;
  if (slots_.size() <= group) slots_.resize(group + 1);
  slots_[group] = {.replica = &replica, .wake_at = replica.raft().NextWakeAt()};
  wakes_.emplace(slots_[group].wake_at, partition);
  Touch(slots_[group]);
  key_totals_.reset();
}

void Replicas::Remove(PartitionId partition) {
  const auto it = replicas_.find(partition);
  KVD_CHECK(it != replicas_.end(), "only what is here is removed");
  Slot& slot = SlotOf(partition);
  wakes_.erase({slot.wake_at, partition});
  std::erase(touched_, partition);
  led_.Remove(it->second);
  SetWriting(slot, false);
  key_totals_.reset();
  slot = {};
  replicas_.erase(it);
  ++changes_;
}

const LocalReplica* Replicas::Get(PartitionId partition) const {
  const size_t group = GroupOf(partition).value;
  return group < slots_.size() ? slots_[group].replica : nullptr;
}

const raft::Replica* Replicas::Find(PartitionId partition) const {
  const LocalReplica* replica = Get(partition);
  return replica == nullptr ? nullptr : &replica->raft();
}

LocalReplica* Replicas::Change(PartitionId partition) {
  if (Get(partition) == nullptr) return nullptr;
  Slot& slot = SlotOf(partition);
  Touch(slot);
  return slot.replica;
}

void Replicas::Announce(PartitionId partition) {
  if (const LocalReplica* next = Get(announced_)) next->raft().LoadIntoCpuCache();
  if (const LocalReplica* later = Get(partition)) LoadIntoCpuCache(*later);
  announced_ = partition;
}

Replicas::Slot& Replicas::SlotOf(PartitionId partition) {
  return slots_[GroupOf(partition).value];
}

void Replicas::Touch(Slot& slot) {
  slot.replica->SetBusy();
  if (std::exchange(slot.touched, true)) return;
  touched_.push_back(slot.replica->partition());
}

void Replicas::SetOrder(PartitionId partition, std::vector<NodeId> order) {
  if (Get(partition) != nullptr) SlotOf(partition).replica->SetOrder(std::move(order));
}

bool Replicas::Holds(GroupId group, ReplicaId replica) const {
  const raft::Replica* found = Find(PartitionOf(group));
  return found != nullptr && found->self().id == replica;
}

bool Replicas::IsInTouch(PartitionId partition, Instant now) const {
  const LocalReplica* replica = Get(partition);
  return replica != nullptr && replica->IsInTouch(now, options_.in_touch_for);
}

std::vector<Inquiry> Replicas::OutOfTouch(Instant now) const {
  std::vector<Inquiry> inquiries;
  for (const auto& [partition, replica] : replicas_) {
    if (replica.IsInTouch(now, options_.in_touch_for)) continue;
    inquiries.push_back({.group = GroupOf(partition), .replica = replica.raft().self().id});
  }
  return inquiries;
}

void Replicas::Advance(Instant now) {
  now_ = now;
  if (now < look_at_ && now < NextWakeAt()) return;
  look_at_ = now + options_.look_ahead / 8;
  for (auto at = wakes_.begin(); at != wakes_.end() && at->first <= now + options_.look_ahead;) {
    Slot& slot = SlotOf(at->second);
    ++at;
    raft::Replica& raft = slot.replica->raft();
    if (raft.NextWakeAt() <= now) {
      raft.Advance(now);
      Touch(slot);
    }
    Reschedule(slot);
  }
}

void Replicas::Reschedule(Slot& slot) {
  const Instant wake_at = slot.replica->raft().NextWakeAt();
  if (wake_at == slot.wake_at) return;
  const PartitionId partition = slot.replica->partition();
  wakes_.erase({slot.wake_at, partition});
  slot.wake_at = wake_at;
  wakes_.emplace(wake_at, partition);
}

Instant Replicas::NextWakeAt() const {
  return wakes_.empty() ? Instant::max() : wakes_.begin()->first;
}

void Replicas::SetRoundTrip(Duration longest) {
  if (longest == longest_round_trip_) return;
  longest_round_trip_ = longest;
  for (auto& [partition, replica] : replicas_) replica.raft().SetRoundTrip(longest);
}

bool Replicas::Step(NodeId peer, const GroupMessage& message, Instant settled, Instant now) {
  const PartitionId partition = PartitionOf(message.group);
  const LocalReplica* found = Get(partition);
  if (found == nullptr || found->raft().self().id != message.message.to) return false;
  Slot& slot = SlotOf(partition);
  const LogTime& landmark = message.landmark;
  if (landmark.index != 0 && landmark.index <= found->raft().last()) {
    slot.replica->timeline().Insert(landmark);
  }
  if (slot.replica->Step(message.message, peer, settled, now)) Touch(slot);
  return true;
}

void Replicas::OnLinkDown(NodeId peer) {
  for (auto& [partition, replica] : replicas_) {
    replica.raft().OnLinkDown(peer);
    Touch(SlotOf(partition));
  }
}

void Replicas::OnApplied(PartitionId partition, LogTime applied, Instant now) {
  if (Get(partition) == nullptr) return;
  LocalReplica& replica = *SlotOf(partition).replica;
  if (const auto proposed = replica.OldestProposal()) disk_delay_.Note(now - *proposed, now);
  if (replica.OnApplied(applied)) Touch(SlotOf(partition));
}

void Replicas::SetSize(PartitionId partition, LocalReplica::Size size) {
  if (Get(partition) != nullptr) SlotOf(partition).replica->SetSize(size);
  key_totals_.reset();
}

void Replicas::SetHistory(PartitionId partition, partition::SharedHistory history) {
  if (Get(partition) != nullptr) SlotOf(partition).replica->SetHistory(std::move(history));
}

void Replicas::OnFlushed(const Flushed& flushed) {
  if (Get(flushed.partition) == nullptr) return;
  SlotOf(flushed.partition)
      .replica->OnFlushed(flushed.through, flushed.log_bytes, options_.flushes_kept);
}

void Replicas::Truncate(PartitionId partition, Index through) {
  if (Get(partition) != nullptr) SlotOf(partition).replica->Truncate(through);
}

void Replicas::Campaign(PartitionId partition, Duration delay, Instant now) {
  Slot& slot = SlotOf(partition);
  slot.replica->raft().OnLeaderSuspected(delay, now);
  Reschedule(slot);
  Touch(slot);
}

bool Replicas::Transfer(PartitionId partition, ReplicaId to, Instant now) {
  Slot& slot = SlotOf(partition);
  if (!slot.replica->raft().Transfer(to, now)) return false;
  Reschedule(slot);
  Touch(slot);
  return true;
}

void Replicas::HoldBack(PartitionId partition, NodeId member, bool held) {
  Slot& slot = SlotOf(partition);
  if (slot.replica->raft().HoldBack(member, held)) Touch(slot);
}

Replicas::Happened Replicas::Collect(Effects& effects,
                                     const std::function<Frame&(NodeId)>& frame_to) {
  Happened happened;
  std::ranges::sort(touched_);
  for (size_t i = 0; i < touched_.size(); ++i) {
    if (i + kAnnounceAhead < touched_.size()) Announce(touched_[i + kAnnounceAhead]);
    Slot& slot = SlotOf(touched_[i]);
    slot.touched = false;
    if (slot.replica->raft().WantsBeat()) SendBeats(slot, frame_to);
    CollectOne(slot, effects, frame_to, happened);
  }
  touched_.clear();
  return happened;
}

void Replicas::CollectOne(Slot& slot, Effects& effects,
                          const std::function<Frame&(NodeId)>& frame_to, Happened& happened) {
  LocalReplica& replica = *slot.replica;
  const PartitionId partition = replica.partition();
  raft::ReplicaEffects wanted = replica.TakeEffects(now_, counts_);
  SetWriting(slot, replica.OldestWrite().has_value());
  if (wanted.write) effects.appends.push_back(*std::move(wanted.write));
  for (raft::Outgoing& out : wanted.messages) {
    const bool elects = std::holds_alternative<raft::VoteReply>(out.message.body) ||
                        std::holds_alternative<raft::TimeoutNow>(out.message.body);
    const LogTime landmark = elects ? replica.timeline().Landmark(wall_clock_) : LogTime();
    frame_to(out.node).raft.push_back({GroupOf(partition), std::move(out.message), landmark});
  }
  if (!wanted.committed.empty()) {
    effects.applies.push_back({partition, std::move(wanted.committed), replica.first_index()});
  }
  for (const raft::Fetch& fetch : wanted.fetches) happened.fetches.push_back({partition, fetch});
  for (const raft::SnapshotWanted& wanted_snapshot : wanted.snapshots) {
    happened.snapshots_wanted.emplace_back(partition, wanted_snapshot.follower);
  }
  if (wanted.install) effects.installs.push_back({partition, *std::move(wanted.install)});
  happened.reads.insert(happened.reads.end(), wanted.reads.begin(), wanted.reads.end());
  happened.lost_reads.insert(happened.lost_reads.end(), wanted.lost_reads.begin(),
                             wanted.lost_reads.end());
  if (replica.NoteLeader(now_)) {
    led_.OnLeaderChanged(replica);
    happened.leader_changed.push_back(partition);
    ++changes_;
  }
  const std::pair noted(replica.raft().term(), replica.raft().configuration_index());
  if (std::exchange(slot.noted, noted) != noted) ++changes_;
  // A leader notifies removed members at once. Otherwise they find out by sending an Inquiry.
  if (const auto before = replica.TakeReplaced()) {
    for (const raft::ReplicaDescriptor& member : before->All()) {
      const auto removal = AnswerTo(*this, {.group = GroupOf(partition), .replica = member.id});
      if (removal) frame_to(member.node).membership.removals.push_back(*removal);
    }
  }
  if (replica.raft().NextWakeAt() < slot.wake_at) Reschedule(slot);
}

void Replicas::SendBeats(Slot& slot, const std::function<Frame&(NodeId)>& frame_to) const {
  LocalReplica& leader = *slot.replica;
  for (const raft::ReplicaDescriptor& member : leader.raft().configuration().All()) {
    if (member.node == self_) continue;
    auto beat = leader.raft().BeatFor(member.node, now_);
    if (!beat) continue;
    frame_to(member.node).raft.push_back({GroupOf(leader.partition()), *std::move(beat)});
    frame_to(member.node).reply_now = true;
  }
}

std::vector<GroupReport> Replicas::Reports() const {
  std::vector<GroupReport> reports;
  for (const auto& [partition, replica] : replicas_) {
    if (replica.raft().role() == raft::Role::kLeader) reports.push_back(ReportOf(replica));
  }
  return reports;
}

uint32_t Replicas::CountLed() const {
  return static_cast<uint32_t>(std::ranges::count_if(replicas_, [](const auto& each) {
    return each.second.raft().role() == raft::Role::kLeader;
  }));
}

const Replicas::KeyTotals& Replicas::CountedKeys() const {
  if (key_totals_) return *key_totals_;
  KeyTotals totals;
  for (const auto& [partition, replica] : replicas_) {
    if (partition == topology::kSystemPartition) continue;
    const uint64_t keys = replica.size().keys;
    totals.keys += keys;
    if (keys > totals.largest.keys) totals.largest = {keys, partition};
  }
  return key_totals_.emplace(totals);
}

void Replicas::SetWriting(Slot& slot, bool is_writing) {
  if (std::exchange(slot.is_writing, is_writing)) --writing_;
  if (is_writing) ++writing_;
}

std::optional<Instant> Replicas::OldestWrite() const {
  if (writing_ == 0) return std::nullopt;
  std::optional<Instant> oldest;
  for (const auto& [partition, replica] : replicas_) {
    const auto since = replica.OldestWrite();
    if (since && (!oldest || *since < *oldest)) oldest = since;
  }
  return oldest;
}

}  // namespace kvd::node
