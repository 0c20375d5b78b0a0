// Decides what a stream of KV.Pipeline does next: read a message, write one, end, or nothing. It
// collects answers in messages, and one read and one write are outstanding at a time.
//
// Nothing is read while enough operations are under way. A client that sends faster than it is
// served, or does not read its answers, is thus slowed down by HTTP/2's flow control.
//
// Several threads start steps on the stream. Each calls Enter(), and then Next() until that says
// kNone or kFinish. The stream ends only when no such thread is left.
//
// Threading: confined to its owner's lock.
#pragma once

#include <google/protobuf/arena.h>

#include <cstdint>
#include <deque>
#include <memory>

#include "absl/functional/function_ref.h"
#include "kvd/v1/kv.pb.h"
#include "server/gateway/response_budget.h"

namespace kvd::rpc {

class PipelineFlow {
 public:
  // Nothing more is read while so many operations are underway, or so many bytes of answers wait.
  // What other clients ask for waits behind them.
  static constexpr uint64_t kEnoughInFlight = 512;
  static constexpr uint64_t kEnoughBytes = uint64_t{1} << 20U;

  // Of one message of answers, about: large enough for none to cost much.
  static constexpr uint64_t kMessageBytes = uint64_t{256} << 10U;

  enum class Step { kNone, kRead, kWrite, kFinish };
  struct Message {
    std::unique_ptr<google::protobuf::Arena> arena;
    ::kvd::v1::PipelineResponse* response = nullptr;  // In the arena.
    gateway::ResponseBudget::Share share;
    uint64_t bytes = 0;
  };

  // The caller is going to start steps.
  void Enter() { ++starting_; }

  // What it has to start. After kFinish nothing more is started on the stream.
  [[nodiscard]] Step Next();

  // The message to be written. REQUIRES: Next() just said kWrite.
  [[nodiscard]] Message Take();

  // The read is done. `has_more`: its message is good, and others may follow. False: the message is
  // not to be served, as nothing more is read.
  [[nodiscard]] bool OnRead(bool has_more);

  // The write is done. If it failed, the client is gone.
  void OnWritten(bool ok);

  // The stream has ended. False: a read is still outstanding, which fails next.
  [[nodiscard]] bool OnFinished();

  // Nothing more is read. False: that was so before.
  bool StopReading();

  // Operations went to the node; or they are done, and their answers were added.
  void Begin(uint64_t operations) { in_flight_ += operations; }
  void End(uint64_t operations) { in_flight_ -= operations; }

  // `fill` writes the answer in its place. `share`: of the response budget, for the value in the
  // answer.
  void Add(absl::FunctionRef<void(::kvd::v1::PipelineResponse::Answer&)> fill,
           gateway::ResponseBudget::Share share = {});

  [[nodiscard]] bool is_finished() const { return finished_; }

 private:
  std::deque<Message> waiting_;  // All but the last are full.
  uint64_t waiting_bytes_ = 0;
  uint64_t in_flight_ = 0;
  int starting_ = 0;
  bool reading_ = false;
  bool writing_ = false;
  bool over_ = false;    // Nothing more is read,
  bool broken_ = false;  // nor written.
  bool finishing_ = false;
  bool finished_ = false;
};

}  // namespace kvd::rpc
