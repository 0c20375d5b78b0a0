// A replica with the keys "bad", which cannot be read, and "good".

#include "server/partition/recovery/rescue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/partition/state_machines.h"
#include "tests/support/mutations.h"
#include "tests/support/storage/memory_store.h"
#include "tests/support/storage/values_in.h"
#include "tests/unit/server/partition/ids.h"

namespace kvd::partition {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class RescueTest : public ::testing::Test {
 protected:
  RescueTest() {
    Log(Put{"bad", "1"});
    Log(Increment{"good", 1});
    StateMachines machines(from_);
    const ApplyJob job{kP5, log_.tail};
    EXPECT_TRUE(machines.Apply({&job, 1}).ok());
    record_ = machines.applied(kP5);
    from_.DamageValue(kP5, 1, "bad");
  }

  void Log(const Mutation& mutation) {
    log_.tail.push_back({++log_.last, 1, EncodeCommand({.mutation = mutation})});
  }

  Loss Copy(const std::vector<std::string>& names = {"good", "bad", "good", "never written"}) {
    Rescue rescue(kP5, record_, from_, to_);
    for (const std::string& name : names) EXPECT_TRUE(rescue.Offer(1, name).ok());
    return std::move(rescue).Finish(log_).value();
  }

  [[nodiscard]] std::string Copied() const {
    const auto snapshot = to_.OpenSnapshot(kP5).value();
    const auto keys = ValuesIn(*snapshot);
    EXPECT_EQ(snapshot->applied().size_estimate.total().keys, keys.size());
    EXPECT_EQ(snapshot->applied().index, log_.last);
    std::string all;
    for (const auto& [key, value] : keys) all += key + "=" + value.value + " ";
    return all;
  }

  storage::MemoryStore from_;
  storage::MemoryStore to_;
  raft::Restored log_;
  std::optional<storage::AppliedRecord> record_;
};

TEST_F(RescueTest, ReadableKeysAreCopiedAndTheOthersNamed) {
  const Loss loss = Copy();
  EXPECT_THAT(loss.keys, ElementsAre("bad"));
  EXPECT_FALSE(loss.may_lack_names);
  EXPECT_EQ(Copied(), "good=1 ");
}

TEST_F(RescueTest, AKeyThatIsLostWithItsNameIsMissed) {
  log_.tail.clear();
  EXPECT_TRUE(Copy({"good"}).may_lack_names);
}

TEST_F(RescueTest, APlainDeleteInTheLogHealsItsKey) {
  Log(Delete{"bad"});
  Log(Increment{"bad", 5});
  EXPECT_THAT(Copy().keys, IsEmpty());
  EXPECT_EQ(Copied(), "bad=5 good=1 ");
}

TEST_F(RescueTest, AnEntryThatDependsOnALostKeyLosesAllThatItWrites) {
  Log(Mutation({KeyWrite{.key = "bad", .action = KeyWrite::Action::kCheck, .if_value = "1"},
                KeyWrite{.key = "good", .value = "7"}}));
  Log(Increment{"good", 1});
  Log(Put{"bad", "healed"});
  EXPECT_THAT(Copy().keys, ElementsAre("good"));
  EXPECT_EQ(Copied(), "bad=healed ");
}

TEST_F(RescueTest, WithoutItsRecordNoEntryIsAppliedTwiceAndNoRetryIsTakenForNew) {
  record_.reset();
  Log(Increment{"good", 1});
  EXPECT_TRUE(Copy().may_lack_names);
  EXPECT_EQ(Copied(), "good=2 ");
  EXPECT_EQ(to_.OpenSnapshot(kP5).value()->applied().floor, log_.last);
}

TEST_F(RescueTest, WithoutItsRecordAWriteThatMayHaveBeenRefusedIsNotApplied) {
  record_.reset();
  Log(Mutation({KeyWrite{.key = "lock", .action = KeyWrite::Action::kCheck, .if_exists = false},
                KeyWrite{.key = "guarded", .value = "refused"}}));
  Log(Delete{"lock"});
  EXPECT_THAT(Copy().keys, ElementsAre("bad", "guarded"));
  EXPECT_EQ(Copied(), "good=1 ");
}

}  // namespace
}  // namespace kvd::partition
