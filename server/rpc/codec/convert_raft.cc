// Converts Raft messages. Raft heartbeats travel as parallel arrays, one element per group, because
// a message for each group would cost more than all other traffic.

#include <algorithm>
#include <utility>

#include "server/rpc/codec/convert_frame.h"
#include "server/rpc/codec/packed_appends.h"

namespace kvd::rpc {
namespace {

void WriteLine(const node::GroupMessage& in, uint64_t round, Index index, bool current,
               peer_pb::Beats& out) {
  out.add_group(in.group.value);
  out.add_from(in.message.from.value);
  out.add_to(in.message.to.value);
  out.add_term(in.message.term);
  out.add_round(round);
  out.add_index(index);
  out.add_current(current);
}

template <typename Body>
int CountBodies(std::span<const node::GroupMessage> messages) {
  return static_cast<int>(std::ranges::count_if(messages, [](const node::GroupMessage& one) {
    return std::holds_alternative<Body>(one.message.body);
  }));
}

void ReserveLines(int lines, peer_pb::Beats& out) {
  out.mutable_group()->Reserve(lines);
  out.mutable_from()->Reserve(lines);
  out.mutable_to()->Reserve(lines);
  out.mutable_term()->Reserve(lines);
  out.mutable_round()->Reserve(lines);
  out.mutable_index()->Reserve(lines);
  out.mutable_current()->Reserve(lines);
}

struct WriteBody {
  peer_pb::RaftMessage& out;

  void operator()(const raft::VoteRequest& in) const {
    auto& request = *out.mutable_vote_request();
    request.set_pre(in.pre);
    request.set_transfer(in.transfer);
    request.set_last_index(in.last_index);
    request.set_last_term(in.last_term);
    request.set_configuration(in.configuration);
    request.set_since_index(in.since_index);
    request.set_since_term(in.since_term);
  }
  void operator()(const raft::VoteReply& in) const {
    out.mutable_vote_reply()->set_pre(in.pre);
    out.mutable_vote_reply()->set_granted(in.granted);
  }
  void operator()(const raft::AppendRequest& in) const {
    auto& request = *out.mutable_append_request();
    request.set_previous_index(in.previous_index);
    request.set_previous_term(in.previous_term);
    request.set_commit(in.commit);
    if (!in.entries.empty()) request.set_packed_entries(PackEntries(in.entries));
  }
  void operator()(const raft::AppendReply& in) const {
    auto& reply = *out.mutable_append_reply();
    reply.set_accepted(in.accepted);
    reply.set_index(in.index);
    reply.set_hint_index(in.hint_index);
    reply.set_hint_term(in.hint_term);
  }
  void operator()(const raft::InstallRequest& in) const {
    auto& request = *out.mutable_install_request();
    request.set_index(in.snapshot.index);
    request.set_term(in.snapshot.term);
    request.set_configuration(raft::EncodeConfiguration(in.snapshot.configuration));
  }
  void operator()(const raft::TimeoutNow&) const { out.mutable_timeout_now(); }
  void operator()(const raft::Beat&) const {}
  void operator()(const raft::BeatReply&) const {}
};

template <typename MakeBody>
bool ReadLines(const peer_pb::Beats& in, std::vector<node::GroupMessage>& out, MakeBody body) {
  const int lines = in.group_size();
  const bool agree = in.from_size() == lines && in.to_size() == lines && in.term_size() == lines &&
                     in.round_size() == lines && in.index_size() == lines &&
                     in.current_size() == lines;
  if (!agree) return false;
  out.reserve(out.size() + static_cast<size_t>(lines));
  for (int i = 0; i < lines; ++i) {
    out.push_back({.group = GroupId{in.group(i)},
                   .message = {.from = ReplicaId{in.from(i)},
                               .to = ReplicaId{in.to(i)},
                               .term = in.term(i),
                               .body = body(in, i)}});
  }
  return true;
}

std::optional<raft::AppendRequest> Read(peer_pb::RaftMessage::AppendRequest& in) {
  auto entries = UnpackEntries(std::move(*in.mutable_packed_entries()), in.previous_index());
  if (!entries) return std::nullopt;
  return raft::AppendRequest{.previous_index = in.previous_index(),
                             .previous_term = in.previous_term(),
                             .commit = in.commit(),
                             .entries = *std::move(entries)};
}

std::optional<decltype(raft::Message::body)> ReadBody(peer_pb::RaftMessage& in) {
  switch (in.body_case()) {
    case peer_pb::RaftMessage::kVoteRequest:
      return raft::VoteRequest{.pre = in.vote_request().pre(),
                               .transfer = in.vote_request().transfer(),
                               .last_index = in.vote_request().last_index(),
                               .last_term = in.vote_request().last_term(),
                               .configuration = in.vote_request().configuration(),
                               .since_index = in.vote_request().since_index(),
                               .since_term = in.vote_request().since_term()};
    case peer_pb::RaftMessage::kVoteReply:
      return raft::VoteReply{.pre = in.vote_reply().pre(), .granted = in.vote_reply().granted()};
    case peer_pb::RaftMessage::kAppendRequest:
      return Read(*in.mutable_append_request());
    case peer_pb::RaftMessage::kAppendReply:
      return raft::AppendReply{.accepted = in.append_reply().accepted(),
                               .index = in.append_reply().index(),
                               .hint_index = in.append_reply().hint_index(),
                               .hint_term = in.append_reply().hint_term()};
    case peer_pb::RaftMessage::kInstallRequest: {
      auto configuration = raft::DecodeConfiguration(in.install_request().configuration());
      if (!configuration.ok()) return std::nullopt;
      return raft::InstallRequest{{.index = in.install_request().index(),
                                   .term = in.install_request().term(),
                                   .configuration = *std::move(configuration)}};
    }
    case peer_pb::RaftMessage::kTimeoutNow:
      return raft::TimeoutNow{};
    case peer_pb::RaftMessage::BODY_NOT_SET:
      break;
  }
  return std::nullopt;
}

void WriteMessage(const node::GroupMessage& in, peer_pb::Frame& out) {
  if (const auto* beat = std::get_if<raft::Beat>(&in.message.body)) {
    if (beat->needed_after) out.mutable_beats()->add_needed_after(*beat->needed_after);
    return WriteLine(in, beat->round, beat->commit, beat->current, *out.mutable_beats());
  }
  if (const auto* reply = std::get_if<raft::BeatReply>(&in.message.body)) {
    return WriteLine(in, reply->round, reply->last, false, *out.mutable_beat_replies());
  }
  peer_pb::RaftMessage& message = *out.add_raft();
  message.set_group(in.group.value);
  message.set_from(in.message.from.value);
  message.set_to(in.message.to.value);
  message.set_term(in.message.term);
  message.set_landmark_index(in.landmark.index);
  message.set_landmark_time_ms(in.landmark.time);
  std::visit(WriteBody{message}, in.message.body);
}

}  // namespace

bool ReadRaft(peer_pb::Frame& in, std::vector<node::GroupMessage>& out) {
  const auto beat = [](const peer_pb::Beats& all, int i) {
    raft::Beat one{.commit = all.index(i), .round = all.round(i), .current = all.current(i)};
    if (all.needed_after_size() == all.group_size()) one.needed_after = all.needed_after(i);
    return one;
  };
  const auto reply = [](const peer_pb::Beats& all, int i) {
    return raft::BeatReply{.round = all.round(i), .last = all.index(i)};
  };
  if (!UnpackAppends(in.packed_appends(), out)) return false;
  out.reserve(out.size() + static_cast<size_t>(in.raft_size()));
  for (peer_pb::RaftMessage& message : *in.mutable_raft()) {
    auto body = ReadBody(message);
    if (!body) return false;
    out.push_back({.group = GroupId{message.group()},
                   .message = {.from = ReplicaId{message.from()},
                               .to = ReplicaId{message.to()},
                               .term = message.term(),
                               .body = *std::move(body)},
                   .landmark = {message.landmark_index(), message.landmark_time_ms()}});
  }
  return ReadLines(in.beats(), out, beat) && ReadLines(in.beat_replies(), out, reply);
}

void WriteRaft(std::span<const node::GroupMessage> messages, peer_pb::Frame& out) {
  if (const int lines = CountBodies<raft::Beat>(messages))
    ReserveLines(lines, *out.mutable_beats());
  if (const int lines = CountBodies<raft::BeatReply>(messages)) {
    ReserveLines(lines, *out.mutable_beat_replies());
  }
  ByteWriter packed;
  packed.Reserve(PackedBytes(messages));
  for (const node::GroupMessage& message : messages) {
    // Packed messages are read first, and must not overtake others.
    if (!out.raft().empty() || !PackAppend(message, packed)) WriteMessage(message, out);
  }
  if (!packed.bytes().empty()) out.set_packed_appends(packed.Take());
}

}  // namespace kvd::rpc
