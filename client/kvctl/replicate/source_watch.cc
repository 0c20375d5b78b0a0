#include "client/kvctl/replicate/source_watch.h"

#include <utility>

namespace kvd::kvctl {

SourceWatch::SourceWatch(CopyMonitor& monitor, const CopyState& state)
    : monitor_(monitor), prefix_(state.prefix) {
  Rewind(state.token);
}

Result<std::optional<client::WatchUpdate>> SourceWatch::Next(Duration wait) {
  auto next = watch_->Next(wait);
  if (next.ok() && *next) {
    token_ = (*next)->token;
    ahead_.reset();
  }
  return next;
}

void SourceWatch::Rewind(std::string token) {
  token_ = std::move(token);
  watch_.emplace(monitor_.source().session, client::WatchedKeys{.prefix = prefix_},
                 client::WatchOptions{.resume = token_, .same_history = true},
                 monitor_.source().outage);
}

Result<> SourceWatch::Confirm() {
  KVD_ASSIGN_OR_RETURN(client::WatchUpdate update,
                       monitor_.CatchUp(monitor_.source(), prefix_, ahead_.value_or(token_)));
  ahead_ = std::move(update.token);
  return Ok();
}

}  // namespace kvd::kvctl
