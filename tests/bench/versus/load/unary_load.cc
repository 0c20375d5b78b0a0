#include "tests/bench/versus/load/unary_load.h"

#include <fmt/format.h>
#include <grpcpp/grpcpp.h>

#include <chrono>
#include <memory>
#include <optional>

#include "etcd.grpc.pb.h"
#include "kvd/v1/kv.grpc.pb.h"
#include "tests/bench/versus/load/channel.h"
#include "tests/bench/versus/load/routes.h"
#include "tests/bench/versus/load/stamp.h"
#include "tests/bench/versus/load/turn.h"

namespace kvd::bench {
namespace {

constexpr auto kCallTimeout = std::chrono::seconds(10);

// Of one method. A caller reuses them, with their memory.
template <typename Request, typename Response>
struct Messages {
  Request request;
  Response response;
};

struct Kvd {
  static constexpr auto kRoutes = Routes::ToOwners;

  using Service = v1::KV;
  using Put = Messages<v1::PutRequest, v1::PutResponse>;
  using Get = Messages<v1::GetRequest, v1::GetResponse>;
  using Scan = Messages<v1::ScanRequest, v1::ScanResponse>;
  static constexpr auto kGet = &Service::Stub::AsyncGet;
  static constexpr auto kScan = &Service::Stub::AsyncScan;
  static constexpr auto kPut = &Service::Stub::AsyncPut;

  static std::string& ValueOf(Put& put) { return *put.request.mutable_value(); }
  static int Found(const Get& get) { return get.response.found() ? 1 : 0; }
  static int Found(const Scan& scan) { return scan.response.entries_size(); }

  static void SetRange(Scan& scan, const std::string& start, const std::string& end) {
    scan.request.set_start(start);
    scan.request.set_end(end);
    scan.request.set_want(v1::ScanRequest::WANT_VALUES);
    scan.request.clear_after();
  }

  // False: the range has no further page.
  static bool TurnPage(Scan& scan) {
    scan.request.set_after(scan.response.next());
    return !scan.response.next().empty();
  }
};

struct KvdAppends : Kvd {
  using Put = Messages<v1::WriteRequest, v1::WriteResponse>;
  static constexpr auto kPut = &Service::Stub::AsyncWrite;

  static std::string& ValueOf(Put& put) {
    auto& values = *put.request.mutable_write()->mutable_append()->mutable_values();
    return values.empty() ? *values.Add() : values[0];
  }
};

struct Etcd {
  static constexpr auto kRoutes = Routes::InTurn;

  using Service = etcdserverpb::KV;
  using Put = Messages<etcdserverpb::PutRequest, etcdserverpb::PutResponse>;
  using Get = Messages<etcdserverpb::RangeRequest, etcdserverpb::RangeResponse>;
  using Scan = Get;
  static constexpr auto kGet = &Service::Stub::AsyncRange;
  static constexpr auto kScan = kGet;
  static constexpr auto kPut = &Service::Stub::AsyncPut;

  static std::string& ValueOf(Put& put) { return *put.request.mutable_value(); }
  static int Found(const Get& get) { return get.response.kvs_size(); }

  static void SetRange(Scan& scan, const std::string& start, const std::string& end) {
    scan.request.set_key(start);
    scan.request.set_range_end(end);
  }

  static bool TurnPage(Scan&) { return false; }
};

// One caller: asks, waits for the answer, asks again.
template <typename Store>
class Caller {
 public:
  using Stub = typename Store::Service::Stub;
  using Stubs = std::vector<std::unique_ptr<Stub>>;

  Caller(const Stubs& stubs, Routes& routes, grpc::CompletionQueue& queue, Turn& turn,
         const LoadOptions& options)
      : stubs_(stubs), routes_(routes), queue_(queue), turn_(turn), options_(options) {}

  void Ask() {
    operation_ = turn_.Next();
    key_ = KeyAt(PositionOf(operation_.record));
    asked_at_ = turn_.Tick();
    is_writing_ = false;
    switch (operation_.kind) {
      case load::Kind::kUpdate:
      case load::Kind::kInsert:
        return Write();
      case load::Kind::kRead:
      case load::Kind::kReadModifyWrite:
        get_.request.set_key(key_);
        return Send(Store::kGet, get_);
      case load::Kind::kScan:
        scanned_ = 0;
        Store::SetRange(scan_, key_, KeyAt(turn_.EndOf(operation_)));
        return ReadPage();
    }
  }

  // False: the operation goes on with another call.
  [[nodiscard]] bool OnAnswer() {
    if (!status_.ok()) {
      return End(fmt::format("gRPC status {}: {}", static_cast<int>(status_.error_code()),
                             status_.error_message()));
    }
    if (is_writing_) return End();
    if (operation_.kind == load::Kind::kScan) return OnPage();
    if (Store::Found(get_) == 0) return End(kMissingRecord);
    if (operation_.kind == load::Kind::kRead) return End();
    Write();
    return false;
  }

 private:
  void Write() {
    is_writing_ = true;
    if (!options_.event_log.empty()) key_ = options_.event_log;
    put_.request.set_key(key_);
    std::string& value = Store::ValueOf(put_);
    value.assign(RandomValue(turn_.random()));
    if (options_.stamps_values) SetStamp(value, asked_at_);
    Send(Store::kPut, put_);
  }

  void ReadPage() {
    scan_.request.set_limit(operation_.length - scanned_);
    Send(Store::kScan, scan_);
  }

  bool OnPage() {
    scanned_ += static_cast<uint32_t>(Store::Found(scan_));
    if (scanned_ < operation_.length && Store::TurnPage(scan_)) {
      ReadPage();
      return false;
    }
    return turn_.IsComplete(operation_, scanned_) ? End() : End(kMissingRecord);
  }

  void Send(auto method, auto& messages) {
    Stub& stub = *stubs_[routes_.Of(key_)];
    context_.emplace();
    context_->set_deadline(std::chrono::system_clock::now() + kCallTimeout);
    // The reader lives in the memory of the call, which the context holds.
    (stub.*method)(&*context_, messages.request, &queue_)
        ->Finish(&messages.response, &status_, this);
  }

  bool End(std::string_view failure = {}) {
    turn_.Tick();
    turn_.Ended(operation_, asked_at_, failure);
    return true;
  }

  const Stubs& stubs_;
  Routes& routes_;
  grpc::CompletionQueue& queue_;
  Turn& turn_;
  const LoadOptions& options_;
  load::LoadOperation operation_;
  std::string key_;
  Turn::Time asked_at_;
  bool is_writing_ = false;
  uint32_t scanned_ = 0;
  std::optional<grpc::ClientContext> context_;
  grpc::Status status_;
  typename Store::Put put_;
  typename Store::Get get_;
  typename Store::Scan scan_;
};

template <typename Store>
LoadResult RunUnary(const LoadOptions& options) {
  typename Caller<Store>::Stubs stubs;
  for (const std::string& endpoint : options.endpoints) {
    stubs.push_back(Store::Service::NewStub(ConnectedChannel(endpoint)));
  }
  Routes routes = Store::kRoutes(options.endpoints);
  grpc::CompletionQueue queue;
  Turn turn(options.work);
  std::vector<std::unique_ptr<Caller<Store>>> callers;
  for (int i = 0; i < options.outstanding; ++i) {
    callers.push_back(std::make_unique<Caller<Store>>(stubs, routes, queue, turn, options));
    callers.back()->Ask();
  }
  int outstanding = options.outstanding;
  void* tag = nullptr;
  bool ok = false;
  while (outstanding > 0 && queue.Next(&tag, &ok)) {
    auto* caller = static_cast<Caller<Store>*>(tag);
    if (!caller->OnAnswer()) continue;
    if (turn.is_over()) {
      --outstanding;
    } else {
      caller->Ask();
    }
  }
  queue.Shutdown();
  return turn.Result();
}

}  // namespace

LoadResult RunUnaryLoad(const LoadOptions& options) {
  if (options.api == Api::kEtcd) return RunUnary<Etcd>(options);
  return options.event_log.empty() ? RunUnary<Kvd>(options) : RunUnary<KvdAppends>(options);
}

}  // namespace kvd::bench
