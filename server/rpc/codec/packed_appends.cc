#include "server/rpc/codec/packed_appends.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

namespace kvd::rpc {
namespace {

constexpr uint8_t kPackedRequest = 1;
constexpr uint8_t kPackedReply = 2;

constexpr size_t kEntryHeadBytes = 13;
constexpr size_t kRequestHeadBytes = 57;
constexpr size_t kPackedReplyBytes = 37;

size_t BytesOfEntries(std::span<const storage::LogEntry> entries) {
  size_t bytes = 0;
  for (const storage::LogEntry& entry : entries) bytes += kEntryHeadBytes + entry.payload.size();
  return bytes;
}

void PackEntriesTo(std::span<const storage::LogEntry> entries, ByteWriter& out) {
  for (const storage::LogEntry& entry : entries) {
    out.Integers(entry.term, static_cast<uint8_t>(entry.kind),
                 static_cast<uint32_t>(entry.payload.size()));
    out.Raw(entry.payload);
  }
}

// Each request gets a copy of its entries. A replica keeps its latest ones for any length of time,
// and a shared buffer would keep the whole frame in memory with them.
bool UnpackRequest(ByteReader& in, raft::AppendRequest& out) {
  out.previous_index = in.U64().value_or(0);
  out.previous_term = in.U64().value_or(0);
  out.commit = in.U64().value_or(0);
  auto entries = UnpackEntries(SharedBytes::CopyOf(in.String().value_or("")), out.previous_index);
  if (!entries) return false;
  out.entries = *std::move(entries);
  return in.ok();
}

bool UnpackAppend(ByteReader& in, node::GroupMessage& out) {
  const uint8_t kind = in.U8().value_or(0);
  out.group = GroupId{in.U32().value_or(0)};
  raft::Message& message = out.message;
  message.from = ReplicaId{in.U64().value_or(0)};
  message.to = ReplicaId{in.U64().value_or(0)};
  message.term = in.U64().value_or(0);
  if (kind == kPackedRequest) return UnpackRequest(in, message.body.emplace<raft::AppendRequest>());
  message.body = raft::AppendReply{.accepted = true, .index = in.U64().value_or(0)};
  return kind == kPackedReply && in.ok();
}

}  // namespace

std::string PackEntries(std::span<const storage::LogEntry> entries) {
  ByteWriter out;
  PackEntriesTo(entries, out.Reserve(BytesOfEntries(entries)));
  return out.Take();
}

std::optional<std::vector<storage::LogEntry>> UnpackEntries(const SharedBytes& packed,
                                                            Index previous) {
  constexpr size_t kUsualEntries = 8;
  std::vector<storage::LogEntry> entries;
  ByteReader in(packed);
  while (!in.rest().empty()) {
    const Term term = in.U64().value_or(0);
    const uint8_t kind = in.U8().value_or(0);
    const auto payload = in.String();
    if (!payload || kind > static_cast<uint8_t>(storage::EntryKind::kConfiguration)) {
      return std::nullopt;
    }
    if (!in.rest().empty()) entries.reserve(kUsualEntries);
    entries.push_back({.index = ++previous,
                       .term = term,
                       .payload = packed.Part(*payload),
                       .kind = static_cast<storage::EntryKind>(kind)});
  }
  return entries;
}

size_t PackedBytes(std::span<const node::GroupMessage> messages) {
  size_t bytes = 0;
  for (const node::GroupMessage& each : messages) {
    const auto* request = std::get_if<raft::AppendRequest>(&each.message.body);
    if (request != nullptr) bytes += kRequestHeadBytes + BytesOfEntries(request->entries);
    if (std::holds_alternative<raft::AppendReply>(each.message.body)) bytes += kPackedReplyBytes;
  }
  return bytes;
}

bool PackAppend(const node::GroupMessage& in, ByteWriter& out) {
  if (in.landmark.index != 0 || in.landmark.time != 0) return false;
  const auto& [from, to, term, body] = in.message;
  if (const auto* request = std::get_if<raft::AppendRequest>(&body)) {
    out.Integers(kPackedRequest, in.group.value, from.value, to.value, term,
                 request->previous_index, request->previous_term, request->commit,
                 static_cast<uint32_t>(BytesOfEntries(request->entries)));
    PackEntriesTo(request->entries, out);
    return true;
  }
  const auto* reply = std::get_if<raft::AppendReply>(&body);
  if (reply == nullptr || *reply != raft::AppendReply{.accepted = true, .index = reply->index}) {
    return false;
  }
  out.Integers(kPackedReply, in.group.value, from.value, to.value, term, reply->index);
  return true;
}

bool UnpackAppends(std::string_view packed, std::vector<node::GroupMessage>& out) {
  constexpr size_t kUsualGroups = 128;
  out.reserve(std::min(packed.size() / kPackedReplyBytes, kUsualGroups));
  for (ByteReader in(packed); !in.rest().empty();) {
    if (!UnpackAppend(in, out.emplace_back())) return false;
  }
  return true;
}

}  // namespace kvd::rpc
