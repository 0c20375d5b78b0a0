// Checks that a client avoids a node that is out of service. Once the node's refusal has arrived,
// however late, no call may begin at that node while another open connection is not avoided. This
// holds until the node serves a call or is named as an owner.
//
// A streamed attempt shows only when it leaves its queue, long after its node was chosen. So a call
// is at fault only if both conditions have held all the time since it was started.
//
// Threading: one world, one thread.
#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "client/engine/events.h"

namespace kvd::simulation {

class AvoidanceRule {
 public:
  // `last` is the last call that the client has started so far.
  void OnOutOfService(const std::string& node, client::CallId last) {
    refused_.emplace(node, last);
  }
  void OnInService(const std::string& node) { refused_.erase(node); }

  // Records whether the connection is open and not avoided. Call it after every event.
  void Observe(client::ConnectionId connection, bool is_usable, client::CallId last) {
    if (is_usable) {
      usable_.emplace(connection, last);
    } else {
      usable_.erase(connection);
    }
  }

  // Whether the first attempt of a call may go to `node`.
  [[nodiscard]] bool Allows(const client::Attempt& first, const std::string& node) const {
    const auto refused = refused_.find(node);
    if (refused == refused_.end() || refused->second >= first.call) return true;
    return std::ranges::none_of(usable_, [&](const auto& other) {
      return other.first.node != first.connection.node && other.second < first.call;
    });
  }

 private:
  // Each value is the last call that was started before the condition began to hold.
  std::map<std::string, client::CallId> refused_;
  std::map<client::ConnectionId, client::CallId> usable_;
};

}  // namespace kvd::simulation
