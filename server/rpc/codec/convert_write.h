// kvd.v1.KeyWrite, both ways.
//
// Pure. Threading: values.
#pragma once

#include <optional>

#include "common/refusal.h"
#include "kvd/v1/kv.pb.h"
#include "server/partition/operation.h"

namespace kvd::rpc {

// Both move the bytes out of `in`, and leave the key alone. A refusal is BAD_REQUEST.
[[nodiscard]] std::optional<Refusal> ReadKeyWrite(v1::KeyWrite& in, partition::KeyWrite& out);
void WriteKeyWrite(partition::KeyWrite& in, v1::KeyWrite& out);

}  // namespace kvd::rpc
