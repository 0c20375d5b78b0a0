// Limits how long a response waits for its client to read it: 10 s, plus one second per 128 KiB.
// After that the call is cancelled and the client is logged, because unread responses use up the
// memory for other clients' responses (see ResponseBudget). A client is also logged if its
// connection breaks after a response has waited 10 s. This covers a client whose operating system
// accepts no data, since ConnectionLimiter closes such a connection before the timeout here
// expires.
//
// Owns: an alarm of the event loop, every second. Threading: Start() and Stop() are called by one
// thread, the rest by any thread.
#pragma once

#include <grpcpp/alarm.h>
#include <grpcpp/server_context.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/log.h"
#include "server/observability/metrics.h"
#include "server/rpc/transport/event_loop.h"
#include "server/runtime/steady_clock.h"

namespace kvd::observability {
class MetricsPage;
}  // namespace kvd::observability

namespace kvd::rpc {

// Converts a gRPC peer string to an address such as "127.0.0.1:4711" or "[::1]:4711".
[[nodiscard]] std::string AddressOf(const std::string& peer);

class ResponseTimeout final : private Completion {
 public:
  // Only for the calls of `loop`.
  // `minimum`: the timeout of a small response. Larger responses get more time.
  ResponseTimeout(EventLoop& loop, Logger& logger, Duration minimum = std::chrono::seconds(10))
      : loop_(loop), logger_(logger), minimum_(minimum) {}

  // Call Start() after the loop has started, and Stop() before the loop stops. `each_second` shares
  // the timer, so that an idle node wakes up no more often.
  void Start(std::function<void()> each_second = {});
  void Stop();

  // Starts the timeout for writing `bytes` to the client of `call`. One write per call at a time.
  void Begin(grpc::ServerContext& call, uint64_t bytes) ABSL_LOCKS_EXCLUDED(mu_);

  // Ends the timeout of the call's write, if any. `ok`: the write succeeded. Call it on the loop's
  // thread, before the call is destroyed.
  void End(grpc::ServerContext& call, bool ok) ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] uint64_t broken_off() const { return broken_off_.value(); }

  // `broken_off` is the sum over all loops.
  static void AddTo(observability::MetricsPage& page, uint64_t broken_off);

 private:
  struct Write {
    Instant since;
    Instant until;
    // The client's address. It is saved when the write becomes slow, because gRPC no longer knows
    // it after a disconnect.
    std::string client;
  };

  void Proceed(bool ok) override;
  void Arm();
  void CancelLateCalls() ABSL_LOCKS_EXCLUDED(mu_);
  void LogUnreadCalls() ABSL_LOCKS_EXCLUDED(mu_);

  EventLoop& loop_;
  Logger& logger_;
  const Duration minimum_;
  const Duration slow_ = std::min<Duration>(minimum_, std::chrono::seconds(1));
  const runtime::SteadyClock clock_;
  observability::Counter broken_off_;
  grpc::Alarm alarm_;
  std::function<void()> each_second_;
  bool stopping_ = false;  // Stop() was called. Used only on the event loop's thread.
  absl::Mutex mu_;
  absl::flat_hash_map<grpc::ServerContext*, Write> in_flight_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, uint64_t> unread_ ABSL_GUARDED_BY(mu_);  // Timeouts to log, by client.
};

}  // namespace kvd::rpc
