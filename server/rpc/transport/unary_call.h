// Serves one call of a unary method. The object asks gRPC for an incoming call. When one arrives,
// it creates another object to wait for the next call, and lives until its response is sent.
//
// Threading: confined to its event loop, except that any thread may call Finish().
#pragma once

#include <google/protobuf/arena.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/async_unary_call.h>

#include <functional>
#include <memory>
#include <utility>

#include "common/compat.h"
#include "server/rpc/transport/bytes_service.h"
#include "server/rpc/transport/event_loop.h"

namespace kvd::rpc {

// Owns itself, and is deleted when its response is sent or its server shuts down.
template <typename Api, typename Request, typename Response>
class UnaryCall : public Completion {
 public:
  struct Method {
    BytesService<Api>& service;
    const char* name;
    EventLoop& loop;
    int index = service.IndexOf(name);
  };

  void Proceed(bool ok) final {
    if (finishing_ || !ok) {
      is_sent_ = ok;
      delete this;
      return;
    }
    finishing_ = true;  // The next completion of this call is for its response.
    AnnounceNext();
    request_bytes_ = bytes_.Length();
    if (const auto refusal = Read(bytes_, request_)) return RefuseMalformed(*refusal);
    Handle();
  }

 protected:
  explicit UnaryCall(const Method& method) : method_(method), writer_(&context_) {}

  void Announce() {
    method_.service.RequestUnary(method_.index, &context_, &bytes_, &writer_, &method_.loop.queue(),
                                 static_cast<Completion*>(this));
  }

  // Creates the method's next call and requests it from gRPC.
  virtual void AnnounceNext() = 0;

  // Handles the parsed request. Must call Finish() once, now or later.
  virtual void Handle() = 0;

  // Called instead of Handle() if the request is malformed or too large. Must call Finish() once.
  virtual void RefuseMalformed(const Refusal& refusal) { Finish(ToGrpc(refusal)); }

  // Sends response() if `status` is OK. Nothing may touch the call afterwards.
  void Finish(const grpc::Status& status) {
    const auto arena = std::move(arena_);  // Only gRPC's copy waits for the client.
    auto* tag = static_cast<Completion*>(this);
    status.ok() ? writer_.Finish(response_, status, tag) : writer_.FinishWithError(status, tag);
  }

  // Whether the response was sent. REQUIRES: the call is being destroyed.
  [[nodiscard]] bool is_sent() const { return is_sent_; }

  [[nodiscard]] const Method& method() const { return method_; }
  [[nodiscard]] const grpc::ServerContext& context() const { return context_; }
  [[nodiscard]] grpc::ServerContext& context() { return context_; }
  [[nodiscard]] Request& request() { return request_; }
  [[nodiscard]] size_t request_bytes() const { return request_bytes_; }
  [[nodiscard]] Response& response() { return response_; }

 private:
  const Method method_;
  grpc::ServerContext context_;
  grpc::ByteBuffer bytes_;
  Request request_;
  size_t request_bytes_ = 0;
  // A page of a scan has three small parts for each entry.
  std::unique_ptr<google::protobuf::Arena> arena_ = std::make_unique<google::protobuf::Arena>();
  Response& response_ = *compat::NewMessage<Response>(*arena_);
  grpc::ServerAsyncResponseWriter<Response> writer_;
  bool finishing_ = false;
  bool is_sent_ = false;
};

// A call that has no state of its own, so that a function can handle it.
template <typename Api, typename Request, typename Response>
class PlainCall final : public UnaryCall<Api, Request, Response> {
 public:
  using Base = UnaryCall<Api, Request, Response>;

  // Must call Finish() once, now or later.
  using Handler = std::function<void(PlainCall& call)>;

  // Passes every call of `method` to `handler`, on the event loop.
  static void Serve(const typename Base::Method& method, Handler handler) {
    (new PlainCall(method, std::move(handler)))->Announce();
  }

  using Base::context;
  using Base::Finish;
  using Base::request;
  using Base::response;

 private:
  PlainCall(const typename Base::Method& method, Handler handler)
      : Base(method), handler_(std::move(handler)) {}

  void AnnounceNext() override { Serve(this->method(), handler_); }

  // The handler is taken out first, because it may outlive the call.
  void Handle() override { std::exchange(handler_, nullptr)(*this); }

  Handler handler_;
};

}  // namespace kvd::rpc
