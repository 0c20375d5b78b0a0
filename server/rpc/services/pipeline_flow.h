// Decides what a stream of KV.Pipeline does next: read a message, write one, end, or nothing. It
// collects answers in messages, and one read and one write are outstanding at a time.
//
// Reading pauses while too many operations are in flight. A client that sends faster than it is
// served, or does not read its answers, is thus slowed down by HTTP/2's flow control.
//
// Several threads may start reads and writes. Each calls Enter(), and then Next() until it returns
// kNone or kFinish. Next() returns kFinish only when no other thread is in such a sequence.
//
// Threading: confined to its owner's lock.
#pragma once

#include <cstdint>
#include <deque>

#include "server/rpc/services/answer_encoder.h"

namespace kvd::rpc {

class PipelineFlow {
 public:
  // Reading pauses at this many operations in flight, or this many bytes of unsent answers, so that
  // one stream does not delay other clients.
  static constexpr uint64_t kEnoughInFlight = 512;
  static constexpr uint64_t kEnoughBytes = uint64_t{1} << 20U;

  enum class Step { kNone, kRead, kWrite, kFinish };

  // Registers a thread that is about to call Next().
  void Enter() { ++starting_; }

  // Returns the step that the caller must start. No step follows kFinish.
  [[nodiscard]] Step Next();

  // Returns the message to write. REQUIRES: Next() has just returned kWrite.
  [[nodiscard]] EncodedAnswers Take();

  // Reports a completed read; `has_more` is true if it delivered a valid message. Returns whether
  // to serve that message, which is not the case after StopReading().
  [[nodiscard]] bool OnRead(bool has_more);

  // Reports a completed write. If `ok` is false, the client is gone.
  void OnWritten(bool ok);

  // Reports that the stream has ended. Returns false if a read is still pending; it will fail.
  [[nodiscard]] bool OnFinished();

  // Stops reading. Returns false if reading had already stopped.
  bool StopReading();

  // Call Begin() when operations are posted to the node, and End() when they are answered.
  void Begin(uint64_t operations) { in_flight_ += operations; }
  void End(uint64_t operations) { in_flight_ -= operations; }

  // Queues `answers`, as a part of the last unsent message if they fit.
  void Add(EncodedAnswers answers);

  [[nodiscard]] bool is_finished() const { return finished_; }

 private:
  std::deque<EncodedAnswers> waiting_;  // Unsent messages.
  uint64_t waiting_bytes_ = 0;
  uint64_t in_flight_ = 0;
  int starting_ = 0;
  bool reading_ = false;
  bool writing_ = false;
  bool over_ = false;    // Reading has stopped.
  bool broken_ = false;  // A write failed, so writing has stopped.
  bool finishing_ = false;
  bool finished_ = false;
};

}  // namespace kvd::rpc
