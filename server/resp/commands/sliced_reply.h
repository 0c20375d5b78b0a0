// Lets a command that only reads give a reply of any length. The command says how many entries an
// aggregate has, and how to read some of them. A short aggregate is built at once. A long one makes
// the task run again as a LongReply, which reads and sends it slice by slice.
//
// Pure. Threading: as for the workspace.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "server/resp/codec/reply.h"
#include "server/resp/collections/sequence.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

// A reply that is known to be larger is not even tried in one piece.
[[nodiscard]] inline uint64_t LongReplyBytes(const Workspace& keys) {
  return keys.around().max_work / 2;
}

// `read` takes some of the entries and a workspace. It returns an aggregate with the same number of
// items for each entry. It may be called later with another workspace that has the same state, so
// it may refer only to the words of its call. `bytes` estimates the whole reply, or is 0.
template <typename Read>
[[nodiscard]] Reply SlicedReply(size_t entries, uint64_t bytes, Workspace& keys, Read read) {
  Workspace::TaskState& task = keys.task();
  if (task.sliced != nullptr && entries > 0) {
    task.sliced->push_back({entries, std::move(read)});
    return {.kind = Reply::Kind::kGap};
  }
  if (!task.may_stream || bytes <= LongReplyBytes(keys) || keys.has_failed())
    return read(Ranks{0, entries}, keys);
  keys.FailAsTooLong();
  return {};
}

}  // namespace kvd::resp
