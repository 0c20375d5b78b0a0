// How long a watch had to wait for one of its updates.
//
// Threading: a value.
#pragma once

#include "common/clock.h"

namespace kvd::client {

struct WatchGap {
  // The time since the watch last broke off, if it has not caught up since then, or does so with
  // this update. Otherwise zero.
  Duration broken{};

  // The longest time for which the call was open and sent nothing, since the previous update.
  Duration silent{};
};

}  // namespace kvd::client
