// Which pipelines share a transaction, and what that must not change for any of them.

#include "server/resp/rounds/group_commit.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Not;
using ::testing::SizeIs;
using ::testing::StartsWith;

class GroupCommitTest : public Talking {
 protected:
  static constexpr int kPipeline = 16;

  // The pipeline of one connection. Each `#` in `command` becomes a number of its own.
  static std::string PipelineOf(int connection, const std::string& command) {
    std::string lines;
    for (int i = 0; i < kPipeline; ++i) {
      const std::string number = std::to_string(kPipeline * connection + i);
      lines += (i > 0 ? "\n" : "") + absl::StrReplaceAll(command, {{"#", number}});
    }
    return lines;
  }

  static std::string RepliesOfAPipeline(const std::string& reply) {
    return absl::StrReplaceAll(PipelineOf(0, reply), {{"\n", " "}});
  }

  static bool Writes(const node::Operation& operation, const std::string& key) {
    return std::ranges::count(WritesOf(operation), key, &node::KeyWrite::key) > 0;
  }

  // Sends a pipeline on each of so many new connections.
  void SendAtOnce(int connections, const std::string& command, const std::string& before = "",
                  const std::string& after = "") {
    backend_.served.clear();
    senders_.clear();
    for (int number = 0; number < connections; ++number) {
      Send(*senders_.emplace_back(&Connect()), before + PipelineOf(number, command) + after);
    }
  }

  // The replies of each of these connections. Blocking commands go on waiting.
  std::vector<std::string> Replies() {
    Settle(std::chrono::milliseconds(300));
    std::vector<std::string> replies;
    for (Session* sender : senders_) replies.push_back(Heard(*sender));
    return replies;
  }

  std::vector<std::string> SayAtOnce(int connections, const std::string& command) {
    SendAtOnce(connections, command);
    return Replies();
  }

  int64_t Transactions() const { return std::ranges::count(backend_.served, "transact"); }

  std::vector<Session*> senders_;
};

TEST_F(GroupCommitTest, OnlyManyKeysWithoutATagShareATransaction) {
  EXPECT_THAT(SayAtOnce(7, "SET # v"), Each(RepliesOfAPipeline("+OK")));
  EXPECT_EQ(Transactions(), 7);
  SayAtOnce(40, "SET {tag}# v");
  EXPECT_EQ(Transactions(), 40);
  SayAtOnce(8, "SET # v");
  EXPECT_EQ(Transactions(), 1);
  EXPECT_THAT(SayAtOnce(70, "SET # v"), Each(RepliesOfAPipeline("+OK")));
  EXPECT_EQ(Transactions(), 2);
  EXPECT_THAT(backend_.keys, SizeIs(kPipeline * (40 + 70)));
}

TEST_F(GroupCommitTest, WritesThatReadTheirKeysShareTheReadAndKeepTheirOrderAndReplies) {
  EXPECT_THAT(SayAtOnce(16, "HSET # f 1\nHINCRBY # f 2\nEXPIRE # 99"),
              Each(RepliesOfAPipeline(":1 :3 :1")));
  EXPECT_THAT(backend_.served, ElementsAre("read", "transact"));
  EXPECT_THAT(SayAtOnce(16, "DEL #"), Each(RepliesOfAPipeline(":1")));
  EXPECT_EQ(Transactions(), 1);
}

TEST_F(GroupCommitTest, MultiSharesATransactionUnlessItWatchesKeys) {
  SendAtOnce(16, "SADD # member", "MULTI\n", "\nEXEC");
  EXPECT_THAT(Replies(), Each(::testing::EndsWith("*16 " + RepliesOfAPipeline(":1"))));
  EXPECT_EQ(Transactions(), 1);
  senders_.clear();
  for (int i = 0; i < 16; ++i)
    Say(*senders_.emplace_back(&Connect()), "WATCH w" + std::to_string(i));
  backend_.served.clear();
  for (int i = 0; i < 16; ++i) Send(*senders_[i], "MULTI\n" + PipelineOf(i, "DEL #") + "\nEXEC");
  Settle();
  EXPECT_EQ(Transactions(), 16);
}

TEST_F(GroupCommitTest, PopsReadsScriptsAndLargeValuesShareNoTransaction) {
  SayAtOnce(16, "RPUSH q# a");
  for (const std::string& command :
       {std::string("LPOP q#"), std::string("SET # v\nGET #"), "SET # " + std::string(2000, 'v'),
        std::string("EVAL \"return redis.call('set', KEYS[1], 1)\" 1 #")}) {
    SayAtOnce(16, command);
    EXPECT_GE(Transactions(), 16) << command.substr(0, 20);
  }
}

TEST_F(GroupCommitTest, APipelineOfOneCounterStaysOneIncrement) {
  for (int i = 0; i < 16; ++i) Send(Connect(), PipelineOf(0, "INCR n" + std::to_string(i)));
  Settle();
  EXPECT_THAT(backend_.served, ::testing::AllOf(SizeIs(16), Each("increment")));
}

TEST_F(GroupCommitTest, AnErrorOfOneCommandIsOnlyItsOwnReply) {
  backend_.Put("0", "a string");
  const auto replies = SayAtOnce(16, "HSET # f v");
  EXPECT_THAT(replies.front(), StartsWith("-WRONGTYPE"));
  EXPECT_EQ(std::ranges::count(replies, RepliesOfAPipeline(":1")), 15);
  EXPECT_EQ(Transactions(), 1);
}

TEST_F(GroupCommitTest, ARefusedKeyFailsOnlyItsOwnPipeline) {
  backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
    if (!Writes(operation, "7")) return std::nullopt;
    return Refusal{Reason::kNoMajority, "no majority"};
  };
  EXPECT_EQ(std::ranges::count(SayAtOnce(40, "INCR #"), RepliesOfAPipeline(":1")), 39);
}

TEST_F(GroupCommitTest, AKeyWithALongQueueDelaysOnlyItsOwnPipeline) {
  backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
    if (!Writes(operation, "7")) return std::nullopt;
    Refusal refusal{Reason::kOverloaded, "the queue is long"};
    refusal.metadata = {{node::kBusy, "0"}, {node::kQueue, "0"}};
    refusal.retry_after = std::chrono::seconds(1);
    return refusal;
  };
  EXPECT_EQ(std::ranges::count(SayAtOnce(16, "SET # v"), RepliesOfAPipeline("+OK")), 15);
}

TEST_F(GroupCommitTest, AKeyThatKeepsChangingStarvesNoOtherPipeline) {
  size_t most_reserved = 0;
  int conflicts = 0;
  backend_.before = [&](const node::Operation& operation) {
    if (const auto* read = std::get_if<node::AtomicRead>(&operation); read && read->reserves) {
      most_reserved = std::max(most_reserved, read->keys.size());
    }
    if (Writes(operation, "7") && conflicts < 5) {
      // The others have committed beside the first retry.
      if (++conflicts == 3) {
        EXPECT_THAT(backend_.keys, SizeIs(15 * kPipeline + 1));
      }
      backend_.Put("7", "0");
    }
    return std::nullopt;
  };
  EXPECT_THAT(SayAtOnce(16, "INCR #"), Each(RepliesOfAPipeline(":1")));
  EXPECT_EQ(conflicts, 5);
  EXPECT_EQ(most_reserved, size_t{kPipeline});

  // The pipeline with the contended key now runs by itself, and the others share again.
  backend_.Pass(std::chrono::seconds(1));
  EXPECT_THAT(SayAtOnce(16, "INCR #"), Each(RepliesOfAPipeline(":2")));
  EXPECT_EQ(Transactions(), 2);
}

TEST_F(GroupCommitTest, AWriterWhoLosesItsRightsFailsAlone) {
  for (int i = 0; i < 16; ++i) {
    const std::string name = i == 0 ? "loser" : "other";
    Session& session = Connect({.certified = security::Identity{config::IdentityRole::kClient, name,
                                                                "kvd://test/client/" + name},
                                .needs_identity = true});
    Send(*senders_.emplace_back(&session), PipelineOf(i, "INCR #"));
  }
  backend_.rules = {
      {"kvd://test/client/other", {config::Permission::kRead, config::Permission::kWrite}, ""}};
  const auto replies = Replies();
  EXPECT_THAT(replies.front(), StartsWith("-NOPERM"));
  EXPECT_EQ(std::ranges::count(replies, RepliesOfAPipeline(":1")), 15);
  EXPECT_THAT(backend_.keys, SizeIs(15 * kPipeline));
}

TEST_F(GroupCommitTest, AWriteOfUnknownOutcomeIsNotRepeated) {
  backend_.answers_to_lose = 1;
  EXPECT_THAT(SayAtOnce(16, "INCR #"), Each(StartsWith("-UNKNOWN")));
  EXPECT_EQ(Transactions(), 1);
}

TEST_F(GroupCommitTest, ACommandThatMayNotShareWaitsForTheRoundOfItsKey) {
  backend_.answers_to_lose = 1;
  SendAtOnce(16, "RPUSH # a");
  Send(session_, "LPOP 7");
  EXPECT_THAT(Replies(), Each(StartsWith("-UNKNOWN")));
  EXPECT_EQ(Heard(session_), "$1 a");
}

TEST_F(GroupCommitTest, APushToAWaiterSharesNoTransaction) {
  Send(session_, "BLPOP 7 0");
  Settle(std::chrono::milliseconds(1));
  EXPECT_THAT(SayAtOnce(16, "RPUSH # a"), Each(RepliesOfAPipeline(":1")));
  EXPECT_EQ(Heard(session_), "*2 $1 7 $1 a");
  EXPECT_EQ(Transactions(), 2);
}

TEST_F(GroupCommitTest, TheWorkOfOthersDoesNotSplitAPipeline) {
  for (int i = 0; i < 16 * kPipeline; ++i)
    backend_.Put(std::to_string(i), std::string(15'000, 'v'));
  std::vector<size_t> sizes;
  backend_.before = [&sizes](const node::Operation& operation) {
    if (!WritesOf(operation).empty()) sizes.push_back(WritesOf(operation).size());
    return std::nullopt;
  };
  EXPECT_THAT(SayAtOnce(16, "APPEND # v"), Each(RepliesOfAPipeline(":15001")));
  EXPECT_THAT(sizes, Each(size_t{kPipeline}));
  EXPECT_THAT(backend_.served, Not(Contains("reserve")));
}

// The policy alone, under a load that stays heavy.
class GroupCommitPolicyTest : public ::testing::Test {
 protected:
  using Outcome = GroupCommit::Outcome;
  static constexpr Duration kFast = std::chrono::milliseconds(10);
  static constexpr Duration kSlow = 2 * GroupCommit::kSlowRound;

  GroupCommitPolicyTest() { commit_.OnArrived(GroupCommit::kManyKeys, /*partitions=*/256); }

  // Returns how long the next round waits for the successors of its two pipelines.
  Duration RunSharedRound(Duration took, Outcome outcome = Outcome::kDone) {
    (void)commit_.OnSharedRoundBegun(now_);
    now_ += took;
    return commit_.OnSharedRoundEnded(now_ - took, /*pipelines=*/2, outcome, now_);
  }

  void RunUnsharedRounds(Duration took) {
    now_ += took;
    for (int i = 0; i < 16; ++i) commit_.OnUnsharedRoundEnded(now_ - took, now_);
  }

  // Lets the pause pass, and returns its length.
  Duration AwaitSharing() {
    const Instant began = now_;
    while (!commit_.IsOn(now_)) now_ += kFast;
    return now_ - began;
  }

  GroupCommit commit_;
  Instant now_;
};

TEST_F(GroupCommitPolicyTest, MorePartitionsNeedMoreKeys) {
  EXPECT_TRUE(commit_.IsOn(now_));
  commit_.OnArrived(127, /*partitions=*/512);
  EXPECT_FALSE(commit_.IsOn(now_));
  commit_.OnArrived(1, /*partitions=*/512);
  EXPECT_TRUE(commit_.IsOn(now_));
  commit_.OnArrived(10'000, /*partitions=*/1024);
  EXPECT_FALSE(commit_.IsOn(now_));
}

TEST_F(GroupCommitPolicyTest, SharingOutlastsTheGapBetweenTwoRoundsButNotTheLoad) {
  commit_.OnEnded(GroupCommit::kManyKeys, now_);
  EXPECT_TRUE(commit_.IsOn(now_ + kFast));
  EXPECT_FALSE(commit_.IsOn(now_ + kSlow));
}

TEST_F(GroupCommitPolicyTest, TheNextRoundWaitsBrieflyForThoseThatWereJustAnswered) {
  const Duration wait = RunSharedRound(kFast);
  commit_.OnArrived(16, /*partitions=*/256);
  EXPECT_TRUE(commit_.MustWait(now_));
  EXPECT_LT(wait, kFast);
  EXPECT_FALSE(commit_.MustWait(now_ + wait));
  commit_.OnArrived(16, /*partitions=*/256);
  EXPECT_FALSE(commit_.MustWait(now_));
}

TEST_F(GroupCommitPolicyTest, AStuckRoundHoldsOthersUpOnlyBriefly) {
  const Duration wait = commit_.OnSharedRoundBegun(now_);
  EXPECT_TRUE(commit_.MustWait(now_));
  EXPECT_LT(wait, GroupCommit::kSlowRound);
  EXPECT_FALSE(commit_.MustWait(now_ + wait));
  EXPECT_FALSE(commit_.IsOn(now_ + kSlow));
}

TEST_F(GroupCommitPolicyTest, SlowRoundsPauseSharingOnlyIfSeveralFollowEachOther) {
  for (const Duration took : {kSlow, kSlow, kFast, kSlow, kSlow}) {
    RunSharedRound(took);
    EXPECT_TRUE(commit_.IsOn(now_));
  }
  RunSharedRound(kSlow);
  RunUnsharedRounds(kFast);
  EXPECT_GT(AwaitSharing(), 10 * kSlow);
}

TEST_F(GroupCommitPolicyTest, SharingGoesOnIfSinglePipelinesAreAsSlow) {
  for (int i = 0; i < GroupCommit::kSlowRoundsInARow; ++i) RunSharedRound(kSlow);
  EXPECT_FALSE(commit_.IsOn(now_));
  RunUnsharedRounds(kSlow);
  for (int i = 0; i < 10; ++i) {
    EXPECT_TRUE(commit_.IsOn(now_));
    RunSharedRound(kSlow);
  }
}

TEST_F(GroupCommitPolicyTest, PausesGrowWithConflictsAndShrinkWithSuccesses) {
  for (const int factor : {1, 2, 4, 8}) {
    RunSharedRound(kFast, Outcome::kConflict);
    EXPECT_EQ(AwaitSharing(), factor * kFast);
  }
  for (int i = 0; i < 4; ++i) RunSharedRound(kFast);
  RunSharedRound(kFast, Outcome::kConflict);
  EXPECT_EQ(AwaitSharing(), kFast);
}

TEST_F(GroupCommitPolicyTest, ARefusalPausesSharingForLong) {
  RunSharedRound(kFast, Outcome::kRefused);
  EXPECT_EQ(AwaitSharing(), GroupCommit::kLongestPause);
}

}  // namespace
}  // namespace kvd::resp
