// Keyspace events: which keys a topic asks about, and which messages the change of a key gives. A
// watch knows neither the command nor the type, so every change of a value is a `set`.
//
// Pure. Threading: a value.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <vector>

#include "server/node/core/watch.h"
#include "server/resp/pubsub/audience.h"

namespace kvd::resp {

// The channels of events begin so. A pattern that does not, such as `*`, gets no events.
inline constexpr std::string_view kKeyspaceStem = "__key";

// Whether `topic` has the form of one for events, also for those that kvd lacks.
[[nodiscard]] bool IsKeyspaceTopic(const Topic& topic);

// Whether `topic` asks only for events that kvd sends under no settings, such as `hset`. Its
// subscriber would miss the changes that it waits for.
[[nodiscard]] bool AsksOnlyForMissingEvents(const Topic& topic);

class KeyspaceEvents {
 public:
  // `flags` are the letters of notify-keyspace-events.
  KeyspaceEvents(std::string_view flags, uint32_t databases);

  // Whether it sends all that `other` does.
  [[nodiscard]] bool Covers(const KeyspaceEvents& other) const;

  // Includes every key whose events can match `topic`. nullopt if there is no such key.
  [[nodiscard]] std::optional<WatchScope> ScopeOf(const Topic& topic) const;

  void AddMessages(const node::WatchEvent& event, std::deque<Message>& messages) const;

 private:
  [[nodiscard]] bool Sends(std::string_view event) const;
  [[nodiscard]] std::optional<WatchScope> ScopeIn(uint32_t database, const Topic& topic) const;

  uint32_t databases_;
  bool by_key_;    // On __keyspace@DB__:KEY.
  bool by_event_;  // On __keyevent@DB__:EVENT.
  std::vector<std::string_view> events_;
};

}  // namespace kvd::resp
