#include "server/heartbeat/handback.h"

#include <algorithm>
#include <chrono>

namespace kvd::heartbeat {

Handback::Handback(Options options) : options_(options) {
  // The wait doubles with each suspicion, so it must begin above zero.
  options_.first = std::max<Duration>(options.first, std::chrono::milliseconds(1));
  options_.longest = std::max(options.longest, options_.first);
}

void Handback::Observe(const HealthChange& change, Instant now) {
  const auto it = records_.find(change.peer);
  if (change.to == PeerHealth::kAlive) {
    if (it != records_.end() && !it->second.healthy_since) it->second.healthy_since = now;
    return;
  }

  if (it == records_.end()) {
    records_.emplace(change.peer, Record{.wait = options_.first});
    return;
  }
  Record& record = it->second;
  if (!record.healthy_since) return;
  const bool clean = now - *record.healthy_since >= options_.longest;
  record.wait = clean ? options_.first : std::min(2 * record.wait, options_.longest);
  record.healthy_since.reset();
}

void Handback::Forget(NodeId peer) {
  records_.erase(peer);
}

Instant Handback::MayOwnAt(NodeId peer) const {
  const auto it = records_.find(peer);
  if (it == records_.end()) return Instant::min();
  if (!it->second.healthy_since) return Instant::max();
  return *it->second.healthy_since + it->second.wait;
}

}  // namespace kvd::heartbeat
