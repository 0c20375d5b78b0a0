// Blocking commands at two nodes. No time passes unless a test says so.

#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::Each;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class WaitersTest : public Talking {
 protected:
  ~WaitersTest() override {
    for (const auto& session : sessions_) session->Close();
    Settle();
    EXPECT_EQ(backend_.open_watches(), 0U);
    EXPECT_EQ(commons_.running_bytes + other_node_.running_bytes, 0U);
    sessions_.clear();
  }

  Session& ConnectElsewhere() {
    return *sessions_.emplace_back(std::make_shared<Session>(Client(), other_node_, [] {}));
  }

  std::string Tell(Session& session, std::string_view lines) {
    Send(session, lines);
    Settle(Duration::zero());
    return Heard(session);
  }

  Session& Block(std::string_view lines, Client client = {}) {
    Session& session = Connect(std::move(client));
    EXPECT_EQ(Tell(session, lines), "");
    EXPECT_TRUE(session.is_blocked());
    return session;
  }

  // Pushes "a" and "b" at the other node, and calls `act` before the first operation of this node
  // that writes, or that reads.
  void FeedAndActBefore(bool writes, const std::function<std::optional<Refusal>()>& act) {
    backend_.holds_updates = true;
    Tell(remote_, "RPUSH q a b");
    backend_.holds_updates = false;
    backend_.before = [=, is_done = false](const node::Operation& operation) mutable {
      if (WritesOf(operation).empty() == writes) return std::optional<Refusal>();
      return std::exchange(is_done, true) ? std::nullopt : act();
    };
    Settle(Duration::zero());
  }

  Commons other_node_{backend_};
  Session& remote_ = ConnectElsewhere();
};

TEST_F(WaitersTest, TheOldestIsServedFirstInTheRoundOfThePush) {
  Session& first = Block("BLPOP other q 0");
  Session& second = Block("BLPOP q 0");
  Session& third = Block("BLPOP q 0");
  backend_.served.clear();
  EXPECT_EQ(Tell(session_, "RPUSH q a b\nLPOP q"), ":2 $-1");
  EXPECT_EQ(Heard(first), "*2 $1 q $1 a");
  EXPECT_EQ(Heard(second), "*2 $1 q $1 b");
  EXPECT_TRUE(third.is_blocked());
  EXPECT_THAT(backend_.served, Each("read"));
}

TEST_F(WaitersTest, ATransactionFeedsOnlyAtItsEndAndNeverBlocks) {
  Session& waiter = Block("BLPOP q 0");
  EXPECT_THAT(Tell(session_, "MULTI\nRPUSH q a\nDEL q\nBLPOP q 0\nEXEC"), EndsWith(":1 :1 *-1"));
  Tell(remote_, "SET q string");
  EXPECT_TRUE(waiter.is_blocked());
}

TEST_F(WaitersTest, LaterCommandsOfTheConnectionWaitInEitherOrder) {
  for (const auto order : {config::RespOrder::kStrict, config::RespOrder::kPerKey}) {
    backend_.in_effect.resp.order = order;
    Session& waiter = Block("BLPOP q 0\nSET after 1\nQUIT");
    EXPECT_EQ(Tell(remote_, "EXISTS after\nRPUSH q a"), ":0 :1");
    EXPECT_EQ(Heard(waiter), "*2 $1 q $1 a +OK +OK");
    Tell(remote_, "DEL after");
  }
}

TEST_F(WaitersTest, AMovedElementFeedsTheNextWaiterInTheSameRound) {
  Session& last = Block("BLPOP b 0");
  Block("BLMOVE a b LEFT LEFT 0");
  backend_.holds_updates = true;
  Tell(session_, "RPUSH a x");
  EXPECT_EQ(Heard(last), "*2 $1 b $1 x");
}

TEST_F(WaitersTest, AllReadersOfAStreamGetWhatFollowsTheirFirstAttempt) {
  Tell(remote_, "XADD s 1-0 f old");
  Session& patient = Block("XREAD BLOCK 0 STREAMS s 9");
  Session& one = Block("XREAD BLOCK 0 STREAMS s $");
  Session& two = Block("XREAD BLOCK 0 STREAMS s $");
  Tell(remote_, "XADD s 2-0 f new");
  EXPECT_THAT(Heard(one), HasSubstr("*1 *2 $3 2-0"));
  EXPECT_THAT(Heard(two), HasSubstr("*1 *2 $3 2-0"));
  EXPECT_TRUE(patient.is_blocked());
}

TEST_F(WaitersTest, EachGroupGivesANewEntryToItsOldestWaiter) {
  Tell(remote_, "XGROUP CREATE s g $ MKSTREAM\nXGROUP CREATE s h $");
  Session& first = Block("XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  Session& second = Block("XREADGROUP GROUP g b BLOCK 0 STREAMS s >");
  Session& other = Block("XREADGROUP GROUP h a NOACK BLOCK 0 STREAMS s >");
  Tell(remote_, "XADD s 1-0 f v");
  EXPECT_THAT(Heard(first), HasSubstr("1-0"));
  EXPECT_THAT(Heard(other), HasSubstr("1-0"));
  EXPECT_TRUE(second.is_blocked());
  Tell(remote_, "XGROUP SETID s g 0");
  EXPECT_THAT(Heard(second), HasSubstr("1-0"));
}

TEST_F(WaitersTest, AConsumerStopsWaitingWhenItsGroupOrStreamIsGone) {
  for (Session* destroyer : {&session_, &remote_}) {
    for (const auto& [line, error] :
         {std::pair("XGROUP DESTROY s g", "-NOGROUP"), std::pair("DEL s", "-UNBLOCKED"),
          std::pair("SET s v", "-UNBLOCKED"), std::pair("RENAME s t", "-UNBLOCKED")}) {
      Tell(remote_, "DEL s\nXGROUP CREATE s g $ MKSTREAM");
      Session& reader = Block("XREAD BLOCK 0 STREAMS s $");
      Session& consumer = Block("XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
      Tell(*destroyer, line);
      EXPECT_THAT(Heard(consumer), StartsWith(error)) << line;
      EXPECT_TRUE(reader.is_blocked()) << line;
    }
  }
}

TEST_F(WaitersTest, AConsumerNoticesADeletionThatNoWatchHasSeen) {
  Tell(remote_, "XGROUP CREATE s g $ MKSTREAM");
  Session& consumer = Block("XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  backend_.EndWatches(Reason::kOverloaded);
  Settle(Duration::zero());
  Say(remote_, "DEL s");
  EXPECT_THAT(Heard(consumer), StartsWith("-UNBLOCKED"));
}

TEST_F(WaitersTest, AWatchThatEndsOrRestartsMissesNoWrite) {
  Session& waiter = Block("BLPOP q 0\nBLPOP q 0");
  backend_.EndWatches(Reason::kOverloaded);
  Settle(Duration::zero());
  Say(remote_, "RPUSH q a");
  backend_.holds_updates = true;
  Tell(remote_, "RPUSH q b");
  backend_.RestartWatches();
  backend_.holds_updates = false;
  Settle();
  EXPECT_EQ(Heard(waiter), "*2 $1 q $1 a *2 $1 q $1 b");
}

TEST_F(WaitersTest, ATimeoutWaitsForTheCommitInFlight) {
  Session& served = Block("BLMPOP 1 1 q LEFT COUNT 2");
  Session& unserved = Block("BLPOP q 1");
  FeedAndActBefore(/*writes=*/true, [this] {
    backend_.Pass(std::chrono::seconds(2));
    Settle(Duration::zero());
    return std::nullopt;
  });
  EXPECT_EQ(Heard(served), "*2 $1 q *2 $1 a $1 b");
  EXPECT_EQ(Heard(unserved), "*-1");
}

TEST_F(WaitersTest, NothingIsPoppedForAClientThatLeftBeforeTheCommit) {
  Session& gone = Block("BLMOVE q taken LEFT LEFT 0\nSET after 1");
  Session& next = Block("BLPOP q 0");
  FeedAndActBefore(/*writes=*/false, [&] {
    gone.OnClientHungUp();
    return std::nullopt;
  });
  EXPECT_TRUE(gone.is_over());
  EXPECT_EQ(Heard(next), "*2 $1 q $1 a");
  EXPECT_EQ(Tell(remote_, "EXISTS taken after"), ":0");
}

TEST_F(WaitersTest, AnElementIsPutBackIfItsClientLeftDuringTheCommit) {
  Session& gone = Block("BLPOP q 0");
  FeedAndActBefore(/*writes=*/true, [&] {
    gone.OnClientHungUp();
    return std::nullopt;
  });
  EXPECT_EQ(Heard(gone), "");
  EXPECT_EQ(Tell(remote_, "LRANGE q 0 -1"), "*2 $1 a $1 b");
  EXPECT_EQ(commons_.scheduler.put_backs().counts().put_back, 1U);
}

TEST_F(WaitersTest, AnElementIsPutBackOnlyIfNoByteOfItsReplyWasSent) {
  Session& gone = Block("BLPOP q 0\nBLPOP q 0\nBLPOP q 0");
  Tell(remote_, "RPUSH q a b c");
  gone.OnSent(1);
  gone.Close();
  Settle();
  EXPECT_EQ(Tell(remote_, "LRANGE q 0 -1"), "*2 $1 b $1 c");
}

TEST_F(WaitersTest, AStoppingNodeAnswersTheCommitInFlightAndEndsOtherWaits) {
  Session& served = Block("BLPOP q 0");
  Session& idle = Block("BLPOP other 0");
  FeedAndActBefore(/*writes=*/true, [&] {
    served.EndInput();
    idle.EndInput();
    return std::nullopt;
  });
  EXPECT_EQ(Heard(served), "*2 $1 q $1 a");
  EXPECT_TRUE(served.is_over() && idle.is_over());
}

TEST_F(WaitersTest, AnUnknownOutcomeClosesOnlyThoseInTheCommit) {
  Session& served = Block("BLMPOP 0 1 q LEFT COUNT 2");
  Session& next = Block("BLPOP q 0");
  FeedAndActBefore(/*writes=*/true, [this] {
    commons_.scheduler.settler().StopWaiting();
    return Refusal{Reason::kOutcomeUnknown, "no"};
  });
  EXPECT_THAT(Heard(served), StartsWith("-UNKNOWN"));
  EXPECT_TRUE(served.is_over());
  EXPECT_EQ(Heard(next), "*2 $1 q $1 a");
}

TEST_F(WaitersTest, AWaiterThatIsRefusedDoesNotFailThePush) {
  Session& waiter = Block("BLMOVE q full LEFT LEFT 0");
  backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
    if (WritesOf(operation).size() < 2) return std::nullopt;
    return Refusal{Reason::kDiskFull, "no"};
  };
  EXPECT_EQ(Tell(session_, "RPUSH q a"), ":1");
  EXPECT_EQ(Heard(waiter), "-ERR no (DISK_FULL)");
}

TEST_F(WaitersTest, RightsAreJudgedAtEachAttempt) {
  const security::Identity ann{config::IdentityRole::kClient, "ann", "kvd://test/client/ann"};
  Session& waiter = Block("BLPOP q 0", {.certified = ann, .needs_identity = true});
  backend_.rules = {{ann.uri, {}, ""}};
  EXPECT_EQ(Tell(session_, "RPUSH q a\nLLEN q"), ":1 :1");
  EXPECT_THAT(Heard(waiter), StartsWith("-NOPERM"));
}

TEST_F(WaitersTest, WaitersShareAWatchAndAwaitedKeysAreLimited) {
  backend_.in_effect.limits.max_watches = 3;
  for (int i = 0; i < 5; ++i) Block("BLPOP a b 0");
  EXPECT_EQ(backend_.open_watches(), 2U);
  EXPECT_THAT(Tell(session_, "BLPOP c 0"), HasSubstr("limits.max_watches"));
}

// Clients of both nodes push, move, pop and leave, while operations and events overtake each other.
class SeededWaitersTest : public WaitersTest, public ::testing::WithParamInterface<int> {
 protected:
  Session& ConnectAnywhere() { return random_.Below(2) == 0 ? Connect() : ConnectElsewhere(); }
  std::string AnyQueue() { return " q" + std::to_string(random_.Below(3)); }

  void Push(Session& producer) {
    const std::string job = *pushed_.insert("job" + std::to_string(pushed_.size()));
    const bool by_script = random_.Below(4) == 0;
    Send(producer, (by_script ? "EVAL \"redis.call('rpush', unpack(ARGV))\" 0" : "RPUSH") +
                       AnyQueue() + " " + job);
  }

  void Wait() {
    const bool moves = random_.Below(4) == 0;
    Worker& worker = workers_.emplace_back(Worker{&ConnectAnywhere(), AnyQueue(), moves});
    if (!moves) worker.queues += AnyQueue();
    const std::string command =
        moves ? "BRPOPLPUSH" + worker.queues + AnyQueue() : "BLPOP" + worker.queues;
    Send(*worker.session, command + (random_.Below(3) == 0 ? " 0.003" : " 0"));
  }

  void Collect(const std::string& replies) {
    for (const auto word : absl::StrSplit(replies, ' ')) {
      if (std::string(word).starts_with("job")) seen_.emplace(word);
    }
  }

  // At rest, nobody waits for a queue that has a job.
  void Rest() {
    Settle(std::chrono::seconds(1));
    for (const Worker& worker : workers_) {
      if (!worker.moves) Collect(Heard(*worker.session));
      if (!worker.session->is_blocked()) continue;
      for (const auto queue : absl::StrSplit(worker.queues, ' ')) {
        EXPECT_FALSE(backend_.keys.contains(std::string(queue))) << queue;
      }
    }
  }

  struct Worker {
    Session* session;
    std::string queues;
    bool moves;
  };

  Random random_{static_cast<uint64_t>(GetParam())};
  std::vector<Worker> workers_;
  std::multiset<std::string> pushed_;
  std::multiset<std::string> seen_;
};

TEST_P(SeededWaitersTest, EveryJobIsDeliveredOnceOrStaysInAQueueThatNobodyAwaits) {
  backend_.Shuffle(random_.Next());
  for (int step = 0; step < 1000; ++step) {
    const uint64_t dice = random_.Below(100);
    if (dice < 10) Push(dice % 2 == 0 ? session_ : remote_);
    if (dice >= 84) Wait();
    if (dice >= 10 && dice < 13 && workers_.size() > 4) {
      workers_[workers_.size() - 1 - random_.Below(4)].session->Close();
    }
    if (dice == 20) backend_.RestartWatches();
    if (dice > 80 && dice < 84) Rest();
    for (const auto& session : sessions_) session->Advance();
    (void)backend_.Step(std::chrono::milliseconds(1));
  }
  Rest();
  Collect(Say(Connect(), "LRANGE q0 0 -1\nLRANGE q1 0 -1\nLRANGE q2 0 -1"));
  EXPECT_EQ(seen_, pushed_);
}

// Each key is found only when the one before it was read.
TEST_P(SeededWaitersTest, ScriptsThatFindTheirKeysSeeOneMoment) {
  Say("MSET 0 100 1 100 2 100");
  backend_.Shuffle(random_.Next());
  for (int i = 0; i < 20; ++i) {
    Send(ConnectAnywhere(),
         "EVAL \"local from = math.random(0, 2) redis.call('decr', from) "
         "redis.call('incr', (from + 1) % 3) return 300\" 0");
    Send(ConnectAnywhere(),
         "EVAL \"local sum = 0 for key = 0, 2 do "
         "sum = sum + redis.call('get', key) end return sum\" 1 unused" +
             std::to_string(i));
    for (auto steps = random_.Below(16); steps > 0; --steps) (void)backend_.Step();
  }
  Settle();
  for (size_t i = 2; i < sessions_.size(); ++i) EXPECT_EQ(Heard(*sessions_[i]), ":300");
}

INSTANTIATE_TEST_SUITE_P(Seeds, SeededWaitersTest, ::testing::Range(1, 9));

}  // namespace
}  // namespace kvd::resp
