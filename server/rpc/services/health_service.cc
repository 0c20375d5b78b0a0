#include "server/rpc/services/health_service.h"

#include "server/rpc/codec/convert.h"
#include "server/rpc/transport/unary_call.h"

namespace kvd::rpc {
namespace {

namespace health_pb = ::grpc::health::v1;
using Request = health_pb::HealthCheckRequest;
using Response = health_pb::HealthCheckResponse;
using CheckCall = PlainCall<health_pb::Health, Request, Response>;

}  // namespace

// One Watch stream. Deletes itself when the client is gone or the stream is finished.
class HealthService::Watch {
 public:
  static void New(HealthService& owner) {
    auto* watch = new Watch(owner);
    auto* queue = &owner.loop_.queue();
    watch->context_.AsyncNotifyWhenDone(&watch->gone_);
    owner.service_.RequestServerStream(owner.watch_, &watch->context_, &watch->request_,
                                       &watch->writer_, &owner.loop_.watch_queue(), queue,
                                       &watch->matched_);
  }

  // Sends the status if it has changed. Otherwise finishes the stream if the node is stopping.
  void Tell() {
    if (writing_ || finishing_ || is_finished_ || over_) return;
    const auto status = owner_.StatusOf(request_.service());
    if (status != sent_) {
      sent_ = status;
      response_.set_status(status);
      writing_ = true;
      return writer_.Write(response_, &written_);
    }
    if (!owner_.stopping_) return;
    finishing_ = true;
    writer_.Finish(ToGrpc({.reason = Reason::kNodeDraining, .message = "the node is stopping"}),
                   &finished_);
  }

 private:
  explicit Watch(HealthService& owner) : owner_(owner) {}

  void OnMatched(bool ok) {
    if (!ok) {  // The server is shutting down, and no other tag will complete.
      delete this;
      return;
    }
    New(owner_);
    owner_.watches_.insert(this);
    Tell();
  }

  void OnWritten() {
    writing_ = false;
    Tell();
    DeleteIfDone();
  }

  void OnFinished() {
    finishing_ = false;
    is_finished_ = true;
    DeleteIfDone();
  }

  void OnOver() {
    over_ = true;
    owner_.watches_.erase(this);
    DeleteIfDone();
  }

  void DeleteIfDone() {
    if (over_ && !writing_ && !finishing_) delete this;
  }

  HealthService& owner_;
  grpc::ServerContext context_;
  Request request_;
  Response response_;
  grpc::ServerAsyncWriter<Response> writer_{&context_};
  Tag matched_{[this](bool ok) { OnMatched(ok); }};
  Tag written_{[this](bool) { OnWritten(); }};
  Tag finished_{[this](bool) { OnFinished(); }};
  Tag gone_{[this](bool) { OnOver(); }};
  int sent_ = -1;
  bool writing_ = false;
  bool finishing_ = false;
  bool is_finished_ = false;
  bool over_ = false;
};

void HealthService::Start() {
  CheckCall::Serve({service_, "Check", loop_}, [this](CheckCall& call) {
    const std::string& service = call.request().service();
    const auto status = StatusOf(service);
    if (status == Response::SERVICE_UNKNOWN) {
      return call.Finish(
          ToGrpc({.reason = Reason::kNotFound, .message = "no such service: " + service}));
    }
    call.response().set_status(status);
    call.Finish(grpc::Status::OK);
  });
  Watch::New(*this);
}

void HealthService::SetServing(bool serving) {
  loop_.Post([this, serving] {
    serving_ = serving;
    TellWatches();
  });
}

void HealthService::Stop() {
  loop_.Post([this] {
    serving_ = false;
    stopping_ = true;
    TellWatches();
  });
}

void HealthService::TellWatches() {
  for (Watch* watch : watches_) watch->Tell();
}

HealthService::ServingStatus HealthService::StatusOf(const std::string& service) const {
  const bool known = service.empty() || service == "kvd.v1.KV" || service == "kvd.v1.Cluster" ||
                     service == "kvd.v1.Admin";
  if (!known) return Response::SERVICE_UNKNOWN;
  return serving_ ? Response::SERVING : Response::NOT_SERVING;
}

}  // namespace kvd::rpc
