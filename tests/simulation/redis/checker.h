// Checks what Redis clients have seen.
//
// - Each job that was pushed is in exactly one reply to a pop, or in one queue at the end. No job
//   is invented, or comes from a push that was refused.
// - A broken connection excuses only the jobs that the port has written to it. The port has to
//   put back all others.
// - A job may be missing only for a pop that a node has logged as unsettled, or that was unanswered
//   when its node died for good. Such a pop excuses only jobs of its queue that were pushed before.
// - Scripts see the accounts at one moment.
// - Subscribers get messages once, in one order, and without a gap.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/log.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/redis/workload.h"

namespace kvd::simulation {

class RedisChecker {
 public:
  struct Subscription {
    Duration since = Duration::max();  // When it was confirmed.
    std::vector<std::string> messages = {};
  };

  // With `mixes_lists`, all lists count as one queue.
  RedisChecker(const Surroundings& around, bool mixes_lists)
      : around_(around), mixes_lists_(mixes_lists) {}

  void OnSent(const RedisRequest& request);
  void OnReply(const RedisRequest& request, const RedisReply& reply);
  void OnMessage(Subscription& subscription, const std::string& name);
  void OnLog(const LogLine& line);
  void Excuse(const std::string& key, uint32_t jobs);

  // REQUIRES, for all three: the ports are idle, and the inventory has been answered.
  void CheckJobs();
  void CheckWaiter(const RedisRequest& unanswered);
  void CheckSubscription(const Subscription& subscription, bool is_open);

  [[nodiscard]] uint32_t popped() const { return popped_; }

 private:
  // A job or a message.
  struct Item {
    Duration sent_at;
    std::string queue;
    Duration acknowledged_at = Duration::max();
    bool is_refused = false;
    bool is_seen = false;
    bool is_accounted_for = false;  // A pop or the inventory has returned the job.
    std::string next = {};          // The message that has followed it.

    [[nodiscard]] bool exists() const { return is_seen || acknowledged_at != Duration::max(); }
  };

  [[nodiscard]] std::string QueueOf(const std::string& key) const {
    return mixes_lists_ ? QueueTypeOf(key) : key;
  }
  Item& See(const std::string& name);
  void SeeBlob(const RedisRequest& request, std::string_view blob);
  void SeeJobs(const RedisRequest& request, const RedisReply& reply);
  void Fail(const std::string& what) { around_.world.Fail(FailureKind::kWrong, what); }

  const Surroundings& around_;
  const bool mixes_lists_;
  std::map<std::string, Item> items_;
  std::map<std::string, std::multiset<Duration>> excuses_;  // Their times, by queue.
  std::map<std::string, uint32_t> left_;                    // By key.
  uint32_t popped_ = 0;
};

}  // namespace kvd::simulation
