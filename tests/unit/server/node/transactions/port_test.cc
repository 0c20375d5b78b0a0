// What only the Redis port asks of a node: patches, cached reads, many keys and messages.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/reserved_keys.h"
#include "server/node/core/validation.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class ForPortTest : public Transacting {
 protected:
  static constexpr size_t kLargest = 1U << 20U;

  Version Store(const std::string& key, const std::string& value) {
    const CallId call = world_.Put(kN3, key, value);
    ExpectWritten(call);
    return world_.VersionOf(call);
  }
  std::string Do(const Operation& operation) { return world_.InTime(world_.Call(kN3, operation)); }
  std::string Write(const KeyWrite& write) { return Do(Command{.mutation = write}); }

  void FillDisks(const Headroom& headroom = {.full = true}) {
    for (const NodeId node : world_.nodes()) world_.SetHeadroom(node, headroom);
    world_.Pass(1s);
  }

  static AtomicRead ReadOfMany(size_t count) {
    AtomicRead read;
    for (size_t i = 0; i < count; ++i) read.keys.push_back(std::to_string(i));
    return read;
  }

  const std::string message_ = std::string(kMessagePrefix) + "1";
};

TEST_F(ForPortTest, ARepeatedTransactionPatchesOnce) {
  const std::vector items = {PatchOf(a_, Store(a_, "cat"), 3, 1, "fl"),
                             PatchOf(b_, Store(b_, "dog"), 3, 1, "")};
  for (int i = 0; i < 2; ++i) ExpectWritten(Transact(items, RequestId{.client = 7, .sequence = 1}));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values flat og");
}

TEST_F(ForPortTest, APatchOfAnotherVersionOrSizeFailsWithTheConditions) {
  const Version version = Store(b_, "dog");
  for (const KeyWrite& patch :
       {PatchOf(b_, version + 1, 3, 1, "f"), PatchOf(b_, version, 4, 1, "f"),
        PatchOf(world_.KeyOf(kN2, 1), 0, 0, 0, "f")}) {
    EXPECT_THAT(Write(patch), StartsWith("mismatch"));
    EXPECT_THAT(world_.InTime(Transact({Set(a_, "cat"), patch})), StartsWith("mismatch"));
  }
  EXPECT_EQ(world_.InTime(ReadBoth()), "values - dog");
}

TEST_F(ForPortTest, LimitsApplyToTheValuesThatPatchesMake) {
  EXPECT_THAT(Write(PatchOf(a_, 1, kLargest, 0, "x")), StartsWith("VALUE_TOO_LARGE"));
  std::vector<KeyWrite> items;
  for (const std::string& key : ReadOfMany(65).keys)
    items.push_back(PatchOf(key, 1, kLargest, 1, "x"));
  EXPECT_THAT(world_.InTime(Transact(items)), HasSubstr("65 MiB, the limit is 64 MiB"));
}

TEST_F(ForPortTest, AValueAboveALoweredLimitCanShrink) {
  const Version version = Store(a_, "longer");
  for (const NodeId node : world_.nodes()) world_.at(node).SetLimits({.max_value_bytes = 3});
  EXPECT_THAT(Write(PatchOf(a_, version, 6, 1, "")), StartsWith("written"));
}

TEST_F(ForPortTest, OnFullDisksOnlyPatchesThatDoNotGrowTheirPartitionPass) {
  const std::string beside_a = world_.KeyIn(home_, 5);
  const KeyWrite push = PatchOf(a_, Store(a_, "a"), 1, 0, "x");
  const KeyWrite pop_beside = PatchOf(beside_a, Store(beside_a, "xc"), 2, 1, "");
  const KeyWrite pop_elsewhere = PatchOf(b_, Store(b_, "xb"), 2, 1, "");
  FillDisks();
  EXPECT_THAT(Write(push), StartsWith("DISK_FULL"));
  EXPECT_THAT(world_.InTime(Transact({push, pop_elsewhere})), StartsWith("DISK_FULL"));
  ExpectWritten(Transact({push, pop_beside, pop_elsewhere}));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values xa b");
}

TEST_F(ForPortTest, ALargeValueIsNotRewrittenWithoutRoomForACompaction) {
  FillDisks({.full = true, .takes_up_to = 0});
  EXPECT_THAT(Write(PatchOf(a_, 1, kLargest, 1, "")), StartsWith("DISK_FULL"));
}

TEST_F(ForPortTest, AReadGetsOnlyTheValuesThatDifferFromItsCache) {
  const Version old = Store(a_, "old");
  const Version a = Store(a_, "new");
  const Version b = Store(b_, "same");
  EXPECT_EQ(Do(Get{.key = a_, .cached = old}), FoundAt("new", a));
  EXPECT_EQ(Do(Get{.key = a_, .cached = a}), FoundAt("", a));
  EXPECT_EQ(Do(AtomicRead{.keys = {b_, a_}, .cached = {b, old}}), "values  new");
}

TEST_F(ForPortTest, OnlyReplicasThatHaveTheEntryOnDiskAreCounted) {
  const auto count = [this](Index index) {
    const CallId call = world_.Call(kN3, CountReplicas{home_, index});
    world_.Await(call);
    return std::get<Written>(world_.ResultOf(call));
  };
  const Version early = Store(a_, "early");
  world_.HoldLog(kN2);
  const Version late = Store(a_, "late");
  EXPECT_EQ(count(0), (Written{late, 2}));
  EXPECT_EQ(count(early), (Written{early, 3}));
  world_.ReleaseLog(kN2);
  world_.Pass(100ms);
  EXPECT_EQ(count(late), (Written{late, 3}));
  world_.Kill(kN1);
  world_.Pass(3s);
  EXPECT_EQ(count(late), (Written{late, 2}));
  EXPECT_THAT(Do(CountReplicas{PartitionId{1U << 20U}}), StartsWith("BAD_REQUEST"));
}

// The frames of a frozen node left it when it woke, and their writes replaced newer values.
class LateWriteTest : public ForPortTest {
 protected:
  CallId WriteBeforePause(NodeId node, std::optional<Duration> timeout = std::nullopt) {
    world_.HoldNetwork();
    const CallId call = world_.Call(node, Command{.mutation = Set(a_, "late")}, timeout);
    const std::vector<World::Sent> unsent = std::exchange(world_.sent(), {});
    world_.Freeze(node);
    world_.ReleaseNetwork();
    world_.Pass(1200ms);
    ExpectWritten(world_.Put(kN2, a_, "new"));
    for (const World::Sent& sent : unsent) world_.Deliver(sent.from, sent.to, sent.frame);
    world_.Thaw(node);
    world_.Pass(500ms);
    return call;
  }
};

TEST_F(LateWriteTest, AForwardFromBeforeAPauseIsNotApplied) {
  EXPECT_THAT(world_.InTime(WriteBeforePause(kN3)), StartsWith("OVERLOADED"));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values new -");
}

TEST_F(LateWriteTest, AForwardThatArrivesLongAfterThePauseIsNotApplied) {
  world_.HoldNetwork();
  (void)world_.Call(kN3, Command{.mutation = Set(a_, "late")});
  const std::vector<World::Sent> queued = std::exchange(world_.sent(), {});
  world_.Freeze(kN3);
  world_.ReleaseNetwork();
  world_.Pass(1200ms);
  ExpectWritten(world_.Put(kN2, a_, "new"));
  world_.Thaw(kN3);
  world_.Pass(3s);
  for (const World::Sent& sent : queued) world_.Deliver(sent.from, sent.to, sent.frame);
  world_.Pass(500ms);
  EXPECT_EQ(world_.InTime(ReadBoth()), "values new -");
  ExpectWritten(world_.Put(kN3, a_, "newer"));
}

TEST_F(LateWriteTest, AProposalThatWasLostInAPauseIsNotRepeated) {
  EXPECT_THAT(world_.InTime(WriteBeforePause(kN1)), StartsWith("OVERLOADED"));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values new -");
}

TEST_F(LateWriteTest, ACallerWhoseOwnTimeoutHasNotPassedIsServed) {
  ExpectWritten(WriteBeforePause(kN3, 10s));
}

TEST_F(ForPortTest, SixteenThousandKeysAreWrittenAndReadAtOnce) {
  const AtomicRead read = ReadOfMany(kMaxPortItems);
  std::vector<KeyWrite> items;
  std::string expected = "values";
  for (const std::string& key : read.keys) {
    items.push_back(Set(key, key));
    expected += " " + key;
  }
  ExpectWritten(Transact(items));
  EXPECT_TRUE(Do(read) == expected);
}

TEST_F(ForPortTest, ManyKeysGetMoreTime) {
  world_.HoldApplier(kN1);
  const CallId few = world_.Call(kN3, ReadOfMany(kMaxItems));
  const CallId many = world_.Call(kN3, ReadOfMany(2 * kMaxItems));
  world_.Pass(2500ms);
  world_.ReleaseApplier(kN1);
  EXPECT_TRUE(std::holds_alternative<Refusal>(world_.ResultOf(few)));
  EXPECT_THAT(world_.InTime(many), StartsWith("values"));
}

TEST_F(ForPortTest, TheKeysOfAReadFitAFrame) {
  AtomicRead read = ReadOfMany(1025);
  for (std::string& key : read.keys) key.resize(4096);
  EXPECT_THAT(Do(read), HasSubstr("the limit is 4 MiB"));
}

TEST_F(ForPortTest, OtherClientsWriteOrReserveAThousandKeysAndGetNoMessages) {
  const auto why_not = [](const Operation& operation) {
    return RefuseIfOnlyForPort(operation).value_or(Refusal()).message;
  };
  EXPECT_EQ(why_not(ReadOfMany(kMaxPortItems)), "");
  EXPECT_EQ(why_not(Get{KeyInDatabase(1, "k")}), "");
  AtomicRead reserving = ReadOfMany(1001);
  reserving.reserves = true;
  EXPECT_EQ(why_not(reserving),
            "an atomic read that reserves has 1 to 1000 keys, this one has 1001");
  EXPECT_EQ(why_not(Command{.mutation = Mutation(std::vector(1001, Set(a_, "")))}),
            "a batch has 1 to 1000 items, this one has 1001");
  EXPECT_THAT(why_not(Get{message_}), HasSubstr("PUBLISH"));
  EXPECT_THAT(why_not(AtomicRead{{a_, message_}}), HasSubstr("PUBLISH"));
  EXPECT_THAT(why_not(Command{.mutation = Set(message_, "")}), HasSubstr("PUBLISH"));
}

TEST_F(ForPortTest, ScansCountsAndBackupsSkipMessages) {
  Store(message_, "m");
  Store("{messages}", "data");
  const PartitionId partition = world_.PartitionOfKey(message_);
  for (const ScanRequest& request :
       std::vector<ScanRequest>{{},
                                {.limit = 5},
                                {.want = ScanWant::kCount, .partition = partition},
                                {.partition = partition, .backup = BackupQuery{}}}) {
    const CallId call = world_.Call(kN3, std::get<Scan>(MakeScan(request)));
    world_.Await(call);
    const auto& page = std::get<ScanPage>(world_.ResultOf(call));
    EXPECT_EQ(page.entries.size() + page.count, 1U);
  }
}

}  // namespace
}  // namespace kvd::node
