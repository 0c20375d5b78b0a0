// Carries a reply that invites a retry over to the rest of its pipeline.
//
// RESP does not mark the end of a pipeline. One is taken to go on while its reads end within a
// request, or have the size of a full buffer. A client that always sends so is served again after
// kLongest.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class PipelineRefusal {
 public:
  static constexpr Duration kLongest = std::chrono::seconds(1);

  void Begin(const Reply& reply, Instant now) {
    if (!reply_) began_at_ = now;
    reply_ = reply;
  }

  // Call it before each read is parsed.
  void OnInput(size_t bytes, bool is_within_request, Backend& backend) {
    constexpr size_t kBufferUnit = 4096;
    const bool goes_on = is_within_request || was_buffer_full_;
    was_buffer_full_ = bytes % kBufferUnit == 0;
    if (reply_ && (!goes_on || backend.Now() - began_at_ >= kLongest)) reply_.reset();
  }

  // An outage refuses all commands, and READONLY those that may write.
  void ApplyTo(Task& task) const {
    if (!reply_ || task.reply) return;
    // An EVALSHA that has to fetch its script does not have its flags yet.
    const bool may_write = task.has(kInTurn) ? task.command->has(kWrites) : task.has(kWrites);
    if (may_write || IsOutage(*reply_)) task.reply = reply_;
  }

 private:
  std::optional<Reply> reply_;
  Instant began_at_;
  bool was_buffer_full_ = false;
};

}  // namespace kvd::resp
