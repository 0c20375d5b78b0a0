#include "client/engine/core.h"

#include <fmt/format.h>

#include "client/codec/own_errors.h"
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

std::shared_ptr<Core> MakeCore(Access access, const Options& options,
                               const PipelineOptions& pipeline) {
  return {new Core(std::move(access), options, pipeline), [](const Core* core) {
            if (!IsForkedChild()) delete core;
          }};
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
  return MakeCore(
      Access{*std::move(endpoints), *std::move(credentials), options.insecure, options.copy_id},
      options, pipeline);
}

Core::Core(Access access, const Options& options, const PipelineOptions& pipeline)
    : options_(options),
      settings_{options.timeout, options.try_timeout, pipeline.max_underway},
      access_(options.learned ? access.WithLearned(options.learned->addresses) : std::move(access)),
      guard_(std::make_shared<ClusterGuard>(access_, options)),
      discovery_(std::make_shared<Discovery>(access_, guard_)),
      caller_({discovery_->endpoints(), access_.credentials, options.timeout, options.try_timeout},
              *guard_) {}

std::shared_ptr<Core> Core::With(const std::optional<Uuid>& cluster_id,
                                 const std::optional<LearnedNodes>& learned) const {
  Access given = access_;
  std::erase_if(given.endpoints, [](const Endpoint& endpoint) { return endpoint.is_learned; });
  Options options = options_;
  options.cluster_id = cluster_id;
  options.learned = learned;
  return MakeCore(std::move(given), options, PipelineOptions{settings_.max_underway});
}

// A node takes 1024 calls at a time on one connection. Watches never end, so they have connections
// of their own, and as many as they need.
std::shared_ptr<Failover> Core::EndpointsForWatch() {
  constexpr int64_t kWatchesPerConnection = 1000;
  const std::lock_guard lock(watches_mu_);
  for (const auto& endpoints : of_watches_) {
    if (endpoints.use_count() <= kWatchesPerConnection) return discovery_->KeepLearning(endpoints);
  }
  of_watches_.push_back(std::make_shared<Failover>(discovery_->endpoints(), access_.credentials));
  return discovery_->KeepLearning(of_watches_.back());
}

// Large pages and requests would hold up the calls behind them. A stale read is meant for the node
// that the program has chosen, and a read that reserves may wait long at its node.
bool Core::MayShare(const Op& op) const {
  const Op::Request& request = *op.request;
  const Duration timeout = op.options.timeout.value_or(settings_.timeout);
  if (timeout != Duration::zero() && timeout < PipelineCore::kTick) return false;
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

// A unary write waits for a fresh RequestId::base. A stream would soon send it without one, and its
// outcome could then not be settled.
bool Core::AreStreamsReadyFor(const Op& op) {
  if (!has_connected() || !streams().TakesCalls()) return false;
  return !op.writes() ||
         caller_.names().bases.AgeAt(std::chrono::steady_clock::now()) < Bases::kGoodFor;
}

Result<Caller::Answered> Core::Send(const Op& op, v1::PipelineResponse::Answer& message,
                                    const std::stop_token& stop) {
  const auto trace = AttemptTrace::Of(op, options_);
  auto answered =
      caller_.Run({.writes = op.writes(),
                   .persistent = true,
                   .timeout = op.options.timeout,
                   .key = op.key(),
                   .request_id = op.options.request_id,
                   .write_bytes = op.WriteBytes(),
                   .scans = op.reads_much(),
                   .reserves = op.request->read().reserve(),
                   .is_stale = op.is_stale(),
                   .trace = trace.get(),
                   .stop = stop},
                  [&](const Connection& at, grpc::ClientContext& context, const RequestId& id) {
                    if (op.writes()) op.SetId(id);
                    if (access_.copy_id != 0) {
                      context.AddMetadata(kCopyIdHeader, std::to_string(access_.copy_id));
                    }
                    return CallUnary(*at.kv, &context, *op.request, message);
                  });
  if (!answered.ok()) return answered;
  if (op.scans()) NoteSizeOf(message.scan());
  if (op.writes() && !op.covers_events()) {
    const Summary summary = SummaryOf(message);
    caller_.Learn(PartitionId{summary.served->partition()}, summary.version);
  }
  return answered;
}

PipelineCore& Core::streams() {
  std::call_once(streams_started_,
                 [this] { streams_.emplace(access_, *guard_, caller_.names(), settings_); });
  return *streams_;
}

}  // namespace kvd::client
