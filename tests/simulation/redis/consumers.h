// What the producers and consumers of one stream send, and the rules for their replies.
//
// - Once the group has read the whole stream, every entry is acknowledged or still pending. No
//   fault excuses a loss.
// - No entry is delivered twice as a new one, or acknowledged twice.
// - An entry whose XACK was answered is not pending.
//
// Threading: one world, one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/simulation/redis/workload.h"
#include "tests/simulation/world/world.h"

namespace kvd::simulation {

class StreamConsumers {
 public:
  StreamConsumers(World& world, uint64_t seed) : world_(world), random_(seed) {}

  // The caller must send it.
  [[nodiscard]] RedisRequest Draw();

  // To be sent in turn when the ports are idle. The last reply is checked against all entries.
  [[nodiscard]] static std::vector<RedisRequest> Inventory();

  // Ignores the requests of others.
  void OnReply(const RedisRequest& request, const RedisReply& reply);

  [[nodiscard]] size_t delivered() const { return received_.size(); }

 private:
  struct EntryState {
    bool is_delivered = false;  // As a new one.
    bool is_acknowledged = false;
    bool is_removed = false;     // An XACK has answered 1.
    uint32_t possible_acks = 0;  // Sent, and not known to have done nothing.
  };

  [[nodiscard]] RedisRequest Acknowledge();
  void OnAcknowledged(const std::string& id, const RedisReply& reply);
  void OnDelivered(const std::string& id, bool is_new);
  void CheckPending(const std::vector<std::string>& pending);
  void Fail(const std::string& id, const char* what);

  World& world_;
  Random random_;
  bool has_group_ = false;
  std::map<std::string, EntryState> entries_;  // By id.
  std::vector<std::string> received_;          // Ids, with repetitions.
};

}  // namespace kvd::simulation
