#include "server/resp/pubsub/keyspace_events.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "common/reserved_keys.h"
#include "server/resp/commands/key_names.h"

namespace kvd::resp {
namespace {

constexpr std::string_view kChannelsByKey = "__keyspace@";
constexpr std::string_view kChannelsByEvent = "__keyevent@";

struct ChannelPrefixes {
  std::string by_key;
  std::string by_event;
};

const ChannelPrefixes& ChannelPrefixesOf(uint32_t database) {
  static const auto kAll = [] {
    std::array<ChannelPrefixes, kMaxDatabases> all;
    for (size_t i = 0; i < all.size(); ++i) {
      all[i] = {fmt::format("{}{}__:", kChannelsByKey, i),
                fmt::format("{}{}__:", kChannelsByEvent, i)};
    }
    return all;
  }();
  return kAll.at(database);
}

bool HasAnyLetter(std::string_view flags, std::string_view letters) {
  return flags.find_first_of(letters) != std::string_view::npos;
}

// What all channels of `topic` begin with.
std::string_view FixedPartOf(const Topic& topic) {
  return topic.pattern != nullptr ? topic.pattern->prefix() : topic.name;
}

bool HasChannelsUnder(const Topic& topic, std::string_view prefix) {
  return topic.pattern != nullptr ? topic.pattern->MayBeginWith(prefix)
                                  : topic.name.starts_with(prefix);
}

bool HasChannel(const Topic& topic, const std::string& channel) {
  return topic.pattern != nullptr ? topic.pattern->Matches(channel) : topic.name == channel;
}

// Empty if there is none.
std::string_view KeyspaceEventOf(const node::WatchEvent& event) {
  using Event = node::WatchEvent;
  if (event.kind != Event::Kind::kPut)
    return event.kind == Event::Kind::kExpired ? "expired" : "del";
  if (event.change == Event::Change::kExpiry) return event.expires_at != 0 ? "expire" : "persist";
  return event.change == Event::Change::kValue ? "set" : "";
}

}  // namespace

bool IsKeyspaceTopic(const Topic& topic) {
  return topic.kind != TopicKind::kShardChannel && topic.name.starts_with(kKeyspaceStem) &&
         (HasChannelsUnder(topic, kChannelsByKey) || HasChannelsUnder(topic, kChannelsByEvent));
}

// kvd evicts no key, so a subscriber of `evicted` misses nothing. Caches ask for it with `expired`.
bool AsksOnlyForMissingEvents(const Topic& topic) {
  if (!IsKeyspaceTopic(topic) || HasChannelsUnder(topic, kChannelsByKey)) return false;
  for (uint32_t database = 0; database < kMaxDatabases; ++database) {
    for (const char* event : {"set", "del", "expire", "persist", "expired", "evicted"}) {
      if (HasChannel(topic, ChannelPrefixesOf(database).by_event + event)) return false;
    }
  }
  return true;
}

KeyspaceEvents::KeyspaceEvents(std::string_view flags, uint32_t databases)
    : databases_(databases),
      by_key_(HasAnyLetter(flags, "K")),
      by_event_(HasAnyLetter(flags, "E")) {
  if (!by_key_ && !by_event_) return;
  if (HasAnyLetter(flags, "A$lshzt")) events_.emplace_back("set");
  if (HasAnyLetter(flags, "Ag")) events_.insert(events_.end(), {"del", "expire", "persist"});
  if (HasAnyLetter(flags, "Ax")) events_.emplace_back("expired");
}

bool KeyspaceEvents::Sends(std::string_view event) const {
  return std::ranges::count(events_, event) > 0;
}

bool KeyspaceEvents::Covers(const KeyspaceEvents& other) const {
  const bool has_channels = (by_key_ || !other.by_key_) && (by_event_ || !other.by_event_);
  return std::ranges::all_of(other.events_,
                             [&](std::string_view event) { return has_channels && Sends(event); });
}

std::optional<WatchScope> KeyspaceEvents::ScopeOf(const Topic& topic) const {
  if (events_.empty() || !IsKeyspaceTopic(topic)) return std::nullopt;
  std::optional<WatchScope> found;
  for (uint32_t database = 0; database < databases_; ++database) {
    auto scope = ScopeIn(database, topic);
    if (scope && found) return WatchScope();
    if (scope) found = std::move(scope);
  }
  return found;
}

std::optional<WatchScope> KeyspaceEvents::ScopeIn(uint32_t database, const Topic& topic) const {
  const ChannelPrefixes& prefixes = ChannelPrefixesOf(database);
  const auto asks_for = [&](std::string_view event) {
    return HasChannel(topic, prefixes.by_event + std::string(event));
  };
  if (by_event_ && HasChannelsUnder(topic, prefixes.by_event) &&
      std::ranges::any_of(events_, asks_for)) {
    return WatchScope{DatabasePrefix(database)};
  }
  if (!by_key_ || !HasChannelsUnder(topic, prefixes.by_key)) return std::nullopt;
  std::string_view name = FixedPartOf(topic);
  name.remove_prefix(std::min(name.size(), prefixes.by_key.size()));
  if (IsReservedName(database, name)) return std::nullopt;
  if (topic.pattern == nullptr)
    return WatchScope{.key = StoredName(database, name), .is_prefix = false};
  return WatchScope{DatabasePrefix(database).append(name)};
}

void KeyspaceEvents::AddMessages(const node::WatchEvent& event,
                                 std::deque<Message>& messages) const {
  const std::string what(KeyspaceEventOf(event));
  if (!Sends(what)) return;
  for (uint32_t database = 0; database < databases_; ++database) {
    const auto found = NameIn(database, event.key);
    if (!found) continue;
    const std::string name(*found);
    const ChannelPrefixes& prefixes = ChannelPrefixesOf(database);
    if (by_key_)
      messages.push_back({.channel = prefixes.by_key + name, .payload = what, .key = event.key});
    if (by_event_)
      messages.push_back({.channel = prefixes.by_event + what, .payload = name, .key = event.key});
    return;
  }
}

}  // namespace kvd::resp
