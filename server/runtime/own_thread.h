// For objects that one thread alone may use: aborts if another one does.
#pragma once

#include <thread>

#include "common/check.h"

namespace kvd::runtime {

class OwnThread {
 public:
  // REQUIRES: always called on the same thread.
  void Check() {
    const std::thread::id caller = std::this_thread::get_id();
    if (owner_ == std::thread::id()) owner_ = caller;
    KVD_CHECK(owner_ == caller, "only one thread may do this");
  }

 private:
  std::thread::id owner_;
};

}  // namespace kvd::runtime
