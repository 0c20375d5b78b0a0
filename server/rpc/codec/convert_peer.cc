// Converts the messages between nodes: Hello, frames and heartbeats.

#include <algorithm>
#include <utility>
#include <vector>

#include "server/node/core/shard.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/codec/convert_frame.h"
#include "server/rpc/codec/convert_repair.h"
#include "server/rpc/codec/convert_transaction.h"

namespace kvd::rpc {
namespace {

constexpr size_t kHelloPaddingBytes = 16U << 10U;  // More than a jumbo frame holds.

Incarnation Read(const peer_pb::Boot& in) {
  return {.counter = in.counter(), .nonce = in.nonce()};
}

void Write(const Incarnation& in, peer_pb::Boot& out) {
  out.set_counter(in.counter);
  out.set_nonce(in.nonce);
}

bool Read(const peer_pb::Envelope& in, topology::Envelope& out) {
  out.from_incarnation = Read(in.from_boot());
  out.epoch = Epoch{in.epoch()};
  out.feature_level = in.feature_level();
  return ReadUuid(in.cluster_id(), out.cluster_id) && ReadUuid(in.from_uuid(), out.from) &&
         ReadUuid(in.to_uuid(), out.to) && !out.from.is_nil();
}

void Write(const topology::Envelope& in, peer_pb::Envelope& out) {
  out.set_cluster_id(WriteUuid(in.cluster_id));
  out.set_from_uuid(WriteUuid(in.from));
  Write(in.from_incarnation, *out.mutable_from_boot());
  out.set_to_uuid(WriteUuid(in.to));
  out.set_epoch(in.epoch.value);
  out.set_feature_level(in.feature_level);
}

topology::ClusterTerms Read(const peer_pb::ClusterTerms& in) {
  return {.name = in.name(),
          .partitions = in.partitions(),
          .replication = in.replication(),
          .node_names = {in.node_names().begin(), in.node_names().end()},
          .first_index = in.first_index()};
}

template <typename Message>
std::optional<node::Shard> ReadShard(const Message& in) {
  const node::Shard shard{.index = in.shard(), .count = std::max(in.shards(), 1U)};
  if (shard.index >= shard.count || shard.count > node::kMaxShards) return std::nullopt;
  return shard;
}

template <typename Message>
bool ReadCommits(const Message& in, std::vector<node::Commit>& out) {
  if (in.commits_size() % 3 != 0) return false;
  out.reserve(static_cast<size_t>(in.commits_size() / 3));
  for (int i = 0; i < in.commits_size(); i += 3) {
    const PartitionId partition{static_cast<uint32_t>(in.commits(i))};
    out.push_back({partition, in.commits(i + 1), in.commits(i + 2)});
  }
  return true;
}

template <typename Message>
void WriteCommits(const std::vector<node::Commit>& in, Message& out) {
  for (const auto& [partition, term, index] : in) {
    for (const uint64_t number : {uint64_t{partition.value}, term, index}) out.add_commits(number);
  }
}

std::optional<node::RollCall> Read(const peer_pb::RollCall& in) {
  const auto shard = ReadShard(in);
  if (!shard) return std::nullopt;
  node::RollCall out{in.number(), *shard, in.is_answer(), in.digest(), in.for_scans()};
  if (!ReadCommits(in, out.commits)) return std::nullopt;
  for (const peer_pb::RollCall::Witness& witness : in.witnesses()) {
    out.witnesses.push_back({NodeId{witness.node()}, witness.following(), witness.led()});
  }
  return out;
}

void Write(const node::RollCall& in, peer_pb::RollCall& out) {
  out.set_number(in.number);
  out.set_shard(in.shard.index);
  out.set_shards(in.shard.count);
  out.set_is_answer(in.is_answer);
  out.set_digest(in.digest);
  out.set_for_scans(in.for_scans);
  WriteCommits(in.commits, out);
  for (const node::Witness& witness : in.witnesses) {
    peer_pb::RollCall::Witness& written = *out.add_witnesses();
    written.set_node(witness.node.value);
    written.set_following(witness.following);
    written.set_led(witness.led);
  }
}

bool Read(const peer_pb::ScanBatch& in, node::ScanBatch& out) {
  out.pages.reserve(static_cast<size_t>(in.pages_size()));
  for (const peer_pb::ScanBatch::Page& page : in.pages()) {
    auto part = ReadScan(page.query());
    if (!part) return false;
    out.pages.push_back({page.id(), std::move(part->query), FromMilliseconds(page.remaining_ms())});
  }
  out.bounds.assign(in.bounds().begin(), in.bounds().end());
  return ReadCommits(in, out.commits) && !out.commits.empty();
}

void Write(node::ScanBatch in, peer_pb::ScanBatch& out) {
  WriteCommits(in.commits, out);
  out.mutable_bounds()->Add(in.bounds.begin(), in.bounds.end());
  for (node::ScanBatch::Page& page : in.pages) {
    peer_pb::ScanBatch::Page& written = *out.add_pages();
    written.set_id(page.id);
    WriteScan(node::ScanPart{std::move(page.query)}, *written.mutable_query());
    written.set_remaining_ms(ToMilliseconds(page.remaining));
  }
}

std::vector<node::OwnedPartition> Read(const peer_pb::Heartbeat::Owned& in) {
  std::vector<node::OwnedPartition> out;
  for (int i = 0; i < std::min({in.partitions_size(), in.terms_size(), in.replicas_size()}); ++i) {
    out.push_back({PartitionId{in.partitions(i)}, in.terms(i), ReplicaId{in.replicas(i)}});
  }
  return out;
}

void Write(const std::vector<node::OwnedPartition>& in, peer_pb::Heartbeat::Owned& out) {
  for (const auto& [partition, term, replica] : in) {
    out.add_partitions(partition.value);
    out.add_terms(term);
    out.add_replicas(replica.value);
  }
}

Duration SpeedTimeFrom(uint64_t us) {
  constexpr uint64_t kHour = 3600ULL * 1'000'000;  // A bogus time must not overflow.
  return std::chrono::microseconds(std::min(us, kHour));
}

uint64_t SpeedTimeTo(Duration time) {
  return static_cast<uint64_t>(std::max(time, Duration::zero()) / std::chrono::microseconds(1));
}

node::SpeedReport Read(const peer_pb::Heartbeat::Speed& in) {
  node::SpeedReport out{.received_per_second = in.received_per_second(),
                        .asks_for_probe = in.asks_for_probe(),
                        .asks_for_series = in.asks_for_series(),
                        .probe = in.probe(),
                        .echo = in.echo(),
                        .echo_held = SpeedTimeFrom(in.echo_held_us()),
                        .is_of_series = in.is_of_series(),
                        .is_only_slow = in.is_only_slow()};
  if (in.has_log_write_us()) out.measured.log_write = SpeedTimeFrom(in.log_write_us());
  if (in.has_probe_us()) out.measured.probe = SpeedTimeFrom(in.probe_us());
  return out;
}

void Write(const node::SpeedReport& in, peer_pb::Heartbeat::Speed& out) {
  if (in.measured.log_write) out.set_log_write_us(SpeedTimeTo(*in.measured.log_write));
  if (in.measured.probe) out.set_probe_us(SpeedTimeTo(*in.measured.probe));
  out.set_received_per_second(in.received_per_second);
  out.set_asks_for_probe(in.asks_for_probe);
  out.set_asks_for_series(in.asks_for_series);
  out.set_is_of_series(in.is_of_series);
  out.set_probe(in.probe);
  out.set_echo(in.echo);
  out.set_echo_held_us(SpeedTimeTo(in.echo_held));
  if (in.probe != 0 || in.echo != 0) out.mutable_padding()->resize(heartbeat::kProbeBytes);
  out.set_is_only_slow(in.is_only_slow);
}

std::optional<node::Heartbeat> Read(const peer_pb::Heartbeat& in) {
  const auto shard = ReadShard(in);
  if (!shard) return std::nullopt;
  node::Heartbeat out{
      .shard = *shard,
      .heard_ago = std::nullopt,
      .load = {.keys = in.keys(),
               .disk_bytes = in.disk_bytes(),
               .lag = {.entries = in.behind(),
                       .snapshots = in.snapshots(),
                       .bytes = in.behind_bytes()},
               .disk_stalled = in.disk_stalled(),
               .uptime = FromMilliseconds(in.uptime_ms()),
               .version = in.version(),
               .disk_free_bytes = in.disk_free_bytes(),
               .disk_capacity_bytes = in.disk_capacity_bytes(),
               .disk_full = in.disk_full(),
               .largest = {.keys = in.largest_partition_keys(),
                           .partition = PartitionId{in.largest_partition()}},
               .damaged = in.damaged(),
               .wall_clock_ahead = std::chrono::milliseconds(in.wall_clock_ahead_ms())},
      .lag = {.entries = in.you_are_behind(),
              .snapshots = in.you_need_snapshots(),
              .probed = in.you_are_probed(),
              .bytes = in.you_are_behind_bytes()},
      .sent = in.sent(),
      .seen = in.seen(),
      .settled = in.settled(),
      .draining = in.draining(),
      .unfit = in.unfit(),
      .weakened = {.partitions = in.weakened_partitions(),
                   .system_group = in.weakened_system_group(),
                   .stalled = in.stalled_partitions()}};
  out.load.catch_up_bytes_per_second = in.catch_up_bytes_per_second();
  if (in.has_heard_ms_ago()) out.heard_ago = FromMilliseconds(in.heard_ms_ago());
  if (in.has_seen_ms_ago()) out.seen_ago = FromMilliseconds(in.seen_ms_ago());
  if (in.has_takes_up_to()) out.takes_up_to = in.takes_up_to();
  for (const uint32_t node : in.hears()) out.hears.push_back(NodeId{node});
  out.grant = FromMilliseconds(in.grant_ms());
  for (const uint32_t node : in.missed()) out.missed.push_back(NodeId{node});
  out.watched = in.watched();
  out.load.standby_revision = in.standby_revision();
  out.load.locks = ReadLocks(in.locks());
  out.load.configured = {.rules_digest = in.rules_digest(),
                         .users_digest = in.users_digest(),
                         .reload_failed = in.reload_failed(),
                         .shutdown_scheduled = in.shutdown_scheduled(),
                         .ignores_file_access = in.ignores_file_access(),
                         .access_revision = in.access_revision(),
                         .memory_needed_bytes = in.memory_needed_bytes(),
                         .memory_limit_bytes = in.memory_limit_bytes(),
                         .held_feature_level = in.held_feature_level(),
                         .started_by = in.started_by()};
  out.load.stall_cause = in.stall_cause();
  for (const auto& each : in.incidents()) out.load.incidents.push_back(Incident::FromMessage(each));
  out.load.damage = ReadDamage(in);
  out.load.sentinel = {.address = in.sentinel_address(),
                       .epoch = in.sentinel_epoch(),
                       .sentinel_only_address = in.sentinel_only_address(),
                       .master = in.sentinel_master()};
  out.disk_delay = FromMilliseconds(in.disk_delay_ms());
  out.data_delay = FromMilliseconds(in.data_delay_ms());
  if (in.has_owned()) out.owned = Read(in.owned());
  if (in.has_slowness()) out.load.slowness = Slowness::FromMessage(in.slowness());
  if (in.has_speed()) out.speed = Read(in.speed());
  out.clock = in.clock_ms();
  for (const auto& clock : in.silent_clocks()) {
    out.silent_clocks.emplace_back(NodeId{clock.node()}, clock.ms());
  }
  return out;
}

void Write(const node::Heartbeat& in, peer_pb::Heartbeat& out) {
  if (in.heard_ago) out.set_heard_ms_ago(ToMilliseconds(*in.heard_ago));
  out.set_keys(in.load.keys);
  out.set_largest_partition(in.load.largest.partition.value);
  out.set_largest_partition_keys(in.load.largest.keys);
  out.set_disk_bytes(in.load.disk_bytes);
  out.set_behind(in.load.lag.entries);
  out.set_snapshots(in.load.lag.snapshots);
  out.set_you_are_behind(in.lag.entries);
  out.set_you_need_snapshots(in.lag.snapshots);
  out.set_you_are_probed(in.lag.probed);
  out.set_behind_bytes(in.load.lag.bytes);
  out.set_you_are_behind_bytes(in.lag.bytes);
  out.set_catch_up_bytes_per_second(in.load.catch_up_bytes_per_second);
  out.set_damaged(in.load.damaged);
  out.set_wall_clock_ahead_ms(in.load.wall_clock_ahead.count());
  out.set_sent(in.sent);
  out.set_seen(in.seen);
  out.set_settled(in.settled);
  if (in.seen_ago) out.set_seen_ms_ago(ToMilliseconds(*in.seen_ago));
  out.set_uptime_ms(ToMilliseconds(in.load.uptime));
  out.set_version(in.load.version);
  out.set_disk_free_bytes(in.load.disk_free_bytes);
  out.set_disk_capacity_bytes(in.load.disk_capacity_bytes);
  out.set_disk_full(in.load.disk_full);
  out.set_disk_stalled(in.load.disk_stalled);
  if (!in.load.stall_cause.empty()) out.set_stall_cause(in.load.stall_cause);
  if (!in.load.configured.started_by.empty()) out.set_started_by(in.load.configured.started_by);
  for (const Incident& each : in.load.incidents) each.ToMessage(*out.add_incidents());
  out.set_draining(in.draining);
  out.set_unfit(in.unfit);
  out.set_weakened_partitions(in.weakened.partitions);
  out.set_weakened_system_group(in.weakened.system_group);
  out.set_stalled_partitions(in.weakened.stalled);
  if (in.takes_up_to) out.set_takes_up_to(*in.takes_up_to);
  out.set_shard(in.shard.index);
  if (in.shard.count > 1) out.set_shards(in.shard.count);
  for (const NodeId node : in.hears) out.add_hears(node.value);
  out.set_grant_ms(ToMilliseconds(in.grant));
  for (const NodeId node : in.missed) out.add_missed(node.value);
  out.set_watched(in.watched);
  if (in.load.locks != node::LockLoad()) WriteLocks(in.load.locks, *out.mutable_locks());
  out.set_rules_digest(in.load.configured.rules_digest);
  out.set_users_digest(in.load.configured.users_digest);
  out.set_reload_failed(in.load.configured.reload_failed);
  out.set_shutdown_scheduled(in.load.configured.shutdown_scheduled);
  out.set_memory_needed_bytes(in.load.configured.memory_needed_bytes);
  out.set_ignores_file_access(in.load.configured.ignores_file_access);
  out.set_standby_revision(in.load.standby_revision);
  out.set_access_revision(in.load.configured.access_revision);
  out.set_held_feature_level(in.load.configured.held_feature_level);
  out.set_memory_limit_bytes(in.load.configured.memory_limit_bytes);
  WriteDamage(in.load.damage, out);
  if (const node::SentinelReport& sentinel = in.load.sentinel;
      !sentinel.address.empty() || !sentinel.master.empty()) {
    out.set_sentinel_address(sentinel.address);
    out.set_sentinel_only_address(sentinel.sentinel_only_address);
    out.set_sentinel_master(sentinel.master);
  }
  out.set_sentinel_epoch(in.load.sentinel.epoch);
  out.set_disk_delay_ms(ToMilliseconds(in.disk_delay));
  out.set_data_delay_ms(ToMilliseconds(in.data_delay));
  if (in.owned) Write(*in.owned, *out.mutable_owned());
  if (in.load.slowness) in.load.slowness->ToMessage(*out.mutable_slowness());
  if (in.speed) Write(*in.speed, *out.mutable_speed());
  out.set_clock_ms(in.clock);
  for (const auto& [member, time] : in.silent_clocks) {
    auto& clock = *out.add_silent_clocks();
    clock.set_node(member.value);
    clock.set_ms(time);
  }
}

node::SnapshotAck Read(const peer_pb::SnapshotAck& in) {
  return {.stream = in.stream(), .sequence = in.sequence(), .ok = in.ok()};
}

void Write(const node::SnapshotAck& in, peer_pb::SnapshotAck& out) {
  out.set_stream(in.stream);
  out.set_sequence(in.sequence);
  out.set_ok(in.ok);
  out.set_resumable(true);
}

node::SnapshotChunk Read(peer_pb::SnapshotChunk& in) {
  return {.group = GroupId{in.group()},
          .from = ReplicaId{in.from()},
          .to = ReplicaId{in.to()},
          .stream = in.stream(),
          .sequence = in.sequence(),
          .bytes = std::move(*in.mutable_bytes())};
}

void Write(node::SnapshotChunk in, peer_pb::SnapshotChunk& out) {
  out.set_group(in.group.value);
  out.set_from(in.from.value);
  out.set_to(in.to.value);
  out.set_stream(in.stream);
  out.set_sequence(in.sequence);
  out.set_bytes(std::move(in.bytes));
}

// Reads how many log batches the sender has synced. The message may also report that this node has
// lost writes that it had synced.
void Read(const peer_pb::LogReach& in, node::Frame& out) {
  if (in.has_synced()) out.log = {.synced = in.synced(), .at_opening = in.at_opening()};
  if (!in.has_forgotten()) return;
  const peer_pb::LogReach::Forgotten& forgotten = in.forgotten();
  out.membership.forgotten = {
      .incarnation = Read(forgotten.boot()), .held = forgotten.held(), .heard = forgotten.heard()};
}

void Write(const node::Frame& in, peer_pb::LogReach& out) {
  if (in.log) {
    out.set_synced(in.log->synced);
    out.set_at_opening(in.log->at_opening);
  }
  if (!in.membership.forgotten) return;
  peer_pb::LogReach::Forgotten& forgotten = *out.mutable_forgotten();
  Write(in.membership.forgotten->incarnation, *forgotten.mutable_boot());
  forgotten.set_held(in.membership.forgotten->held);
  forgotten.set_heard(in.membership.forgotten->heard);
}

bool ReadFrame(peer_pb::Frame& in, node::Frame& out) {
  if (!Read(in.envelope(), out.envelope)) return false;
  if (in.has_heartbeat()) {
    out.heartbeat = Read(in.heartbeat());
    if (!out.heartbeat) return false;
  }
  if (!ReadRaft(in, out.raft)) return false;
  out.reply_now = in.reply_now();
  out.forwards.reserve(in.forwards_size());
  for (peer_pb::Forward& forward : *in.mutable_forwards()) {
    auto read = rpc::Read(forward);
    if (!read) return false;
    out.forwards.push_back(*std::move(read));
  }
  out.replies.reserve(in.replies_size());
  for (peer_pb::ForwardReply& reply : *in.mutable_replies()) {
    auto read = rpc::Read(reply);
    if (!read) return false;
    out.replies.push_back(*std::move(read));
  }
  for (const peer_pb::SnapshotAck& ack : in.chunk_acks()) out.chunk_acks.push_back(Read(ack));
  for (peer_pb::SnapshotChunk& chunk : *in.mutable_chunks()) out.chunks.push_back(Read(chunk));
  if (in.has_membership()) {
    auto membership = rpc::Read(in.membership());
    if (!membership) return false;
    out.membership = *std::move(membership);
  }
  out.cuts.assign(in.cuts().begin(), in.cuts().end());
  out.released_snapshots.assign(in.released_snapshots().begin(), in.released_snapshots().end());
  for (const peer_pb::RollCall& message : in.roll_calls()) {
    auto read = Read(message);
    if (!read) return false;
    out.roll_calls.push_back(*std::move(read));
  }
  for (const peer_pb::ScanBatch& batch : in.scan_batches()) {
    if (!Read(batch, out.scan_batches.emplace_back())) return false;
  }
  if (in.has_log()) Read(in.log(), out);
  return true;
}

}  // namespace

bool ReadUuid(const std::string& bytes, Uuid& out) {
  if (bytes.empty()) return true;
  const auto uuid = Uuid::FromBytes(bytes);
  if (!uuid) return false;
  out = *uuid;
  return true;
}

std::string WriteUuid(const Uuid& uuid) {
  return uuid.is_nil() ? std::string() : uuid.ToBytes();
}

bool Read(const peer_pb::NodeCard& in, topology::NodeCard& out) {
  out.name = in.name();
  out.address = in.address();
  out.peer_address = in.peer_address();
  out.zone = in.zone();
  out.feature_level = in.feature_level();
  return ReadUuid(in.uuid(), out.uuid) && !out.uuid.is_nil() && !out.name.empty();
}

void Write(const topology::NodeCard& in, peer_pb::NodeCard& out) {
  out.set_name(in.name);
  out.set_uuid(WriteUuid(in.uuid));
  out.set_address(in.address);
  out.set_peer_address(in.peer_address);
  out.set_zone(in.zone);
  out.set_feature_level(in.feature_level);
}

std::optional<topology::HelloRequest> FromProto(const peer_pb::HelloRequest& in) {
  topology::HelloRequest out;
  if (!Read(in.envelope(), out.envelope) || !Read(in.from(), out.from)) return std::nullopt;
  out.to_name = in.to_name();
  out.terms = Read(in.terms());
  out.found = in.found();
  out.topology = in.topology();
  out.join = in.join();
  out.is_large = !in.padding().empty();
  if (out.found && (out.join || out.envelope.cluster_id.is_nil())) return std::nullopt;
  return out;
}

peer_pb::HelloRequest ToProto(const topology::HelloRequest& request) {
  peer_pb::HelloRequest out;
  Write(request.envelope, *out.mutable_envelope());
  Write(request.from, *out.mutable_from());
  out.set_to_name(request.to_name);
  out.mutable_terms()->set_name(request.terms.name);
  out.mutable_terms()->set_partitions(request.terms.partitions);
  out.mutable_terms()->set_replication(request.terms.replication);
  out.mutable_terms()->set_first_index(request.terms.first_index);
  for (const auto& name : request.terms.node_names) out.mutable_terms()->add_node_names(name);
  out.set_found(request.found);
  out.set_topology(request.topology);
  out.set_join(request.join);
  if (request.is_large) out.mutable_padding()->resize(kHelloPaddingBytes);
  return out;
}

std::optional<topology::HelloResponse> FromProto(const peer_pb::HelloResponse& in) {
  topology::HelloResponse out;
  if (!Read(in.envelope(), out.envelope) || !Read(in.from(), out.from)) return std::nullopt;
  if (!ReadUuid(in.bound_cluster_id(), out.bound.cluster_id)) return std::nullopt;
  if (!ReadUuid(in.bound_founder(), out.bound.founder)) return std::nullopt;
  out.topology = in.topology();
  out.is_large = !in.padding().empty();
  if (in.has_refused()) out.refused = FromProto(in.refused());
  return out;
}

peer_pb::HelloResponse ToProto(const topology::HelloResponse& response) {
  peer_pb::HelloResponse out;
  Write(response.envelope, *out.mutable_envelope());
  Write(response.from, *out.mutable_from());
  out.set_bound_cluster_id(WriteUuid(response.bound.cluster_id));
  out.set_bound_founder(WriteUuid(response.bound.founder));
  out.set_topology(response.topology);
  if (response.is_large) out.mutable_padding()->resize(kHelloPaddingBytes);
  if (response.refused) *out.mutable_refused() = ToProto(*response.refused);
  return out;
}

std::optional<node::Frame> Take(peer_pb::Frame& in) {
  std::optional<node::Frame> out(std::in_place);  // A frame is large, so it is not moved.
  if (!ReadFrame(in, *out)) out.reset();
  return out;
}

void Write(node::Frame&& frame, peer_pb::Frame& out) {
  Write(frame.envelope, *out.mutable_envelope());
  if (frame.log || frame.membership.forgotten) Write(frame, *out.mutable_log());
  if (frame.heartbeat) Write(*frame.heartbeat, *out.mutable_heartbeat());
  WriteRaft(frame.raft, out);
  out.set_reads_packed_appends(true);
  out.set_reply_now(frame.reply_now);
  for (node::Forward& forward : frame.forwards) Write(std::move(forward), *out.add_forwards());
  for (node::ForwardReply& reply : frame.replies) Write(std::move(reply), *out.add_replies());
  for (const node::SnapshotAck& ack : frame.chunk_acks) Write(ack, *out.add_chunk_acks());
  for (node::SnapshotChunk& chunk : frame.chunks) Write(std::move(chunk), *out.add_chunks());
  for (const uint64_t cut : frame.cuts) out.add_cuts(cut);
  for (const uint64_t id : frame.released_snapshots) out.add_released_snapshots(id);
  for (const node::RollCall& message : frame.roll_calls) Write(message, *out.add_roll_calls());
  for (node::ScanBatch& one : frame.scan_batches) Write(std::move(one), *out.add_scan_batches());
  if (!frame.membership.empty()) Write(frame.membership, *out.mutable_membership());
}

}  // namespace kvd::rpc
