#include "server/rpc/peer/bulk_sorter.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "server/node/core/request_table.h"

namespace kvd::rpc {

bool BulkSorter::HasBulkIn(const node::Frame& frame) const {
  const auto is_bulk = [this](const auto& message) { return IsBulk(message); };
  return !frame.chunks.empty() || std::ranges::any_of(frame.raft, is_bulk) ||
         std::ranges::any_of(frame.forwards, is_bulk) ||
         std::ranges::any_of(frame.replies, is_bulk);
}

// Appends for a replica that catches up are bulk data at any size, because they come for all
// groups at once.
bool BulkSorter::IsBulk(const node::GroupMessage& message) const {
  if (ordered_groups_.contains(message.group)) return raft::IsFromLeader(message.message);
  const auto* append = std::get_if<raft::AppendRequest>(&message.message.body);
  if (append == nullptr) return false;
  uint64_t bytes = 0;
  for (const storage::LogEntry& entry : append->entries) bytes += entry.payload.size();
  return bytes > large_bytes_ || (bytes > 0 && append->previous_index < append->commit);
}

bool BulkSorter::IsBulk(const node::Forward& forward) const {
  if (std::holds_alternative<node::Get>(forward.operation)) return false;
  return ordered_partitions_.contains(forward.partition) ||
         node::SizeOf(forward.operation) > large_bytes_;
}

bool BulkSorter::IsBulk(const node::ForwardReply& reply) const {
  return node::DataBytesOf(reply.result) > large_bytes_;
}

node::Frame BulkSorter::ExtractBulk(node::Frame& frame) {
  node::Frame bulk;
  bulk.envelope = frame.envelope;
  bulk.reply_now = frame.reply_now;
  bulk.chunks.swap(frame.chunks);
  for (node::GroupMessage& message : std::exchange(frame.raft, {})) {
    if (!IsBulk(message)) {
      frame.raft.push_back(std::move(message));
      continue;
    }
    ordered_groups_.insert(message.group);
    const auto* beat = std::get_if<raft::Beat>(&message.message.body);
    if (beat != nullptr && frame.heartbeat) {
      frame.raft.emplace_back(message).message.body =
          raft::Beat{.commit = beat->commit, .round = 0, .needed_after = beat->needed_after};
    }
    bulk.raft.push_back(std::move(message));
  }
  for (node::Forward& forward : std::exchange(frame.forwards, {})) {
    const bool is_bulk = IsBulk(forward);
    if (is_bulk) ordered_partitions_.insert(forward.partition);
    (is_bulk ? bulk : frame).forwards.push_back(std::move(forward));
  }
  for (node::ForwardReply& reply : std::exchange(frame.replies, {})) {
    node::Frame& to = IsBulk(reply) ? bulk : frame;
    to.replies.push_back(std::move(reply));
  }
  return bulk;
}

void BulkSorter::ReleaseOrder() {
  ordered_groups_.clear();
  ordered_partitions_.clear();
}

void JoinBulk(node::Frame&& bulk, node::Frame& frame) {
  const bool has_beats = std::ranges::any_of(bulk.raft, [](const node::GroupMessage& each) {
    return std::holds_alternative<raft::Beat>(each.message.body);
  });
  // The heartbeat cannot vouch for the freshness of beats that are older than itself.
  if (frame.heartbeat && has_beats) frame.heartbeat->settled = 0;
  frame.reply_now = frame.reply_now || bulk.reply_now;
  std::ranges::move(bulk.raft, std::back_inserter(frame.raft));
  std::ranges::move(bulk.forwards, std::back_inserter(frame.forwards));
  std::ranges::move(bulk.replies, std::back_inserter(frame.replies));
  std::ranges::move(bulk.chunks, std::back_inserter(frame.chunks));
}

}  // namespace kvd::rpc
