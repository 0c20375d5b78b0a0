#include "tests/simulation/redis/backend.h"

#include <algorithm>
#include <chrono>

#include "common/check.h"
#include "common/sabotage.h"
#include "server/node/core/validation.h"

namespace kvd::simulation {
namespace {

Duration StoppedClock() {
  return {};
}

// Sends each script to the worker. Only differences count, so earlier runs have no influence.
Duration RacingClock() {
  static Duration now;
  return now += std::chrono::milliseconds(20);
}

}  // namespace

// A short timeouts.request makes unknown outcomes common, and a small cache reads of pages.
PortBackend::PortBackend(const Surroundings& around, Machine& machine, OnLog on_log)
    : around_(around),
      machine_(machine),
      run_(machine.run()),
      on_log_(std::move(on_log)),
      rules_(std::make_shared<const security::Rules>(security::FileAccess())),
      request_timeout_(
          around.world.Between(std::chrono::milliseconds(200), std::chrono::seconds(2))),
      sandbox_(around.world.random().Below(4) == 0 ? resp::Sandbox(RacingClock, RacingClock)
                                                   : resp::Sandbox(StoppedClock, StoppedClock)),
      worker_sandbox_(StoppedClock, StoppedClock) {
  Random& random = around.world.random();
  settings_.resp.allow_unfixed_lua = true;
  settings_.resp.page_bytes = 64;
  settings_.limits.max_value_bytes = 2048;  // For large values.
  if (around.swarm.stages_parts) settings_.max_commit_bytes = 300;
  if (random.Below(4) == 0) settings_.resp.order = config::RespOrder::kPerKey;
  page_cache_.SetCapacity(random.Below(3) == 0 ? 1000 : 1'000'000);
}

Process& PortBackend::process() {
  KVD_CHECK(is_alive(), "a port ends with its process");
  return *machine_.process();
}

void PortBackend::Ask(const gateway::Caller& /*caller*/, node::Operation operation,
                      Answered answered) {
  const auto invalid = node::Validate(operation);
  KVD_CHECK(!invalid, invalid->message);
  auto* command = std::get_if<node::Command>(&operation);
  if (command != nullptr && IsBroken(Rule::kRedisCommitBlindly)) {
    for (node::KeyWrite& write : command->mutation.writes) {
      if (write.action == node::KeyWrite::Action::kPut) write.if_version.reset();
    }
  }
  const Duration timeout = around_.network.is_calm() ? std::chrono::seconds(2) : request_timeout_;
  process().Call(std::move(operation), timeout + 8 * around_.swarm.distance,
                 [this, then = std::make_shared<Answered>(std::move(answered))](
                     std::optional<node::Answer> answer) {
                   if (!answer) return;
                   After({}, [then, result = std::move(answer->result)] { (*then)(result); });
                 });
}

void PortBackend::After(Duration pause, absl::AnyInvocable<void()> then) {
  if (pause <= Duration::zero()) {
    due_.push_back(std::move(then));
    return process().life().After({}, [this] {
      due_.front()();
      due_.pop_front();
    });
  }
  // The machine's clock may be slower than the world's, and a timer never fires early.
  const auto held = std::make_shared<absl::AnyInvocable<void()>>(std::move(then));
  process().life().After(pause + std::chrono::microseconds(10),
                         [this, held, at = Now() + pause] { After(at - Now(), std::move(*held)); });
}

node::WatchId PortBackend::Watch(node::WatchRequest request, Updated updated) {
  const node::WatchId id =
      process().Watch(request, [=, this](std::optional<node::WatchUpdate> sent) {
        if (!sent) return;
        After({}, [this, updated, update = *std::move(sent)] {
          if (!watches_.contains(update.id)) return;
          if (update.end) Unwatch(update.id);
          updated(update);
        });
      });
  watches_.insert(id);
  return id;
}

void PortBackend::Acknowledge(node::WatchId id) {
  if (watches_.contains(id)) process().OnWatchSent(id);
}

void PortBackend::Unwatch(node::WatchId id) {
  if (watches_.erase(id) > 0) process().CloseWatch(id);
}

void PortBackend::Offload(Job job, absl::AnyInvocable<void(resp::Sandbox&)> work,
                          absl::AnyInvocable<void()> then) {
  After(around_.world.Between({}, std::chrono::milliseconds(200)),
        [this, job, work = std::move(work), then = std::move(then)]() mutable {
          if (Now() < job.deadline) work(worker_sandbox_);
          After(std::chrono::milliseconds(1), std::move(then));
        });
}

// Waiters compare the times of events and of reads. As on a real machine, no two are equal.
Instant PortBackend::Now() {
  return now_ = std::max(now_ + Duration(1), process().Now());
}

UnixMillis PortBackend::ClusterTime() {
  return process().node().ClusterTime().value_or(around_.clocks.Of(machine_.name()));
}

resp::ClusterFacts PortBackend::cluster() {
  return resp::FactsOf(*process().node().topology(), std::nullopt);
}

}  // namespace kvd::simulation
