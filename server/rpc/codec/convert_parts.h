// Converts the parts of keys (common/parts.h), in writes and in reads.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>

#include "common/refusal.h"
#include "server/node/core/get_parts.h"
#include "server/partition/operation.h"
#include "server/partition/reads/scan_page.h"
#include "server/rpc/codec/convert.h"

namespace kvd::rpc {

// Sets the value of `out` to the edit or draft of `in`. Returns BAD_REQUEST if that is invalid.
[[nodiscard]] std::optional<Refusal> ReadEdit(const pb::KeyWrite& in, partition::KeyWrite& out);

[[nodiscard]] node::GetParts ReadParts(const peer_pb::Forward::GetParts& in);
[[nodiscard]] node::FoundParts ReadParts(peer_pb::ForwardReply::FoundParts& in);
void WriteParts(const node::GetParts& in, peer_pb::Forward::GetParts& out);
void WriteParts(node::FoundParts in, peer_pb::ForwardReply::FoundParts& out);

// These leave out `entry` and `next`.
[[nodiscard]] partition::PartsPage ReadParts(pb::ReadPartsResponse& in);
void WriteParts(partition::PartsPage in, pb::ReadPartsResponse& out);

}  // namespace kvd::rpc
