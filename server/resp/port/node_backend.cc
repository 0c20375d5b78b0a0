#include "server/resp/port/node_backend.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <chrono>
#include <ctime>

#include "common/check.h"
#include "server/runtime/effect_lock.h"

namespace kvd::resp {
namespace {

template <clockid_t kClock>
Duration ReadClock() {
  timespec time{};
  clock_gettime(kClock, &time);
  return std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec);
}

}  // namespace

// One operation. The gateway owns it from Flush() until it is answered.
class NodeBackend::Asked final : public gateway::Gateway::Call {
 public:
  Asked(NodeBackend& backend, Answered answered)
      : backend_(backend), answered_(std::move(answered)) {}

  Batch* Answer(node::Answer answer, gateway::ResponseBudget::Share share) override {
    result_ = std::move(answer.result);
    share_ = std::move(share);
    NodeBackend& backend = backend_;
    const runtime::EffectLock lock(&backend.mu_);
    backend.answered_.emplace_back(this);
    return &backend;
  }

  gateway::ResponseBudget::Reader& Reader() override { return backend_.reader_; }

  void Deliver() { answered_(std::move(result_)); }

 private:
  NodeBackend& backend_;
  Answered answered_;
  node::Result result_;
  gateway::ResponseBudget::Share share_;
};

NodeBackend::NodeBackend(gateway::Gateway& gateway, runtime::Runtime& runtime, Settings settings,
                         uint64_t seed)
    : gateway_(gateway),
      runtime_(runtime),
      wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      reader_(gateway.response_budget(), "resp:"),
      settings_(std::move(settings)),
      random_(seed),
      sandbox_(ReadClock<CLOCK_THREAD_CPUTIME_ID>, ReadClock<CLOCK_MONOTONIC>) {
  KVD_CHECK(wake_fd_ >= 0, "an event can be made");
}

NodeBackend::~NodeBackend() {
  close(wake_fd_);
}

void NodeBackend::Post(absl::AnyInvocable<void()> work) {
  {
    const runtime::EffectLock lock(&mu_);
    posted_.push_back(std::move(work));
  }
  (void)eventfd_write(wake_fd_, 1);
}

void NodeBackend::Send(uint64_t /*answered*/) {
  (void)eventfd_write(wake_fd_, 1);
}

void NodeBackend::Collect() {
  std::vector<std::unique_ptr<Asked>> answered;
  std::vector<absl::AnyInvocable<void()>> posted;
  {
    const runtime::EffectLock lock(&mu_);
    answered.swap(answered_);
    posted.swap(posted_);
  }
  for (auto& work : posted) work();
  for (auto& asked : answered) due_.emplace_back([asked = std::move(asked)] { asked->Deliver(); });
  for (const Instant now = Now(); !timers_.empty() && timers_.begin()->first <= now;) {
    due_.push_back(std::move(timers_.extract(timers_.begin()).mapped()));
  }
}

void NodeBackend::RunDue() {
  constexpr Duration kSlice = std::chrono::milliseconds(2);
  const Instant until = Now() + kSlice;
  for (size_t left = due_.size(); left > 0 && Now() < until; --left) {
    due_.front()();
    due_.pop_front();
  }
}

void NodeBackend::Flush() {
  if (asking_.empty()) return;
  for (gateway::Gateway::Call* refused : gateway_.Post(std::exchange(asking_, {}))) {
    refused->Answer({.result = gateway::Gateway::Overloaded(), .partition = {}}, {})->Send(1);
  }
}

Instant NodeBackend::NextWakeAt() const {
  if (!due_.empty()) return Instant::min();
  return timers_.empty() ? Instant::max() : timers_.begin()->first;
}

void NodeBackend::Ask(const gateway::Caller& caller, node::Operation operation, Answered answered) {
  if (auto refusal = gateway_.Admit(caller, operation)) {
    return After(Duration::zero(),
                 [answered = std::move(answered), why = *std::move(refusal)]() mutable {
                   answered(std::move(why));
                 });
  }
  asking_.push_back({new Asked(*this, std::move(answered)), std::move(operation)});
}

void NodeBackend::After(Duration pause, absl::AnyInvocable<void()> then) {
  if (pause <= Duration::zero()) return due_.push_back(std::move(then));
  timers_.emplace(Now() + pause, std::move(then));
}

void NodeBackend::LookAtCluster() {
  runtime_.Enqueue(node::kFirstShard, [this](node::Node& node, Instant now) {
    const topology::Topology* topology = node.topology();
    if (topology == nullptr) return;
    const ClusterFacts facts{topology->partitions(),
                             static_cast<uint32_t>(topology->ring[0].size()), topology->key_tags,
                             topology->Permits(Feature::kReservations)};
    Post([this, facts, now, time = node.ClusterTime()] {
      cluster_ = facts;
      if (time) cluster_time_ = {now, *time};
    });
  });
}

Workspace::Surroundings NodeBackend::Surroundings() {
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  return {.now = cluster_time_ ? cluster_time_->second + Milliseconds(Now() - cluster_time_->first)
                               : static_cast<UnixMillis>(Milliseconds(wall)),
          .max_value_bytes = settings_.limits.max_value_bytes,
          .seed = Draw(),
          .sandbox = &sandbox_};
}

}  // namespace kvd::resp
