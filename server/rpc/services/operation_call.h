// A unary call that is one operation of the node: parsed on the event loop, answered by the shard.
//
// Threading: as UnaryCall.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "server/rpc/codec/convert.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/services/copy_id.h"
#include "server/rpc/transport/unary_call.h"

namespace kvd::rpc {

template <typename Api, typename Request, typename Response>
class OperationCall final : public UnaryCall<Api, Request, Response>, public Gateway::Call {
 public:
  using Base = UnaryCall<Api, Request, Response>;
  using Method = typename Base::Method;

  using Parse = Asked (*)(Request& request);

  static void New(const Method& method, Parse parse, ClientPort& port) {
    (new OperationCall(method, parse, port))->Announce();
  }

  ~OperationCall() override {
    if (reader_) port_.response_timeout.End(this->context(), this->is_sent());
  }

  Gateway::Batch* Answer(node::Answer answer, ResponseBudget::Share share) override {
    if (reader_) port_.response_timeout.Begin(this->context(), share.bytes());
    share_ = std::move(share);
    if (const auto* refusal = std::get_if<Refusal>(&answer.result)) {
      Refuse(*refusal);
    } else {
      ToProto(std::move(answer), this->response());
      this->Finish(grpc::Status::OK);
    }
    return nullptr;
  }

  ResponseBudget::Reader& Reader() override {
    return reader_.emplace(port_.gateway.response_budget(), peer_);
  }

 private:
  OperationCall(const Method& method, Parse parse, ClientPort& port)
      : Base(method), parse_(parse), port_(port) {}

  void AnnounceNext() override { New(this->method(), parse_, port_); }

  void Handle() override {
    port_.flood_meter.OnDelivered(this->request_bytes());
    Asked asked = parse_(this->request());
    if (node::Command* command = AskedCommand(asked)) command->copy_id = CopyIdOf(this->context());
    peer_ = this->context().peer();
    const Caller caller = port_.CallerOf(this->context());
    const gateway::Origin origin = OriginOf(caller, peer_);
    if (const auto refusal = port_.Admit(caller, origin, asked)) return Refuse(*refusal);
    const bool posted =
        port_.gateway.Post(origin, {.call = this,
                                    .operation = std::get<node::Operation>(std::move(asked)),
                                    .budget = Budget()});
    if (!posted) Refuse(Gateway::Overloaded());
  }

  void RefuseMalformed(const Refusal& refusal) override {
    port_.flood_meter.OnDelivered(this->request_bytes());
    port_.gateway.metrics().CountRefused(std::nullopt, refusal.reason);
    Refuse(refusal);
  }

  // The time left until the caller's deadline; nullopt if it set no deadline.
  [[nodiscard]] std::optional<Duration> Budget() const {
    const auto deadline = this->context().deadline();
    const auto now = std::chrono::system_clock::now();
    if (deadline - now > std::chrono::hours(24 * 365)) return std::nullopt;
    return std::max(Duration::zero(), std::chrono::duration_cast<Duration>(deadline - now));
  }

  void Refuse(const Refusal& refusal) { this->Finish(ToGrpc(refusal)); }

  const Parse parse_;
  ClientPort& port_;
  std::string peer_;
  std::optional<ResponseBudget::Reader> reader_;  // Counts response memory. Set only for reads.
  ResponseBudget::Share share_;  // Reserves the answer's memory until this call is deleted.
};

// Serves all calls of `method` on the loop of `port`.
template <typename Request, typename Response, typename Api>
void ServeOperation(BytesService<Api>& service, const char* method, ClientPort& port,
                    Asked (*parse)(Request&) = &FromProto) {
  OperationCall<Api, Request, Response>::New({service, method, port.loop}, parse, port);
}

}  // namespace kvd::rpc
