// The requests and responses of clients, as protocol buffers.

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "common/check.h"
#include "common/standby_message.h"
#include "server/partition/append.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/codec/convert_frame.h"
#include "server/rpc/codec/convert_repair.h"
#include "server/rpc/codec/convert_transaction.h"
#include "server/rpc/codec/convert_write.h"

namespace kvd::rpc {
namespace {

using node::KeyWrite;

constexpr pb::NodeState StateToProto(node::NodeState state) {
  return static_cast<pb::NodeState>(static_cast<int>(state) + pb::NODE_STATE_UP);
}
static_assert(StateToProto(node::NodeState::kDraining) == pb::NodeState_MAX);

// Rounds up, because a client must never be told that a value is fresher than it is.
uint64_t MillisecondsUp(Duration duration) {
  return static_cast<uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

template <typename Response>
void SetServed(node::Answer& answer, Response& out) {
  out.mutable_served()->set_partition(answer.partition.value);
  out.mutable_served()->set_owner(std::move(answer.owner));
  out.mutable_served()->set_hops(answer.hops);
}

template <typename Request>
std::optional<Version> IfVersion(const Request& in) {
  if (!in.has_if_version()) return std::nullopt;
  return in.if_version();
}

KeyWrite PlainWrite(KeyWrite::Action action, std::string& key, std::optional<Version> if_version) {
  return {.key = std::move(key), .action = action, .if_version = if_version, .is_plain = true};
}

template <typename Request>
Asked CommandOf(const Request& in, partition::Mutation mutation) {
  node::Command command{.mutation = std::move(mutation)};
  if (!in.has_request_id()) return command;
  const pb::RequestId& id = in.request_id();
  command.id = {.client = id.client(),
                .sequence = id.sequence(),
                .done_below = id.done_below(),
                .base = id.base()};
  return command;
}

template <typename Request>
void SetCondition(const std::optional<Version>& if_version, Request& out) {
  if (if_version) out.set_if_version(*if_version);
}

void WriteBatchItem(KeyWrite& write, pb::BatchItem& out) {
  out.set_key(std::move(write.key));
  if (!write.is_plain) return WriteKeyWrite(write, *out.mutable_write());
  SetCondition(write.if_version, out);
  if (write.action == KeyWrite::Action::kPut) {
    out.mutable_put()->set_value(std::move(write.value));
  } else {
    out.mutable_delete_();
  }
}

template <typename Request>
Request& WithId(const node::Command& command, Request* out) {
  if (!command.id) return *out;
  out->mutable_request_id()->set_client(command.id->client);
  out->mutable_request_id()->set_sequence(command.id->sequence);
  out->mutable_request_id()->set_done_below(command.id->done_below);
  out->mutable_request_id()->set_base(command.id->base);
  return *out;
}

// Fills the fields that the responses to all writes but Increment have.
template <typename Response>
void SetWriteResult(node::Answer& answer, Response& out) {
  if (const auto* written = std::get_if<node::Written>(&answer.result)) {
    out.set_written(true);
    out.set_version(written->version);
  } else if (const auto* mismatch = std::get_if<node::Mismatch>(&answer.result)) {
    out.set_actual_version(mismatch->actual);
  }
  SetServed(answer, out);
}

}  // namespace

Asked FromProto(pb::GetRequest& in) {
  if (in.consistency() < pb::CONSISTENCY_UNSPECIFIED || in.consistency() > pb::CONSISTENCY_STALE) {
    return UnknownToNode("consistency", "consistency is of a later version than this node");
  }
  return node::Get{.key = std::move(*in.mutable_key()),
                   .omit_value = in.omit_value(),
                   .stale = in.consistency() == pb::CONSISTENCY_STALE,
                   .accepts_parts = in.accepts_parts()};
}

Asked FromProto(pb::PutRequest& in) {
  KeyWrite write = PlainWrite(KeyWrite::Action::kPut, *in.mutable_key(), IfVersion(in));
  write.value.swap(*in.mutable_value());
  return CommandOf(in, std::move(write));
}

Asked FromProto(pb::DeleteRequest& in) {
  return CommandOf(in, PlainWrite(KeyWrite::Action::kDelete, *in.mutable_key(), IfVersion(in)));
}

Asked FromProto(pb::IncrementRequest& in) {
  KeyWrite write = PlainWrite(KeyWrite::Action::kIncrement, *in.mutable_key(), std::nullopt);
  write.by = in.has_by() ? in.by() : 1;
  return CommandOf(in, std::move(write));
}

Asked FromProto(pb::WriteRequest& in) {
  partition::KeyWrite write{.key = std::move(*in.mutable_key())};
  if (auto refusal = ReadKeyWrite(*in.mutable_write(), write)) {
    return *std::move(refusal);
  }
  return CommandOf(in, std::move(write));
}

Asked FromProto(pb::BatchRequest& in) {
  partition::Mutation batch;
  for (pb::BatchItem& item : *in.mutable_items()) {
    const size_t number = batch.writes.size();
    if (item.action_case() == pb::BatchItem::ACTION_NOT_SET) {
      return UnknownToNode(
          "items", fmt::format("item {} of the batch has no action this node knows", number));
    }
    if (item.has_range()) {
      return BadRequest("items", fmt::format("item {} checks a range, which only a transaction "
                                             "can, behind all its keys; move it there",
                                             number));
    }
    const auto action = item.has_delete_() ? KeyWrite::Action::kDelete : KeyWrite::Action::kPut;
    KeyWrite& write =
        batch.writes.emplace_back(PlainWrite(action, *item.mutable_key(), IfVersion(item)));
    if (item.has_put()) write.value.swap(*item.mutable_put()->mutable_value());
    if (!item.has_write()) continue;
    write.is_plain = false;
    auto refusal = item.has_if_version()
                       ? BadRequest("if_version", "if_version belongs inside of write")
                       : ReadKeyWrite(*item.mutable_write(), write);
    if (!refusal) continue;
    refusal->message.insert(0, fmt::format("item {} of the batch: ", number));
    return *std::move(refusal);
  }
  return CommandOf(in, std::move(batch));
}

Asked FromProto(pb::PipelineRequest::Operation& in) {
  switch (in.request_case()) {
    case pb::PipelineRequest::Operation::kGet:
      return FromProto(*in.mutable_get());
    case pb::PipelineRequest::Operation::kScan:
      return FromProto(*in.mutable_scan());
    case pb::PipelineRequest::Operation::kPut:
      return FromProto(*in.mutable_put());
    case pb::PipelineRequest::Operation::kDelete:
      return FromProto(*in.mutable_delete_());
    case pb::PipelineRequest::Operation::kIncrement:
      return FromProto(*in.mutable_increment());
    case pb::PipelineRequest::Operation::kBatch:
      return FromProto(*in.mutable_batch());
    case pb::PipelineRequest::Operation::kWrite:
      return FromProto(*in.mutable_write());
    case pb::PipelineRequest::Operation::kTransact:
      return FromProto(*in.mutable_transact());
    case pb::PipelineRequest::Operation::kRead:
      return FromProto(*in.mutable_read());
    case pb::PipelineRequest::Operation::kReadEvents:
      return FromProto(*in.mutable_read_events());
    case pb::PipelineRequest::Operation::kTrimEvents:
      return FromProto(*in.mutable_trim_events());
    case pb::PipelineRequest::Operation::REQUEST_NOT_SET:
      break;
  }
  return UnknownToNode("request", "the operation has no request that this node knows");
}

void Write(node::Get in, pb::PipelineRequest::Operation& out) {
  pb::GetRequest& request = *out.mutable_get();
  request.set_key(std::move(in.key));
  request.set_omit_value(in.omit_value);
  if (in.stale) request.set_consistency(pb::CONSISTENCY_STALE);
}

void WriteItems(partition::Mutation& items,
                google::protobuf::RepeatedPtrField<pb::BatchItem>& out) {
  for (KeyWrite& write : items.writes) WriteBatchItem(write, *out.Add());
}

void Write(node::Command in, pb::PipelineRequest::Operation& out) {
  if (in.is_transaction || in.reservation.stamp != 0) {
    out.mutable_transact()->set_reservation(ReservationToken(in.reservation));
    return WriteItems(in.mutation, *WithId(in, out.mutable_transact()).mutable_items());
  }
  if (in.mutation.is_batch)
    return WriteItems(in.mutation, *WithId(in, out.mutable_batch()).mutable_items());
  KeyWrite& write = in.mutation.writes.front();
  const auto with_key = [&](auto* request) -> auto& {
    request->set_key(std::move(write.key));
    return WithId(in, request);
  };
  if (!write.is_plain) {
    WriteKeyWrite(write, *with_key(out.mutable_write()).mutable_write());
  } else if (write.action == KeyWrite::Action::kIncrement) {
    with_key(out.mutable_increment()).set_by(write.by);
  } else if (write.action == KeyWrite::Action::kDelete) {
    SetCondition(write.if_version, with_key(out.mutable_delete_()));
  } else {
    SetCondition(write.if_version, with_key(out.mutable_put()));
    out.mutable_put()->set_value(std::move(write.value));
  }
}

void ToProto(node::Answer answer, pb::GetResponse& out) {
  if (auto* found = std::get_if<node::Found>(&answer.result)) {
    out.set_found(true);
    out.set_value(std::move(found->value));
    out.set_version(found->version);
    out.set_has_parts(found->has_parts);
    if (found->expires_at != 0) {
      out.set_expires_at_ms(found->expires_at);
      out.set_expires_in_ms(found->expires_in_ms);
    }
  }
  if (answer.stale_by) out.set_staleness_ms(MillisecondsUp(*answer.stale_by));
  SetServed(answer, out);
}

void ToProto(node::Answer answer, pb::PutResponse& out) {
  SetWriteResult(answer, out);
  KVD_CHECK(out.written() || out.has_actual_version(),
            "a put is written, refused, or its condition failed");
}

void ToProto(node::Answer answer, pb::DeleteResponse& out) {
  SetWriteResult(answer, out);
  out.set_found(out.written() || out.actual_version() != 0);
}

void ToProto(node::Answer answer, pb::IncrementResponse& out) {
  const auto* written = std::get_if<node::Written>(&answer.result);
  KVD_CHECK(written != nullptr && written->number, "an increment is done or refused");
  out.set_value(*written->number);
  out.set_version(written->version);
  SetServed(answer, out);
}

void ToProto(node::Answer answer, pb::WriteResponse& out) {
  SetWriteResult(answer, out);
  const auto* written = std::get_if<node::Written>(&answer.result);
  if (written == nullptr) return;
  if (written->number) out.set_sum(*written->number);
  for (const uint64_t position : partition::DecodePositions(written->bytes))
    out.set_position(position);
}

void ToProto(node::Answer answer, pb::BatchResponse& out) {
  SetWriteResult(answer, out);
  auto* mismatch = std::get_if<node::Mismatch>(&answer.result);
  if (mismatch != nullptr) out.set_failed_key(std::move(mismatch->key));
  if (const auto* written = std::get_if<node::Written>(&answer.result)) {
    for (const uint64_t position : partition::DecodePositions(written->bytes))
      out.add_positions(position);
  }
}

void ToProto(node::Answer answer, pb::PipelineRequest::Operation::RequestCase asked,
             pb::PipelineResponse::Answer& out) {
  if (const auto* refusal = std::get_if<Refusal>(&answer.result)) {
    *out.mutable_refusal() = ToProto(*refusal);
    return;
  }
  switch (asked) {
    case pb::PipelineRequest::Operation::kGet:
      return ToProto(std::move(answer), *out.mutable_get());
    case pb::PipelineRequest::Operation::kScan:
      return ToProto(std::move(answer), *out.mutable_scan());
    case pb::PipelineRequest::Operation::kPut:
      return ToProto(std::move(answer), *out.mutable_put());
    case pb::PipelineRequest::Operation::kDelete:
      return ToProto(std::move(answer), *out.mutable_delete_());
    case pb::PipelineRequest::Operation::kIncrement:
      return ToProto(std::move(answer), *out.mutable_increment());
    case pb::PipelineRequest::Operation::kBatch:
      return ToProto(std::move(answer), *out.mutable_batch());
    case pb::PipelineRequest::Operation::kWrite:
      return ToProto(std::move(answer), *out.mutable_write());
    case pb::PipelineRequest::Operation::kTransact:
      return ToProto(std::move(answer), *out.mutable_transact());
    case pb::PipelineRequest::Operation::kRead:
      return ToProto(std::move(answer), *out.mutable_read());
    case pb::PipelineRequest::Operation::kReadEvents:
      return ToProto(std::move(answer), *out.mutable_read_events());
    case pb::PipelineRequest::Operation::kTrimEvents:
      return ToProto(std::move(answer), *out.mutable_trim_events());
    case pb::PipelineRequest::Operation::REQUEST_NOT_SET:
      break;
  }
  KVD_UNREACHABLE("what has no request is refused before it reaches the node");
}

void ToProto(const node::ClusterView& view, pb::GetStatusResponse& out) {
  out.set_cluster(view.cluster);
  if (!view.cluster_id.is_nil()) out.set_cluster_id(view.cluster_id.ToBytes());
  out.set_epoch(view.epoch.value);
  out.set_partitions(view.partitions);
  out.set_replication(view.replication);
  out.set_replication_wished(view.desired_replication);
  out.set_answered_by(view.self.name);
  out.set_waiting_for(view.waiting_for);
  out.set_leaderless(view.leaderless + view.leaderless_elsewhere);
  out.set_awaits_admission(view.awaits_admission);
  out.set_halted(view.halted);
  out.set_settling(view.settling);
  out.set_first_index(view.first_index);
  out.set_clock_ms(view.clock);
  out.set_max_key_bytes(view.max_key_bytes);
  out.set_max_value_bytes(view.max_value_bytes);
  out.set_allows_parts(view.allows_parts);
  out.set_checks_paths(true);
  out.set_preferred_node(view.preference.node);
  out.set_preferred_zone(view.preference.zone);
  for (const Standby& standby : view.standbys) StandbyToMessage(standby, *out.add_standbys());
  out.set_weakened_partitions(view.weakened.partitions);
  out.set_weakened_system_group(view.weakened.system_group);
  out.set_stalled_partitions(view.weakened.stalled);
  for (const auto& [first, second] : view.cut_links) {
    pb::CutLink& cut = *out.add_cut_links();
    cut.set_first(first);
    cut.set_second(second);
  }
  for (const node::NodeView& node : view.nodes) {
    pb::NodeStatus& status = *out.add_nodes();
    status.set_name(node.card.name);
    if (!node.card.uuid.is_nil()) status.set_uuid(node.card.uuid.ToBytes());
    status.set_address(node.card.address);
    status.set_peer_address(node.card.peer_address);
    status.set_zone(node.card.zone);
    status.set_state(StateToProto(node.state));
    status.set_silent_ms(ToMilliseconds(node.silent));
    status.set_silent_reason(node.silent_reason);
    status.set_owned(node.owned);
    status.set_replicas(node.replicas);
    if (node.clock_ahead) status.set_clock_ahead_ms(node.clock_ahead->count());
    status.set_maintenance_left_ms(static_cast<uint64_t>(node.maintenance_left.count()));
    status.set_feature_level(node.card.feature_level);
    if (node.large_ago) status.set_large_ms_ago(ToMilliseconds(*node.large_ago));
    if (!node.load) continue;
    status.set_behind(node.load->lag.entries);
    status.mutable_load()->set_keys(node.load->keys);
    status.mutable_load()->set_disk_bytes(node.load->disk_bytes);
    status.mutable_load()->set_uptime_ms(ToMilliseconds(node.load->uptime));
    status.mutable_load()->set_version(node.load->version);
    status.mutable_load()->set_disk_free_bytes(node.load->disk_free_bytes);
    status.mutable_load()->set_disk_capacity_bytes(node.load->disk_capacity_bytes);
    status.mutable_load()->set_disk_full(node.load->disk_full);
    status.mutable_load()->set_disk_stalled(node.load->disk_stalled);
    status.mutable_load()->set_stall_cause(node.load->stall_cause);
    status.mutable_load()->set_started_by(node.load->configured.started_by);
    status.mutable_load()->set_largest_partition(node.load->largest.partition.value);
    status.mutable_load()->set_largest_partition_keys(node.load->largest.keys);
    status.mutable_load()->set_awaited_snapshots(node.load->lag.snapshots);
    if (node.load->lag.snapshots > 0 || node.load->lag.bytes > node::kInFlightBytes) {
      status.mutable_load()->set_catch_up_bytes(node.load->lag.bytes);
      status.mutable_load()->set_catch_up_bytes_per_second(node.load->catch_up_bytes_per_second);
    }
    status.mutable_load()->set_damaged(node.load->damaged);
    status.mutable_load()->set_standby_revision(node.load->standby_revision);
    status.mutable_load()->set_wall_clock_ahead_ms(node.load->wall_clock_ahead.count());
    status.mutable_load()->set_rules_variant(node.rules_variant);
    status.mutable_load()->set_users_variant(node.users_variant);
    status.mutable_load()->set_reload_failed(node.load->configured.reload_failed);
    status.mutable_load()->set_shutdown_scheduled(node.load->configured.shutdown_scheduled);
    status.mutable_load()->set_held_feature_level(node.load->configured.held_feature_level);
    status.mutable_load()->set_memory_needed_bytes(node.load->configured.memory_needed_bytes);
    status.mutable_load()->set_memory_limit_bytes(node.load->configured.memory_limit_bytes);
    status.mutable_load()->set_access_revision(node.load->configured.access_revision);
    status.mutable_load()->set_ignores_file_access(node.load->configured.ignores_file_access);
    for (const Incident& each : node.load->incidents) {
      each.ToMessage(*status.mutable_load()->add_incidents());
    }
    if (const auto& why = node.load->slowness) {
      why->ToMessage(*status.mutable_load()->mutable_slowness());
    }
    WriteDamage(node.load->damage, *status.mutable_load());
    if (node.load->locks != node::LockLoad())
      WriteLocks(node.load->locks, *status.mutable_load()->mutable_locks());
  }
}

void ToProto(const node::RingView& view, pb::GetRingResponse& out) {
  out.set_cluster(view.cluster.cluster);
  out.set_cluster_id(view.cluster.cluster_id.ToBytes());
  out.set_epoch(view.cluster.epoch.value);
  out.set_replication(view.cluster.replication);
  out.set_key_tags(view.key_tags);
  out.set_base(view.cluster.base);
  out.set_preferred_node(view.cluster.preference.node);
  out.set_preferred_zone(view.cluster.preference.zone);
  for (const node::NodeView& node : view.cluster.nodes) {
    pb::RingNode& member = *out.add_nodes();
    member.set_name(node.card.name);
    member.set_uuid(node.card.uuid.ToBytes());
    member.set_address(node.card.address);
    member.set_zone(node.card.zone);
    member.set_state(StateToProto(node.state));
    member.set_silent_ms(ToMilliseconds(node.silent));
  }
  for (const node::PartitionView& partition : view.partitions) {
    pb::RingPartition& entry = *out.add_partitions();
    for (const uint32_t replica : partition.replicas) entry.add_replicas(replica);
    entry.set_owner(partition.owner);
    entry.set_term(partition.term);
    entry.set_base(partition.base);
    entry.set_leaderless(partition.leaderless);
  }
}

}  // namespace kvd::rpc
