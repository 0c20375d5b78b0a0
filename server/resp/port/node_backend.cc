#include "server/resp/port/node_backend.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <chrono>
#include <ctime>
#include <variant>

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

Sandbox& SandboxOfWorker() {
  thread_local Sandbox sandbox(ReadClock<CLOCK_THREAD_CPUTIME_ID>, ReadClock<CLOCK_MONOTONIC>);
  return sandbox;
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
    Unsent().push_back(this);
    return &backend_;
  }

  // Those that this thread has answered. It calls Send() next, which takes the lock once for all.
  static std::vector<Asked*>& Unsent() {
    thread_local std::vector<Asked*> unsent;
    return unsent;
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
                         uint64_t seed, Logger log)
    : gateway_(gateway),
      runtime_(runtime),
      wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      reader_(gateway.response_budget(), "resp:"),
      random_(seed),
      log_(std::move(log)),
      sandbox_(ReadClock<CLOCK_THREAD_CPUTIME_ID>, ReadClock<CLOCK_MONOTONIC>) {
  KVD_CHECK(wake_fd_ >= 0, "an event can be made");
  SetSettings(std::move(settings));
  gateway_.port_watches().SetReceiver([this](std::vector<node::WatchUpdate> updates) {
    Post([this, updates = std::move(updates)] {
      for (const node::WatchUpdate& update : updates) Deliver(update);
    });
  });
}

NodeBackend::~NodeBackend() {
  StopWorker();
  close(wake_fd_);
}

void NodeBackend::SetSettings(Settings settings) {
  settings_ = std::move(settings);
  page_cache_.SetCapacity(settings_.limits.max_inflight_bytes / 4);
}

void NodeBackend::Post(absl::AnyInvocable<void()> work) {
  {
    const runtime::EffectLock lock(&mu_);
    const bool is_woken = HasWorkLocked();
    posted_.push_back(std::move(work));
    if (is_woken) return;
  }
  (void)eventfd_write(wake_fd_, 1);
}

void NodeBackend::Send(uint64_t /*answered*/) {
  std::vector<Asked*>& unsent = Asked::Unsent();
  {
    const runtime::EffectLock lock(&mu_);
    const bool is_woken = HasWorkLocked();
    for (Asked* asked : unsent) answered_.emplace_back(asked);
    unsent.clear();
    if (is_woken) return;
  }
  (void)eventfd_write(wake_fd_, 1);
}

bool NodeBackend::HasWorkLocked() const {
  return !answered_.empty() || !posted_.empty();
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

void NodeBackend::RefuseUnsent(const Refusal& refusal) {
  for (gateway::Gateway::Asking& asked : std::exchange(asking_, {})) {
    if (std::holds_alternative<node::Command>(asked.operation)) {
      asked.call->Answer({.result = refusal, .partition = {}}, {})->Send(1);
    } else {
      asking_.push_back(std::move(asked));
    }
  }
}

Instant NodeBackend::NextWakeAt() const {
  if (!due_.empty()) return Instant::min();
  return timers_.empty() ? Instant::max() : timers_.begin()->first;
}

void NodeBackend::Ask(const gateway::Caller& caller, node::Operation operation, Answered answered) {
  if (auto refusal = gateway_.AdmitFromPort(caller, operation)) {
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

node::WatchId NodeBackend::Watch(node::WatchRequest request, Updated updated) {
  const node::WatchId id = gateway_.port_watches().Open(std::move(request));
  watches_.emplace(id, std::move(updated));
  return id;
}

void NodeBackend::Acknowledge(node::WatchId id) {
  if (watches_.contains(id)) gateway_.port_watches().OnSent(id);
}

void NodeBackend::Unwatch(node::WatchId id) {
  if (watches_.erase(id) > 0) gateway_.port_watches().Close(id);
}

void NodeBackend::Deliver(const node::WatchUpdate& update) {
  const auto watch = watches_.find(update.id);
  if (watch == watches_.end()) return;
  const Updated updated = watch->second;  // Unwatch() destroys the original.
  if (update.end) Unwatch(update.id);
  updated(update);
}

void NodeBackend::Offload(Job job, absl::AnyInvocable<void(Sandbox&)> work,
                          absl::AnyInvocable<void()> then) {
  Worker& worker = workers_.at((job.writes ? 2 : 0) + (job.runs_scripts ? 1 : 0));
  worker.Post(job.user, [this, job, work = std::move(work), then = std::move(then)]() mutable {
    if (clock_.Now() < job.deadline) work(SandboxOfWorker());
    // What `work` has captured is freed on the port's thread, too.
    Post([work = std::move(work), then = std::move(then)]() mutable { then(); });
  });
}

// Only the first topology is taken in advance. A later one may raise the feature level, and the
// node refuses the new features until it has stored that.
void NodeBackend::OnTopology(const topology::Topology& topology) {
  Post([this, topology] {
    if (!cluster_.is_known()) cluster_ = FactsOf(topology, settings_.limits.large_collections);
  });
}

void NodeBackend::LookAtCluster() {
  const std::optional<bool> large_collections = settings_.limits.large_collections;
  runtime_.Enqueue(node::kFirstShard, [this, large_collections](node::Node& node, Instant now) {
    const topology::Topology* topology = node.topology();
    if (topology == nullptr) return;
    const ClusterFacts facts = FactsOf(*topology, large_collections);
    Post([this, facts, now, time = node.ClusterTime()] {
      cluster_ = facts;
      has_seen_cluster_ = true;
      if (time) cluster_time_ = {now, *time};
    });
  });
}

UnixMillis NodeBackend::ClusterTime() {
  if (cluster_time_) return cluster_time_->second + Milliseconds(Now() - cluster_time_->first);
  return Milliseconds(std::chrono::system_clock::now().time_since_epoch());
}

}  // namespace kvd::resp
