// Pages that show one state of all partitions.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/reserved_keys.h"
#include "tests/unit/server/node/transactions/ranging.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// n3 is asked for the range "r/", whose keys ra and rb have the values "a" and "b".
class AtomicPagesTest : public Ranging {
 protected:
  explicit AtomicPagesTest(const World::Options& options = {}) : Ranging(options) {
    PutNow(ra_, "a");
    PutNow(rb_, "b");
    world_.Pass(2s);  // All replicas have applied them, and the clocks are heard.
  }

  CallId AskAtomic(ScanRequest request = {.prefix = "r/"}, Duration budget = 2s) {
    request.atomic = true;
    return world_.Call(kN3, std::get<Scan>(MakeScan(request)), budget);
  }
  const ScanPage& PageOf(CallId call) {
    EXPECT_THAT(world_.InTime(call), StartsWith("page"));
    return std::get<ScanPage>(world_.ResultOf(call));
  }

  // The values of a page that must be atomic, each after a space.
  std::string StateOf(CallId call) {
    const ScanPage& page = PageOf(call);
    EXPECT_TRUE(page.is_atomic);
    std::string values;
    for (const ScanEntry& entry : page.entries) values += " " + entry.value;
    return values;
  }

  AtomicPageCounts Tries() { return world_.at(kN3).CountsAt(world_.now()).atomic_pages; }

  // Returns whether the page has to be read again if `write` comes after n3's bounds.
  bool IsRetriedAfter(const KeyWrite& write, const ScanRequest& request = {.prefix = "r/"}) {
    const uint64_t before = Tries().retries;
    world_.HoldApplier(kN3);
    ExpectWritten(world_.Call(kN1, Command{.mutation = write}));
    const CallId call = AskAtomic(request);
    world_.ReleaseApplier(kN3);
    EXPECT_TRUE(PageOf(call).is_atomic);
    EXPECT_EQ(Tries().fallbacks, 0U);
    return Tries().retries > before;
  }

  static KeyWrite Removal(const std::string& key) {
    return {.key = key, .action = KeyWrite::Action::kDelete};
  }

  // From now on no round succeeds, so the owners read all pages.
  void UseOwners(const std::function<void(World::Sent&)>& also) {
    world_.SetFilter([also](World::Sent& sent) {
      std::erase_if(sent.frame.roll_calls, [](const RollCall& call) { return call.for_scans; });
      also(sent);
      return true;
    });
  }

  // From now on it seems that the range changes during every try. Errands for which `is_lost` holds
  // are lost.
  void SpoilProofs(const std::function<bool(const Forward&)>& is_lost = nullptr) {
    UseOwners([this, is_lost](World::Sent& sent) {
      for (ForwardReply& reply : sent.frame.replies) {
        if (auto* page = std::get_if<ScanPage>(&reply.result)) page->is_atomic = false;
      }
      if (is_lost) std::erase_if(sent.frame.forwards, is_lost);
      for (const Forward& forward : sent.frame.forwards) {
        if (const RangeSnapshot* snapshot = SnapshotOf(forward)) read_.insert(snapshot->id);
      }
      released_.insert(sent.frame.released_snapshots.begin(), sent.frame.released_snapshots.end());
    });
  }
  static const RangeSnapshot* SnapshotOf(const Forward& forward) {
    const auto* part = std::get_if<ScanPart>(&forward.operation);
    return part != nullptr ? std::get_if<RangeSnapshot>(&part->query.view) : nullptr;
  }
  static bool IsRangeLock(const Forward& forward) {
    const auto* errand = std::get_if<Errand>(&forward.operation);
    return errand != nullptr && std::holds_alternative<RangeHold>(errand->step);
  }

  // Like SpoilProofs(), and the first request for which `waits` holds is kept for SendKept().
  void SpoilProofsAndKeep(const std::function<bool(const Forward&)>& waits) {
    SpoilProofs([this, waits](const Forward& forward) {
      if (!delayed_.empty() || forward.partition != world_.PartitionOfKey(rb_)) return false;
      if (waits(forward)) delayed_.push_back(forward);
      return !delayed_.empty();
    });
  }
  void SendKept() {
    Frame late;
    late.forwards = delayed_;
    world_.Deliver(kN3, kN2, late);
  }

  std::set<uint64_t> read_;  // The snapshots that were read, and those that were released.
  std::set<uint64_t> released_;
};

TEST_F(AtomicPagesTest, APageThatMeetsNoWriteNeedsNoLockAndNoOwner) {
  const uint64_t forwards = world_.at(kN3).CountsAt(world_.now()).forwards;
  EXPECT_EQ(StateOf(AskAtomic()), " a b");
  EXPECT_EQ(StateOf(AskAtomic({.prefix = "r/", .direction = Direction::kReverse})), " b a");
  const ScanPage& counted = PageOf(AskAtomic({.prefix = "r/", .want = ScanWant::kCount}));
  EXPECT_TRUE(counted.is_atomic && counted.count == 2 && counted.entries.empty());
  EXPECT_EQ(world_.at(kN3).CountsAt(world_.now()).forwards, forwards);
  EXPECT_EQ(Tries().accepted, 3U);
  EXPECT_EQ(Tries().retries, 0U);
}

TEST_F(AtomicPagesTest, ACountKeepsTheKeysOfSeveralDatabasesInItsPageIfItIsAskedTo) {
  for (int i = 0; i < 300; ++i) PutNow("r/" + std::to_string(i), "v");
  const ScanRequest request{.want = ScanWant::kCount, .keeps_listed_keys = true};
  world_.Pass(2s);
  const ScanPage counted = PageOf(AskAtomic(request));
  EXPECT_TRUE(counted.is_atomic);
  EXPECT_EQ(counted.count + counted.entries.size(), 302U);
  PutNow(KeyInDatabase(1, "a"), "v");
  const ScanPage listed = PageOf(AskAtomic(request));
  EXPECT_EQ(listed.count, 0U);
  EXPECT_EQ(listed.entries.size(), 303U);
  EXPECT_EQ(PageOf(AskAtomic({.want = ScanWant::kCount})).count, 303U);
}

TEST_F(AtomicPagesTest, APlainOrStalePageDoesNotClaimToBeAtomic) {
  EXPECT_FALSE(std::get<ScanPage>(ScanNow({.prefix = "r/"})).is_atomic);
  EXPECT_FALSE(PageOf(AskAtomic({.prefix = "r/", .stale = true})).is_atomic);
}

TEST_F(AtomicPagesTest, APageOfOnePartitionOrSnapshotOrOfNoKeyNeedsNoProof) {
  const std::string tag = "{" + b_ + "}";
  PutNow(tag, "t");
  const std::string token = TakeSnapshot();
  SpoilProofs();
  EXPECT_EQ(StateOf(AskAtomic({.prefix = tag})), " t");
  EXPECT_EQ(StateOf(AskAtomic({.prefix = "r/b", .partition = world_.PartitionOfKey(rb_)})), " b");
  EXPECT_EQ(StateOf(AskAtomic({.prefix = "r/", .snapshot_token = token})), " a b");
  EXPECT_EQ(StateOf(AskAtomic({.start = "k", .end = "k"})), "");
  EXPECT_EQ(Tries().retries, 0U);
}

TEST_F(AtomicPagesTest, OnlyAWriteOrRemovalInItsRangeMakesAPageTryAgain) {
  EXPECT_FALSE(IsRetriedAfter(Set(a_, "outside")));
  EXPECT_FALSE(IsRetriedAfter(Removal(a_)));
  EXPECT_TRUE(IsRetriedAfter(Set(ra_, "new")));
  EXPECT_TRUE(IsRetriedAfter(Removal(ra_)));
}

TEST_F(AtomicPagesTest, TheRangeOfAPageEndsAtItsCursorAndNotAtItsLastKey) {
  const std::string between = KeyAt(kN1, "r/ab");
  for (const Direction direction : {Direction::kForward, Direction::kReverse}) {
    const ScanRequest one{.prefix = "r/", .limit = 1, .direction = direction};
    const std::string beyond =
        direction == Direction::kForward ? KeyAt(kN1, "r/c") : KeyAt(kN1, "r/");
    EXPECT_FALSE(IsRetriedAfter(Set(direction == Direction::kForward ? rb_ : ra_, "next"), one));
    EXPECT_FALSE(IsRetriedAfter(Set(beyond, "v"), one));
    EXPECT_FALSE(IsRetriedAfter(Removal(beyond), one));
    PutNow(between);
    world_.Pass(1s);
    EXPECT_TRUE(IsRetriedAfter(Removal(between), one));
  }
}

TEST_F(AtomicPagesTest, AKeyThatExpiresDuringTheReadMakesAPageTryAgain) {
  PutWithTtl(ra_, 20);
  EXPECT_EQ(PageOf(AskAtomic()).entries.size(), 2U);
  const uint64_t retries = Tries().retries;
  world_.HoldApplier(kN1);  // So that it does not sweep.
  world_.Pass(30ms);
  const CallId call = AskAtomic();
  world_.ReleaseApplier(kN1);
  EXPECT_EQ(StateOf(call), " b");
  EXPECT_GT(Tries().retries, retries);
}

TEST_F(AtomicPagesTest, APageWaitsForACommittedTransaction) {
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(ra_, "new"), Set(rb_, "new")}));
  const CallId call = AskAtomic();
  world_.Pass(50ms);
  EXPECT_EQ(world_.AnswerTo(call), nullptr);
  LoseNothing();
  EXPECT_EQ(StateOf(call), " new new");
  EXPECT_EQ(Tries().fallbacks, 0U);
}

TEST_F(AtomicPagesTest, OwnersThatReadBeforeAndAfterATransactionDoNotShowHalfOfIt) {
  UseOwners([this](World::Sent& sent) {
    if (sent.from != kN3 || sent.to != kN2 || !delayed_.empty()) return;
    delayed_ = std::exchange(sent.frame.forwards, {});
  });
  const CallId call = AskAtomic();
  world_.PassUntil([this] { return !delayed_.empty(); });
  ExpectWritten(Transact({Set(ra_, "new"), Set(rb_, "new")}, std::nullopt, kN1));
  AwaitUnlocked();
  SendKept();
  EXPECT_EQ(StateOf(call), " new new");
  EXPECT_EQ(Tries().retries, 1U);
}

TEST_F(AtomicPagesTest, ANodeThatLagsLearnsItsBoundsFromTheOwners) {
  UseOwners([](World::Sent& sent) {
    if (sent.from == kN1 && sent.to == kN3) sent.frame.raft.clear();
  });
  ExpectWritten(world_.Put(kN1, ra_, "new"));
  EXPECT_EQ(StateOf(AskAtomic()), " new b");
  EXPECT_EQ(Tries().retries, 1U);
  EXPECT_EQ(Tries().fallbacks, 0U);
}

TEST_F(AtomicPagesTest, APageThatKeepsChangingComesFromASnapshotOfWhichItsClientKnowsNothing) {
  SpoilProofs();
  ScanRequest request{.prefix = "r/", .limit = 1, .wants_stamp = true};
  const CallId call = AskAtomic(request);
  EXPECT_EQ(StateOf(call), " a");
  EXPECT_EQ(Tries().retries, 1U);
  EXPECT_EQ(Tries().fallbacks, 1U);
  EXPECT_EQ(read_.size(), 1U);
  EXPECT_EQ(released_, read_);
  const ScanPage& page = PageOf(call);
  EXPECT_FALSE(page.is_of_snapshot);
  EXPECT_EQ(DecodeStamp(page.stamp), Unchanged(request));
  request.after = page.next;
  EXPECT_EQ(ValuesOf(request), " b");
}

TEST_F(AtomicPagesTest, PagesThatComeDuringASnapshotShareTheNext) {
  SpoilProofsAndKeep(IsRangeLock);
  std::vector<CallId> calls = {AskAtomic()};
  world_.PassUntil([this] { return !delayed_.empty(); });
  for (int i = 0; i < 5; ++i) calls.push_back(AskAtomic());
  world_.PassUntil([this] { return Tries().fallbacks == 6; });
  SendKept();
  for (const CallId call : calls) EXPECT_EQ(StateOf(call), " a b");
  EXPECT_EQ(read_.size(), 2U);
  EXPECT_EQ(released_, read_);
}

TEST_F(AtomicPagesTest, APageWhoseSnapshotIsLostTakesAnother) {
  bool has_lost_one = false;
  SpoilProofs([&](const Forward& forward) {
    if (SnapshotOf(forward) == nullptr || std::exchange(has_lost_one, true)) return false;
    delayed_.push_back(forward);
    return true;
  });
  const CallId call = AskAtomic({.prefix = "r/"}, 10s);
  world_.PassUntil([this] { return !delayed_.empty(); });
  world_.Restart(kN1);
  world_.Restart(kN2);
  EXPECT_EQ(StateOf(call), " a b");
  EXPECT_GT(read_.size(), 1U);
}

TEST_F(AtomicPagesTest, APageThatWaitsForASnapshotIsAnsweredByItsOwnDeadlineAndWhenTheNodeStops) {
  SpoilProofs(IsRangeLock);
  const CallId patient = AskAtomic();
  world_.PassUntil([this] { return Tries().fallbacks == 1; });
  const CallId hasty = AskAtomic({.prefix = "r/"}, 50ms);
  EXPECT_LE(world_.Await(hasty), 55ms);
  EXPECT_THAT(world_.OutcomeOf(hasty), HasSubstr("could not be read at one moment"));
  EXPECT_EQ(world_.AnswerTo(patient), nullptr);
  world_.at(kN3).GiveUp(world_.now());
  world_.Settle();
  EXPECT_NE(world_.AnswerTo(patient), nullptr);
}

TEST_F(AtomicPagesTest, ANodeThatIsCutOffSaysSo) {
  world_.Isolate(kN3);
  EXPECT_THAT(world_.InTime(AskAtomic()), StartsWith("NO_MAJORITY"));
}

class AtomicPagesOfOldClusterTest : public AtomicPagesTest {
 protected:
  AtomicPagesOfOldClusterTest() : AtomicPagesTest({.old_nodes = 1}) {}
};

TEST_F(AtomicPagesOfOldClusterTest, ThePageIsPlainAndSaysSo) {
  const ScanPage& page = PageOf(AskAtomic());
  EXPECT_EQ(page.entries.size(), 2U);
  EXPECT_FALSE(page.is_atomic);
}

// n3 has a replica of the key `near_`, but none of `far_`.
class AtomicPagesOfFiveNodesTest : public AtomicPagesTest {
 protected:
  AtomicPagesOfFiveNodesTest() : AtomicPagesTest({.nodes = 5}) {
    ExpectWritten(Transact({Set(near_, "old"), Set(far_, "old")}));
    AwaitUnlocked();
  }

  std::string KeyWith(bool has_replica) {
    for (int i = 0;; ++i) {
      std::string key = "s/" + std::to_string(i);
      const LocalReplica* replica = world_.at(kN3).replicas()->Get(world_.PartitionOfKey(key));
      if ((replica != nullptr) == has_replica) return key;
    }
  }

  const std::string near_ = KeyWith(/*has_replica=*/true);
  const std::string far_ = KeyWith(/*has_replica=*/false);
};

TEST_F(AtomicPagesOfFiveNodesTest, ThePageThatFirstLearnsTheBoundsServesLaterOnes) {
  EXPECT_EQ(StateOf(AskAtomic({.prefix = "s/"})), " old old");
  EXPECT_EQ(Tries().retries, 1U);
  world_.Pass(10s);
  EXPECT_EQ(StateOf(AskAtomic({.prefix = "s/"})), " old old");
  EXPECT_EQ(Tries().retries, 1U);
}

TEST_F(AtomicPagesOfFiveNodesTest, APeerThatReadsAfterATransactionDoesNotShowHalfOfIt) {
  EXPECT_EQ(StateOf(AskAtomic({.prefix = "s/"})), " old old");
  std::vector<std::pair<NodeId, Frame>> batches;
  world_.SetFilter([&](World::Sent& sent) {
    if (sent.frame.scan_batches.empty()) return true;
    batches.emplace_back(sent.to, Frame()).second.scan_batches.swap(sent.frame.scan_batches);
    return true;
  });
  const CallId call = AskAtomic({.prefix = "s/"});
  ASSERT_FALSE(batches.empty());
  ExpectWritten(Transact({Set(near_, "new"), Set(far_, "new")}));
  world_.Pass(150ms);
  LoseNothing();
  for (const auto& [peer, frame] : batches) world_.Deliver(kN3, peer, frame);
  EXPECT_EQ(StateOf(call), " new new");
  EXPECT_EQ(Tries().fallbacks, 0U);
}

}  // namespace
}  // namespace kvd::node
