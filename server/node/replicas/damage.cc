#include "server/node/replicas/damage.h"

namespace kvd::node {
namespace {

Status DiffersFromMajority() {
  return MakeStatus(StatusCode::kDataLoss, "it differs from the other replicas");
}

}  // namespace

void Damage::Note(const Status& status) {
  if (status.code() != StatusCode::kDataLoss || std::exchange(is_found_, true)) return;
  outbox_.TellShards(DamageFound());
  effects_.log.push_back(
      {LogLevel::kError,
       "node",
       "the data is damaged: check the disk, and see kvctl status for the repair",
       {{"error", Message(status)}}});
}

void Damage::Note(PartitionId partition, const Status& status, Soundness soundness) {
  if (status.code() != StatusCode::kDataLoss) return;
  Note(status);
  const LocalReplica* replica = replicas_->Get(partition);
  if (replica == nullptr || replica->soundness() >= soundness) return;
  replicas_->Change(partition)->Worsen(soundness);
  effects_.log.push_back({LogLevel::kWarn,
                          "node",
                          !replica->MayServe()
                              ? "a damaged replica has halted: it votes, but serves nothing"
                              : "a replica is damaged: it serves only if no sound one can",
                          {{"partition", partition.value}, {"error", Message(status)}}});
}

void Damage::OnOutvoted(const LocalReplica& replica) {
  const PartitionId partition = replica.partition();
  const OutvotedMark mark{.replica = replica.raft().self().id, .applied = replica.applied()};
  if (replica.soundness() != Soundness::kOutvoted) SetMark(partition, mark);
  Note(partition, DiffersFromMajority(), Soundness::kOutvoted);
}

void Damage::Restore(OutvotedMarks marks) {
  marks_ = std::move(marks);
  stored_marks_ = marks_;
  for (const auto& [partition, mark] : marks_) {
    if (replicas_->Get(partition) == nullptr) continue;  // Another shard has the replica.
    Note(partition, DiffersFromMajority(), Soundness::kOutvoted);
  }
}

void Damage::OnInstalled(PartitionId partition) {
  if (marks_.contains(partition)) SetMark(partition, {});
}

void Damage::SetMark(PartitionId partition, const OutvotedMark& mark) {
  OnNote(MarkChanged{partition, mark});
  outbox_.TellShards(MarkChanged{partition, mark});
}

void Damage::OnNote(const MarkChanged& note) {
  stored_marks_.erase(note.partition);
  marks_.erase(note.partition);
  if (note.mark.replica != ReplicaId{}) marks_.emplace(note.partition, note.mark);
  if (!stores_marks_) return;
  if (!effects_.outvoted) ++writes_in_flight_;
  effects_.outvoted = EncodeOutvoted(marks_);
}

void Damage::OnMarksStored() {
  if (--writes_in_flight_ > 0) return;
  stored_marks_ = marks_;
  outbox_.TellShards(MarksStored{marks_});
}

bool Damage::HasStoredMark(PartitionId partition) const {
  const LocalReplica* replica = replicas_->Get(partition);
  return replica != nullptr && !replica->MayServe() && stored_marks_.contains(partition);
}

DamageReport Damage::Report() const {
  if (!is_found() || !replicas_) return {};
  DamageReport report{.renewal_obstacle = renewal_obstacle_};
  for (const auto& [partition, replica] : replicas_->all()) {
    if (replica.is_sound()) continue;
    report.replicas[partition] = replica.MayServe() ? Soundness::kDamaged : Soundness::kHalted;
  }
  return report;
}

}  // namespace kvd::node
