#include "client/transport/member_updates.h"

#include <chrono>

#include "client/codec/from_proto.h"
#include "client/net/fork.h"
#include "client/transport/instant.h"
#include "client/transport/unary_call.h"

namespace kvd::client {
namespace {

constexpr Duration kAskForMembersEvery = std::chrono::seconds(2);
constexpr Duration kAwaitFirstConnectionEvery = std::chrono::milliseconds(100);

// A node takes 1024 calls at a time on one connection, and watches never end.
constexpr size_t kWatchesPerConnection = 1000;

}  // namespace

std::shared_ptr<const PoolLease> MemberUpdates::Lease(PoolIndex pool) {
  if (IsForkedChild()) return std::make_shared<PoolLease>(PoolLease{*driver_, pool});
  const std::lock_guard lock(mu_);
  if (leases_.empty()) leased_.notify_one();
  while (pool != kCallPool && leases_[pool] >= kWatchesPerConnection) ++pool;
  ++leases_[pool];
  if (!thread_.joinable())
    thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
  return {new PoolLease{*driver_, pool}, [self = shared_from_this()](const PoolLease* lease) {
            const std::unique_ptr<const PoolLease> owned(lease);
            if (IsForkedChild()) return;
            const std::lock_guard ending(self->mu_);
            if (--self->leases_[lease->pool] == 0) self->leases_.erase(lease->pool);
          }};
}

void MemberUpdates::Run(const std::stop_token& stop) {
  std::unique_lock lock(mu_);
  while (leased_.wait(lock, stop, [this] { return !leases_.empty(); }) && !stop.stop_requested()) {
    // The first connection is left to the user, who has to be told why it fails.
    const bool has_connected = driver_->has_connected();
    const PoolIndex pool = leases_.begin()->first;
    lock.unlock();
    if (has_connected) Ask(pool, stop);
    lock.lock();
    const Duration pause = has_connected ? kAskForMembersEvery : kAwaitFirstConnectionEvery;
    leased_.wait_for(lock, stop, pause, [] { return false; });
  }
}

// The request may wait behind a large update of a watch, so it gets the time of a page.
void MemberUpdates::Ask(PoolIndex pool, const std::stop_token& stop) {
  v1::GetRingResponse response;
  const auto answered = RunUnary(
      *driver_,
      {.traits = {.pool = pool,
                  .persistent = false,
                  .timeout = kAskForMembersEvery,
                  .time_factor = Retry::kPageTimeFactor},
       .send = [&](const Connection& at, grpc::ClientContext& context,
                   const RequestId&) { return at.cluster->GetRing(&context, {}, &response); },
       .stop = stop});
  const std::optional<Ring> ring = answered.ok() ? FromProto(response) : std::nullopt;
  if (!ring) return;
  const EngineDriver::Lock lock = driver_->Acquire();
  driver_->engine(lock).LearnRing(answered->connection, *ring, Now());
  driver_->Act(lock);
}

}  // namespace kvd::client
