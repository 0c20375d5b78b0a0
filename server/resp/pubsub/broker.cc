#include "server/resp/pubsub/broker.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <variant>

#include "common/check.h"
#include "server/resp/pubsub/keyspace_events.h"
#include "server/resp/pubsub/roster.h"

namespace kvd::resp {

WatchScope Broker::Watch(const WatchScope& wanted) {
  const size_t scopes = feeds_.size() - feeds_.count(message_scope_);
  WatchScope scope = scopes < kMaxScopes || feeds_.contains(wanted) ? wanted : WatchScope();
  Need(scope);
  return scope;
}

void Broker::AwaitWatches(std::set<WatchScope> scopes, Ready ready) {
  scopes.insert(message_scope_);
  for (const WatchScope& scope : scopes) Need(scope);
  AnswerOrKeep({std::move(scopes), std::move(ready)});
}

void Broker::AnswerOrKeep(Waiting waiting) {
  const auto is_caught_up = [this](const WatchScope& scope) {
    return feeds_.at(scope)->is_caught_up;
  };
  if (std::ranges::all_of(waiting.scopes, is_caught_up)) return waiting.ready(std::nullopt);
  waiting_.push_back(std::move(waiting));
}

std::shared_ptr<Broker::Feed> Broker::FindFeed(const WatchScope& scope) const {
  const auto found = feeds_.find(scope);
  return found != feeds_.end() ? found->second : nullptr;
}

void Broker::Need(const WatchScope& scope) {
  std::shared_ptr<Feed>& feed = feeds_[scope];
  if (feed == nullptr) {
    feed = std::make_shared<Feed>(
        Feed{.scope = scope, .has_messages = scope == message_scope_, .needed_at = backend_.Now()});
    OpenWatch(*feed);
  }
  if (feed->is_caught_up) feed->needed_at = backend_.Now();
}

Backend::Answered Broker::AfterDelivery(std::string key, Backend::Answered answered) {
  const std::shared_ptr<Feed> before = FindFeed(message_scope_);
  if (before == nullptr || !before->is_caught_up) return answered;
  before->published.try_emplace(key);
  return [this, key = std::move(key), answered = std::move(answered)](node::Result result) mutable {
    const std::shared_ptr<Feed> feed = FindFeed(message_scope_);
    const bool is_undelivered = feed != nullptr && feed->published.erase(key) > 0;
    if (!is_undelivered || !std::holds_alternative<node::Written>(result)) {
      return answered(std::move(result));
    }
    feed->published[key] = [held = std::move(answered), written = std::move(result)]() mutable {
      held(std::move(written));
    };
  };
}

std::shared_ptr<const Audience> Broker::FrozenAudience() {
  if (frozen_ == nullptr || frozen_->changes() != audience_.changes()) {
    frozen_ = std::make_shared<const Audience>(audience_);
  }
  return frozen_;
}

void Broker::Tick() {
  if (frozen_ != nullptr && frozen_->changes() != audience_.changes()) frozen_.reset();
  const auto feeds = feeds_;
  for (const auto& [scope, feed] : feeds) Maintain(*feed);
}

void Broker::Maintain(Feed& feed) {
  if (StopIfLagging(feed)) return;
  const Instant now = backend_.Now();
  const bool is_needed = feed.has_messages ? !audience_.empty() : audience_.Needs(feed.scope);
  if (feed.is_caught_up && is_needed) feed.needed_at = now;
  // An idle watch has nobody who would get the refusal.
  if (now - feed.needed_at >= (feed.is_caught_up ? kIdleWatchLastsFor : kTimeToCatchUp)) {
    return Stop(feed,
                {Reason::kNoMajority,
                 fmt::format("{} does not answer; not subscribed, try again",
                             feed.has_messages ? "the partition of messages" : "a partition")});
  }
  if (!feed.watch && feed.messages.empty()) OpenWatch(feed);
}

void Broker::OpenWatch(Feed& feed) {
  KVD_CHECK(!feed.watch, "a second watch would deliver each message twice");
  node::WatchRequest request{.query = {.key = feed.scope.key,
                                       .is_prefix = feed.scope.is_prefix,
                                       .omit_values = !feed.has_messages},
                             .from_now = feed.token.empty(),
                             .resume = feed.token,
                             .progress = kMaxLag / 10};
  feed.watch = backend_.Watch(
      std::move(request), [this, scope = feed.scope](const node::WatchUpdate& update) {
        const std::shared_ptr<Feed> open = FindFeed(scope);
        KVD_CHECK(open != nullptr && open->watch == update.id, "only an open watch has updates");
        OnUpdate(*open, update);
      });
}

void Broker::OnUpdate(Feed& feed, const node::WatchUpdate& update) {
  if (update.end) return feed.is_caught_up ? feed.watch.reset() : Stop(feed, *update.end);
  KVD_CHECK(feed.messages.empty(), "an update follows the delivery of the previous one");
  if (StopIfLagging(feed)) return;
  for (const auto& page : update.pages) {
    if (!feed.is_caught_up || Take(feed, *page)) continue;
    return Stop(feed, {Reason::kOverloaded, "this node may have missed messages"});
  }
  feed.token = update.token;
  feed.as_of = std::max(feed.as_of, update.as_of);
  if (update.caught_up && !std::exchange(feed.is_caught_up, true)) {
    feed.as_of = backend_.ClusterTime();
    for (Waiting& waiting : std::exchange(waiting_, {})) AnswerOrKeep(std::move(waiting));
  }
  DeliverSome(feed);
}

// Both return false at a gap.
bool Broker::Take(Feed& feed, const node::WatchPage& page) {
  using Kind = node::WatchEvent::Kind;
  if (std::ranges::count(page.events, Kind::kRestart, &node::WatchEvent::kind) > 0) return false;
  if (feed.has_messages) {
    return std::ranges::all_of(
        page.events, [&](const node::WatchEvent& event) { return TakeMessages(feed, event); });
  }
  const KeyspaceEvents events(backend_.settings().resp.keyspace_events, backend_.databases());
  for (const node::WatchEvent& event : page.events) events.AddMessages(event, feed.messages);
  // Unlike messages, changes are not lost by being late. Only a silent watch counts as lagging.
  if (!page.events.empty()) feed.as_of = backend_.ClusterTime();
  return true;
}

bool Broker::TakeMessages(Feed& feed, const node::WatchEvent& event) {
  if (event.kind != node::WatchEvent::Kind::kPut || Roster::IsKey(event.key)) return true;
  auto messages = DecodeMessages(event.value.view());
  if (!messages) return false;
  std::ranges::move(*messages, std::back_inserter(feed.messages));
  feed.keys.push_back(event.key);
  // A busy watch may never be up to date, and then only its events tell how far it has come.
  const auto ttl = static_cast<UnixMillis>(Milliseconds(kMessagesLastFor));
  feed.as_of = std::max(feed.as_of + ttl, event.expires_at) - ttl;
  return true;
}

// Between two slices the port sends what was delivered, and keeps its memory budget.
void Broker::DeliverSome(Feed& feed) {
  constexpr uint64_t kWorkPerSlice = uint64_t{1} << 20U;
  for (uint64_t work = 0; work < kWorkPerSlice && !feed.messages.empty();)
    work += DeliverNext(feed);
  if (feed.messages.empty()) return OnDelivered(feed);
  backend_.After(Duration::zero(), [this, kept = feeds_.at(feed.scope)] {
    if (kept == FindFeed(kept->scope)) DeliverSome(*kept);
  });
}

// Finds the receivers of the first message, or serves one of them. Returns the work done.
uint64_t Broker::DeliverNext(Feed& feed) {
  constexpr uint64_t kWorkPerStep = 256;
  const Message& message = feed.messages.front();
  std::deque<Receiver>& receivers = feed.receivers;
  uint64_t work = kWorkPerStep;
  if (receivers.empty()) {
    const Audience::Matches matches = audience_.Match(message);
    for (const Audience::Group* group : matches.groups) {
      if (!feed.has_messages && group->topic->scope != feed.scope) continue;  // Scopes overlap.
      for (const uint64_t client : group->clients) receivers.push_back({client, group->topic});
    }
    work += matches.work;
  } else {
    subscribers_.deliver(receivers.front().client, *receivers.front().topic, message);
    receivers.pop_front();
    work += message.channel.size() + message.payload.size();
  }
  if (receivers.empty()) feed.messages.pop_front();
  return work;
}

void Broker::OnDelivered(Feed& feed) {
  KVD_CHECK(feed.receivers.empty(), "a publisher is answered after all local subscribers");
  for (const std::string& key : std::exchange(feed.keys, {})) {
    auto own = feed.published.extract(key);
    if (own && own.mapped() != nullptr) backend_.After(Duration::zero(), std::move(own.mapped()));
  }
  if (feed.watch) backend_.Acknowledge(*feed.watch);
}

// A watch that catches up leaves out the messages that have expired.
bool Broker::StopIfLagging(Feed& feed) {
  const auto most = static_cast<UnixMillis>(Milliseconds(kMaxLag));
  if (!feed.is_caught_up || backend_.ClusterTime() < feed.as_of + most) return false;
  Stop(feed,
       {Reason::kOverloaded, fmt::format("this node is {} s behind the messages", most / 1000)});
  return true;
}

void Broker::Stop(Feed& feed, const Refusal& why) {
  feeds_.erase(feed.scope);
  if (feed.watch) backend_.Unwatch(*feed.watch);
  const std::set<uint64_t> clients =
      feed.has_messages ? audience_.Clear(std::nullopt) : audience_.Clear(feed.scope);
  for (const uint64_t client : clients) {
    subscribers_.drop(client, "it has subscribed, and " + why.message);
  }
  for (auto& [key, held] : feed.published) {
    if (held != nullptr) backend_.After(Duration::zero(), std::move(held));
  }
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    waiting.scopes.contains(feed.scope) ? waiting.ready(why)
                                        : waiting_.push_back(std::move(waiting));
  }
}

}  // namespace kvd::resp
