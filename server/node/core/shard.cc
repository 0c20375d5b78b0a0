#include "server/node/core/shard.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace kvd::node {
namespace {

using Parts = std::map<uint32_t, Frame>;

template <typename T, typename ShardFor>
void Deal(std::vector<T>& from, const ShardFor& shard_for, std::vector<T> Frame::*list,
          Parts& parts) {
  for (T& one : from) (parts[shard_for(one)].*list).push_back(std::move(one));
  from.clear();
}
template <typename T, typename ShardFor>
void Deal(std::vector<T>& from, const ShardFor& shard_for, std::vector<T> Membership::*list,
          Parts& parts) {
  for (T& one : from) (parts[shard_for(one)].membership.*list).push_back(std::move(one));
  from.clear();
}

void SplitHeartbeat(const Heartbeat& heartbeat, uint32_t count, Parts& parts) {
  if (heartbeat.shard.count != count) {
    for (uint32_t shard = 0; shard < count; ++shard) parts[shard].heartbeat = heartbeat;
    return;
  }
  parts[heartbeat.shard.index].heartbeat = heartbeat;
  if (heartbeat.shard.is_first()) return;
  // With equal shard counts, only the shard with the sender's index gets the timestamps.
  Heartbeat& unstamped = parts[kFirstShard].heartbeat.emplace(heartbeat);
  unstamped.sent = unstamped.seen = unstamped.settled = 0;
}

void SplitRollCall(const RollCall& message, uint32_t count, Parts& parts) {
  if (message.is_answer) {
    return parts[ShardOfNumber(message.number, count)].roll_calls.push_back(message);
  }
  for (uint32_t shard = 0; shard < count; ++shard) {
    const bool shares_partitions = message.shard.count != count || message.shard.index == shard;
    if (shares_partitions) parts[shard].roll_calls.push_back(message);
  }
}

void SplitMembership(Membership& from, uint32_t count, Parts& parts) {
  const auto of_group = [count](const auto& one) { return ShardOf(one.group, count); };
  const auto of_partition = [count](const auto& one) { return ShardOf(one.partition, count); };
  Deal(from.not_here, of_group, &Membership::not_here, parts);
  Deal(from.creates, of_group, &Membership::creates, parts);
  Deal(from.inquiries, of_group, &Membership::inquiries, parts);
  Deal(from.removals, of_group, &Membership::removals, parts);
  Deal(from.steps, of_partition, &Membership::steps, parts);
  Deal(from.check_orders, of_partition, &Membership::check_orders, parts);
  if (from.empty()) return;
  // Every shard leads groups, so each gets a request for reports. Other messages go to shard 0.
  for (uint32_t shard = 1; from.poll && shard < count; ++shard) {
    parts[shard].membership.poll = from.poll;
  }
  Membership& first = parts[kFirstShard].membership;
  from.not_here = std::move(first.not_here);
  from.creates = std::move(first.creates);
  from.inquiries = std::move(first.inquiries);
  from.removals = std::move(first.removals);
  from.steps = std::move(first.steps);
  from.check_orders = std::move(first.check_orders);
  first = std::move(from);
}

}  // namespace

bool Shard::Holds(PartitionId partition) const {
  return ShardOf(partition, count) == index;
}

uint64_t Shard::NumberAbove(uint64_t number) const {
  return number + 1 + (index + count - ShardOfNumber(number + 1, count)) % count;
}

uint32_t ShardOfScan(const Scan& scan, uint64_t sequence, uint32_t count, uint32_t partitions) {
  // Scans that arrive together should meet in one shard, where they share a round.
  constexpr uint64_t kScansPerTurn = 8;
  if (!scan.query.lists_keys() || EntriesOf(scan) > kMaxGatheredEntries / count) return kFirstShard;
  return ShardOfNumber(sequence / kScansPerTurn, std::clamp(partitions, 1U, count));
}

std::map<uint32_t, Frame> Split(Frame frame, uint32_t count) {
  Parts parts;
  const auto of_group = [count](const auto& one) { return ShardOf(one.group, count); };
  const auto of_forward = [count](const Forward& one) { return ShardOf(one.partition, count); };
  const auto of_reply = [count](const ForwardReply& one) { return ShardOfNumber(one.id, count); };
  const auto of_ack = [count](const SnapshotAck& one) { return ShardOfNumber(one.stream, count); };
  const auto of_batch = [count](const ScanBatch& one) {
    return one.pages.empty() ? kFirstShard : ShardOfNumber(one.pages.front().id, count);
  };
  if (frame.heartbeat) SplitHeartbeat(*frame.heartbeat, count, parts);
  Deal(frame.raft, of_group, &Frame::raft, parts);
  for (auto& [shard, part] : parts) part.reply_now = frame.reply_now && !part.raft.empty();
  Deal(frame.forwards, of_forward, &Frame::forwards, parts);
  Deal(frame.replies, of_reply, &Frame::replies, parts);
  Deal(frame.scan_batches, of_batch, &Frame::scan_batches, parts);
  Deal(frame.chunk_acks, of_ack, &Frame::chunk_acks, parts);
  Deal(frame.chunks, of_group, &Frame::chunks, parts);
  for (const RollCall& message : frame.roll_calls) SplitRollCall(message, count, parts);
  SplitMembership(frame.membership, count, parts);
  for (uint32_t shard = 0; !frame.cuts.empty() && shard < count; ++shard) {
    parts[shard].cuts = frame.cuts;
  }
  for (uint32_t shard = 0; !frame.released_snapshots.empty() && shard < count; ++shard) {
    parts[shard].released_snapshots = frame.released_snapshots;
  }
  for (auto& [shard, part] : parts) {
    part.envelope = frame.envelope;
    part.log = frame.log;
  }
  return parts;
}

}  // namespace kvd::node
