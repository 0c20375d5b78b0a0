// Converts what nodes say about damage, and the checks of replicas.
//
// Pure.
#pragma once

#include "server/node/core/replica_check.h"
#include "server/rpc/codec/convert_frame.h"

namespace kvd::rpc {

// `Out`: a Heartbeat or a NodeLoad, which have the same fields.
template <typename Out>
void WriteDamage(const node::DamageReport& in, Out& out) {
  for (const auto& [partition, soundness] : in.replicas) {
    out.add_damaged_partitions(partition.value);
    if (soundness == node::Soundness::kHalted) out.add_halted_partitions(partition.value);
  }
  if (!in.renewal_obstacle.empty()) out.set_renewal_obstacle(in.renewal_obstacle);
}

[[nodiscard]] node::DamageReport ReadDamage(const peer_pb::Heartbeat& in);

// The orders, reports and requests of a Membership. An order of an unknown kind is left out.
void ReadRepair(const peer_pb::Membership& in, node::Membership& out);
void WriteRepair(const node::Membership& in, peer_pb::Membership& out);

}  // namespace kvd::rpc
