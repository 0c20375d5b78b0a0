#include "server/rpc/services/watch_call.h"

#include <utility>
#include <variant>

#include "common/compat.h"

namespace kvd::rpc {

void WatchCall::New(const Service& service) {
  static const int index = service.service.IndexOf("Watch");
  auto* call = new WatchCall(service);
  call->context_.AsyncNotifyWhenDone(&call->gone_);
  service.service.RequestServerStream(index, &call->context_, &call->request_, &call->stream_,
                                      &service.port.loop.watch_queue(), &service.port.loop.queue(),
                                      &call->began_);
}

void WatchCall::Began(bool ok) {
  if (!ok) {  // The server is shutting down, and no other tag will complete.
    delete this;
    return;
  }
  New(service_);
  is_busy_ = false;
  if (is_gone_) return DeleteIfDone();
  pb::WatchRequest in;
  const auto malformed = Read(request_, in);
  auto asked = malformed ? *malformed : WatchFromProto(in);
  if (const auto* refusal = std::get_if<Refusal>(&asked)) {
    service_.port.gateway.metrics().CountRefused(std::nullopt, refusal->reason);
    return End(*refusal);
  }
  service_.port.receive_quota.OnWatchOpened();
  id_ = service_.watches.Open(service_.port.CallerOf(context_),
                              std::get<node::WatchRequest>(std::move(asked)), *this);
}

void WatchCall::Send(node::WatchUpdate update) {
  if (is_gone_) return;
  rest_.emplace(std::move(update));
  WriteNext();
}

// Write() serializes the response before it returns, so only its bytes wait for the client.
void WatchCall::WriteNext() {
  google::protobuf::Arena arena;
  auto& response = *compat::NewMessage<pb::WatchResponse>(arena);
  rest_->WriteNext(response);
  if (rest_->is_done()) rest_.reset();
  is_busy_ = true;
  stream_.Write(response, &written_);
}

void WatchCall::Written(bool ok) {
  is_busy_ = false;
  if (is_gone_ || !ok) return DeleteIfDone();
  if (end_) return Finish();
  if (rest_) return WriteNext();
  service_.watches.OnSent(*id_);
}

// A status cannot overtake a response. If the node wants the memory of that response back, the call
// is cancelled instead.
void WatchCall::End(const Refusal& why) {
  end_ = ToGrpc(why);
  if (is_gone_) return;
  if (!is_busy_) return Finish();
  if (why.reason == Reason::kOverloaded) context_.TryCancel();
}

void WatchCall::Finish() {
  is_busy_ = true;
  stream_.Finish(*end_, &finished_);
}

void WatchCall::Finished() {
  is_busy_ = false;
  DeleteIfDone();
}

void WatchCall::Gone() {
  is_gone_ = true;
  DeleteIfDone();
}

void WatchCall::DeleteIfDone() {
  if (!is_gone_ || is_busy_) return;
  if (id_) {
    service_.watches.Close(*id_);
    service_.port.receive_quota.OnWatchClosed();
  }
  delete this;
}

}  // namespace kvd::rpc
