#include "server/resp/waiting/key_watches.h"

#include <algorithm>

namespace kvd::resp {
namespace {

bool HasEvent(const node::WatchUpdate& update, bool is_put) {
  const auto fits = [is_put](const node::WatchEvent& event) {
    return (event.kind == node::WatchEvent::Kind::kPut) == is_put;
  };
  return std::ranges::any_of(
      update.pages, [&](const auto& page) { return std::ranges::any_of(page->events, fits); });
}

}  // namespace

void KeyWatches::Add(const std::string& key) {
  const auto [watch, is_new] = watches_.try_emplace(key);
  watch->second.removed_at.reset();
  if (is_new) Open(key);
}

void KeyWatches::Remove(const std::string& key) {
  Watch& watch = watches_.at(key);
  watch.removed_at = backend_.Now();
  if (!watch.has_timer) CloseIfIdle(key);
}

void KeyWatches::OnAbsent(const std::string& key, Instant time) {
  if (!IsWrittenSince(key, time)) watches_.at(key).written_at = Instant::min();
}

void KeyWatches::Open(const std::string& key) {
  watches_.at(key).id =
      backend_.Watch({.query = {.key = key, .is_prefix = false, .omit_values = true}},
                     [this, key](const node::WatchUpdate& update) { OnUpdate(key, update); });
}

// The end of a watch counts as a write, so waiters poll for as long as it is refused.
void KeyWatches::OnUpdate(const std::string& key, const node::WatchUpdate& update) {
  constexpr Duration kReopenAfter = std::chrono::seconds(1);
  if (update.end) {
    backend_.After(kReopenAfter, [this, key, id = update.id] {
      if (watches_.contains(key) && watches_.at(key).id == id) Open(key);
    });
  }
  backend_.Acknowledge(update.id);
  Watch& watch = watches_.at(key);
  // A new watch has no event for a key that was deleted before it began.
  const bool may_be_deleted =
      !watch.has_caught_up || update.end || HasEvent(update, /*is_put=*/false);
  watch.has_caught_up = !update.end && (watch.has_caught_up || update.caught_up);
  if (may_be_deleted) watch.deleted_at = backend_.Now();
  if (update.end || HasEvent(update, /*is_put=*/true)) {
    watch.written_at = backend_.Now();
    on_write_(key);
  } else if (may_be_deleted) {
    on_deletion_(key);
  }
}

void KeyWatches::CloseIfIdle(const std::string& key) {
  Watch& watch = watches_.at(key);
  watch.has_timer = false;
  if (!watch.removed_at) return;
  const Duration left = *watch.removed_at + kLinger - backend_.Now();
  if (left > Duration::zero() && watches_.size() <= backend_.settings().limits.max_watches / 4) {
    watch.has_timer = true;
    return backend_.After(left, [this, key] { CloseIfIdle(key); });
  }
  backend_.Unwatch(watch.id);
  watches_.erase(key);
}

}  // namespace kvd::resp
