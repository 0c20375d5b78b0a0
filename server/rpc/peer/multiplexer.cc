#include "server/rpc/peer/multiplexer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "server/node/core/context.h"
#include "server/node/core/request_table.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/codec/wire_frame.h"

namespace kvd::rpc {
namespace {

// A message with more data than this is bulk data.
constexpr uint64_t kLargeMessageBytes = 32U << 10U;

bool IsLargeReply(const node::ForwardReply& reply) {
  return node::DataBytesOf(reply.result) > kLargeMessageBytes;
}

// Appends for a replica that catches up are bulk data at any size, because they come for all
// groups at once.
bool IsBulkAppend(const raft::AppendRequest& append) {
  uint64_t bytes = 0;
  for (const storage::LogEntry& entry : append.entries) bytes += entry.payload.size();
  return bytes > kLargeMessageBytes || (bytes > 0 && append.previous_index < append.commit);
}

}  // namespace

void Multiplexer::Outgoing::MoveTo(peer_pb::Frame& out) {
  if (frame) Write(*std::move(frame), out);
  out.set_reads_fragments(true);
  out.set_fragments_received(fragments_received);
  if (fragment.empty()) return;
  out.set_fragment(std::move(fragment));
  out.set_is_last_fragment(is_last_fragment);
}

std::vector<uint64_t> Multiplexer::Add(node::Frame&& frame) {
  envelope_ = frame.envelope;
  if (!peer_reads_fragments_ || !HasBulkIn(frame)) return ordinary_.Add(std::move(frame));
  std::vector<uint64_t> refused = bulk_.Add(ExtractBulk(frame));
  for (const uint64_t id : ordinary_.Add(std::move(frame))) refused.push_back(id);
  return refused;
}

bool Multiplexer::HasBulkIn(const node::Frame& frame) const {
  const auto is_bulk = [this](const auto& message) { return IsBulk(message); };
  return !frame.chunks.empty() || std::ranges::any_of(frame.raft, is_bulk) ||
         std::ranges::any_of(frame.forwards, is_bulk) ||
         std::ranges::any_of(frame.replies, IsLargeReply);
}

bool Multiplexer::IsBulk(const node::GroupMessage& message) const {
  if (ordered_groups_.contains(message.group)) return raft::IsFromLeader(message.message);
  const auto* append = std::get_if<raft::AppendRequest>(&message.message.body);
  return append != nullptr && IsBulkAppend(*append);
}

bool Multiplexer::IsBulk(const node::Forward& forward) const {
  if (std::holds_alternative<node::Get>(forward.operation)) return false;
  return ordered_partitions_.contains(forward.partition) ||
         node::SizeOf(forward.operation) > kLargeMessageBytes;
}

// Moves the bulk data, and the messages that must stay behind it, from `frame` to the result.
node::Frame Multiplexer::ExtractBulk(node::Frame& frame) {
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
    (IsLargeReply(reply) ? bulk : frame).replies.push_back(std::move(reply));
  }
  return bulk;
}

Multiplexer::Outgoing Multiplexer::Take(Instant now) {
  Outgoing out{.frame = ordinary_.Take()};
  if (std::exchange(owes_receipt_, false)) out.fragments_received = fragments_received_;
  if (!HasBulk()) return out;
  if (!encoded_.empty() || !MustBulkWait()) AddFragment(now, out);
  if (!out.fragment.empty() || !bulk_moved_at_) bulk_moved_at_ = now;
  if (!HasBulk()) bulk_moved_at_.reset();
  return out;
}

// Bulk data must not overtake an earlier message of its group or partition either.
bool Multiplexer::MustBulkWait() const {
  const auto is_earlier = [this](const node::GroupMessage& message) {
    const auto* beat = std::get_if<raft::Beat>(&message.message.body);
    return (beat == nullptr || beat->round != 0) && IsBulk(message);
  };
  return std::ranges::any_of(ordinary_.raft(), is_earlier) ||
         std::ranges::any_of(ordinary_.forwards(), [this](const auto& one) { return IsBulk(one); });
}

bool Multiplexer::HasOutdatedForwards(Instant now) const {
  return !ordered_partitions_.empty() && bulk_moved_at_ &&
         now >= *bulk_moved_at_ + node::Context::kPause;
}

void Multiplexer::AddFragment(Instant now, Outgoing& out) {
  const uint64_t size = window_.NextSize(now);
  if (size == 0) return;
  if (encoded_.empty()) {
    WireFrame wire;
    Write(*bulk_.Take(), wire.Renew());
    encoded_ = wire.frame().SerializeAsString();
  }
  if (!out.frame) out.frame.emplace().envelope = envelope_;
  out.fragment = encoded_.substr(encoded_sent_, size);
  window_.OnSent(out.fragment.size(), now);
  encoded_sent_ += out.fragment.size();
  if (encoded_sent_ < encoded_.size()) return;
  out.is_last_fragment = true;
  std::string().swap(encoded_);
  encoded_sent_ = 0;
  ReleaseOrder();
}

// Lets the groups and partitions whose bulk data is all written use the ordinary queue again.
void Multiplexer::ReleaseOrder() {
  ordered_groups_.clear();
  ordered_partitions_.clear();
  for (const node::GroupMessage& message : bulk_.raft()) ordered_groups_.insert(message.group);
  for (const node::Forward& each : bulk_.forwards()) ordered_partitions_.insert(each.partition);
}

bool Multiplexer::OnRead(const peer_pb::Frame& frame, Instant now) {
  peer_reads_fragments_ = frame.reads_fragments();
  if (!frame.fragment().empty()) {
    ++fragments_received_;
    owes_receipt_ = true;
  }
  if (frame.fragments_received() == 0) return owes_receipt_;
  window_.OnReceipt(frame.fragments_received(), now);
  return owes_receipt_ || HasBulk();
}

}  // namespace kvd::rpc
