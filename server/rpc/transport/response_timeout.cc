#include "server/rpc/transport/response_timeout.h"

#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/str_replace.h"
#include "server/observability/metrics_page.h"
#include "server/runtime/effect_lock.h"

namespace kvd::rpc {
namespace {

constexpr uint64_t kBytesPerSecond = uint64_t{128} << 10U;

}  // namespace

std::string AddressOf(const std::string& peer) {
  const std::string address = peer.substr(peer.find(':') + 1);  // Strips "ipv4:" or "ipv6:".
  return absl::StrReplaceAll(address, {{"%5B", "["}, {"%5D", "]"}});
}

void ResponseTimeout::Begin(grpc::ServerContext& call, uint64_t bytes) {
  const Instant now = clock_.Now();
  const Instant until = now + minimum_ + std::chrono::seconds(bytes / kBytesPerSecond);
  const runtime::EffectLock lock(&mu_);
  in_flight_[&call] = {.since = now, .until = until, .client = {}};
}

void ResponseTimeout::End(grpc::ServerContext& call, bool ok) {
  const runtime::EffectLock lock(&mu_);
  const auto write = in_flight_.extract(&call);
  if (ok || !write || write.mapped().client.empty()) return;
  if (write.mapped().since <= clock_.Now() - minimum_) ++unread_[write.mapped().client];
}

void ResponseTimeout::Start(std::function<void()> each_second) {
  each_second_ = std::move(each_second);
  Arm();
}

void ResponseTimeout::Arm() {
  alarm_.Set(&loop_.queue(), std::chrono::system_clock::now() + std::chrono::seconds(1),
             static_cast<Completion*>(this));
}

void ResponseTimeout::Stop() {
  loop_.Post([this] {
    stopping_ = true;
    alarm_.Cancel();
  });
}

void ResponseTimeout::Proceed(bool) {
  if (stopping_) return;
  CancelLateCalls();
  LogUnreadCalls();
  if (each_second_) each_second_();
  Arm();
}

// Using the calls after releasing the lock is safe, because only this thread destroys them.
void ResponseTimeout::CancelLateCalls() {
  std::vector<grpc::ServerContext*> late;
  {
    const runtime::EffectLock lock(&mu_);
    const Instant now = clock_.Now();
    for (auto& [call, write] : in_flight_) {
      const bool is_slow = write.since <= now - slow_;
      if (is_slow && write.client.empty()) write.client = AddressOf(call->peer());
      if (write.until < now) late.push_back(call);
    }
    for (grpc::ServerContext* call : late) ++unread_[in_flight_.extract(call).mapped().client];
  }
  for (grpc::ServerContext* call : late) call->TryCancel();
}

void ResponseTimeout::LogUnreadCalls() {
  std::map<std::string, uint64_t> unread;
  {
    const runtime::EffectLock lock(&mu_);
    unread.swap(unread_);
  }
  for (const auto& [client, calls] : unread) {
    broken_off_.Add(calls);
    logger_.Write({LogLevel::kWarn,
                   "rpc",
                   "client does not read its answers, its calls are broken off",
                   {{"client", client}, {"calls", calls}}});
  }
}

void ResponseTimeout::AddTo(observability::MetricsPage& page, uint64_t broken_off) {
  page.AddCounter("kvd_rpc_unread_calls_total",
                  "Calls that were broken off because their clients did not read the answers.",
                  broken_off);
}

}  // namespace kvd::rpc
