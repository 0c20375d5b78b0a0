// Writes lines on a thread of its own, so that no other thread waits if a pipe is full, a terminal
// is halted or a disk hangs. Lines that do not fit in the queue are dropped and counted, and a
// notice marks the gap in the output.
//
// O_NONBLOCK cannot replace the thread: every process that shares the terminal or the pipe would
// see that flag, and files do not support it.
//
// Threading: thread-safe.
#pragma once

#include <unistd.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/clock.h"
#include "common/status.h"

namespace kvd::observability {

class LineWriter {
 public:
  struct Options {
    std::string file = {};           // Created or appended to. Empty: write to `descriptor`.
    int descriptor = STDERR_FILENO;  // The output if `file` is empty or not yet open.

    // These format the lines that report dropped lines and a failed Reopen().
    std::function<std::string(uint64_t lines)> say_dropped;
    std::function<std::string(const std::string& why)> say_not_opened;

    size_t most_bytes = size_t{1} << 20U;  // The capacity of the queue.
  };

  explicit LineWriter(Options options);

  // Waits up to one second for queued lines to be written. The remaining lines may be lost.
  ~LineWriter();
  LineWriter(const LineWriter&) = delete;
  LineWriter& operator=(const LineWriter&) = delete;

  // Returns the result of opening the file, or OK if opening takes longer than `timeout`. Lines are
  // queued meanwhile. REQUIRES: Options::file is set, and this is the first call.
  [[nodiscard]] Status AwaitOpen(Duration timeout);

  // Queues `line`. The writer appends the newline.
  void Write(std::string line);

  // Reopens the file after the lines queued so far. On failure, the old file stays in use.
  void Reopen();

  // The number of lines that did not fit in the queue or could not be written.
  [[nodiscard]] uint64_t dropped() const;

 private:
  struct State;

  const std::shared_ptr<State> state_;  // Shared with the thread, which may outlive this object.
};

// Waits up to `at_most` until all writers have written their queued lines. Call it just before the
// process exits. Safe in a signal handler.
void AwaitLines(Duration at_most = std::chrono::seconds(1));

// Writes `text` to `descriptor`, bypassing the log. Returns after one second if the write blocks.
void Tell(int descriptor, std::string text);

}  // namespace kvd::observability
