#include "server/rpc/transport/event_loop.h"

#include <grpcpp/alarm.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/server.h>
#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "absl/synchronization/notification.h"
#include "server/runtime/steady_clock.h"
#include "tests/unit/server/rpc/nothing_is_due.h"

namespace kvd::rpc {
namespace {

// Something is due a moment after the loop has first asked.
class DueOnce final : public runtime::RoundRunner {
 public:
  [[nodiscard]] Instant SleepUntil() override {
    if (due_ == Instant::min()) due_ = clock_.Now() + std::chrono::milliseconds(200);
    return due_;
  }
  void RoundIfDue() override {
    if (clock_.Now() < due_) return (void)++early_rounds;
    due_ = Instant::max();
    done.Notify();
  }
  void StartWatching(std::function<void()> /*wake*/) override {}
  [[nodiscard]] bool IsBusy() const override { return false; }
  [[nodiscard]] bool Gather() override { return false; }
  void RoundOfGathered() override {}
  void StopWatching() override {}

  absl::Notification done;
  int early_rounds = 0;

 private:
  runtime::SteadyClock clock_;
  Instant due_ = Instant::min();
};

TEST(EventLoopTest, SleepsUntilSomethingIsDue) {
  DueOnce watch;
  EventLoop loop(watch);
  grpc::AsyncGenericService service;
  grpc::ServerBuilder builder;
  builder.RegisterAsyncGenericService(&service);
  const auto server = loop.Serve(builder);
  loop.Start();
  watch.done.WaitForNotification();
  server->Shutdown();
  loop.Stop();
  EXPECT_LT(watch.early_rounds, 10);
}

TEST(EventLoopTest, RunsEveryCompletionOfTheWatchQueue) {
  NothingIsDue rounds;
  EventLoop loop(rounds);
  grpc::AsyncGenericService service;
  grpc::ServerBuilder builder;
  builder.RegisterAsyncGenericService(&service);
  const auto server = loop.Serve(builder);
  loop.Start();
  std::vector<grpc::Alarm> alarms(1000);
  size_t completed = 0;
  absl::Notification done;
  Tag tag([&](bool ok) {
    EXPECT_TRUE(ok && loop.IsCurrent());
    if (++completed == alarms.size()) done.Notify();
  });
  for (grpc::Alarm& alarm : alarms) {
    alarm.Set(&loop.watch_queue(), gpr_inf_past(GPR_CLOCK_MONOTONIC), &tag);
  }
  done.WaitForNotification();
  server->Shutdown();
  loop.Stop();
}

}  // namespace
}  // namespace kvd::rpc
