// Converts the errands of transactions and their replies, and what nodes report of their locks.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>

#include "server/node/core/transaction.h"
#include "server/rpc/codec/convert.h"

namespace kvd::rpc {

// What clients know a reservation by. Empty if `age` is unset.
[[nodiscard]] std::string ReservationToken(const node::Age& age);

// The protocol of clients has no patches, so a write with one travels in the format of the log.
// So does every edit. ReadPatching() returns nullopt if `in` is malformed.
[[nodiscard]] bool HasPatchOrEdit(const partition::Mutation& mutation);
[[nodiscard]] std::optional<node::Command> ReadPatching(const peer_pb::Forward::Patching& in);
void WritePatching(node::Command in, peer_pb::Forward::Patching& out);

// nullopt if `in` is malformed. Keys and values are moved out of `in`.
[[nodiscard]] std::optional<node::Errand> ReadErrand(PartitionId partition, peer_pb::Errand& in);
void WriteErrand(node::Errand in, peer_pb::Errand& out);

[[nodiscard]] node::Held ReadHeld(peer_pb::Held& in);
void WriteHeld(node::Held in, peer_pb::Held& out);

[[nodiscard]] node::LockLoad ReadLocks(const pb::Locks& in);
void WriteLocks(const node::LockLoad& in, pb::Locks& out);

}  // namespace kvd::rpc
