#include "tests/bench/versus/watch/stream.h"

#include <fmt/format.h>
#include <grpcpp/client_context.h>

#include "common/check.h"
#include "etcd.grpc.pb.h"
#include "kvd/v1/kv.grpc.pb.h"
#include "tests/bench/versus/load/stamp.h"

namespace kvd::bench {
namespace {

struct KvdWatchApi {
  using Service = v1::KV;
  using Response = v1::WatchResponse;
  using Call = grpc::ClientAsyncReader<Response>;
  static constexpr bool kStreamsRequests = false;

  static v1::WatchRequest RequestOf(const WatchSubject& subject) {
    v1::WatchRequest request;
    request.set_prefix(subject.prefix);
    request.set_from(v1::WatchRequest::FROM_NOW);
    return request;
  }

  static bool Establishes(const Response& response) { return response.caught_up(); }

  static void Count(const Response& response, Stamp now, Arrivals& arrivals) {
    for (const Response::Event& event : response.events()) {
      if (event.catching_up()) ++arrivals.catching_up;
      if (event.kind() != Response::Event::KIND_PUT) continue;
      arrivals.ages.Record(now - StampOf(event.value()));
    }
  }
};

struct EtcdWatchApi {
  using Service = etcdserverpb::Watch;
  using Response = etcdserverpb::WatchResponse;
  using Call = grpc::ClientAsyncReaderWriter<etcdserverpb::WatchRequest, Response>;
  static constexpr bool kStreamsRequests = true;

  static etcdserverpb::WatchRequest RequestOf(const WatchSubject& subject) {
    etcdserverpb::WatchRequest request;
    etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
    create.set_key(subject.prefix);
    create.set_range_end(subject.prefix + '\xff');
    return request;
  }

  static bool Establishes(const Response& response) { return response.created(); }

  static void Count(const Response& response, Stamp now, Arrivals& arrivals) {
    for (const etcdserverpb::Event& event : response.events()) {
      arrivals.ages.Record(now - StampOf(event.kv().value()));
    }
  }
};

template <typename Store>
class StreamOf final : public WatcherStream {
 public:
  StreamOf(const WatchSubject& subject, const std::shared_ptr<grpc::Channel>& channel,
           grpc::CompletionQueue& queue)
      : subject_(subject), stub_(channel) {
    if constexpr (Store::kStreamsRequests) {
      call_ = stub_.AsyncWatch(&context_, &queue, tag());
    } else {
      call_ = stub_.AsyncWatch(&context_, Store::RequestOf(subject_), &queue, tag());
    }
  }

  void OnCompleted(bool ok, Arrivals& arrivals) override {
    if (pending_ == Pending::kFinish) return OnFinished(arrivals);
    if (!ok) return Finish();
    if (pending_ == Pending::kRead) return OnResponse(arrivals);
    if constexpr (Store::kStreamsRequests) {
      if (pending_ == Pending::kStart) {
        pending_ = Pending::kWrite;
        return call_->Write(Store::RequestOf(subject_), tag());
      }
    }
    Read();
  }

  void Cancel() override { context_.TryCancel(); }

 private:
  enum class Pending : uint8_t { kStart, kWrite, kRead, kFinish };

  [[nodiscard]] WatcherStream* tag() { return this; }

  void Read() {
    pending_ = Pending::kRead;
    call_->Read(&response_, tag());
  }

  void OnResponse(Arrivals& arrivals) {
    Store::Count(response_, Stamp::clock::now(), arrivals);
    if (!is_established_ && Store::Establishes(response_)) {
      is_established_ = true;
      ++arrivals.established;
    }
    Read();
  }

  void Finish() {
    pending_ = Pending::kFinish;
    call_->Finish(&status_, tag());
  }

  void OnFinished(Arrivals& arrivals) const {
    if (arrivals.ended++ > 0) return;
    arrivals.first_end =
        fmt::format("a watch ended with gRPC status {}: {}", static_cast<int>(status_.error_code()),
                    status_.error_message());
  }

  const WatchSubject subject_;
  typename Store::Service::Stub stub_;
  grpc::ClientContext context_;
  std::unique_ptr<typename Store::Call> call_;  // In the memory that `context_` holds.
  typename Store::Response response_;
  grpc::Status status_;
  Pending pending_ = Pending::kStart;
  bool is_established_ = false;
};

}  // namespace

void Arrivals::Add(const Arrivals& other) {
  established += other.established;
  ages.Add(other.ages);
  catching_up += other.catching_up;
  if (ended == 0) first_end = other.first_end;
  ended += other.ended;
}

std::unique_ptr<WatcherStream> WatcherStream::Open(WatchApi api, const WatchSubject& subject,
                                                   const std::shared_ptr<grpc::Channel>& channel,
                                                   grpc::CompletionQueue& queue) {
  switch (api) {
    case WatchApi::kKvd:
      return std::make_unique<StreamOf<KvdWatchApi>>(subject, channel, queue);
    case WatchApi::kEtcd:
      return std::make_unique<StreamOf<EtcdWatchApi>>(subject, channel, queue);
  }
  KVD_UNREACHABLE("the API is one of the two");
}

}  // namespace kvd::bench
