#include "server/node/peers/heard_logs.h"

namespace kvd::node {

std::optional<ForgottenLog> HeardLogs::Hear(const Uuid& node, const Incarnation& incarnation,
                                            const storage::LogReach& log) {
  Heard& heard = heard_.try_emplace(node, Heard{.incarnation = incarnation}).first->second;
  const uint64_t held = heard.incarnation == incarnation ? log.synced : log.at_opening;
  if (held < heard.synced) {
    return ForgottenLog{.incarnation = incarnation, .held = held, .heard = heard.synced};
  }
  heard = {.incarnation = incarnation, .synced = log.synced};
  return std::nullopt;
}

uint64_t HeardLogs::Find(const Uuid& node) const {
  const auto heard = heard_.find(node);
  return heard == heard_.end() ? 0 : heard->second.synced;
}

void HeardLogs::KeepOnly(const topology::Topology& topology) {
  std::erase_if(heard_, [&](const auto& each) { return topology.Find(each.first) == nullptr; });
}

}  // namespace kvd::node
