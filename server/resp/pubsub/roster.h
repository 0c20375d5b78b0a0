// Lets PUBSUB count the subscribers of the whole cluster. Programs such as Socket.IO ask it how
// many answers to await. A node with subscribers stores its topics in a key of its own, its roster,
// shortly after each change. The key expires unless the node renews it.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/resp/pubsub/audience.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class Roster {
 public:
  static constexpr Duration kLastsFor = std::chrono::seconds(15);

  // The subscribers of each topic. The names are valid only during the call that gets them.
  using Counts = std::map<std::string_view, uint64_t>;
  using Counted = absl::AnyInvocable<void(const std::variant<Counts, Reply>&)>;

  // Rosters lie among the messages, so that clients do not see them either.
  [[nodiscard]] static bool IsKey(std::string_view key);

  Roster(Backend& backend, const Audience& audience) : backend_(backend), audience_(audience) {}

  // The names of this node, and of the others that are not down.
  void SetNodes(std::string self, std::vector<std::string> others);

  // Stores the roster soon, if the audience has changed or the key is getting old. Call often.
  void Update();

  // Calls `counted`, possibly at once, with the counts or an error.
  void Count(TopicKind kind, Counted counted);

 private:
  void Store();
  [[nodiscard]] std::variant<Counts, Reply> Sum(TopicKind kind, const node::Values& rosters) const;

  Backend& backend_;
  const Audience& audience_;
  std::string self_;
  std::vector<std::string> others_;
  bool is_storing_ = false;  // Or resting after that.
  uint64_t stored_changes_ = 0;
  Instant renew_at_ = Instant::max();
};

}  // namespace kvd::resp
