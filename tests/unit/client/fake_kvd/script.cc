// The refusals, hangs and pauses that a test has ordered.

#include <chrono>
#include <thread>

#include "tests/unit/client/fake_kvd/services.h"
#include "tests/unit/client/fake_status.h"

namespace kvd::client {

std::optional<grpc::Status> FakeKvd::Services::Scripted(grpc::ServerContext* context,
                                                        bool is_ring) {
  {
    const std::lock_guard lock(mu_);
    ++calls_;
    if (scripted_ && script_left_ != 0 && !(is_ring && script_spares_ring_)) {
      --script_left_;  // Below zero: for ever.
      return scripted_;
    }
    if (hangs_left_ == 0 && !hangs_) return std::nullopt;
  }
  return Wait(context);
}

std::optional<grpc::Status> FakeKvd::Services::Wait(grpc::ServerContext* context) {
  bool is_for_good = false;
  {
    const std::lock_guard lock(mu_);
    is_for_good = hangs_left_ > 0;
    if (is_for_good) --hangs_left_;
  }
  while (!context->IsCancelled()) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    const std::lock_guard lock(mu_);
    if (!is_for_good && !hangs_) return std::nullopt;
  }
  return grpc::Status::CANCELLED;
}

Duration FakeKvd::Services::PauseNow() {
  const std::lock_guard lock(mu_);
  return pause_;
}

grpc::Status FakeKvd::Services::Unknown() {
  return ToStatus({.reason = Reason::kBadRequest,
                   .message = "the request is of a later release",
                   .metadata = {{kUnknownToNode, "true"}}});
}

}  // namespace kvd::client
