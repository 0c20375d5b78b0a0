// Many operations at the same time, from any number of threads, without a thread for each. This is
// for programs that read and write as fast as the cluster can, an order of magnitude faster than
// call by call.
//
//   auto pipeline = kvd::client::Pipeline::Open({.endpoints = {"10.0.0.1:7400"}});
//   for (const auto& [key, value] : pairs) {
//     pipeline->Put(key, value, [](kvd::client::Result<PutAnswer> put) { ... });
//   }
//   pipeline->AwaitAll();
//
// A pipeline knows which node owns a key, and sends each operation directly to it, on one stream
// per node. Operations that a failover interrupts are tried again as by a Client, and writes are
// applied at most once. What client.h says of errors, timeouts and limits holds here too.
//
// Operations are as independent of each other as calls of different threads. To have one executed
// after another, wait for the answer to the first.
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

class PipelineCore;

struct PipelineOptions {
  // Whoever submits more waits. More than about a thousand per node gain nothing.
  size_t max_underway = 1000;
};

// Threading: thread-safe.
class Pipeline {
 public:
  // Called once, on the pipeline's own thread: must not block, and may submit more, which then does
  // not wait for room. Of what no node would take on the caller's, at once.
  template <typename T>
  using Done = absl::AnyInvocable<void(Result<T>)>;

  // As Client::Open().
  static Result<Pipeline> Open(const Options& options, const PipelineOptions& pipeline = {});

  Pipeline(Pipeline&&) noexcept;
  Pipeline& operator=(Pipeline&&) noexcept;

  // Waits until everything is answered, or its time is over. Not in a Done.
  ~Pipeline();

  // As Client's. They return when the operation is queued.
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
  void Scan(const KeyRange& range, Done<ScanPage> done, const ScanOptions& options = {});

  // The same, to be waited for.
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
  std::future<Result<ScanPage>> Scan(const KeyRange& range, const ScanOptions& options = {});

  // As Client's. They block until each key has its result. Not in a Done.
  [[nodiscard]] std::vector<Result<GetAnswer>> GetMany(const std::vector<std::string>& keys,
                                                       const ReadOptions& options = {});
  [[nodiscard]] std::vector<Result<DeleteAnswer>> DeleteMany(const std::vector<std::string>& keys,
                                                             const CallOptions& options = {});

  // Blocks until everything submitted so far is answered and told. Not in a Done.
  void AwaitAll();

 private:
  friend class Core;  // Opens one for a Client.

  explicit Pipeline(std::unique_ptr<PipelineCore> core);

  void IncrementWith(std::string_view key, int64_t by, Done<IncrementAnswer> done,
                     const WriteOptions& options);
  std::future<Result<IncrementAnswer>> IncrementWith(std::string_view key, int64_t by,
                                                     const WriteOptions& options);

  std::unique_ptr<PipelineCore> core_;
};

}  // namespace kvd::client
