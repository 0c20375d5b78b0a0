// Keeps one call of a Client in flight without sending anything, so that all other calls are
// concurrent and share the streams. It waits in the hook that fetches its context.
//
// Threading: confined to its owner.
#pragma once

#include <any>
#include <chrono>
#include <latch>
#include <thread>

#include "client/client.h"

namespace kvd::testing {

class ParkedCall {
 public:
  // The client's options need this.
  static void AddHooks(client::Options& options) {
    options.on_attempt = [inner = options.on_attempt](const client::AttemptInfo& attempt) {
      if (inner && Own() == nullptr) inner(attempt);
    };
    options.attempt_context = [] {
      if (Own() != nullptr) Own()->Park();
      return std::any();
    };
  }

  explicit ParkedCall(const client::Client& client)
      : thread_([this, &client] {
          Own() = this;
          (void)client.Exists("parked", {.timeout = std::chrono::milliseconds(50)});
        }) {
    parked_.wait();
  }

  ~ParkedCall() { released_.count_down(); }

 private:
  static ParkedCall*& Own() {
    thread_local ParkedCall* own = nullptr;
    return own;
  }

  void Park() {
    parked_.count_down();
    released_.wait();
  }

  std::latch parked_{1};
  std::latch released_{1};
  std::jthread thread_;
};

}  // namespace kvd::testing
