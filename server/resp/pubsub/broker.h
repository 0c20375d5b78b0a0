// Brings published messages and keyspace events to the subscribers of this node. Publishers commit
// their messages as keys of one partition, which gives them an order. The broker watches these keys
// while it has subscribers. It also watches the scope of each topic that asks for keyspace events.
//
// No gap is silent: if a watch may have missed something, its subscribers are dropped.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/reserved_keys.h"
#include "server/resp/pubsub/audience.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class Broker {
 public:
  static constexpr Duration kMaxLag = kMessagesLastFor / 2;
  static constexpr Duration kTimeToCatchUp = std::chrono::seconds(2);
  static constexpr Duration kIdleWatchLastsFor = std::chrono::seconds(10);
  static constexpr size_t kMaxScopes = 64;  // Beyond them, topics share a watch of all keys.

  // A client may have left or unsubscribed by the time of a call.
  struct Subscribers {
    std::function<void(uint64_t client, const Topic&, const Message&)> deliver;
    std::function<void(uint64_t client, const std::string& why)> drop;
  };
  using Ready = absl::AnyInvocable<void(const std::optional<Refusal>&)>;

  Broker(Backend& backend, Subscribers subscribers)
      : backend_(backend), subscribers_(std::move(subscribers)) {}
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;

  // Begins to watch `wanted`, or a scope that includes it. Returns which.
  [[nodiscard]] WatchScope Watch(const WatchScope& wanted);

  // Calls `ready`, possibly at once. Unless that gets a refusal, clients that it adds to the
  // audience get every message that is published afterwards, and the events of `scopes`.
  void AwaitWatches(std::set<WatchScope> scopes, Ready ready);

  // Wraps the callback of a commit that is about to write messages to `key`. A success is held back
  // until this node's subscribers have the messages, or are dropped.
  [[nodiscard]] Backend::Answered AfterDelivery(std::string key, Backend::Answered answered);

  // Call a few times a second.
  void Tick();

  [[nodiscard]] Audience& audience() { return audience_; }

  // A copy that another thread may read. Callers share it until the audience changes.
  [[nodiscard]] std::shared_ptr<const Audience> FrozenAudience();

 private:
  struct Receiver {
    uint64_t client = 0;
    std::shared_ptr<const Topic> topic;
  };

  struct Waiting {
    std::set<WatchScope> scopes;
    Ready ready;
  };

  // All that ends with a watch.
  struct Feed {
    WatchScope scope;
    bool has_messages = false;                // Otherwise keyspace events.
    std::optional<node::WatchId> watch = {};  // nullopt: it is to be resumed at `token`.
    std::string token = {};
    bool is_caught_up = false;
    Instant needed_at;     // When it was opened, or last had subscribers.
    UnixMillis as_of = 0;  // All messages from before this time have arrived.

    // The keys that this node is publishing, with the answers that are held back, or nullptr.
    std::map<std::string, absl::AnyInvocable<void()>> published = {};

    // Of the update that is being delivered.
    std::vector<std::string> keys = {};
    std::deque<Message> messages = {};
    std::deque<Receiver> receivers = {};  // Those that have yet to get the first message.
  };

  [[nodiscard]] std::shared_ptr<Feed> FindFeed(const WatchScope& scope) const;
  void Need(const WatchScope& scope);
  void Maintain(Feed& feed);
  void OpenWatch(Feed& feed);
  void OnUpdate(Feed& feed, const node::WatchUpdate& update);
  [[nodiscard]] bool Take(Feed& feed, const node::WatchPage& page);
  [[nodiscard]] static bool TakeMessages(Feed& feed, const node::WatchEvent& event);
  void AnswerOrKeep(Waiting waiting);
  void DeliverSome(Feed& feed);
  [[nodiscard]] uint64_t DeliverNext(Feed& feed);
  void OnDelivered(Feed& feed);
  [[nodiscard]] bool StopIfLagging(Feed& feed);

  // REQUIRES: the caller keeps `feed` alive.
  void Stop(Feed& feed, const Refusal& why);

  Backend& backend_;
  const Subscribers subscribers_;
  Audience audience_;
  std::shared_ptr<const Audience> frozen_;
  const WatchScope message_scope_{std::string(kMessagePrefix)};
  std::map<WatchScope, std::shared_ptr<Feed>> feeds_;
  std::vector<Waiting> waiting_;  // Each of their scopes has a feed.
};

}  // namespace kvd::resp
