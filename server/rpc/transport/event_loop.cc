#include "server/rpc/transport/event_loop.h"

#include <grpc/grpc.h>
#include <grpcpp/alarm.h>

#include "absl/base/call_once.h"
#include "absl/synchronization/notification.h"
#include "common/check.h"
#include "server/runtime/effect_lock.h"
#include "server/runtime/steady_clock.h"
#include "server/runtime/thread_name.h"

namespace kvd::rpc {
namespace {

// The most gRPC events batched into one run of the node, so that it responds promptly under load.
constexpr int kMaxEventsPerRound = 256;

// gRPC looks at one socket per poll. It reports nothing if that one had only flow control, although
// others are ready. So a busy loop goes on after this many empty polls.
constexpr int kEmptyPollsWhenBusy = 2;

// The completion queue to register with the server that this thread is building.
thread_local grpc::ServerCompletionQueue* queue_to_share = nullptr;

thread_local const EventLoop* current = nullptr;

// Registers the event loop's completion queue with a server. gRPC's builder gives every server its
// own queue, and this hook, called before a server starts, is the only place to add another.
class ShareQueue final : public grpc::Server::GlobalCallbacks {
 public:
  void PreSynchronousRequest(grpc::ServerContext*) override {}
  void PostSynchronousRequest(grpc::ServerContext*) override {}
  void PreServerStart(grpc::Server* server) override {
    if (queue_to_share == nullptr) return;
    grpc_server_register_completion_queue(server->c_server(), queue_to_share->cq(), nullptr);
  }
};

void InstallHook() {
  static absl::once_flag once;
  // gRPC takes ownership of the callbacks, although its header says otherwise.
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks)
  absl::call_once(once, [] { grpc::Server::SetGlobalCallbacks(new ShareQueue); });
}

struct Posted final : Completion {
  explicit Posted(std::function<void()> f) : function(std::move(f)) {}

  void Proceed(bool) override {
    const auto owner = std::move(self);
    std::exchange(function, nullptr)();
  }

  std::function<void()> function;
  grpc::Alarm alarm;
  std::shared_ptr<Posted> self;  // Until the alarm has fired.
};

// Converts `instant` to a gRPC deadline by way of the time left, because gRPC's monotonic clock has
// another origin (5 s ahead in current versions). gRPC rounds sleeps up to milliseconds.
gpr_timespec ToGrpc(Instant instant) {
  if (instant == Instant::max()) return gpr_inf_future(GPR_CLOCK_MONOTONIC);
  const Instant now = runtime::SteadyClock().Now();
  if (instant <= now) return gpr_inf_past(GPR_CLOCK_MONOTONIC);
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_nanos((instant - now).count(), GPR_TIMESPAN));
}

// gRPC requires that a queue is drained before it is destroyed. The events are discarded.
void Drain(grpc::CompletionQueue& queue) {
  void* tag = nullptr;
  bool ok = false;
  while (queue.Next(&tag, &ok)) {
  }
}

}  // namespace

EventLoop::EventLoop(runtime::RoundRunner& rounds, Role role) : rounds_(rounds), role_(role) {
  InstallHook();
}

EventLoop::~EventLoop() {
  Stop();
}

std::unique_ptr<grpc::Server> EventLoop::Serve(grpc::ServerBuilder& builder) {
  auto own = builder.AddCompletionQueue();
  if (queue_ == nullptr) {
    queue_ = std::move(own);
    watch_queue_ =
        std::make_unique<RelayQueue>([this] { PostAtOnce([this] { HandleRelayed(); }); });
    return builder.BuildAndStart();
  }
  unused_.push_back(std::move(own));
  queue_to_share = queue_.get();
  auto server = builder.BuildAndStart();
  queue_to_share = nullptr;
  return server;
}

void EventLoop::Join(grpc::ServerBuilder& builder) {
  KVD_CHECK(queue_ == nullptr, "a loop joins one server");
  queue_ = builder.AddCompletionQueue();
}

void EventLoop::Start() {
  KVD_CHECK(queue_ != nullptr, "a loop is started after its first server");
  thread_ = std::thread([this] { Run(); });
}

void EventLoop::Run() {
  runtime::NameThread(role_ == Role::kLinks ? "kvd-link" : "kvd-loop");
  current = this;
  rounds_.StartWatching([this] { PostAtOnce([] {}); });
  while (true) {
    const Next next = Await(ToGrpc(rounds_.SleepUntil()));
    if (next.status == Status::SHUTDOWN) return rounds_.StopWatching();
    if (next.status == Status::GOT_EVENT) {
      HandleReadyEvents(next);
    } else {
      rounds_.RoundIfDue();
    }
  }
}

EventLoop::Next EventLoop::Await(gpr_timespec deadline) {
  void* tag = nullptr;
  bool ok = false;
  const Status status = queue_->AsyncNext(&tag, &ok, deadline);
  return {status, static_cast<Completion*>(tag), ok};
}

// Handles the gRPC events that are ready, and then runs the node once for all of them. That is
// cheaper than running the node, and sending frames, after each event. A loop for links does not
// gather: a frame is a batch already, and its shards would wait while the loop writes.
void EventLoop::HandleReadyEvents(Next next) {
  const bool gathers = role_ != Role::kLinks && rounds_.Gather();
  next.completion->Proceed(next.ok);
  if (!gathers) return;
  int empty_polls = rounds_.IsBusy() ? kEmptyPollsWhenBusy : 0;
  for (int i = 1; i < kMaxEventsPerRound; ++i) {
    next = Await(gpr_inf_past(GPR_CLOCK_MONOTONIC));
    if (next.status == Status::TIMEOUT && empty_polls-- > 0) continue;
    if (next.status != Status::GOT_EVENT) break;
    next.completion->Proceed(next.ok);
  }
  rounds_.RoundOfGathered();
}

void EventLoop::HandleRelayed() {
  for (const auto& [tag, ok] : watch_queue_->TakeBatch()) {
    static_cast<Completion*>(tag)->Proceed(ok);
  }
}

void EventLoop::Post(std::function<void()> function) {
  PostAt(gpr_now(GPR_CLOCK_REALTIME), std::move(function));
}

void EventLoop::PostAtOnce(std::function<void()> function) {
  PostAt(gpr_inf_past(GPR_CLOCK_MONOTONIC), std::move(function));
}

void EventLoop::PostAt(gpr_timespec time, std::function<void()> function) {
  const runtime::EffectLock lock(&mu_);
  if (stopped_) return;
  // Shared with the loop: in current versions of gRPC, Set() writes to the alarm after it may have
  // fired.
  const auto posted = std::make_shared<Posted>(std::move(function));
  posted->self = posted;
  posted->alarm.Set(queue_.get(), time, static_cast<Completion*>(posted.get()));
}

bool EventLoop::IsCurrent() const {
  return current == this;
}

bool EventLoop::IsAnyCurrent() {
  return current != nullptr;
}

void EventLoop::AwaitReported() {
  KVD_CHECK(!IsAnyCurrent(), "a loop does not wait");
  absl::Notification reported;
  Post([&reported] { reported.Notify(); });
  reported.WaitForNotification();
}

void EventLoop::Stop() {
  if (queue_ == nullptr) return;
  {
    const runtime::EffectLock lock(&mu_);
    stopped_ = true;
  }
  queue_->Shutdown();
  if (thread_.joinable()) {
    thread_.join();
  } else {
    Drain(*queue_);
  }
  for (const auto& queue : unused_) {
    queue->Shutdown();
    Drain(*queue);
  }
  unused_.clear();
  watch_queue_.reset();  // The calls that were requested on `queue_` kept it open until here.
  queue_.reset();
}

}  // namespace kvd::rpc
