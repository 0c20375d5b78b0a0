#include "server/gateway/port_watches.h"

#include <algorithm>
#include <iterator>

namespace kvd::gateway {

node::WatchId PortWatches::Open(node::WatchRequest request) {
  const node::WatchId id{next_id_.value++};
  runtime_.Enqueue(node::kFirstShard,
                   [id, request = std::move(request)](node::Node& node, Instant now) {
                     node.OnWatch(id, request, now);
                   });
  return id;
}

void PortWatches::OnSent(node::WatchId id) {
  runtime_.Enqueue(node::kFirstShard,
                   [id](node::Node& node, Instant now) { node.OnWatchSent(id, now); });
}

void PortWatches::Close(node::WatchId id) {
  runtime_.Enqueue(node::kFirstShard,
                   [id](node::Node& node, Instant now) { node.OnWatchClosed(id, now); });
}

void PortWatches::Divert(std::vector<node::WatchUpdate>& updates) const {
  const auto own = std::stable_partition(
      updates.begin(), updates.end(),
      [](const node::WatchUpdate& update) { return update.id < node::kFirstPortWatch; });
  if (own == updates.end()) return;
  receiver_({std::make_move_iterator(own), std::make_move_iterator(updates.end())});
  updates.erase(own, updates.end());
}

}  // namespace kvd::gateway
