// Which clients of this node have subscribed to what, and so who gets a message.
//
// Pure. Threading: a value.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/resp/codec/message.h"
#include "server/resp/commands/glob.h"

namespace kvd::resp {

// A topic is what a client subscribes to.
enum class TopicKind : uint8_t { kChannel, kPattern, kShardChannel };
inline constexpr std::array kTopicKinds = {TopicKind::kChannel, TopicKind::kPattern,
                                           TopicKind::kShardChannel};

template <typename T>
struct ByTopicKind {
  T& operator[](TopicKind kind) { return all.at(static_cast<size_t>(kind)); }
  const T& operator[](TopicKind kind) const { return all.at(static_cast<size_t>(kind)); }

  std::array<T, kTopicKinds.size()> all = {};
};

// The stored keys that one watch follows. By default all.
struct WatchScope {
  std::string key = {};
  bool is_prefix = true;

  friend auto operator<=>(const WatchScope&, const WatchScope&) = default;
};

struct Topic {
  TopicKind kind = TopicKind::kChannel;
  std::string name;
  std::shared_ptr<const Glob> pattern = nullptr;  // Of kPattern.
  std::optional<WatchScope> scope = {};           // Of the watch that gives it keyspace events.
};

class Audience {
 public:
  struct Group {
    std::shared_ptr<const Topic> topic;
    std::set<uint64_t> clients;  // Never empty.
  };
  using Groups = std::map<std::string, Group, std::less<>>;  // By the topic's name.

  struct Matches {
    std::vector<const Group*> groups;  // Valid until the next change.
    uint64_t work = 0;                 // About the bytes that were compared.
  };

  // Repeating either is a no-op. A topic keeps the first scope that it is given.
  void Add(uint64_t client, const Topic& topic);
  void Remove(uint64_t client, TopicKind kind, const std::string& name);

  // Removes the topics of `scope`, or all for nullopt. Returns their clients.
  [[nodiscard]] std::set<uint64_t> Clear(const std::optional<WatchScope>& scope);

  [[nodiscard]] Matches Match(const Message& message) const;
  [[nodiscard]] bool Needs(const WatchScope& scope) const { return topics_in_.contains(scope); }
  [[nodiscard]] const Groups& groups(TopicKind kind) const { return groups_[kind]; }
  [[nodiscard]] uint64_t changes() const { return changes_; }
  [[nodiscard]] size_t size() const;  // The number of topics.
  [[nodiscard]] bool empty() const { return size() == 0; }

 private:
  void Erase(Groups::iterator group);

  ByTopicKind<Groups> groups_;
  std::map<WatchScope, size_t> topics_in_;  // Never 0.
  uint64_t changes_ = 0;
};

// The topics of one client.
struct Subscriptions {
  [[nodiscard]] bool empty() const { return bytes == 0; }

  ByTopicKind<std::set<std::string>> names = {};
  size_t bytes = 0;  // The memory that they take, also in the audience.
};

}  // namespace kvd::resp
