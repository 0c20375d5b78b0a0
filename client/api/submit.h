// Submits operations to the streams of a Core, for callers that wait for the results.
//
// Threading: thread-safe. Do not wait for a result on the thread of the streams.
#pragma once

#include <future>
#include <string>
#include <utility>
#include <vector>

#include "client/engine/core.h"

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

// Runs one operation per key and returns the results. Submits all before it waits for any.
template <typename Answer, typename MakeOp>
std::vector<Result<Answer>> SubmitForEach(Core& core, const std::vector<std::string>& keys,
                                          MakeOp make_op) {
  std::vector<std::future<Result<Answer>>> futures;
  futures.reserve(keys.size());
  for (const std::string& key : keys)
    futures.push_back(SubmitForFuture<Answer>(core, make_op(key)));
  std::vector<Result<Answer>> results;
  results.reserve(keys.size());
  for (auto& future : futures) results.push_back(future.get());
  return results;
}

}  // namespace kvd::client
