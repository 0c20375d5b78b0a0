#include "server/rpc/peer/multiplexer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "server/node/core/context.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/codec/wire_frame.h"

namespace kvd::rpc {

void Multiplexer::Outgoing::MoveTo(peer_pb::Frame& out) {
  if (frame) Write(*std::move(frame), out);
  out.set_reads_fragments(true);
  out.set_fragments_received(fragments_received);
  if (fragment.empty()) return;
  out.set_fragment(std::move(fragment));
  out.set_is_last_fragment(is_last_fragment);
}

std::vector<uint64_t> Multiplexer::Add(node::Frame&& frame, Instant now) {
  NoteTime(now);
  envelope_ = frame.envelope;
  if (!peer_reads_fragments_ || !sorter_.HasBulkIn(frame)) return ordinary_.Add(std::move(frame));
  std::vector<uint64_t> refused = bulk_.Add(sorter_.ExtractBulk(frame));
  for (const uint64_t id : ordinary_.Add(std::move(frame))) refused.push_back(id);
  return refused;
}

void Multiplexer::NoteTime(Instant now) {
  has_outdated_forwards_ = HasOutdatedForwards(now);
  used_at_ = now;
}

Multiplexer::Outgoing Multiplexer::Take(Instant now) {
  NoteTime(now);
  Outgoing out{.frame = ordinary_.Take()};
  if (std::exchange(owes_receipt_, false)) out.fragments_received = fragments_received_;
  if (!HasBulk()) return out;
  if (!encoded_.empty() || !MustBulkWait()) AddFragment(now, out);
  return out;
}

// Bulk data must not overtake an earlier message of its group or partition either.
bool Multiplexer::MustBulkWait() const {
  const auto is_earlier = [this](const node::GroupMessage& message) {
    const auto* beat = std::get_if<raft::Beat>(&message.message.body);
    return (beat == nullptr || beat->round != 0) && sorter_.IsBulk(message);
  };
  return std::ranges::any_of(ordinary_.raft(), is_earlier) ||
         std::ranges::any_of(ordinary_.forwards(),
                             [this](const auto& one) { return sorter_.IsBulk(one); });
}

// Heartbeats use a busy link several times a second, so a longer gap is a pause of this node.
bool Multiplexer::HasOutdatedForwards(Instant now) const {
  const bool has_forwards = sorter_.has_forwards() || !ordinary_.forwards().empty();
  return has_outdated_forwards_ || (has_forwards && now >= used_at_ + node::Context::kPause);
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
  sorter_.ReleaseOrder();
  sorter_.KeepOrderOf(bulk_.raft(), bulk_.forwards());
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
