#include "server/rpc/peer/peer_service.h"

#include <fmt/format.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/rpc/codec/convert.h"
#include "server/rpc/transport/response_timeout.h"
#include "server/runtime/effect_lock.h"

namespace kvd::rpc {
namespace {

Refusal Stopping() {
  return {.reason = Reason::kNodeDraining, .message = "the node is stopping"};
}

std::string MetadataOf(const grpc::ServerContext& context, const char* key) {
  const auto& metadata = context.client_metadata();
  const auto it = metadata.find(key);
  return it == metadata.end() ? std::string() : std::string(it->second.data(), it->second.size());
}

}  // namespace

// An incoming Peer.Link call, until it becomes an AcceptedLink or is refused.
class PeerService::LinkCall final : public Completion {
 public:
  // `previous` is the peer that the last call was of; nullptr if none.
  static void New(PeerService& owner, const PeerLink* previous) {
    auto* call = new LinkCall(owner, owner.links_.ReserveLoop(previous));
    auto* queue = &call->loop_.queue();
    const int link = BytesService<::kvd::peer::v1::Peer>::IndexOf("Link");
    owner.service_.RequestStream(link, &call->call_->context, &call->call_->stream, queue,
                                 static_cast<Completion*>(call));
  }

  void Proceed(bool ok) override {
    if (ok && !refusing_ && !Accept()) return;
    delete this;
  }

 private:
  LinkCall(PeerService& owner, EventLoop& loop)
      : owner_(owner), loop_(loop), call_(std::make_unique<AcceptedLink::Call>()) {}

  // Also requests the next call. Returns false if this one is being refused.
  bool Accept() {
    const grpc::ServerContext& context = call_->context;
    const Introduction introduction{.cluster_id = MetadataOf(context, "kvd-cluster"),
                                    .from = MetadataOf(context, "kvd-from"),
                                    .to = MetadataOf(context, "kvd-to"),
                                    .proof = owner_.credentials_.ProofOf(*context.auth_context())};
    auto recognised = owner_.links_.Recognise(introduction);
    auto* peer = std::get_if<std::shared_ptr<PeerLink>>(&recognised);
    New(owner_, peer != nullptr ? peer->get() : nullptr);
    if (peer != nullptr) {
      AcceptedLink::New(std::move(*peer), std::move(call_), loop_);
      return true;
    }
    refusing_ = true;
    call_->stream.Finish(owner_.ToStatus(std::get<Refusal>(recognised), context),
                         static_cast<Completion*>(this));
    return false;
  }

  PeerService& owner_;
  EventLoop& loop_;
  std::unique_ptr<AcceptedLink::Call> call_;
  bool refusing_ = false;
};

// Refuses unknown methods. gRPC itself would refuse them on a queue that no thread polls.
class PeerService::UnknownCall final : public Completion {
 public:
  static void New(PeerService& owner) {
    auto* call = new UnknownCall(owner);
    auto* queue = &owner.loop_.queue();
    owner.unknown_.RequestCall(&call->context_, &call->stream_, queue, queue,
                               static_cast<Completion*>(call));
  }

  void Proceed(bool ok) override {
    if (!ok || refusing_) {
      delete this;
      return;
    }
    refusing_ = true;
    New(owner_);
    stream_.Finish(grpc::Status(grpc::StatusCode::UNIMPLEMENTED,
                                "this port is for the nodes of the cluster; clients have another"),
                   static_cast<Completion*>(this));
  }

 private:
  explicit UnknownCall(PeerService& owner) : owner_(owner) {}

  PeerService& owner_;
  grpc::GenericServerContext context_;
  grpc::GenericServerAsyncReaderWriter stream_{&context_};
  bool refusing_ = false;
};

void PeerService::Register(grpc::ServerBuilder& builder) {
  builder.RegisterService(&service_);
  builder.RegisterAsyncGenericService(&unknown_);
}

void PeerService::Start() {
  HelloCall::Serve({service_, "Hello", loop_}, [this](HelloCall& call) { Ask(call); });
  LinkCall::New(*this, nullptr);
  UnknownCall::New(*this);
}

grpc::Status PeerService::ToStatus(const Refusal& refusal, const grpc::ServerContext& call) {
  if (refusal.reason == Reason::kPermissionDenied) {
    const std::string address = AddressOf(call.peer());
    const std::vector<std::string> uris = UrisOf(*call.auth_context());
    refusals_.TellStranger(Refusals::Port::kPeers, address.substr(0, address.rfind(':')),
                           fmt::format("{}; it has that of {}", refusal.message,
                                       uris.empty() ? "nobody" : uris.front()));
  }
  return ToGrpc(refusal);
}

void PeerService::Refuse(HelloCall& call, const Refusal& refusal) {
  call.Finish(ToStatus(refusal, call.context()));
}

void PeerService::Ask(HelloCall& call) {
  const Proof proof = credentials_.ProofOf(*call.context().auth_context());
  if (!proof.IsOfSome()) return Refuse(call, NotCertified("a node"));
  auto read = FromProto(call.request());
  if (!read) {
    return Refuse(call,
                  {.reason = Reason::kBadRequest,
                   .message = "malformed Hello: an identity is missing or has a wrong length"});
  }
  if (!proof.IsOf(read->from.name)) {
    return Refuse(call, NotCertified("node " + read->from.name));
  }
  topology::HelloId id;
  bool stopping = false;
  {
    runtime::EffectLock lock(&mu_);
    stopping = stopping_;
    id = topology::HelloId{++last_id_};
    if (!stopping) waiting_[id] = &call;
  }
  if (stopping) return Refuse(call, Stopping());
  runtime_.PostToFirst([id, request = *std::move(read)](node::Node& node, Instant now) {
    node.OnHello(id, request, now);
  });
}

void PeerService::Answer(topology::HelloId id, const topology::HelloResponse& response) {
  HelloCall* call = nullptr;
  {
    runtime::EffectLock lock(&mu_);
    const auto taken = waiting_.extract(id);
    if (!taken) return;
    call = taken.mapped();
  }
  call->response() = ToProto(response);
  call->Finish(grpc::Status::OK);
}

void PeerService::Stop() {
  std::map<topology::HelloId, HelloCall*> waiting;
  {
    runtime::EffectLock lock(&mu_);
    stopping_ = true;
    waiting = std::exchange(waiting_, {});
  }
  for (const auto& [id, call] : waiting) Refuse(*call, Stopping());
}

}  // namespace kvd::rpc
