// What clients ask and are answered, as protocol buffers.

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "common/check.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/codec/convert_frame.h"
#include "server/rpc/codec/convert_write.h"

namespace kvd::rpc {
namespace {

pb::NodeState StateToProto(node::NodeState state) {
  switch (state) {
    case node::NodeState::kUp:
      return pb::NODE_STATE_UP;
    case node::NodeState::kSuspect:
      return pb::NODE_STATE_SUSPECT;
    case node::NodeState::kDown:
      return pb::NODE_STATE_DOWN;
    case node::NodeState::kJoining:
      return pb::NODE_STATE_JOINING;
    case node::NodeState::kDraining:
      return pb::NODE_STATE_DRAINING;
  }
  return pb::NODE_STATE_UNSPECIFIED;
}

// A bound may be too high, never too low.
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

// The write with the request's id, if that is one.
template <typename Request>
Asked CommandOf(const Request& in, partition::Mutation mutation) {
  node::Command command{.mutation = std::move(mutation)};
  if (!in.has_request_id()) return command;
  const pb::RequestId& id = in.request_id();
  if (id.sequence() == 0) {
    return BadRequest("request_id", "request_id has no sequence; sequences count from 1");
  }
  if (id.done_below() > id.sequence()) {
    return BadRequest("request_id",
                      "request_id calls itself finished: done_below is above its sequence");
  }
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

// One overload per write, which returns the request that it wrote.
struct WriteMutation {
  pb::PipelineRequest::Operation& out;

  pb::PutRequest& operator()(partition::Put& put) const {
    pb::PutRequest& request = *out.mutable_put();
    request.set_key(std::move(put.key));
    request.set_value(std::move(put.value));
    SetCondition(put.if_version, request);
    return request;
  }
  pb::DeleteRequest& operator()(partition::Delete& del) const {
    pb::DeleteRequest& request = *out.mutable_delete_();
    request.set_key(std::move(del.key));
    SetCondition(del.if_version, request);
    return request;
  }
  pb::IncrementRequest& operator()(partition::Increment& increment) const {
    pb::IncrementRequest& request = *out.mutable_increment();
    request.set_key(std::move(increment.key));
    request.set_by(increment.by);
    return request;
  }
  pb::WriteRequest& operator()(partition::KeyWrite& write) const {
    pb::WriteRequest& request = *out.mutable_write();
    request.set_key(std::move(write.key));
    WriteKeyWrite(write, *request.mutable_write());
    return request;
  }
  pb::BatchRequest& operator()(partition::Batch& batch) const {
    pb::BatchRequest& request = *out.mutable_batch();
    for (partition::Batch::Item& item : batch.items) {
      pb::BatchItem& written = *request.add_items();
      std::visit([&](auto& one) { written.set_key(std::move(one.key)); }, item);
      if (auto* put = std::get_if<partition::Put>(&item)) {
        written.mutable_put()->set_value(std::move(put->value));
        SetCondition(put->if_version, written);
      } else if (const auto* del = std::get_if<partition::Delete>(&item)) {
        written.mutable_delete_();
        SetCondition(del->if_version, written);
      } else {
        WriteKeyWrite(std::get<partition::KeyWrite>(item), *written.mutable_write());
      }
    }
    return request;
  }
};

}  // namespace

Asked FromProto(pb::GetRequest& in) {
  if (in.consistency() < pb::CONSISTENCY_UNSPECIFIED || in.consistency() > pb::CONSISTENCY_STALE) {
    return BadRequest("consistency", "consistency is of a later version than this node");
  }
  return node::Get{.key = std::move(*in.mutable_key()),
                   .omit_value = in.omit_value(),
                   .stale = in.consistency() == pb::CONSISTENCY_STALE};
}

Asked FromProto(pb::PutRequest& in) {
  return CommandOf(in, partition::Put{.key = std::move(*in.mutable_key()),
                                      .value = std::move(*in.mutable_value()),
                                      .if_version = IfVersion(in)});
}

Asked FromProto(pb::DeleteRequest& in) {
  return CommandOf(
      in, partition::Delete{.key = std::move(*in.mutable_key()), .if_version = IfVersion(in)});
}

Asked FromProto(pb::IncrementRequest& in) {
  return CommandOf(in, partition::Increment{.key = std::move(*in.mutable_key()),
                                            .by = in.has_by() ? in.by() : 1});
}

Asked FromProto(pb::WriteRequest& in) {
  partition::KeyWrite write{.key = std::move(*in.mutable_key())};
  if (auto refusal = ReadKeyWrite(*in.mutable_write(), /*in_batch=*/false, write)) {
    return *std::move(refusal);
  }
  return CommandOf(in, std::move(write));
}

Asked FromProto(pb::BatchRequest& in) {
  if (in.items_size() == 0) return BadRequest("items", "the batch is empty");
  partition::Batch batch;
  for (pb::BatchItem& item : *in.mutable_items()) {
    if (item.has_put()) {
      batch.items.emplace_back(
          partition::Put{.key = std::move(*item.mutable_key()),
                         .value = std::move(*item.mutable_put()->mutable_value()),
                         .if_version = IfVersion(item)});
    } else if (item.has_delete_()) {
      batch.items.emplace_back(
          partition::Delete{.key = std::move(*item.mutable_key()), .if_version = IfVersion(item)});
    } else if (item.has_write()) {
      partition::KeyWrite write{.key = std::move(*item.mutable_key())};
      auto refusal = item.has_if_version()
                         ? BadRequest("if_version", "if_version belongs inside of write")
                         : ReadKeyWrite(*item.mutable_write(), /*in_batch=*/true, write);
      if (refusal) {
        refusal->message.insert(0, fmt::format("item {} of the batch: ", batch.items.size()));
        return *std::move(refusal);
      }
      batch.items.emplace_back(std::move(write));
    } else {
      return BadRequest("items", fmt::format("item {} of the batch has no action this node knows",
                                             batch.items.size()));
    }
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
    case pb::PipelineRequest::Operation::REQUEST_NOT_SET:
      break;
  }
  return BadRequest("request", "the operation has no request that this node knows");
}

void Write(node::Get in, pb::PipelineRequest::Operation& out) {
  pb::GetRequest& request = *out.mutable_get();
  request.set_key(std::move(in.key));
  request.set_omit_value(in.omit_value);
  if (in.stale) request.set_consistency(pb::CONSISTENCY_STALE);
}

void Write(node::Command in, pb::PipelineRequest::Operation& out) {
  std::visit(
      [&](auto& mutation) {
        auto& request = WriteMutation{out}(mutation);
        if (!in.id) return;
        request.mutable_request_id()->set_client(in.id->client);
        request.mutable_request_id()->set_sequence(in.id->sequence);
        request.mutable_request_id()->set_done_below(in.id->done_below);
        request.mutable_request_id()->set_base(in.id->base);
      },
      in.mutation);
}

void ToProto(node::Answer answer, pb::GetResponse& out) {
  if (auto* found = std::get_if<node::Found>(&answer.result)) {
    out.set_found(true);
    out.set_value(std::move(found->value));
    out.set_version(found->version);
    if (found->expires_at != 0) {
      out.set_expires_at_ms(found->expires_at);
      out.set_expires_in_ms(found->expires_in_ms);
    }
  }
  if (answer.stale_by) out.set_staleness_ms(MillisecondsUp(*answer.stale_by));
  SetServed(answer, out);
}

void ToProto(node::Answer answer, pb::PutResponse& out) {
  if (const auto* mismatch = std::get_if<node::Mismatch>(&answer.result)) {
    out.set_actual_version(mismatch->actual);
  } else {
    const auto* written = std::get_if<node::Written>(&answer.result);
    KVD_CHECK(written != nullptr, "a put is written, refused, or its condition failed");
    out.set_written(true);
    out.set_version(written->version);
  }
  SetServed(answer, out);
}

void ToProto(node::Answer answer, pb::DeleteResponse& out) {
  if (const auto* written = std::get_if<node::Written>(&answer.result)) {
    out.set_found(true);
    out.set_written(true);
    out.set_version(written->version);
  } else if (const auto* mismatch = std::get_if<node::Mismatch>(&answer.result)) {
    out.set_found(mismatch->actual != 0);
    out.set_actual_version(mismatch->actual);
  }
  SetServed(answer, out);
}

void ToProto(node::Answer answer, pb::IncrementResponse& out) {
  const auto* incremented = std::get_if<node::Incremented>(&answer.result);
  KVD_CHECK(incremented != nullptr, "an increment is done or refused");
  out.set_value(incremented->value);
  out.set_version(incremented->version);
  SetServed(answer, out);
}

void ToProto(node::Answer answer, pb::WriteResponse& out) {
  if (const auto* written = std::get_if<node::Written>(&answer.result)) {
    out.set_written(true);
    out.set_version(written->version);
  } else if (const auto* incremented = std::get_if<node::Incremented>(&answer.result)) {
    out.set_written(true);
    out.set_version(incremented->version);
    out.set_sum(incremented->value);
  } else if (const auto* mismatch = std::get_if<node::Mismatch>(&answer.result)) {
    out.set_actual_version(mismatch->actual);
  }
  SetServed(answer, out);
}

void ToProto(node::Answer answer, pb::BatchResponse& out) {
  if (auto* mismatch = std::get_if<node::Mismatch>(&answer.result)) {
    out.set_actual_version(mismatch->actual);
    out.set_failed_key(std::move(mismatch->key));
  } else {
    const auto* written = std::get_if<node::Written>(&answer.result);
    KVD_CHECK(written != nullptr, "a batch is written, refused, or a condition failed");
    out.set_written(true);
    out.set_version(written->version);
  }
  SetServed(answer, out);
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
    case pb::PipelineRequest::Operation::REQUEST_NOT_SET:
      break;
  }
  KVD_CHECK(false, "what has no request is refused before it reaches the node");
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
  out.set_leaderless(view.leaderless);
  out.set_halted(view.halted);
  out.set_settling(view.settling);
  out.set_first_index(view.first_index);
  out.set_clock_ms(view.clock);
  out.set_max_key_bytes(view.max_key_bytes);
  out.set_max_value_bytes(view.max_value_bytes);
  out.set_weakened_partitions(view.weakened.partitions);
  out.set_weakened_system_group(view.weakened.system_group);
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
    status.mutable_load()->set_largest_partition(node.load->largest.partition.value);
    status.mutable_load()->set_largest_partition_keys(node.load->largest.keys);
    status.mutable_load()->set_awaited_snapshots(node.load->lag.snapshots);
    status.mutable_load()->set_damaged(node.load->damaged);
    status.mutable_load()->set_wall_clock_ahead_ms(node.load->wall_clock_ahead.count());
  }
}

void ToProto(const node::RingView& view, pb::GetRingResponse& out) {
  out.set_cluster(view.cluster.cluster);
  out.set_cluster_id(view.cluster.cluster_id.ToBytes());
  out.set_epoch(view.cluster.epoch.value);
  out.set_replication(view.cluster.replication);
  out.set_key_tags(view.key_tags);
  out.set_base(view.cluster.base);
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
