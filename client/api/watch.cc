#include "client/watch.h"

#include <algorithm>
#include <utility>

#include "client/core/core.h"
#include "client/net/fork.h"
#include "client/watch/watch_session.h"

namespace kvd::client {

Watcher::Watcher(const Client& client, WatchedKeys keys, WatchOptions options)
    : session_(std::make_unique<WatchSession>(client.core_->PoolForWatch(), std::move(keys),
                                              std::move(options), client.core_->timeout(),
                                              client.core_->accepts_parts())) {}
Watcher::Watcher(Watcher&&) noexcept = default;
Watcher& Watcher::operator=(Watcher&&) noexcept = default;
Watcher::~Watcher() {
  LeakInForkedChild(session_);
}

Result<WatchUpdate> Watcher::Next() {
  auto next = session_->Next(Deadline::max());
  if (!next.ok()) return next.error();
  return **std::move(next);
}

Result<std::optional<WatchUpdate>> Watcher::NextWithin(Duration wait) {
  const Deadline now = std::chrono::steady_clock::now();
  return session_->Next(now + std::clamp(wait, Duration::zero(), Deadline::max() - now));
}

}  // namespace kvd::client
