// Runs many operations concurrently, from any number of threads, without a thread per operation.
// Use it for maximum throughput: it wakes no thread for an answer.
//
//   auto pipeline = kvd::client::Pipeline::Open({.endpoints = {"10.0.0.1:7400"}});
//   for (const auto& [key, value] : pairs) {
//     pipeline->Put(key, value, [](kvd::client::Result<PutAnswer> put) { ... });
//   }
//   pipeline->AwaitAll();
//
// A pipeline sends each operation directly to the node that owns its key, on one stream per node.
// Like a Client, it retries operations that a failover interrupts, and writes are applied at most
// once. Errors, timeouts and limits are as described in client.h.
//
// Operations may execute in any order, like calls from different threads. To order two operations,
// wait for the result of the first before you submit the second.
#pragma once

#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "client/answers.h"
#include "client/client.h"
#include "client/result.h"

namespace kvd::client {

struct PipelineOptions {
  // The maximum number of operations in flight. At this limit, submitting an operation blocks. More
  // than about 1000 per node does not increase throughput.
  size_t max_underway = 1000;
};

// Threading: thread-safe.
class Pipeline {
 public:
  // An operation's completion callback, which must not block. It runs once, on the pipeline's
  // thread, or on the submitting thread if there is nothing to send. It may submit further
  // operations, and `max_underway` does not apply to those.
  template <typename T>
  using Done = absl::AnyInvocable<void(Result<T>)>;

  // Fails like Client::Open().
  static Result<Pipeline> Open(const Options& options, const PipelineOptions& pipeline = {});

  Pipeline(Pipeline&&) noexcept;
  Pipeline& operator=(Pipeline&&) noexcept;

  // Waits until all operations have completed or timed out. Must not run in a Done callback.
  ~Pipeline();

  // Asynchronous versions of Client's methods. They return once the operation is queued. Each is
  // one request, so Read() returns at most 4 MiB of values, and a Scan() whose `atomic` is true
  // needs feature level 11.
  void Get(std::string_view key, Done<GetAnswer> done, const ReadOptions& options = {});
  void Exists(std::string_view key, Done<ExistsAnswer> done, const ReadOptions& options = {});
  void Put(std::string_view key, std::string_view value, Done<PutAnswer> done,
           const WriteOptions& options = {});
  void Delete(std::string_view key, Done<DeleteAnswer> done, const WriteOptions& options = {});
  void Increment(std::string_view key, int64_t by, Done<IncrementAnswer> done,
                 const RepeatOptions& options = {});
  void Batch(const std::vector<BatchItem>& items, Done<BatchAnswer> done,
             const RepeatOptions& options = {});
  template <typename = void>
  void Increment(std::string_view key, int64_t by, Done<IncrementAnswer> done,
                 const WriteOptions& options) {
    IncrementWith(key, by, std::move(done), options);
  }
  void Touch(std::string_view key, Done<TouchAnswer> done, const WriteOptions& options);
  void Append(std::string_view log, std::string_view value, Done<AppendAnswer> done,
              const AppendOptions& options = {});
  void Transact(const std::vector<BatchItem>& items, Done<TransactAnswer> done,
                const RepeatOptions& options = {});
  void Read(const std::vector<std::string>& keys, Done<std::vector<GetAnswer>> done,
            const CallOptions& options = {});
  void Scan(const KeyRange& range, Done<ScanPage> done, const ScanOptions& options = {});

  std::future<Result<GetAnswer>> Get(std::string_view key, const ReadOptions& options = {});
  std::future<Result<PutAnswer>> Put(std::string_view key, std::string_view value,
                                     const WriteOptions& options = {});
  std::future<Result<DeleteAnswer>> Delete(std::string_view key, const WriteOptions& options = {});
  std::future<Result<IncrementAnswer>> Increment(std::string_view key, int64_t by = 1,
                                                 const RepeatOptions& options = {});
  std::future<Result<BatchAnswer>> Batch(const std::vector<BatchItem>& items,
                                         const RepeatOptions& options = {});
  template <typename = void>
  std::future<Result<IncrementAnswer>> Increment(std::string_view key, int64_t by,
                                                 const WriteOptions& options) {
    return IncrementWith(key, by, options);
  }
  std::future<Result<TouchAnswer>> Touch(std::string_view key, const WriteOptions& options);
  std::future<Result<AppendAnswer>> Append(std::string_view log, std::string_view value,
                                           const AppendOptions& options = {});
  std::future<Result<TransactAnswer>> Transact(const std::vector<BatchItem>& items,
                                               const RepeatOptions& options = {});
  std::future<Result<std::vector<GetAnswer>>> Read(const std::vector<std::string>& keys,
                                                   const CallOptions& options = {});
  std::future<Result<ScanPage>> Scan(const KeyRange& range, const ScanOptions& options = {});

  // Multi-key calls that block until all results are in. Do not call them from a Done callback.
  [[nodiscard]] std::vector<Result<GetAnswer>> GetMany(const std::vector<std::string>& keys,
                                                       const ReadOptions& options = {});
  [[nodiscard]] std::vector<Result<DeleteAnswer>> DeleteMany(const std::vector<std::string>& keys,
                                                             const CallOptions& options = {});

  // Blocks until all operations and their callbacks have finished. Must not run in a callback.
  void AwaitAll();

 private:
  explicit Pipeline(std::shared_ptr<Core> core);

  void IncrementWith(std::string_view key, int64_t by, Done<IncrementAnswer> done,
                     const WriteOptions& options);
  std::future<Result<IncrementAnswer>> IncrementWith(std::string_view key, int64_t by,
                                                     const WriteOptions& options);

  std::shared_ptr<Core> core_;
};

}  // namespace kvd::client
