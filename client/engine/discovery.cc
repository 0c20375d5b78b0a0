#include "client/engine/discovery.h"

#include <grpcpp/client_context.h>

#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "client/net/fork.h"
#include "client/net/grpc_time.h"

namespace kvd::client {
namespace {

constexpr Duration kAskForMembersEvery = std::chrono::seconds(2);
constexpr Duration kAwaitFirstConnectionEvery = std::chrono::milliseconds(100);
constexpr Duration kFindMemberWithin = std::chrono::seconds(1);

}  // namespace

Discovery::Discovery(Access access, std::shared_ptr<ClusterGuard> guard)
    : access_(std::move(access)),
      guard_(std::move(guard)),
      endpoints_(std::make_shared<EndpointList>(access_.endpoints)) {}

std::shared_ptr<Failover> Discovery::KeepLearning(const std::shared_ptr<Failover>& pool) {
  if (IsForkedChild()) return pool;
  {
    const std::lock_guard lock(mu_);
    if (users_.empty()) used_.notify_one();
    ++users_[pool];
    if (!thread_.joinable()) {
      thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
    }
  }
  return {pool.get(), [self = shared_from_this(), pool](const Failover* /*same*/) {
            const std::lock_guard lock(self->mu_);
            if (--self->users_[pool] == 0) self->users_.erase(pool);
          }};
}

void Discovery::Run(const std::stop_token& stop) {
  std::unique_lock lock(mu_);
  while (used_.wait(lock, stop, [this] { return !users_.empty(); }) && !stop.stop_requested()) {
    // The first connection is left to the user, who has to be told why it fails.
    std::vector<std::shared_ptr<Failover>> pools;
    for (const auto& [pool, users] : users_) {
      if (pool->has_connected()) pools.push_back(pool);
    }
    lock.unlock();
    for (const auto& pool : pools) AskAt(*pool, stop);
    lock.lock();
    const Duration pause = pools.empty() ? kAwaitFirstConnectionEvery : kAskForMembersEvery;
    used_.wait_for(lock, stop, pause, [] { return false; });
  }
}

// A failure to answer does not count against the connection, which the calls on it judge.
void Discovery::AskAt(Failover& pool, const std::stop_token& stop) {
  const Deadline connect_by = std::chrono::steady_clock::now() + kFindMemberWithin;
  for (std::set<size_t> passed_over; !stop.stop_requested();) {
    const auto at = pool.Connect(passed_over, connect_by);
    if (!at.ok()) return;
    if (!IsAdmitted(**at, stop)) {
      pool.Forget(*at);
      passed_over.insert((*at)->endpoint);
      continue;
    }
    grpc::ClientContext context;
    context.set_deadline(ToGrpc(std::chrono::steady_clock::now() + kAskForMembersEvery));
    const std::stop_callback cancel(stop, [&context] { context.TryCancel(); });
    v1::GetStatusResponse status;
    if ((*at)->cluster->GetStatus(&context, {}, &status).ok()) Learn(status);
    return;
  }
}

bool Discovery::IsAdmitted(const Connection& at, const std::stop_token& stop) {
  if (guard_->IsChecked(at)) return true;
  const Deadline now = std::chrono::steady_clock::now();
  grpc::ClientContext context;
  const std::stop_callback cancel(stop, [&context] { context.TryCancel(); });
  v1::PingResponse ping;
  return Identify(at, context, now + kAskForMembersEvery, ping).ok() &&
         !guard_->Check(at, ping, /*until=*/now);
}

void Discovery::Learn(const v1::GetStatusResponse& status) {
  if (status.cluster_id().empty()) return;
  if (status.cluster_id() == cluster_id_ && status.epoch() < epoch_) return;
  cluster_id_ = status.cluster_id();
  epoch_ = status.epoch();
  std::vector<std::string> members;
  for (const v1::NodeStatus& node : status.nodes()) members.push_back(node.address());
  endpoints_->Replace(access_.WithLearned(members).endpoints);
}

}  // namespace kvd::client
