// Limits how long an answer waits for its client to read it: 10 s, and one more second for each 128
// KiB. After that the call is cancelled, and a line in the log names the client. Unread answers
// take room from the answers of other clients (see ResponseBudget). The line also appears if the
// connection breaks after 10 s: if even the client's operating system accepts nothing, the
// connection is closed first (see ConnectionLimiter).
//
// Owns: an alarm of the event loop, every second. Threading: Start() and Stop() are called by one
// thread, the rest by any thread.
#pragma once

#include <grpcpp/alarm.h>
#include <grpcpp/server_context.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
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

// "127.0.0.1:4711" or "[::1]:4711" of what gRPC calls a peer.
[[nodiscard]] std::string AddressOf(const std::string& peer);

class ResponseTimeout final : private Completion {
 public:
  // `minimum`: the timeout of a small answer. Large ones have more.
  ResponseTimeout(EventLoop& loop, Logger& logger, Duration minimum = std::chrono::seconds(10))
      : loop_(loop), logger_(logger), minimum_(minimum) {}

  // After the loop started, and before it stops.
  void Start() { Arm(); }
  void Stop();

  // So many bytes are about to be written to the client of `call`. One write at a time.
  void Begin(grpc::ServerContext& call, uint64_t bytes) ABSL_LOCKS_EXCLUDED(mu_);

  // That write has ended, `ok`: well; no-op if there was none. On the loop's thread, before the
  // call is destroyed.
  void End(grpc::ServerContext& call, bool ok) ABSL_LOCKS_EXCLUDED(mu_);

  void AddTo(observability::MetricsPage& page) const;

 private:
  struct Write {
    Instant since;
    Instant until;
    std::string client;  // Known once it takes long: of a broken connection gRPC knows none.
  };

  void Proceed(bool ok) override;
  void Arm();
  void BreakOffWhoeverIsLate() ABSL_LOCKS_EXCLUDED(mu_);
  void NameWhoDoesNotRead() ABSL_LOCKS_EXCLUDED(mu_);

  EventLoop& loop_;
  Logger& logger_;
  const Duration minimum_;
  const Duration slow_ = std::min<Duration>(minimum_, std::chrono::seconds(1));
  const runtime::SteadyClock clock_;
  observability::Counter broken_off_;
  grpc::Alarm alarm_;
  bool stopping_ = false;  // The loop's.
  absl::Mutex mu_;
  absl::flat_hash_map<grpc::ServerContext*, Write> underway_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, uint64_t> unread_ ABSL_GUARDED_BY(mu_);  // By client; not in the log yet.
};

}  // namespace kvd::rpc
