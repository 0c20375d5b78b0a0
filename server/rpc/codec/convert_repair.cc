#include "server/rpc/codec/convert_repair.h"

#include <optional>
#include <variant>

#include "server/rpc/codec/convert.h"

namespace kvd::rpc {

node::DamageReport ReadDamage(const peer_pb::Heartbeat& in) {
  node::DamageReport out{.renewal_obstacle = in.renewal_obstacle()};
  for (const uint32_t partition : in.damaged_partitions()) {
    out.replicas[PartitionId{partition}] = node::Soundness::kDamaged;
  }
  for (const uint32_t partition : in.halted_partitions()) {
    out.replicas[PartitionId{partition}] = node::Soundness::kHalted;
  }
  return out;
}

void ReadRepair(const peer_pb::Membership& in, node::Membership& out) {
  for (const peer_pb::CheckOrder& each : in.check_orders()) {
    if (each.kind() == 0 || !peer_pb::CheckOrder::Kind_IsValid(each.kind())) continue;
    out.check_orders.push_back({static_cast<node::CheckOrder::Kind>(each.kind()),
                                PartitionId{each.partition()}, each.id(), each.run(), each.index(),
                                each.term()});
  }
  for (const peer_pb::CheckReport& each : in.check_reports()) {
    const partition::StateDigest digest{each.digest(), {each.keys(), each.bytes()}};
    out.check_reports.push_back({PartitionId{each.partition()}, each.id(), each.index(),
                                 each.term(), each.done(),
                                 each.has_digest() ? std::optional(digest) : std::nullopt,
                                 each.damaged_files(), each.outvoted()});
  }
  if (in.has_renewal()) out.renewal = {Epoch{in.renewal().epoch()}, in.renewal().withdraws()};
}

void WriteRepair(const node::Membership& in, peer_pb::Membership& out) {
  for (const node::CheckOrder& each : in.check_orders) {
    peer_pb::CheckOrder& order = *out.add_check_orders();
    order.set_kind(static_cast<peer_pb::CheckOrder::Kind>(each.kind));
    order.set_partition(each.partition.value);
    order.set_id(each.id);
    order.set_run(each.run);
    order.set_index(each.index);
    order.set_term(each.term);
  }
  for (const node::CheckReport& each : in.check_reports) {
    peer_pb::CheckReport& report = *out.add_check_reports();
    report.set_partition(each.partition.value);
    report.set_id(each.id);
    report.set_index(each.index);
    report.set_term(each.term);
    report.set_done(each.is_done);
    report.set_damaged_files(each.has_damaged_files);
    report.set_outvoted(each.is_outvoted);
    if (!each.digest) continue;
    report.set_digest(each.digest->hash);
    report.set_keys(each.digest->size.keys);
    report.set_bytes(each.digest->size.bytes);
  }
  if (!in.renewal) return;
  out.mutable_renewal()->set_epoch(in.renewal->epoch.value);
  out.mutable_renewal()->set_withdraws(in.renewal->withdraws);
}

Asked FromProto(pb::VerifyPartitionRequest& in) {
  return node::Administer{node::VerifyPartition{PartitionId{in.partition()}, in.run()}};
}

void ToProto(node::Answer answer, pb::VerifyPartitionResponse& out) {
  WriteAdmin(std::get<node::Verification>(answer.result), out);
}

node::Verification ReadAdmin(const pb::VerifyPartitionResponse& in) {
  node::Verification out{.is_done = in.done()};
  for (const pb::VerifyPartitionResponse::Replica& each : in.replicas()) {
    out.replicas.push_back({each.node(), static_cast<node::Verification::State>(each.state()),
                            each.keys(), each.bytes(), each.damaged_files()});
  }
  return out;
}

void WriteAdmin(const node::Verification& in, pb::VerifyPartitionResponse& out) {
  out.set_done(in.is_done);
  for (const node::Verification::Replica& each : in.replicas) {
    pb::VerifyPartitionResponse::Replica& replica = *out.add_replicas();
    replica.set_node(each.node);
    replica.set_state(static_cast<pb::VerifyPartitionResponse::State>(each.state));
    replica.set_keys(each.keys);
    replica.set_bytes(each.bytes);
    replica.set_damaged_files(each.has_damaged_files);
  }
}

}  // namespace kvd::rpc
