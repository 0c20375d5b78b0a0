#include "client/kvctl/replicate/source_watch.h"

#include <chrono>
#include <utility>

namespace kvd::kvctl {

SourceWatch::SourceWatch(CopyMonitor& monitor, const CopyState& state, bool is_atomic)
    : monitor_(monitor), prefix_(state.prefix), token_(state.token), is_atomic_(is_atomic) {
  Open();
}

Result<std::optional<client::WatchUpdate>> SourceWatch::Next(Duration wait) {
  auto next = watch_->Next(wait);
  if (next.ok() && *next && !(*next)->more) {
    token_ = (*next)->token;
    ahead_.reset();
  }
  return next;
}

void SourceWatch::MoveTo(const std::string& token, bool is_atomic) {
  if (token == token_ && is_atomic == is_atomic_) return;
  token_ = token;
  is_atomic_ = is_atomic;
  Open();
}

void SourceWatch::Open() {
  client::WatchOptions options{.resume = token_, .same_history = true};
  if (is_atomic_) {
    // Each update locks the prefix in the source for a moment, and costs the copy several syncs.
    options.interval = std::chrono::seconds(1);
    options.atomic = options.snapshot_for_parts = options.in_pieces = true;
  }
  watch_.emplace(monitor_.source().session, client::WatchedKeys{.prefix = prefix_},
                 std::move(options), monitor_.source().outage);
}

Result<> SourceWatch::Confirm() {
  KVD_ASSIGN_OR_RETURN(client::WatchUpdate update,
                       monitor_.CatchUp(monitor_.source(), prefix_, ahead_.value_or(token_)));
  ahead_ = std::move(update.token);
  return Ok();
}

}  // namespace kvd::kvctl
