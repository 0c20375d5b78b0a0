#include "server/resp/pubsub/audience.h"

namespace kvd::resp {

void Audience::Add(uint64_t client, const Topic& topic) {
  Group& group = groups_[topic.kind][topic.name];
  if (group.topic == nullptr) group.topic = std::make_shared<const Topic>(topic);
  if (group.clients.insert(client).second) ++changes_;
}

void Audience::Remove(uint64_t client, TopicKind kind, const std::string& name) {
  const auto found = groups_[kind].find(name);
  if (found == groups_[kind].end()) return;
  changes_ += found->second.clients.erase(client);
  if (found->second.clients.empty()) groups_[kind].erase(found);
}

Audience::Matches Audience::Match(const Message& message) const {
  constexpr uint64_t kWorkPerPattern = 8;
  Matches matches;
  const Groups& channels =
      groups_[message.is_sharded ? TopicKind::kShardChannel : TopicKind::kChannel];
  if (const auto found = channels.find(message.channel); found != channels.end()) {
    matches.groups.push_back(&found->second);
  }
  if (message.is_sharded) return matches;
  for (const auto& [name, group] : groups_[TopicKind::kPattern]) {
    const Glob& pattern = *group.topic->pattern;
    matches.work += kWorkPerPattern;
    if (!message.channel.starts_with(pattern.prefix())) continue;
    matches.work += message.channel.size();
    if (pattern.Matches(message.channel)) matches.groups.push_back(&group);
  }
  return matches;
}

std::set<uint64_t> Audience::Clear() {
  std::set<uint64_t> clients;
  for (const Groups& groups : groups_.all) {
    for (const auto& [name, group] : groups)
      clients.insert(group.clients.begin(), group.clients.end());
  }
  groups_ = {};
  changes_ += clients.size();
  return clients;
}

size_t Audience::size() const {
  size_t topics = 0;
  for (const Groups& groups : groups_.all) topics += groups.size();
  return topics;
}

}  // namespace kvd::resp
