#include "server/node/core/scan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

Scan ScanOf(const ScanRequest& request = {}) {
  return std::get<Scan>(MakeScan(request));
}

// The field that is refused; empty: none is.
std::string BadFieldOf(const ScanRequest& request) {
  const auto made = MakeScan(request);
  const auto* refusal = std::get_if<Refusal>(&made);
  return refusal != nullptr ? refusal->metadata.at("field") : "";
}

TEST(ScanRequestTest, BadInputIsRefusedByItsField) {
  EXPECT_EQ(BadFieldOf({.limit = kMaxScanLimit, .max_bytes = kMaxScanBytes}), "");
  EXPECT_EQ(BadFieldOf({.limit = kMaxScanLimit + 1}), "limit");
  EXPECT_EQ(BadFieldOf({.max_bytes = kMaxScanBytes + 1}), "max_bytes");
  EXPECT_EQ(BadFieldOf({.start = "b", .end = "a"}), "end");
  EXPECT_EQ(BadFieldOf({.prefix = std::string(5000, 'k')}), "prefix");
}

TEST(ScanRequestTest, ATokenContinuesOnlyItsOwnScan) {
  const Scan scan = ScanOf({.prefix = "a"});
  const std::string token = ScanToken(scan, "ab");
  EXPECT_EQ(ScanOf({.prefix = "a", .after = token, .limit = 3}).query.range, (KeyRange{"ab", "b"}));
  EXPECT_EQ(BadFieldOf({.after = token}), "after");
  EXPECT_EQ(BadFieldOf({.prefix = "a", .after = token, .partition = PartitionId{0}}), "after");
  EXPECT_EQ(BadFieldOf({.prefix = "a", .after = token + "c"}), "after");
  EXPECT_EQ(BadFieldOf({.prefix = "a", .after = "ab"}), "after");
  EXPECT_EQ(BadFieldOf({.prefix = "a", .after = ScanToken(scan, "0")}), "after");
}

TEST(ScanRequestTest, ATokenContinuesOnlyItsOwnDirection) {
  ScanRequest forward{.prefix = "a"};
  ScanRequest reverse{.prefix = "a", .direction = Direction::kReverse};
  forward.after = ScanToken(ScanOf(forward), "ab");
  reverse.after = ScanToken(ScanOf(reverse), "ab");
  EXPECT_EQ(ScanOf(reverse).query.range, (KeyRange{"a", "ab"}));
  forward.after.swap(reverse.after);
  EXPECT_EQ(BadFieldOf(forward), "after");
  EXPECT_EQ(BadFieldOf(reverse), "after");
}

TEST(ScanRequestTest, ATokenOfAnEarlierReleaseStaysValid) {
  const std::string token = "\x01\x60\x6a\xac\xe7\x55\x37\xf0\x3bkb";
  EXPECT_EQ(ScanOf({.prefix = "k", .after = token}).query.range, (KeyRange{"kb", "l"}));
}

TEST(ScanMemoryTest, ManyShortScansRunAtOnce) {
  World world(3);
  world.HoldApplier(kN1);
  for (int i = 0; i < 50; ++i) (void)world.Call(kN1, ScanOf({.limit = 100}));
  EXPECT_EQ(world.at(kN1).CountsAt(world.now()).scans_waiting, 10U);
}

TEST(ScanMemoryTest, AsManyRunWithTheDefaultLimitOnceTheirPagesHaveBeenShort) {
  World world(3);
  for (int i = 0; i < 40; ++i) (void)world.Await(world.Call(kN1, ScanOf()));
  world.HoldApplier(kN1);
  for (int i = 0; i < 50; ++i) (void)world.Call(kN1, ScanOf());
  EXPECT_EQ(world.at(kN1).CountsAt(world.now()).scans_waiting, 10U);
}

TEST(ScanMemoryTest, ScansLeaveRoomForOtherRequests) {
  World world(3, {.max_inflight_bytes = 8U << 20U});
  world.HoldApplier(kN1);
  for (int i = 0; i < 3; ++i) (void)world.Call(kN1, ScanOf({.max_bytes = kMaxScanBytes}));
  EXPECT_EQ(world.at(kN1).CountsAt(world.now()).scans_waiting, 2U);
  EXPECT_EQ(world.InTime(world.Get(kN1, world.KeyOf(kN2))), "absent");
}

// Five nodes, so that each lacks some partitions.
class ScanTest : public ::testing::Test {
 protected:
  using Keys = std::vector<std::string>;

  ScanTest() {
    for (int i = 10; i < 70; ++i) {
      keys_.push_back("k" + std::to_string(i));
      (void)world_.Await(world_.Put(kN1, keys_.back(), "v"));
    }
  }

  ScanPage PageOf(CallId call) {
    EXPECT_THAT(world_.InTime(call), StartsWith("page"));
    return std::get<ScanPage>(world_.ResultOf(call));
  }

  Keys List(ScanRequest request = {}) {
    Keys listed;
    do {
      const ScanPage page = PageOf(world_.Call(kN1, ScanOf(request), 10s));
      EXPECT_EQ(page.direction, request.direction);
      for (const ScanEntry& entry : page.entries) listed.push_back(entry.key);
      request.after = page.next;
    } while (!request.after.empty());
    return listed;
  }

  int DelayedOfAHundredPages() {
    int delayed = 0;
    for (int page = 0; page < 100; ++page) {
      delayed += world_.Await(world_.Call(kN1, ScanOf({.limit = 7}))) >= 100ms ? 1 : 0;
      world_.Pass(100ms);
    }
    return delayed;
  }

  // Also checks that a reverse scan lists the same, and that the owners do so without rounds.
  Keys ListBothWays(const ScanRequest& request) {
    Keys listed = List(request);
    ScanRequest reverse = request;
    reverse.direction = Direction::kReverse;
    EXPECT_EQ(List(reverse), Keys(listed.rbegin(), listed.rend()));
    world_.SetFilter([](World::Sent& sent) {
      for (RollCall& message : sent.frame.roll_calls) message.commits.clear();
      return true;
    });
    EXPECT_EQ(List(request), listed);
    EXPECT_EQ(List(reverse), Keys(listed.rbegin(), listed.rend()));
    world_.SetFilter([](World::Sent& /*sent*/) { return true; });
    if (!request.stale) world_.Pass(1s);  // Rounds have resumed.
    return listed;
  }

  // For the next half second, the owners serve all pages.
  void PauseRounds() {
    world_.SetFilter([](World::Sent& sent) {
      for (RollCall& message : sent.frame.roll_calls) message.commits.clear();
      return true;
    });
    (void)List();
    world_.SetFilter([](World::Sent& /*sent*/) { return true; });
  }

  uint64_t ForwardsFor(const ScanRequest& request) {
    const uint64_t before = world_.at(kN1).CountsAt(world_.now()).forwards;
    (void)List(request);
    return world_.at(kN1).CountsAt(world_.now()).forwards - before;
  }

  void LetAllKeysEndIn(uint64_t ms) {
    world_.Pass(2s);  // Clocks are heard.
    for (const std::string& key : keys_) {
      const partition::KeyWrite write{.key = key,
                                      .lifetime = {partition::Lifetime::Kind::kTtl, ms}};
      ASSERT_THAT(world_.InTime(world_.Call(kN1, Command{.mutation = write})),
                  StartsWith("written"));
    }
  }

  // Replaces the next result that a node sends to another.
  void ReplaceNextReply(const Result& result) {
    world_.SetFilter([result, is_done = false](World::Sent& sent) mutable {
      if (sent.frame.replies.empty() || std::exchange(is_done, true)) return true;
      sent.frame.replies.front().result = result;
      return true;
    });
  }

  World world_{5};
  Keys keys_;
};

TEST_F(ScanTest, PagesOfAnySizeListEveryKeyOnceAndInOrder) {
  for (const uint32_t limit : {1U, 7U, 60U}) EXPECT_EQ(ListBothWays({.limit = limit}), keys_);
  EXPECT_EQ(ListBothWays({.max_bytes = 20}), keys_);
}

TEST_F(ScanTest, APageMayEndBetweenKeysThatHaveNoKeyBetweenThem) {
  Keys adjacent;
  for (size_t bytes = 1; bytes <= 4; ++bytes) {
    (void)world_.Await(world_.Put(kN1, adjacent.emplace_back(bytes, '\0'), "v"));
  }
  EXPECT_EQ(ListBothWays({.end = "a", .limit = 1}), adjacent);
}

TEST_F(ScanTest, PrefixStartAndEndAllHold) {
  EXPECT_EQ(ListBothWays({.prefix = "k2", .start = "k28", .end = "k5"}), (Keys{"k28", "k29"}));
  EXPECT_EQ(ListBothWays({.prefix = "k2", .start = "k1", .end = "k21"}), Keys{"k20"});
  EXPECT_EQ(ListBothWays({.prefix = "k2", .start = "k5"}), Keys{});
  EXPECT_EQ(ListBothWays({.start = "k20", .end = "k20"}), Keys{});
}

TEST_F(ScanTest, TheCountsOfThePartitionsAddUpToThatOfTheCluster) {
  ScanRequest request{.limit = 1, .want = ScanWant::kCount};
  EXPECT_EQ(PageOf(world_.Call(kN1, ScanOf(request))), ScanPage{.count = keys_.size()});
  uint64_t sum = 0;
  for (uint32_t p = 0; p < 16; ++p) {
    request.partition = PartitionId{p};
    sum += PageOf(world_.Call(kN1, ScanOf(request))).count;
  }
  EXPECT_EQ(sum, keys_.size());
  EXPECT_EQ(world_.OutcomeOf(world_.Call(kN1, ScanOf({.partition = PartitionId{16}}))),
            "BAD_REQUEST: there is no partition 16; the cluster has 0 to 15");
}

TEST_F(ScanTest, APageTakesOneRequestForEachOtherNode) {
  PauseRounds();
  EXPECT_EQ(ForwardsFor({}), 4U);
  world_.Kill(kN2);
  EXPECT_EQ(List(), keys_);
  PauseRounds();
  EXPECT_EQ(ForwardsFor({}), 3U);
}

TEST_F(ScanTest, ShortPagesShareTheirMessagesAndAtMostTwoPeersRead) {
  size_t batches = 0;
  world_.SetFilter([&](World::Sent& sent) {
    batches += sent.frame.scan_batches.size();
    EXPECT_TRUE(sent.frame.forwards.empty());
    return true;
  });
  world_.HoldNetwork();
  std::vector<CallId> calls;
  for (int i = 0; i < 20; ++i) calls.push_back(world_.Call(kN1, ScanOf({.limit = 10})));
  world_.ReleaseNetwork();
  for (const CallId call : calls) EXPECT_EQ(PageOf(call).entries.at(9).key, keys_[9]);
  EXPECT_LE(batches, 4U);  // The first page has a round of its own.
}

TEST_F(ScanTest, LargePagesOfARoundDoNotLeaveAPeerAllAtOnce) {
  for (const std::string& key : keys_) {
    (void)world_.Await(world_.Put(kN1, key, std::string(20'000, 'v')));
  }
  world_.SetFilter([](World::Sent& sent) {
    uint64_t bytes = 0;
    for (const ForwardReply& reply : sent.frame.replies) bytes += DataBytesOf(reply.result);
    EXPECT_LT(bytes, 1U << 20U);
    EXPECT_TRUE(sent.frame.forwards.empty());
    return true;
  });
  world_.HoldNetwork();
  std::vector<CallId> calls;
  for (int i = 0; i < 20; ++i) calls.push_back(world_.Call(kN1, ScanOf({.limit = 40})));
  world_.ReleaseNetwork();
  for (const CallId call : calls) EXPECT_EQ(PageOf(call).entries.at(9).key, keys_[9]);
}

TEST_F(ScanTest, ShortPagesHaveEveryAnsweredWriteAtOnce) {
  const Instant began = world_.now();
  EXPECT_EQ(List({.limit = 7}), keys_);
  EXPECT_EQ(world_.now(), began);
}

TEST_F(ScanTest, RoundsGoOnWithoutOneNode) {
  world_.Kill(kN2);
  world_.Pass(2s);
  EXPECT_EQ(ForwardsFor({.limit = 7}), 0U);
  EXPECT_EQ(List({.limit = 7}), keys_);
}

TEST_F(ScanTest, AnOwnersReadIndexesCountOnlyIfItsWitnessesFollowIt) {
  EXPECT_EQ(ForwardsFor({.limit = 7}), 0U);
  world_.SetFilter([](World::Sent& sent) {
    for (RollCall& message : sent.frame.roll_calls) {
      for (Witness& witness : message.witnesses) ++witness.following;
    }
    return true;
  });
  EXPECT_GT(ForwardsFor({.limit = 7}), 0U);
}

TEST_F(ScanTest, TheOwnersServeIfABatchIsLostMalformedOrAheadOfItsReplicas) {
  using Spoil = void (*)(ScanBatch&);
  for (const Spoil spoil : {+[](ScanBatch& batch) { batch.pages.clear(); },
                            +[](ScanBatch& batch) { batch.pages[0].query.view = HeldSnapshot(); },
                            +[](ScanBatch& batch) { batch.bounds.resize(1000); },
                            +[](ScanBatch& batch) { batch.commits.push_back(batch.commits[0]); },
                            +[](ScanBatch& batch) { batch.commits[0].index += 1000; }}) {
    world_.Pass(1s);  // Rounds have resumed.
    world_.SetFilter([spoil](World::Sent& sent) {
      for (ScanBatch& batch : sent.frame.scan_batches) spoil(batch);
      return true;
    });
    const Instant began = world_.now();
    EXPECT_GT(ForwardsFor({.limit = 7}), 0U);
    EXPECT_LT(world_.now() - began, 400ms);  // Only the first page waits.
  }
}

TEST_F(ScanTest, RoundsAreTriedEverMoreRarelyWhilePeersAreTooSlow) {
  world_.SetFilter([](World::Sent& sent) {
    sent.frame.scan_batches.clear();
    return true;
  });
  EXPECT_EQ(DelayedOfAHundredPages(), 5);
}

TEST_F(ScanTest, RoundsAreTriedEverMoreRarelyWhilePeersLag) {
  world_.SetFilter([](World::Sent& sent) {
    for (ScanBatch& batch : sent.frame.scan_batches) batch.commits[0].index += 1000;
    return true;
  });
  EXPECT_EQ(DelayedOfAHundredPages(), 5);
}

TEST_F(ScanTest, APageWithLittleTimeIsLeftToTheOwnersInTimeAndPausesNoRound) {
  world_.SetFilter([](World::Sent& sent) {
    sent.frame.scan_batches.clear();
    return true;
  });
  EXPECT_THAT(world_.InTime(world_.Call(kN1, ScanOf({.limit = 7}), 200ms)), StartsWith("page"));
  world_.SetFilter([](World::Sent& /*sent*/) { return true; });
  EXPECT_EQ(ForwardsFor({.limit = 7}), 0U);
}

TEST_F(ScanTest, AnUnfitPeerIsNotAskedToRead) {
  std::set<NodeId> readers;
  world_.SetFilter([&](World::Sent& sent) {
    if (!sent.frame.scan_batches.empty()) readers.insert(sent.to);
    return true;
  });
  EXPECT_EQ(List({.limit = 7}), keys_);
  ASSERT_FALSE(readers.empty());
  const NodeId unfit = *readers.begin();
  readers.clear();
  world_.SetDiskFull(unfit, true);
  world_.Pass(5s);
  EXPECT_EQ(List({.limit = 7}), keys_);
  EXPECT_FALSE(readers.empty());
  EXPECT_FALSE(readers.contains(unfit));
}

TEST_F(ScanTest, ARoundPassesOnNoKeyOutsideTheRange) {
  ReplaceNextReply(ScanPage{.entries = {{.key = "a secret"}}});
  EXPECT_EQ(List({.prefix = "k", .limit = 7}), keys_);
}

TEST_F(ScanTest, APrefixWithAWholeTagAsksOnePartition) {
  const Keys tagged = {"{u1}a", "{u1}b", "{u2}a", "{u3}a"};
  for (const std::string& key : tagged) (void)world_.Await(world_.Put(kN1, key, "v"));
  EXPECT_EQ(ListBothWays({.prefix = "{u1}", .limit = 1}), (Keys{"{u1}a", "{u1}b"}));
  EXPECT_LE(ForwardsFor({.prefix = "{u1}"}), 1U);
  EXPECT_EQ(ListBothWays({.start = "{u1}", .limit = 1}), tagged);
}

TEST_F(ScanTest, APageOutlivesAnOwnerThatDiesWhileItReads) {
  PauseRounds();
  world_.HoldApplier(kN2);
  const CallId call = world_.Call(kN1, ScanOf());
  ASSERT_EQ(world_.AnswerTo(call), nullptr);
  world_.Kill(kN2);
  EXPECT_EQ(PageOf(call).entries.size(), keys_.size());
}

TEST_F(ScanTest, APageGoesAroundACutBetweenTwoNodes) {
  world_.Cut(kN1, kN2);
  EXPECT_EQ(ListBothWays({.limit = 20}), keys_);
}

TEST_F(ScanTest, AnOwnerThatIsCutOffDoesNotAnswerFromItsCopy) {
  world_.Isolate(kN1);
  const Scan scan = ScanOf({.partition = world_.PartitionOfKey(world_.KeyOf(kN1))});
  EXPECT_THAT(world_.InTime(world_.Call(kN1, scan)), StartsWith("NO_MAJORITY"));
}

TEST_F(ScanTest, APartitionWithoutAMajorityFailsThePageAndIsNamed) {
  world_.Kill(kN2);
  world_.Kill(kN3);
  const CallId call = world_.Call(kN1, ScanOf());
  EXPECT_THAT(world_.InTime(call), HasSubstr("has no majority: 1 of 3 replicas up"));
  EXPECT_TRUE(world_.RefusalOf(call).metadata.contains("partition"));
  (void)world_.PassUntil([this] { return world_.at(kN1).IsIdle(); });
}

TEST_F(ScanTest, AStaleScanNeedsNoOwner) {
  world_.Pass(2s);
  world_.Kill(kN2);
  const Instant killed = world_.now();
  EXPECT_EQ(ListBothWays({.stale = true}), keys_);
  EXPECT_EQ(world_.now(), killed);
}

TEST_F(ScanTest, AStaleScanNeedsNoMajority) {
  const PartitionId owned = world_.PartitionOfKey(world_.KeyOf(kN1));
  const Keys keys = List({.partition = owned});
  ASSERT_FALSE(keys.empty());
  world_.Isolate(kN1);
  world_.Pass(6s);
  EXPECT_EQ(ListBothWays({.stale = true, .partition = owned}), keys);
}

TEST_F(ScanTest, FourScansRunAndTheOthersWaitUntilTheirDeadline) {
  PauseRounds();
  world_.HoldApplier(kN2);
  std::vector<CallId> calls;
  for (int i = 0; i < 6; ++i) calls.push_back(world_.Call(kN1, ScanOf()));
  EXPECT_EQ(world_.at(kN1).CountsAt(world_.now()).scans_waiting, 2U);
  EXPECT_THAT(world_.InTime(world_.Call(kN1, ScanOf(), 100ms)),
              StartsWith("OVERLOADED: the scan waited 100 ms behind other scans"));
  world_.ReleaseApplier(kN2);
  for (const CallId call : calls) EXPECT_EQ(PageOf(call).entries.size(), keys_.size());
  EXPECT_TRUE(world_.at(kN1).IsIdle());
}

TEST_F(ScanTest, ANodeThatStopsAnswersItsScans) {
  PauseRounds();
  world_.HoldApplier(kN2);
  const CallId call = world_.Call(kN1, ScanOf());
  world_.at(kN1).GiveUp(world_.now());
  world_.Settle();
  EXPECT_THAT(world_.OutcomeOf(call), HasSubstr("n2 did not answer in time"));
}

TEST_F(ScanTest, APartThatFindsNoRoomOrIsNotReadIsAskedForAgain) {
  PauseRounds();
  ReplaceNextReply(Refusal{.reason = Reason::kOverloaded, .message = "no room"});
  EXPECT_EQ(List(), keys_);
  ReplaceNextReply(ScanPage{});
  EXPECT_EQ(List(), keys_);
}

TEST_F(ScanTest, KeysOutsideTheRangeAreNotPassedOn) {
  PauseRounds();
  ReplaceNextReply(ScanPage{.entries = {{.key = "secret"}}});
  EXPECT_THAT(world_.InTime(world_.Call(kN1, ScanOf({.prefix = "k"}))), HasSubstr("does not fit"));
}

TEST_F(ScanTest, KeysThatAreOverVanishOnlyWhenTheLogSaysSo) {
  LetAllKeysEndIn(50);
  world_.Pass(20ms);
  EXPECT_EQ(PageOf(world_.Call(kN1, ScanOf())).entries.at(0).expires_in_ms, 30U);
  world_.Pass(30ms);
  world_.HoldLog(kN2);
  const CallId call = world_.Call(kN1, ScanOf({.limit = 1}));
  world_.Pass(20ms);
  EXPECT_EQ(world_.AnswerTo(call), nullptr);
  world_.ReleaseLog(kN2);
  EXPECT_EQ(world_.OutcomeOf(call), "page");
}

TEST_F(ScanTest, AStaleCountLeavesOutKeysThatAreOver) {
  LetAllKeysEndIn(250);
  world_.Pass(250ms);
  EXPECT_EQ(PageOf(world_.Call(kN1, ScanOf({.want = ScanWant::kCount, .stale = true}))),
            ScanPage());
}

TEST_F(ScanTest, APageThatMeetsDamageIsServedByAnotherReplica) {
  const std::string whole = world_.InTime(world_.Call(kN1, ScanOf()));
  const PartitionId damaged = world_.PartitionOfKey("k33");
  world_.store(*world_.ServerOf(damaged)).DamageValue(damaged, 1, "k33");
  EXPECT_EQ(world_.InTime(world_.Call(kN1, ScanOf())), whole);
}

}  // namespace
}  // namespace kvd::node
