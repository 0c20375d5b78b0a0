// Which clients of this node have subscribed to what, and so who gets a message.
//
// Pure. Threading: a value.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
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

struct Topic {
  TopicKind kind = TopicKind::kChannel;
  std::string name;
  std::shared_ptr<const Glob> pattern = nullptr;  // Of kPattern.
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

  // Repeating either is a no-op.
  void Add(uint64_t client, const Topic& topic);
  void Remove(uint64_t client, TopicKind kind, const std::string& name);

  // Returns the clients that it had.
  [[nodiscard]] std::set<uint64_t> Clear();

  [[nodiscard]] Matches Match(const Message& message) const;
  [[nodiscard]] const Groups& groups(TopicKind kind) const { return groups_[kind]; }
  [[nodiscard]] uint64_t changes() const { return changes_; }
  [[nodiscard]] size_t size() const;  // The number of topics.
  [[nodiscard]] bool empty() const { return size() == 0; }

 private:
  ByTopicKind<Groups> groups_;
  uint64_t changes_ = 0;
};

// The topics of one client.
struct Subscriptions {
  [[nodiscard]] bool empty() const { return bytes == 0; }

  ByTopicKind<std::set<std::string>> names = {};
  size_t bytes = 0;  // The memory that they take, also in the audience.
};

}  // namespace kvd::resp
