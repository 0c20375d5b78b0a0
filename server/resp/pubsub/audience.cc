#include "server/resp/pubsub/audience.h"

namespace kvd::resp {

void Audience::Add(uint64_t client, const Topic& topic) {
  Group& group = groups_[topic.kind][topic.name];
  if (group.topic == nullptr || (topic.scope && !group.topic->scope)) {
    group.topic = std::make_shared<const Topic>(topic);
    if (topic.scope) ++topics_in_[*topic.scope];
  }
  if (group.clients.insert(client).second) ++changes_;
}

void Audience::Remove(uint64_t client, TopicKind kind, const std::string& name) {
  const auto found = groups_[kind].find(name);
  if (found == groups_[kind].end()) return;
  changes_ += found->second.clients.erase(client);
  if (found->second.clients.empty()) Erase(found);
}

void Audience::Erase(Groups::iterator group) {
  const Topic& topic = *group->second.topic;
  if (topic.scope && --topics_in_.at(*topic.scope) == 0) topics_in_.erase(*topic.scope);
  groups_[topic.kind].erase(group);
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

std::set<uint64_t> Audience::Clear(const std::optional<WatchScope>& scope) {
  std::set<uint64_t> clients;
  if (scope && !Needs(*scope)) return clients;
  for (Groups& groups : groups_.all) {
    for (auto next = groups.begin(); next != groups.end();) {
      const auto group = next++;
      if (scope && group->second.topic->scope != scope) continue;
      clients.merge(group->second.clients);
      Erase(group);
    }
  }
  changes_ += clients.size();
  return clients;
}

size_t Audience::size() const {
  size_t topics = 0;
  for (const Groups& groups : groups_.all) topics += groups.size();
  return topics;
}

}  // namespace kvd::resp
