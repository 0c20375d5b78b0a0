// Connects the classes of this folder, and passes each event to the one that it concerns.
//
// Pure. Threading: confined to the node.
#pragma once

#include <algorithm>

#include "server/node/core/counts.h"
#include "server/node/watch/first_pages.h"
#include "server/node/watch/poll_executor.h"
#include "server/node/watch/recent_events.h"
#include "server/node/watch/shared_moments.h"
#include "server/node/watch/watches.h"

namespace kvd::node {

struct WatchService {
  [[nodiscard]] bool HasWork() const { return polls.HasWork() || moments.HasWork(); }

  void Settle() {
    polls.Settle();
    clients.Settle();
  }

  void Advance() {
    polls.Advance();
    clients.Advance();
  }

  [[nodiscard]] Instant NextWakeAt() const {
    return std::min(polls.NextWakeAt(), clients.NextWakeAt());
  }

  void AddTo(Counts& counts) const {
    clients.AddTo(counts);
    counts.watch_recent_bytes = recent.bytes();
  }

  RecentEvents recent;
  PollExecutor polls;  // Serves as an owner.
  SharedMoments moments;
  FirstPages first_pages;
  Watches clients;
};

}  // namespace kvd::node
