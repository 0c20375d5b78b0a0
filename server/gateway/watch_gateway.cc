#include "server/gateway/watch_gateway.h"

#include <iterator>
#include <utility>

#include "common/event_log.h"
#include "server/node/core/validation.h"

namespace kvd::gateway {

std::optional<Refusal> WatchGateway::WhyNot(const Watch& watch) const {
  if (is_stopped_)
    return Refusal{.reason = Reason::kNodeDraining, .message = "the node is stopping"};
  if (auto refusal = node::RefuseIfMessage(watch.query.key)) return refusal;
  if (!watch.caller) return std::nullopt;
  const node::WatchQuery& query = watch.query;
  if (!query.is_prefix) {
    auto refusal = authorizer_.Authorize(*watch.caller, {"watch", security::kNeedsRead, query.key});
    if (refusal || !query.with_events) return refusal;
  }
  const KeyRange range = query.is_prefix ? query.range() : EventRange(query.key);
  return authorizer_.Authorize(*watch.caller,
                               {.what = "watch", .needs = security::kNeedsRead, .range = &range});
}

WatchGateway::Watches::iterator WatchGateway::End(Watches::iterator watch, const Refusal& why) {
  metrics_.CountRefused(node::Kind::kWatch, why.reason);
  watch->second.stream->End(why);
  return watches_.erase(watch);
}

node::WatchId WatchGateway::Open(const Caller& caller, node::WatchRequest request, Stream& stream) {
  const node::WatchId id{++last_id_};
  const auto watch = watches_.emplace(id, Watch{&stream, caller, request.query}).first;
  if (const auto refusal = WhyNot(watch->second)) {
    End(watch, *refusal);
    return id;
  }
  runtime_.PostToFirst([id, request = std::move(request)](node::Node& node, Instant now) {
    node.OnWatch(id, request, now);
  });
  return id;
}

void WatchGateway::OnSent(node::WatchId id) {
  if (!watches_.contains(id)) return;
  runtime_.PostToFirst([id](node::Node& node, Instant now) { node.OnWatchSent(id, now); });
}

void WatchGateway::Close(node::WatchId id) {
  watches_.erase(id);
  runtime_.PostToFirst([id](node::Node& node, Instant now) { node.OnWatchClosed(id, now); });
}

void WatchGateway::Deliver(std::vector<node::WatchUpdate> updates) {
  for (node::WatchUpdate& update : updates) {
    const auto watch = watches_.find(update.id);
    if (watch == watches_.end()) continue;
    if (update.end) {
      End(watch, *update.end);
    } else {
      watch->second.stream->Send(std::move(update));
    }
  }
}

void WatchGateway::CheckRights() {
  for (auto watch = watches_.begin(); watch != watches_.end();) {
    const auto refusal = WhyNot(watch->second);
    watch = refusal ? End(watch, *refusal) : std::next(watch);
  }
}

void WatchGateway::Stop() {
  is_stopped_ = true;
  CheckRights();
}

}  // namespace kvd::gateway
