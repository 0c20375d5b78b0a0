#include "server/rpc/peer/hello_client.h"

#include <fmt/format.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "absl/synchronization/notification.h"
#include "kvd/peer/v1/peer.grpc.pb.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/transport/channel.h"
#include "server/runtime/effect_lock.h"

namespace kvd::rpc {

namespace {

topology::HelloResponse Refused(Refusal refusal) {
  topology::HelloResponse answer;
  answer.refused = std::move(refusal);
  return answer;
}

}  // namespace

struct HelloClient::Call final : Completion {
  Call(const topology::FoundingEffects::Hello& hello, std::string grpc_target, HelloClient& client)
      : name(hello.name),
        address(hello.address),
        target(std::move(grpc_target)),
        owner(client),
        credentials(client.credentials_) {}

  void Proceed(bool) override;
  [[nodiscard]] std::optional<topology::HelloResponse> Answer() const;
  [[nodiscard]] std::optional<Refusal> WhyNotHeard() const;

  const std::string name;
  const std::string address;
  const std::string target;
  HelloClient& owner;
  const Credentials& credentials;
  const std::chrono::steady_clock::time_point begun = std::chrono::steady_clock::now();
  bool is_in_flight = true;  // The call has not ended. Guarded by `owner.mu_`.
  bool is_welcome = false;   // The peer responded without a refusal.
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<peer_pb::Peer::Stub> stub;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientAsyncResponseReader<peer_pb::HelloResponse>> reader;
  peer_pb::HelloResponse response;
  grpc::Status status;
  absl::Notification done;
};

void HelloClient::Call::Proceed(bool) {
  if (auto answer = Answer()) {
    is_welcome = !answer->refused;
    owner.runtime_.PostToFirst(
        [name = name, answer = *std::move(answer)](node::Node& node, Instant now) {
          node.OnHelloAnswer(name, answer, now);
        });
  }
  owner.End(*this);  // Must come last, because it may destroy this call.
}

std::optional<topology::HelloResponse> HelloClient::Call::Answer() const {
  if (!status.ok()) {
    auto why = WhyNotHeard();
    return why ? std::optional(Refused(*std::move(why))) : std::nullopt;
  }
  auto answer = FromProto(response);
  if (!answer) return std::nullopt;
  const std::string& says = answer->from.name;
  if (credentials.ProofOf(*context.auth_context()).IsOf(says)) return answer;
  return Refused(NotCertified("node " + says));
}

// Returns why the Hello failed, or nullopt if the failure is transient.
std::optional<Refusal> HelloClient::Call::WhyNotHeard() const {
  const std::string& why = status.error_message();
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
    return Refusal{
        .reason = Reason::kWrongNode,
        .message = fmt::format("{} is no port for nodes; a node is called at its "
                               "peer_address, by default one port above that for clients",
                               address)};
  }
  if (status.error_code() == grpc::StatusCode::PERMISSION_DENIED) {
    return Refusal{.reason = Reason::kPermissionDenied,
                   .message = fmt::format("{} refuses this node: {}", address, why)};
  }
  // gRPC reveals TLS failures only in its error text. None of these texts occurs if a node is down.
  const auto mentions = [&](const char* words) { return why.find(words) != std::string::npos; };
  if (!credentials.has_tls()) return std::nullopt;
  if (mentions("wrong version number")) {
    return Refusal{
        .reason = Reason::kUnauthenticated,
        .message = fmt::format("{} does not speak TLS: give all nodes the same tls.mode, "
                               "and start them again",
                               address)};
  }
  if (mentions("andshake failed") || mentions("verification check failed")) {
    return Refusal{.reason = Reason::kUnauthenticated,
                   .message = fmt::format("{} is not trusted: its certificate is not of a node of "
                                          "this cluster, issued by an authority in tls.ca_file",
                                          address)};
  }
  if (mentions("Socket closed")) {
    return Refusal{.reason = Reason::kUnauthenticated,
                   .message = fmt::format("{} closes the connection: it is just stopping, or does "
                                          "not trust the authority of this node's certificate",
                                          address)};
  }
  return std::nullopt;
}

HelloClient::HelloClient(Duration timeout, const Credentials& credentials, EventLoop& loop,
                         runtime::Runtime& runtime)
    : timeout_(timeout), credentials_(credentials), loop_(loop), runtime_(runtime) {}

HelloClient::~HelloClient() {
  Stop();
}

std::optional<std::string> HelloClient::TargetOf(const topology::FoundingEffects::Hello& hello) {
  const auto found = [&] {
    const runtime::EffectLock lock(&mu_);
    return directory_.Find(hello.address);
  }();
  if (found.ok()) return machine::GrpcTarget(*found);
  if (found.status().code() != StatusCode::kNotFound) return std::nullopt;
  const Refusal unknown{.reason = Reason::kWrongNode,
                        .message = fmt::format("{} is not known to this machine: {} (getent hosts)",
                                               hello.address, Message(found.status()))};
  runtime_.PostToFirst([name = hello.name, unknown](node::Node& node, Instant now) {
    node.OnHelloAnswer(name, Refused(unknown), now);
  });
  return std::nullopt;
}

void HelloClient::SendHello(const topology::FoundingEffects::Hello& hello) {
  const auto target = TargetOf(hello);
  if (!target) return;
  const auto call = std::make_shared<Call>(hello, *target, *this);
  Duration timeout{};
  std::shared_ptr<Call> previous;  // Destroyed here, not under the lock.
  {
    const runtime::EffectLock lock(&mu_);
    if (stopping_) return;
    std::shared_ptr<Call>& last = calls_[hello.name];
    if (last != nullptr && last->is_in_flight) return;
    previous = std::exchange(last, call);
    constexpr size_t kMaxTimeouts = 4096;  // Most are then of nodes that are gone.
    if (timeouts_.size() >= kMaxTimeouts) timeouts_.clear();
    timeout = timeouts_.try_emplace(hello.name, timeout_).first->second.current();
  }
  call->context.set_deadline(std::chrono::system_clock::now() + timeout);
  // Reuse the previous channel only if its call succeeded. After a failure, gRPC would delay
  // reconnecting, and the channel may still use outdated certificates.
  const bool is_connected =
      previous != nullptr && previous->is_welcome && previous->target == *target;
  call->channel =
      is_connected ? previous->channel : NewPeerChannel(*target, credentials_.ToNode(""), timeout);
  call->stub = peer_pb::Peer::NewStub(call->channel);
  call->reader = call->stub->AsyncHello(&call->context, ToProto(hello.request), &loop_.queue());
  call->reader->Finish(&call->response, &call->status, static_cast<Completion*>(call.get()));
}

void HelloClient::End(Call& call) {
  std::shared_ptr<Call> ended;  // Destroyed here, not under the lock.
  {
    const runtime::EffectLock lock(&mu_);
    if (!stopping_) {
      call.is_in_flight = false;
      if (call.status.ok()) {
        timeouts_.erase(call.name);
      } else {
        timeouts_.try_emplace(call.name, timeout_)
            .first->second.OnFailed(std::chrono::steady_clock::now() - call.begun);
      }
      ended = calls_.at(call.name);
      if (is_member_) calls_.erase(call.name);
    }
  }
  call.done.Notify();
}

void HelloClient::OnMember() {
  std::vector<std::shared_ptr<Call>> ended;  // Destroyed here, not under the lock.
  const runtime::EffectLock lock(&mu_);
  is_member_ = true;
  for (const auto& [name, call] : calls_) {
    if (!call->is_in_flight) ended.push_back(call);
  }
  for (const auto& call : ended) calls_.erase(call->name);
}

void HelloClient::Stop() {
  std::map<std::string, std::shared_ptr<Call>> calls;
  {
    const runtime::EffectLock lock(&mu_);
    stopping_ = true;
    calls = std::exchange(calls_, {});
  }
  for (const auto& [name, call] : calls) {
    call->context.TryCancel();
    call->done.WaitForNotification();
  }
}

}  // namespace kvd::rpc
