// Converts between kvd.v1.KeyWrite and partition::KeyWrite.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>

#include "common/refusal.h"
#include "kvd/v1/kv.pb.h"
#include "server/partition/operation.h"

namespace kvd::rpc {

// Both functions move values out of `in`, and do not convert the key. ReadKeyWrite() returns a
// BAD_REQUEST refusal if `in` is invalid.
[[nodiscard]] std::optional<Refusal> ReadKeyWrite(v1::KeyWrite& in, partition::KeyWrite& out);
void WriteKeyWrite(partition::KeyWrite& in, v1::KeyWrite& out);

}  // namespace kvd::rpc
