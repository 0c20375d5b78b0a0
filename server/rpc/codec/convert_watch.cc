#include "server/rpc/codec/convert_watch.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <vector>

namespace kvd::rpc {
namespace {

using ProtoEvent = pb::WatchResponse::Event;

// Indexed by node::WatchEvent::Kind.
constexpr std::array kEventKinds = {ProtoEvent::KIND_PUT, ProtoEvent::KIND_DELETED,
                                    ProtoEvent::KIND_EXPIRED, ProtoEvent::KIND_RESTART};

void WriteEvent(const node::WatchEvent& in, ProtoEvent& out) {
  out.set_kind(kEventKinds.at(static_cast<size_t>(in.kind)));
  out.set_key(in.key);
  out.set_version(in.version);
  out.set_partition(in.partition.value);
  out.set_catching_up(in.catching_up);
  out.set_has_parts(in.has_parts);
  out.set_renewal(in.change == node::WatchEvent::Change::kExpiry);
  if (in.expires_at != 0) out.set_expires_at_ms(in.expires_at);
  if (in.value.empty()) return;
  const bool restarts = in.kind == node::WatchEvent::Kind::kRestart;
  (restarts ? out.mutable_end() : out.mutable_value())->assign(in.value.view());
}

std::optional<node::WatchEvent> ReadEvent(ProtoEvent& in) {
  const auto* kind = std::ranges::find(kEventKinds, in.kind());
  if (kind == kEventKinds.end()) return std::nullopt;
  return node::WatchEvent{
      .kind = static_cast<node::WatchEvent::Kind>(kind - kEventKinds.begin()),
      .catching_up = in.catching_up(),
      .partition = PartitionId{in.partition()},
      .version = in.version(),
      .key = std::move(*in.mutable_key()),
      .value = SharedBytes::CopyOf(*kind == ProtoEvent::KIND_RESTART ? in.end() : in.value()),
      .expires_at = in.expires_at_ms(),
      .has_parts = in.has_parts()};
}

node::WatchEvent::Change ReadChange(const std::string& changes, size_t event) {
  using Change = node::WatchEvent::Change;
  const auto change = static_cast<Change>(event < changes.size() ? changes[event] : 0);
  return change <= Change::kGroups ? change : Change::kValue;
}

template <typename PollOrPage>
std::optional<std::vector<node::WatchCursor>> ReadCursors(const PollOrPage& message) {
  ByteReader in(message.cursors());
  auto cursors = partition::DecodeCursors(in);
  if (!cursors || !in.exhausted()) return std::nullopt;
  if (message.reigns().empty()) return cursors;
  ByteReader reigns(message.reigns());
  if (!partition::DecodeReigns(reigns, *cursors) || !reigns.exhausted()) return std::nullopt;
  return cursors;
}

}  // namespace

std::variant<node::WatchRequest, Refusal> WatchFromProto(pb::WatchRequest& in) {
  constexpr uint32_t kLeastProgressMs = 100;
  constexpr uint32_t kMostIntervalMs = 10'000;
  if (!pb::WatchRequest::From_IsValid(in.from())) {
    return UnknownToNode("from", "from is of a later version than this node");
  }
  const bool is_prefix = in.key().empty();
  if (!is_prefix && !in.prefix().empty()) {
    return BadRequest("key", "a watch has a prefix or a key, not both");
  }
  if (is_prefix && in.with_events()) {
    return BadRequest("with_events", "with_events needs the name of an event log; give it as key");
  }
  if (in.progress_ms() != 0 && in.progress_ms() < kLeastProgressMs) {
    return BadRequest("progress_ms", "progress_ms is below 100; give more, or 0 for a minute");
  }
  if (in.interval_ms() > kMostIntervalMs) {
    return BadRequest("interval_ms", "interval_ms is above 10000; give less, or 0 for no interval");
  }
  node::WatchRequest request{
      .query = {.key = std::move(is_prefix ? *in.mutable_prefix() : *in.mutable_key()),
                .is_prefix = is_prefix,
                .omit_values = in.omit_values(),
                .with_events = in.with_events()},
      .from_now = in.from() == pb::WatchRequest::FROM_NOW,
      .resume = std::move(*in.mutable_resume()),
      .strict = in.strict(),
      .accepts_parts = in.accepts_parts(),
      .atomic = in.atomic(),
      .interval = FromMilliseconds(in.interval_ms()),
      .snapshot_for_parts = in.snapshot_for_parts()};
  if (in.progress_ms() != 0) request.progress = std::chrono::milliseconds(in.progress_ms());
  return request;
}

void UpdateWriter::WriteNext(pb::WatchResponse& out) {
  uint64_t bytes = 0;
  for (; page_ < update_.pages.size(); ++page_, event_ = 0) {
    const std::vector<node::WatchEvent>& events = update_.pages[page_]->events;
    for (; event_ < events.size(); ++event_) {
      bytes += events[event_].bytes();
      if (bytes > kResponseBytes && !out.events().empty()) return out.set_more(true);
      WriteEvent(events[event_], *out.add_events());
    }
  }
  if (update_.more) return out.set_more(true);
  out.set_resume(std::move(update_.token));
  out.set_caught_up(update_.caught_up);
  out.set_as_of_ms(update_.as_of);
  out.set_cluster_id(update_.cluster_id.ToBytes());
  out.set_strict(update_.strict);
  out.set_atomic(update_.atomic);
  out.set_snapshot(std::move(update_.snapshot));
  for (const auto& [partition, time] : update_.times)
    (*out.mutable_times_ms())[partition.value] = time;
}

std::optional<node::WatchPoll> ReadWatch(const peer_pb::WatchPoll& in) {
  auto cursors = ReadCursors(in);
  if (!cursors) return std::nullopt;
  return node::WatchPoll{
      .query = {in.key(), in.is_prefix(), in.omit_values(), in.with_events()},
      .cursors = *std::move(cursors),
      .max_bytes = in.max_bytes(),
      .confirm = in.confirm(),
      .catch_up = in.catch_up(),
      .wait = FromMilliseconds(in.wait_ms()),
      .strict = in.strict(),
      .snapshot = in.has_snapshot() ? std::optional(in.snapshot()) : std::nullopt};
}

void WriteWatch(const node::WatchPoll& in, peer_pb::WatchPoll& out) {
  out.set_key(in.query.key);
  out.set_is_prefix(in.query.is_prefix);
  out.set_omit_values(in.query.omit_values);
  out.set_with_events(in.query.with_events);
  out.set_cursors(partition::EncodeCursors(in.cursors));
  out.set_reigns(partition::EncodeReigns(in.cursors));
  out.set_max_bytes(in.max_bytes);
  out.set_confirm(in.confirm);
  out.set_catch_up(in.catch_up);
  out.set_wait_ms(ToMilliseconds(in.wait));
  out.set_strict(in.strict);
  if (in.snapshot) out.set_snapshot(*in.snapshot);
}

std::optional<node::WatchPage> ReadWatch(peer_pb::WatchPage& in) {
  auto cursors = ReadCursors(in);
  if (!cursors) return std::nullopt;
  node::WatchPage page{.cursors = *std::move(cursors),
                       .behind = in.behind(),
                       .as_of = in.as_of_ms(),
                       .node = NodeId{in.node()},
                       .shard = in.shard()};
  page.events.reserve(static_cast<size_t>(in.events_size()));
  for (ProtoEvent& each : *in.mutable_events()) {
    auto event = ReadEvent(each);
    if (!event) return std::nullopt;
    event->change = ReadChange(in.changes(), page.events.size());
    page.events.push_back(*std::move(event));
  }
  return page;
}

void WriteWatch(const node::WatchPage& in, peer_pb::WatchPage& out) {
  for (const node::WatchEvent& event : in.events) {
    WriteEvent(event, *out.add_events());
    out.mutable_changes()->push_back(static_cast<char>(event.change));
  }
  out.set_cursors(partition::EncodeCursors(in.cursors));
  out.set_reigns(partition::EncodeReigns(in.cursors));
  out.set_behind(in.behind);
  out.set_as_of_ms(in.as_of);
  out.set_node(in.node.value);
  out.set_shard(in.shard);
}

}  // namespace kvd::rpc
