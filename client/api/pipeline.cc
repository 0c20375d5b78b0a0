#include "client/pipeline.h"

#include <string>
#include <utility>

#include "client/codec/from_proto.h"
#include "client/codec/key_write.h"
#include "client/codec/requests.h"
#include "client/engine/core.h"
#include "client/engine/pipeline_core.h"

namespace kvd::client {
namespace {

using Answered = PipelineOperation::Answered;
using Request = PipelineOperation::Request;
using Answer = PipelineOperation::Answer;

// What differs from operation to operation.
struct GetKind {
  static constexpr bool kWrites = false;
  static constexpr Answer::ResultCase kResult = Answer::kGet;
  static v1::GetRequest& In(Request& request) { return *request.mutable_get(); }
  static const v1::GetRequest& In(const Request& request) { return request.get(); }
  static v1::GetResponse& In(Answer& answer) { return *answer.mutable_get(); }
  static const v1::GetResponse& In(const Answer& answer) { return answer.get(); }
};
struct PutKind {
  static constexpr bool kWrites = true;
  static constexpr Answer::ResultCase kResult = Answer::kPut;
  static v1::PutRequest& In(Request& request) { return *request.mutable_put(); }
  static const v1::PutRequest& In(const Request& request) { return request.put(); }
  static v1::PutResponse& In(Answer& answer) { return *answer.mutable_put(); }
  static const v1::PutResponse& In(const Answer& answer) { return answer.put(); }
};
struct DeleteKind {
  static constexpr bool kWrites = true;
  static constexpr Answer::ResultCase kResult = Answer::kDelete;
  static v1::DeleteRequest& In(Request& request) { return *request.mutable_delete_(); }
  static const v1::DeleteRequest& In(const Request& request) { return request.delete_(); }
  static v1::DeleteResponse& In(Answer& answer) { return *answer.mutable_delete_(); }
  static const v1::DeleteResponse& In(const Answer& answer) { return answer.delete_(); }
};
struct IncrementKind {
  static constexpr bool kWrites = true;
  static constexpr Answer::ResultCase kResult = Answer::kIncrement;
  static v1::IncrementRequest& In(Request& request) { return *request.mutable_increment(); }
  static const v1::IncrementRequest& In(const Request& request) { return request.increment(); }
  static v1::IncrementResponse& In(Answer& answer) { return *answer.mutable_increment(); }
  static const v1::IncrementResponse& In(const Answer& answer) { return answer.increment(); }
};
struct BatchKind {
  static constexpr bool kWrites = true;
  static constexpr Answer::ResultCase kResult = Answer::kBatch;
  static v1::BatchRequest& In(Request& request) { return *request.mutable_batch(); }
  static const v1::BatchRequest& In(const Request& request) { return request.batch(); }
  static v1::BatchResponse& In(Answer& answer) { return *answer.mutable_batch(); }
  static const v1::BatchResponse& In(const Answer& answer) { return answer.batch(); }
};
struct WriteKind {
  static constexpr bool kWrites = true;
  static constexpr Answer::ResultCase kResult = Answer::kWrite;
  static v1::WriteRequest& In(Request& request) { return *request.mutable_write(); }
  static const v1::WriteRequest& In(const Request& request) { return request.write(); }
  static v1::WriteResponse& In(Answer& answer) { return *answer.mutable_write(); }
  static const v1::WriteResponse& In(const Answer& answer) { return answer.write(); }
};
struct ScanKind {
  static constexpr Answer::ResultCase kResult = Answer::kScan;
  static v1::ScanRequest& In(Request& request) { return *request.mutable_scan(); }
  static v1::ScanResponse& In(Answer& answer) { return *answer.mutable_scan(); }
};

// Any node serves a scan. This spreads scans over the nodes, and finds the owner of a key tag.
const std::string& KeyOf(const v1::ScanRequest& scan) {
  return scan.start().empty() ? scan.prefix() : scan.start();
}
const std::string& KeyOf(const v1::BatchRequest& batch) {
  return batch.items(0).key();
}
template <typename Message>
const std::string& KeyOf(const Message& request) {
  return request.key();
}

template <typename Kind>
v1::RequestId& IdIn(Request& request) {
  return *Kind::In(request).mutable_request_id();
}

template <typename Kind>
constexpr PipelineOperation::Kind Describe() {
  PipelineOperation::Kind kind{
      .writes = Kind::kWrites,
      .key = [](const Request& request) -> const std::string& { return KeyOf(Kind::In(request)); },
      .id = nullptr,
      .served = [](const Answer& answer) -> const v1::Served& { return Kind::In(answer).served(); },
      .index = [](const Answer& answer) -> Index { return Kind::In(answer).version(); }};
  if constexpr (Kind::kWrites) kind.id = &IdIn<Kind>;
  return kind;
}

// A page names no partition and no owner.
template <>
constexpr PipelineOperation::Kind Describe<ScanKind>() {
  return {
      .key = [](const Request& request) -> const std::string& { return KeyOf(request.scan()); },
      .id = nullptr,
      .served = [](const Answer&) -> const v1::Served& { return v1::Served::default_instance(); },
      .index = [](const Answer&) -> Index { return 0; },
      .try_time_factor = Retry::kPageTimeFactor};
}

template <typename Kind>
constexpr PipelineOperation::Kind kDescription = Describe<Kind>();

GetAnswer Read(GetAnswer* /*wanted*/, v1::GetResponse& response, Served served) {
  return ToAnswer(std::move(response), std::move(served));
}

ExistsAnswer Read(ExistsAnswer* /*wanted*/, v1::GetResponse& response, Served served) {
  return ToExistsAnswer(response, std::move(served));
}

template <typename T>
T Read(T* /*wanted*/, v1::WriteResponse& response, Served served) {
  return ToWriteAnswer<T>(response, std::move(served));
}

template <typename T, typename Response>
T Read(T* /*wanted*/, Response& response, Served served) {
  return ToAnswer(response, std::move(served));
}

template <typename Kind, typename T>
Result<T> Interpret(Result<Answered> answered) {
  if (!answered.ok()) return answered.error();
  Answered& told = *answered;
  if (told.answer.result_case() != Kind::kResult) {
    return Error{.kind = ErrorKind::kFault,
                 .message = told.endpoint + " answered another operation than it was asked",
                 .endpoint = told.endpoint};
  }
  auto& response = Kind::In(told.answer);
  if constexpr (Kind::kResult == Answer::kScan) {
    return ToPage(std::move(response), told.endpoint);
  } else {
    Served served = FromProto(response.served());
    served.endpoint = told.endpoint;
    served.took = told.took;
    return Read(static_cast<T*>(nullptr), response, std::move(served));
  }
}

template <typename Kind, typename T, typename Asked>
void Submit(PipelineCore& core, Result<Asked> asked, Pipeline::Done<T> done,
            const RepeatOptions& options) {
  if (!asked.ok()) return done(asked.error());
  PipelineOperation::Asking asking;
  asking.kind = &kDescription<Kind>;
  asking.options = options;
  Kind::In(*asking.request) = *std::move(asked);
  asking.finish = [done = std::move(done)](Result<Answered> answered) mutable {
    done(Interpret<Kind, T>(std::move(answered)));
  };
  core.Submit(std::move(asking));
}

template <typename T>
void SubmitKeyWrite(PipelineCore& core, Result<v1::WriteRequest> asked, Pipeline::Done<T> done,
                    const WriteOptions& options) {
  Submit<WriteKind>(core, std::move(asked), std::move(done),
                    {.timeout = options.timeout, .request_id = options.request_id});
}

// `ask` submits the operation of one key, and returns its future.
template <typename T, typename Ask>
std::vector<Result<T>> AskForEach(const std::vector<std::string>& keys, Ask ask) {
  std::vector<std::future<Result<T>>> futures;
  futures.reserve(keys.size());
  for (const std::string& key : keys) futures.push_back(ask(key));
  std::vector<Result<T>> results;
  results.reserve(keys.size());
  for (auto& future : futures) results.push_back(future.get());
  return results;
}

// Something to be called with a result, and to wait for it with.
template <typename T>
struct Promise {
  std::promise<Result<T>> promise;
  std::future<Result<T>> future = promise.get_future();

  Pipeline::Done<T> Done() {
    return [promise = std::move(promise)](Result<T> result) mutable {
      promise.set_value(std::move(result));
    };
  }
};

}  // namespace

Pipeline::Pipeline(std::unique_ptr<PipelineCore> core) : core_(std::move(core)) {}
Pipeline::Pipeline(Pipeline&&) noexcept = default;
Pipeline& Pipeline::operator=(Pipeline&&) noexcept = default;
Pipeline::~Pipeline() = default;

Result<Pipeline> Pipeline::Open(const Options& options, const PipelineOptions& pipeline) {
  if (pipeline.max_underway == 0) return BadRequest("max_underway is 0; it is 1 or more");
  auto access = Access::From(options);
  if (!access.ok()) return access.error();
  return Pipeline(std::make_unique<PipelineCore>(
      *std::move(access), PipelineCore::Settings{.timeout = options.timeout,
                                                 .try_timeout = options.try_timeout,
                                                 .max_underway = pipeline.max_underway}));
}

void Pipeline::Get(std::string_view key, Done<GetAnswer> done, const ReadOptions& options) {
  Submit<GetKind>(*core_, MakeGet(key, /*omit_value=*/false, options.consistency), std::move(done),
                  {.timeout = options.timeout});
}

void Pipeline::Exists(std::string_view key, Done<ExistsAnswer> done, const ReadOptions& options) {
  Submit<GetKind>(*core_, MakeGet(key, /*omit_value=*/true, options.consistency), std::move(done),
                  {.timeout = options.timeout});
}

void Pipeline::Put(std::string_view key, std::string_view value, Done<PutAnswer> done,
                   const WriteOptions& options) {
  if (NeedsKeyWrite(options)) {
    return SubmitKeyWrite(*core_, MakePutWrite(key, value, options), std::move(done), options);
  }
  Submit<PutKind>(*core_, MakePut(key, value, options.if_version), std::move(done),
                  {.timeout = options.timeout, .request_id = options.request_id});
}

void Pipeline::Delete(std::string_view key, Done<DeleteAnswer> done, const WriteOptions& options) {
  if (NeedsKeyWrite(options)) {
    return SubmitKeyWrite(*core_, MakeDeleteWrite(key, options), std::move(done), options);
  }
  Submit<DeleteKind>(*core_, MakeDelete(key, options.if_version), std::move(done),
                     {.timeout = options.timeout, .request_id = options.request_id});
}

void Pipeline::Increment(std::string_view key, int64_t by, Done<IncrementAnswer> done,
                         const RepeatOptions& options) {
  Submit<IncrementKind>(*core_, MakeIncrement(key, by), std::move(done), options);
}

void Pipeline::IncrementWith(std::string_view key, int64_t by, Done<IncrementAnswer> done,
                             const WriteOptions& options) {
  if (IncrementNeedsKeyWrite(options)) {
    return SubmitKeyWrite(*core_, MakeIncrementWrite(key, by, options), std::move(done), options);
  }
  Increment(key, by, std::move(done), RepeatOptions{options.timeout, options.request_id});
}

void Pipeline::Touch(std::string_view key, Done<TouchAnswer> done, const WriteOptions& options) {
  SubmitKeyWrite(*core_, MakeTouch(key, options), std::move(done), options);
}

void Pipeline::Scan(const KeyRange& range, Done<ScanPage> done, const ScanOptions& options) {
  Submit<ScanKind>(*core_, MakeScan(range, options), std::move(done), {.timeout = options.timeout});
}

void Pipeline::Batch(const std::vector<BatchItem>& items, Done<BatchAnswer> done,
                     const RepeatOptions& options) {
  Submit<BatchKind>(*core_, MakeBatch(items), std::move(done), options);
}

std::future<Result<GetAnswer>> Pipeline::Get(std::string_view key, const ReadOptions& options) {
  Promise<GetAnswer> promise;
  Get(key, promise.Done(), options);
  return std::move(promise.future);
}

std::future<Result<PutAnswer>> Pipeline::Put(std::string_view key, std::string_view value,
                                             const WriteOptions& options) {
  Promise<PutAnswer> promise;
  Put(key, value, promise.Done(), options);
  return std::move(promise.future);
}

std::future<Result<DeleteAnswer>> Pipeline::Delete(std::string_view key,
                                                   const WriteOptions& options) {
  Promise<DeleteAnswer> promise;
  Delete(key, promise.Done(), options);
  return std::move(promise.future);
}

std::future<Result<IncrementAnswer>> Pipeline::Increment(std::string_view key, int64_t by,
                                                         const RepeatOptions& options) {
  Promise<IncrementAnswer> promise;
  Increment(key, by, promise.Done(), options);
  return std::move(promise.future);
}

std::future<Result<BatchAnswer>> Pipeline::Batch(const std::vector<BatchItem>& items,
                                                 const RepeatOptions& options) {
  Promise<BatchAnswer> promise;
  Batch(items, promise.Done(), options);
  return std::move(promise.future);
}

std::future<Result<IncrementAnswer>> Pipeline::IncrementWith(std::string_view key, int64_t by,
                                                             const WriteOptions& options) {
  Promise<IncrementAnswer> promise;
  IncrementWith(key, by, promise.Done(), options);
  return std::move(promise.future);
}

std::future<Result<TouchAnswer>> Pipeline::Touch(std::string_view key,
                                                 const WriteOptions& options) {
  Promise<TouchAnswer> promise;
  Touch(key, promise.Done(), options);
  return std::move(promise.future);
}

std::future<Result<ScanPage>> Pipeline::Scan(const KeyRange& range, const ScanOptions& options) {
  Promise<ScanPage> promise;
  Scan(range, promise.Done(), options);
  return std::move(promise.future);
}

std::vector<Result<GetAnswer>> Pipeline::GetMany(const std::vector<std::string>& keys,
                                                 const ReadOptions& options) {
  return AskForEach<GetAnswer>(keys, [&](const std::string& key) { return Get(key, options); });
}

std::vector<Result<DeleteAnswer>> Pipeline::DeleteMany(const std::vector<std::string>& keys,
                                                       const CallOptions& options) {
  const WriteOptions each{.timeout = options.timeout};
  return AskForEach<DeleteAnswer>(keys, [&](const std::string& key) { return Delete(key, each); });
}

void Pipeline::AwaitAll() {
  core_->AwaitAll();
}

}  // namespace kvd::client
