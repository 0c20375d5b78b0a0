// Carries the reply to an outage over to the rest of its pipeline.
//
// RESP does not mark the end of a pipeline. One is taken to go on while its reads end within a
// request, or have the size of a full buffer. A client that always sends so is served again after
// kLongest, which exceeds the time that libraries give a pipeline.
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
  static constexpr Duration kLongest = std::chrono::seconds(10);

  void Begin(const Reply& reply, Instant now) {
    if (!reply_) began_at_ = now;
    reply_ = reply;
  }

  // Call it before each read is parsed.
  void OnInput(size_t bytes, bool is_within_request, Backend& backend) {
    constexpr size_t kBufferUnit = 4096;
    const bool goes_on = GoesOn(is_within_request);
    was_buffer_full_ = bytes % kBufferUnit == 0;
    if (reply_ && (!goes_on || backend.Now() - began_at_ >= kLongest)) reply_.reset();
  }

  [[nodiscard]] bool GoesOn(bool is_within_request) const {
    return is_within_request || was_buffer_full_;
  }

  void ApplyTo(Task& task) const {
    if (reply_ && !task.reply) task.reply = reply_;
  }

 private:
  std::optional<Reply> reply_;
  Instant began_at_;
  bool was_buffer_full_ = false;
};

}  // namespace kvd::resp
