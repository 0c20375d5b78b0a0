#include "client/core/core.h"

#include <fmt/format.h>

#include "client/codec/own_errors.h"
#include "client/net/entropy.h"
#include "client/transport/served_by.h"
#include "common/standby.h"
#include "config/host_port.h"

namespace kvd::client {
namespace {

Result<std::vector<Endpoint>> ParseEndpoints(const Options& options) {
  std::vector<Endpoint> endpoints;
  for (const std::string& text : options.endpoints) {
    const auto at = config::HostPort::Parse(text);
    if (!at.ok()) return BadRequest("endpoint " + Message(at.status()));
    if (at->port == 0)
      return BadRequest(fmt::format("endpoint {}: port 0 cannot be dialled", text));
    if (!options.tls && !options.insecure && !at->is_loopback()) {
      return BadRequest(fmt::format(
          "{} is not a loopback address, and without TLS keys and values can be read on "
          "the way; give a CA (--cacert), or allow plaintext (--insecure)",
          text));
    }
    endpoints.push_back({.name = text, .at = *at});
  }
  if (endpoints.empty()) return BadRequest("no endpoint given");
  return endpoints;
}

grpc::Status CallUnary(v1::KV::Stub& kv, grpc::ClientContext* context, const Op::Request& in,
                       v1::PipelineResponse::Answer& out) {
  if (in.has_get()) return kv.Get(context, in.get(), out.mutable_get());
  if (in.has_put()) return kv.Put(context, in.put(), out.mutable_put());
  if (in.has_delete_()) return kv.Delete(context, in.delete_(), out.mutable_delete_());
  if (in.has_increment()) return kv.Increment(context, in.increment(), out.mutable_increment());
  if (in.has_batch()) return kv.Batch(context, in.batch(), out.mutable_batch());
  if (in.has_write()) return kv.Write(context, in.write(), out.mutable_write());
  if (in.has_transact()) return kv.Transact(context, in.transact(), out.mutable_transact());
  if (in.has_read()) return kv.Read(context, in.read(), out.mutable_read());
  if (in.has_read_events()) {
    return kv.ReadEvents(context, in.read_events(), out.mutable_read_events());
  }
  if (in.has_trim_events()) {
    return kv.TrimEvents(context, in.trim_events(), out.mutable_trim_events());
  }
  return kv.Scan(context, in.scan(), out.mutable_scan());
}

// The destructors would wait for threads that the child of a fork does not have.
template <typename T, typename... Arguments>
std::shared_ptr<T> MakeLeakedInChild(Arguments&&... arguments) {
  return {new T(std::forward<Arguments>(arguments)...), [](const T* object) {
            if (!IsForkedChild()) delete object;
          }};
}

Engine::Options EngineOptionsOf(const std::vector<Endpoint>& endpoints, const Options& options) {
  NodeTable::Options nodes{.endpoints = endpoints,
                           .may_dial_remote = options.tls || options.insecure,
                           .is_pinned = options.cluster_id.has_value()};
  if (options.learned) {
    nodes.learned = options.learned->addresses;
    nodes.cluster = KnownCluster{options.learned->cluster_id, options.learned->cluster};
  }
  if (options.cluster_id) nodes.cluster = KnownCluster{*options.cluster_id};
  return {std::move(nodes), options.try_timeout, DrawClientNumber};
}

}  // namespace

Result<std::shared_ptr<Core>> Core::Open(const Options& options, const PipelineOptions& pipeline) {
  WatchForks();
  if (IsForkedChild()) return ForkError();
  if (pipeline.max_underway == 0) return BadRequest("max_underway is 0; it is 1 or more");
  auto endpoints = ParseEndpoints(options);
  if (!endpoints.ok()) return endpoints.error();
  auto credentials = Credentials::Open(options.tls);
  if (!credentials.ok()) return credentials.error();
  return MakeLeakedInChild<Core>(Access{*std::move(endpoints), *std::move(credentials)}, options,
                                 pipeline);
}

Core::Core(Access access, const Options& options, const PipelineOptions& pipeline)
    : options_(options),
      pipeline_(pipeline),
      access_(std::move(access)),
      driver_(std::make_shared<EngineDriver>(EngineOptionsOf(access_.endpoints, options),
                                             access_.credentials)),
      member_updates_(MakeLeakedInChild<MemberUpdates>(driver_)),
      key_of_scans_(std::to_string(DrawClientNumber())) {}

std::shared_ptr<Core> Core::With(const std::optional<Uuid>& cluster_id,
                                 const std::optional<LearnedNodes>& learned) const {
  Options options = options_;
  options.cluster_id = cluster_id;
  options.learned = learned;
  return MakeLeakedInChild<Core>(access_, options, pipeline_);
}

CallTraits Core::TraitsOf(const Op& op) const {
  int time_factor = op.reads_much() ? Retry::kPageTimeFactor : 1;
  if (op.request->read().reserve()) time_factor = Retry::kReserveTimeFactor;
  return {.writes = op.writes(),
          .timeout = op.options.timeout.value_or(options_.timeout),
          .time_factor = time_factor,
          .key = op.key(),
          .bytes = op.request->ByteSizeLong(),
          .request_id = op.options.request_id,
          .is_stale = op.is_stale()};
}

// Large pages and requests would hold up the calls behind them. A stale read is meant for the node
// that the program has chosen, and a read that reserves may wait long at its node.
bool Core::MayShare(const Op& op) const {
  const Op::Request& request = *op.request;
  const Duration timeout = op.options.timeout.value_or(options_.timeout);
  if (timeout != Duration::zero() && timeout < StreamTransport::kTick) return false;
  if (op.scans() && std::chrono::steady_clock::now() < pages_alone_until_.load()) return false;
  return !op.is_stale() && !op.covers_events() && !request.read().reserve() &&
         request.read().snapshot().empty() && !SendWindow::IsLarge(request.ByteSizeLong());
}

// A limit says little about the size of a page, so the latest pages stand for the next ones.
void Core::NoteSizeOf(const v1::ScanResponse& page) {
  constexpr size_t kMaxSharedBytes = 64U << 10U;
  constexpr Duration kAloneFor = std::chrono::seconds(10);
  if (page.ByteSizeLong() <= kMaxSharedBytes) return;
  pages_alone_until_ = std::chrono::steady_clock::now() + kAloneFor;
}

Result<AnsweredAt> Core::Send(const Op& op, v1::PipelineResponse::Answer& message,
                              const std::stop_token& stop) {
  const auto trace = AttemptTrace::Of(op, options_);
  const auto send = [&](const Connection& at, grpc::ClientContext& context, const RequestId& id) {
    if (op.writes()) op.SetId(id);
    if (options_.copy_id != 0) context.AddMetadata(kCopyIdHeader, std::to_string(options_.copy_id));
    return CallUnary(*at.kv, &context, *op.request, message);
  };
  auto answered = RunUnary(*driver_, {.traits = TraitsOf(op),
                                      .send = std::ref(send),
                                      .inspect = [&](const AnsweredAt&) -> Result<ServedBy> {
                                        return ServedByOf(message);
                                      },
                                      .trace = trace.get(),
                                      .stop = stop});
  if (answered.ok() && op.scans()) NoteSizeOf(message.scan());
  return answered;
}

void Core::SubmitTogether(std::span<StreamTransport::Submission> submissions,
                          StreamTransport::Origin origin) {
  if (submissions.empty()) return;
  for (StreamTransport::Submission& submission : submissions) {
    const Op& op = submission.op;
    CallTraits& traits = submission.traits = TraitsOf(op);
    traits.is_streamed = true;
    traits.is_traced = submission.trace != nullptr;
    traits.prefers_near_node = origin == StreamTransport::Origin::kBlockingCall && !traits.writes;
    if (traits.prefers_near_node && op.scans() && op.key().find('{') == std::string::npos) {
      traits.key = key_of_scans_;
    }
  }
  streams().Submit(submissions, origin);
}

StreamTransport& Core::streams() {
  std::call_once(streams_started_,
                 [this] { streams_.emplace(*driver_, pipeline_.max_underway, options_.copy_id); });
  return *streams_;
}

}  // namespace kvd::client
