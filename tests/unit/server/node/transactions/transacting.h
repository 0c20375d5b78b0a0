// Three nodes, and the keys a and b, which n1 and n2 own. Clients ask n3.
//
// Threading: confined to the test.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {

class Transacting : public ::testing::Test {
 protected:
  explicit Transacting(const World::Options& options = {}) : world_(options) {}

  static KeyWrite Set(const std::string& key, const std::string& value) {
    return {.key = key, .value = value};
  }

  CallId Transact(std::vector<KeyWrite> items, std::optional<RequestId> id = std::nullopt,
                  NodeId node = kN3) {
    return world_.Call(
        node, Command{.id = id, .mutation = Mutation(std::move(items)), .is_transaction = true});
  }
  CallId SetBoth(const std::string& value) { return Transact({Set(a_, value), Set(b_, value)}); }
  CallId ReadBoth(NodeId node = kN3) { return world_.Call(node, AtomicRead{{a_, b_}}); }

  void ExpectWritten(CallId call) {
    EXPECT_THAT(world_.InTime(call), ::testing::StartsWith("written"));
  }

  // From now on, the errands with these steps are lost between nodes.
  template <typename... Steps>
  void Lose() {
    world_.SetFilter([](World::Sent& sent) {
      std::erase_if(sent.frame.forwards, [](const Forward& forward) {
        const auto* errand = std::get_if<Errand>(&forward.operation);
        return errand != nullptr && (std::holds_alternative<Steps>(errand->step) || ...);
      });
      return true;
    });
  }
  void LoseNothing() { world_.SetFilter(nullptr); }

  // Commits `value` for both keys. b stays locked with its old value until LoseNothing().
  void CommitUnfinished(const std::string& value) {
    Lose<partition::Finish, Ask>();
    ExpectWritten(SetBoth(value));
  }

  [[nodiscard]] LockLoad Locks() {
    LockLoad all;
    for (const NodeId node : world_.nodes()) {
      if (world_.IsRunning(node)) all.Add(world_.at(node).CountsAt(world_.now()).locks);
    }
    return all;
  }
  Duration AwaitUnlocked() {
    return world_.PassUntil([this] { return Locks().intents == 0; });
  }

  World world_;
  const std::string a_ = world_.KeyOf(kN1);
  const std::string b_ = world_.KeyOf(kN2);
  const PartitionId home_ = world_.PartitionOfKey(a_);
  const PartitionId participant_ = world_.PartitionOfKey(b_);
};

}  // namespace kvd::node
