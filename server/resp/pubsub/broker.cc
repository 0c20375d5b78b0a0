#include "server/resp/pubsub/broker.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <variant>

#include "common/check.h"
#include "common/reserved_keys.h"
#include "server/resp/pubsub/roster.h"

namespace kvd::resp {

void Broker::AwaitWatch(Ready ready) {
  if (feed_ == nullptr) {
    feed_ = std::make_shared<Feed>(Feed{.needed_at = backend_.Now()});
    OpenWatch();
  }
  feed_->is_caught_up ? ready(std::nullopt) : feed_->waiting.push_back(std::move(ready));
}

Backend::Answered Broker::AfterDelivery(std::string key, Backend::Answered answered) {
  if (feed_ == nullptr || !feed_->is_caught_up) return answered;
  feed_->published.try_emplace(key);
  return [this, key = std::move(key), answered = std::move(answered)](node::Result result) mutable {
    const bool is_undelivered = feed_ != nullptr && feed_->published.erase(key) > 0;
    if (!is_undelivered || !std::holds_alternative<node::Written>(result)) {
      return answered(std::move(result));
    }
    feed_->published[key] = [held = std::move(answered), written = std::move(result)]() mutable {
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
  if (feed_ == nullptr || StopIfLagging()) return;
  const Instant now = backend_.Now();
  if (feed_->is_caught_up && !audience_.empty()) feed_->needed_at = now;
  // An idle watch has nobody who would get the refusal.
  if (now - feed_->needed_at >= (feed_->is_caught_up ? kIdleWatchLastsFor : kTimeToCatchUp)) {
    return Stop({Reason::kNoMajority,
                 "the partition of messages does not answer; not subscribed, try again"});
  }
  if (!feed_->watch && feed_->messages.empty()) OpenWatch();
}

void Broker::OpenWatch() {
  KVD_CHECK(!feed_->watch, "a second watch would deliver each message twice");
  feed_->watch = backend_.Watch({.query = {.key = std::string(kMessagePrefix)},
                                 .from_now = feed_->token.empty(),
                                 .resume = feed_->token,
                                 .progress = kMaxLag / 10},
                                [this](const node::WatchUpdate& update) { OnUpdate(update); });
}

void Broker::OnUpdate(const node::WatchUpdate& update) {
  KVD_CHECK(feed_ != nullptr && feed_->watch == update.id, "only the open watch has updates");
  if (update.end) return feed_->is_caught_up ? feed_->watch.reset() : Stop(*update.end);
  KVD_CHECK(feed_->messages.empty(), "an update follows the delivery of the previous one");
  if (StopIfLagging()) return;
  for (const auto& page : update.pages) {
    for (const node::WatchEvent& event : page->events) {
      if (!feed_->is_caught_up || Take(event)) continue;
      return Stop({Reason::kOverloaded, "this node may have missed messages"});
    }
  }
  feed_->token = update.token;
  feed_->as_of = std::max(feed_->as_of, update.as_of);
  if (update.caught_up && !std::exchange(feed_->is_caught_up, true)) {
    feed_->as_of = backend_.ClusterTime();
    for (Ready& ready : std::exchange(feed_->waiting, {})) ready(std::nullopt);
  }
  DeliverSome();
}

// Returns false at a gap.
bool Broker::Take(const node::WatchEvent& event) {
  using Kind = node::WatchEvent::Kind;
  if (event.kind != Kind::kPut) return event.kind != Kind::kRestart;
  if (Roster::IsKey(event.key)) return true;
  auto messages = DecodeMessages(event.value.view());
  if (!messages) return false;
  std::ranges::move(*messages, std::back_inserter(feed_->messages));
  feed_->keys.push_back(event.key);
  // A busy watch may never be up to date, and then only its events tell how far it has come.
  const auto ttl = static_cast<UnixMillis>(Milliseconds(kMessagesLastFor));
  feed_->as_of = std::max(feed_->as_of + ttl, event.expires_at) - ttl;
  return true;
}

// Between two slices the port sends what was delivered, and keeps its memory budget.
void Broker::DeliverSome() {
  constexpr uint64_t kWorkPerSlice = uint64_t{1} << 20U;
  for (uint64_t work = 0; work < kWorkPerSlice && !feed_->messages.empty();) work += DeliverNext();
  if (feed_->messages.empty()) return OnDelivered();
  backend_.After(Duration::zero(), [this, feed = feed_] {
    if (feed == feed_) DeliverSome();
  });
}

// Finds the receivers of the first message, or serves one of them. Returns the work done.
uint64_t Broker::DeliverNext() {
  constexpr uint64_t kWorkPerStep = 256;
  const Message& message = feed_->messages.front();
  std::deque<Receiver>& receivers = feed_->receivers;
  uint64_t work = kWorkPerStep;
  if (receivers.empty()) {
    const Audience::Matches matches = audience_.Match(message);
    for (const Audience::Group* group : matches.groups) {
      for (const uint64_t client : group->clients) receivers.push_back({client, group->topic});
    }
    work += matches.work;
  } else {
    subscribers_.deliver(receivers.front().client, *receivers.front().topic, message);
    receivers.pop_front();
    work += message.channel.size() + message.payload.size();
  }
  if (receivers.empty()) feed_->messages.pop_front();
  return work;
}

void Broker::OnDelivered() {
  KVD_CHECK(feed_->receivers.empty(), "a publisher is answered after all local subscribers");
  for (const std::string& key : std::exchange(feed_->keys, {})) {
    auto own = feed_->published.extract(key);
    if (own && own.mapped() != nullptr) backend_.After(Duration::zero(), std::move(own.mapped()));
  }
  if (feed_->watch) backend_.Acknowledge(*feed_->watch);
}

// A watch that catches up leaves out the messages that have expired.
bool Broker::StopIfLagging() {
  const auto most = static_cast<UnixMillis>(Milliseconds(kMaxLag));
  if (!feed_->is_caught_up || backend_.ClusterTime() < feed_->as_of + most) return false;
  Stop({Reason::kOverloaded, fmt::format("this node is {} s behind the messages", most / 1000)});
  return true;
}

void Broker::Stop(const Refusal& why) {
  const std::shared_ptr<Feed> feed = std::exchange(feed_, nullptr);
  if (feed->watch) backend_.Unwatch(*feed->watch);
  for (const uint64_t client : audience_.Clear()) {
    subscribers_.drop(client, "it has subscribed, and " + why.message);
  }
  for (auto& [key, held] : feed->published) {
    if (held != nullptr) backend_.After(Duration::zero(), std::move(held));
  }
  for (Ready& ready : feed->waiting) ready(why);
}

}  // namespace kvd::resp
