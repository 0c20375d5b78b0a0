#include "server/rpc/transport/handover.h"

#include <utility>

#include "absl/time/time.h"

namespace kvd::rpc {

void Handover::Pass(security::OnHandshakeFailed on_failed, absl::FunctionRef<void()> give,
                    absl::FunctionRef<bool()> is_closed) {
  constexpr absl::Duration kStep = absl::Milliseconds(1);
  constexpr int kSteps = 10'000;  // 10 s in total.
  {
    const absl::MutexLock lock(&mu_);
    waiting_ = std::move(on_failed);
  }
  give();
  for (int step = 0; step < kSteps && !is_closed(); ++step) {
    if (AwaitTaken(kStep)) return;
  }
  (void)Take();
}

security::OnHandshakeFailed Handover::Take() {
  const absl::MutexLock lock(&mu_);
  return std::exchange(waiting_, nullptr);
}

bool Handover::AwaitTaken(absl::Duration at_most) {
  const auto is_taken = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !waiting_; };
  const absl::MutexLock lock(&mu_);
  return mu_.AwaitWithTimeout(absl::Condition(&is_taken), at_most);
}

}  // namespace kvd::rpc
