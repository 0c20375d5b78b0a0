// The packed forms of log entries, and of the appends of all groups in a frame. peer.proto has the
// formats. Protobuf's messages would cost several allocations for each put and follower.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/bytes.h"
#include "common/shared_bytes.h"
#include "server/node/core/messages.h"

namespace kvd::rpc {

[[nodiscard]] std::string PackEntries(std::span<const storage::LogEntry> entries);

// The entries that follow index `previous`, sharing the memory of `packed`; nullopt if malformed.
[[nodiscard]] std::optional<std::vector<storage::LogEntry>> UnpackEntries(const SharedBytes& packed,
                                                                          Index previous);

// At least as many bytes as PackAppend() writes for all `messages`.
[[nodiscard]] size_t PackedBytes(std::span<const node::GroupMessage> messages);

// Returns false, and writes nothing, if the message has no packed form.
[[nodiscard]] bool PackAppend(const node::GroupMessage& in, ByteWriter& out);

// Adds the messages in `packed` to `out`. Returns false if it is malformed.
[[nodiscard]] bool UnpackAppends(std::string_view packed, std::vector<node::GroupMessage>& out);

}  // namespace kvd::rpc
