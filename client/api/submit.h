// Submits operations to the streams of a Core, for callers that wait for the results.
//
// Threading: thread-safe. Do not wait for a result on the thread of the streams.
#pragma once

#include <future>
#include <memory>
#include <utility>
#include <vector>

#include "absl/synchronization/blocking_counter.h"
#include "client/core/core.h"

namespace kvd::client {

template <typename Answer>
std::future<Result<Answer>> SubmitForFuture(Core& core, Result<Op> op) {
  std::promise<Result<Answer>> promise;
  auto future = promise.get_future();
  core.Submit<Answer>(std::move(op), [promise = std::move(promise)](Result<Answer> result) mutable {
    promise.set_value(std::move(result));
  });
  return future;
}

// Runs one operation for each item, and returns the results in the order of the items. It submits
// all operations, and then waits once, for the last result.
template <typename Answer, typename Item, typename MakeOp>
std::vector<Result<Answer>> SubmitForEach(Core& core, const std::vector<Item>& items,
                                          MakeOp make_op) {
  struct Waiting {
    explicit Waiting(size_t count) : results(count, Error{}), unfinished(static_cast<int>(count)) {}

    std::vector<Result<Answer>> results;  // Each callback writes only its own element.
    absl::BlockingCounter unfinished;
  };
  // The callbacks share the ownership, because an exception may end this function before them.
  const auto call = std::make_shared<Waiting>(items.size());
  // A round is encoded only when the one before it has been accepted, which bounds the memory.
  constexpr size_t kRoundOperations = 1000;
  constexpr size_t kRoundBytes = size_t{1} << 20U;
  for (size_t i = 0; i < items.size();) {
    std::vector<StreamTransport::Submission> round;
    size_t bytes = 0;
    for (; i < items.size() && round.size() < kRoundOperations && bytes < kRoundBytes; ++i) {
      auto submission = core.Prepare<Answer>(make_op(items[i]), [call, i](Result<Answer> result) {
        call->results[i] = std::move(result);
        call->unfinished.DecrementCount();
      });
      if (!submission) continue;
      bytes += submission->op.request->ByteSizeLong();
      round.push_back(*std::move(submission));
    }
    core.SubmitTogether(round);
  }
  call->unfinished.Wait();
  return std::move(call->results);
}

}  // namespace kvd::client
