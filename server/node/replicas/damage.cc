#include "server/node/replicas/damage.h"

namespace kvd::node {

void Damage::Note(const Status& status) {
  if (status.code() != StatusCode::kDataLoss || std::exchange(is_found_, true)) return;
  outbox_.TellShards([](ShardMessage& message) { message.damaged = true; });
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
                          replica->is_halted()
                              ? "a damaged replica has halted: it votes, but serves nothing"
                              : "a replica is damaged: it serves only if no sound one can",
                          {{"partition", partition.value}, {"error", Message(status)}}});
}

void Damage::OnOutvoted(PartitionId partition) {
  is_outvoted_ = true;
  outbox_.TellShards([](ShardMessage& message) { message.outvoted = true; });
  Note(partition, MakeStatus(StatusCode::kDataLoss, "it differs from the other replicas"));
}

void Damage::OnShardMessage(const ShardMessage& message) {
  is_found_ = is_found_ || message.damaged;
  is_outvoted_ = is_outvoted_ || message.outvoted;
}

DamageReport Damage::Report() const {
  if (!is_found_ || !replicas_) return {};
  DamageReport report{.renewal_obstacle = renewal_obstacle_};
  for (const auto& [partition, replica] : replicas_->all()) {
    if (!replica.is_sound()) report.replicas.emplace(partition, replica.soundness());
  }
  return report;
}

}  // namespace kvd::node
