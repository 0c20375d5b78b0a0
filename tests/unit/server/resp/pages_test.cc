// Commands on collections with tiny pages, at a node that caches none unless a test says so.

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "server/partition/edit.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class PagesTest : public Talking {
 protected:
  PagesTest() {
    backend_.in_effect.resp.page_bytes = 64;
    backend_.in_effect.resp.hash_pages_above = 256;
    backend_.in_effect.resp.script_time = std::chrono::seconds(60);
    backend_.page_cache().SetCapacity(0);
  }

  ~PagesTest() override {
    for (const auto& [key, parts] : backend_.parts) {
      const auto head = collection::PagedHeadOf(backend_.keys.at(key).value);
      EXPECT_TRUE(head && head->pages == parts.size() && head->unswept == 0) << key;
    }
  }

  // The operations of that kind since the last call.
  int64_t Served(const char* kind) {
    return std::ranges::count(std::exchange(backend_.served, {}), kind);
  }

  // The list `l` changes whenever its pages are read without a reservation.
  void PushListThatKeepsChanging() {
    Say("RPUSH a" + Numbered("e", 100) + "\nCOPY a l");
    Say("COPY l a REPLACE");
    backend_.before = [this](const node::Operation& operation) -> std::optional<Refusal> {
      const auto* read = std::get_if<node::GetParts>(&operation);
      if (read == nullptr || !read->stale) return std::nullopt;
      backend_.parts["a"].swap(backend_.parts["l"]);
      std::swap(backend_.keys["a"], backend_.keys["l"]);
      return Refusal{Reason::kNoMajority, "this replica is cut off"};
    };
  }

  void PushMegabytes(int count) {
    Say("EVAL \"local job = ('x'):rep(1000):rep(1000) for i = 1, ARGV[1] do redis.call('rpush', "
        "'l', job) end\" 0 " +
        std::to_string(count));
  }
};

// ? stands for one of two keys, # for a number, and @ for many of them.
std::string DrawCommand(Random& random) {
  static constexpr std::array kForms = {"RPUSH l? @",
                                        "LPUSH l? @",
                                        "LPOP l? #",
                                        "RPOPLPUSH l? l?",
                                        "LTRIM l? 3 -#",
                                        "LREM l? -2 #",
                                        "LINSERT l? AFTER # x",
                                        "LSET l? # y",
                                        "LRANGE l? 0 -1",
                                        "LPOS l? # COUNT 0",
                                        "RENAME l? l?",
                                        "ZADD z? @",
                                        "ZADD z? GT CH @",
                                        "ZREM z? @",
                                        "ZPOPMAX z? 5",
                                        "ZRANK z? #",
                                        "ZCOUNT z? # #",
                                        "ZREMRANGEBYSCORE z? # #",
                                        "ZRANGE z? 0 -1",
                                        "ZUNIONSTORE z? 2 z? s?",
                                        "COPY z? z? REPLACE",
                                        "SADD s? @",
                                        "SREM s? @",
                                        "SINTER s? s?",
                                        "SDIFFSTORE s? s? s?",
                                        "SORT s? STORE l?",
                                        "HSET h? @",
                                        "HDEL h? @ @ @",
                                        "HMGET h? @",
                                        "HINCRBY h? # 1",
                                        "EXPIRE h? 9999",
                                        "DEL l? z?",
                                        "XADD x 1-* @",
                                        "XADD x 1-* a b",
                                        "XDEL x 1-#",
                                        "XTRIM x MAXLEN #",
                                        "XGROUP CREATE x g? 0 MKSTREAM",
                                        "XREADGROUP GROUP g? c? COUNT # STREAMS x >",
                                        "XREADGROUP GROUP g? c? STREAMS x 1-#",
                                        "XACK x g? 1-# 1-# 1-#",
                                        "XAUTOCLAIM x g? c? 0 1-# COUNT 3",
                                        "XGROUP DELCONSUMER x g0 c?",
                                        "XGROUP DESTROY x g0",
                                        "XPENDING x g?",
                                        "XINFO GROUPS x",
                                        "XREVRANGE x + 1-#"};
  std::string command;
  for (const char letter : std::string_view(kForms[random.Below(kForms.size())])) {
    if (letter == '?' || letter == '#') {
      command += std::to_string(random.Below(letter == '?' ? 2 : 60));
    } else if (letter == '@') {
      for (int i = 0; i < 40; ++i) command += " " + std::to_string(random.Below(60));
    } else {
      command += letter;
    }
  }
  return command + "\n";
}

TEST_F(PagesTest, RandomCommandsAnswerAsWithoutPages) {
  Session& plain = Connect();
  Say(plain, "SELECT 1");
  Random random(62);
  for (int step = 0; step < 400; ++step) {
    std::string lines;
    for (uint64_t left = random.Between(1, 8); left > 0; --left) lines += DrawCommand(random);
    if (step % 3 == 0) lines = "MULTI\n" + lines + "EXEC";
    backend_.page_cache().SetCapacity(step % 50 * 1000);
    backend_.in_effect.max_commit_bytes = step % 4 == 0 ? 1000 : partition::Mutation::kMaxBytes;
    backend_.allows_parts = false;
    const std::string expected = Say(plain, lines);
    backend_.allows_parts = true;
    ASSERT_EQ(Say(lines), expected) << "step " << step << ": " << lines;
  }
  EXPECT_GT(Served("parts"), 100);
  EXPECT_THAT(backend_.drafts, IsEmpty());
}

TEST_F(PagesTest, MemoryUsageAgreesWithWhatToolsReadFromTheRoot) {
  Random random(7);
  for (int step = 0; step < 500; ++step) {
    Say(DrawCommand(random));
    for (const auto& [key, found] : backend_.keys) {
      const uint64_t bytes = key.size() + collection::SizeWithPages(found.value);
      ASSERT_EQ(Say("MEMORY USAGE " + key), ":" + std::to_string(bytes)) << key;
    }
  }
}

TEST_F(PagesTest, MemoryUsageCountsPagesWithoutReadingThem) {
  PushMegabytes(2);
  backend_.served.clear();
  EXPECT_THAT(Say("MEMORY USAGE l SAMPLES 0"), ::testing::MatchesRegex(":2000..."));
  EXPECT_EQ(Served("parts"), 0);
  EXPECT_EQ(Say("READONLY\nMEMORY USAGE absent"), "+OK $-1");
  for (const char* bad : {"MEMORY USAGE", "MEMORY USAGE l SAMPLES", "MEMORY DOCTOR"}) {
    EXPECT_THAT(Say(bad), StartsWith("-ERR"));
  }
}

TEST_F(PagesTest, AHashStaysOneValueWhileItFitsAndGetsPagesOnlyIfThatIsAllowed) {
  backend_.in_effect.resp.hash_pages_above.reset();
  backend_.in_effect.limits.max_value_bytes = 4096;
  backend_.in_effect.limits.has_max_value_bytes = true;
  EXPECT_EQ(Say("HSET h" + Numbered("f", 500)), ":250");
  EXPECT_THAT(backend_.parts, IsEmpty());
  backend_.allows_parts = false;
  EXPECT_THAT(Say("HSET h" + Numbered("f", 600)), HasSubstr("limits.large_collections"));
  backend_.allows_parts = true;
  EXPECT_EQ(Say("HSET h" + Numbered("f", 600) + "\nTYPE h"), ":50 +hash");
  EXPECT_THAT(Say("HSET h big " + std::string(4096, 'x')),
              StartsWith("-ERR an element of the hash"));
  EXPECT_EQ(Say("HDEL h" + Numbered("f", 598) + "\nHGETALL h"), ":299 *2 $4 f598 $4 f599");
  EXPECT_THAT(backend_.parts, IsEmpty());
}

TEST_F(PagesTest, ANodeReadsNoPageThatItHasWritten) {
  backend_.page_cache().SetCapacity(1'000'000);
  Say("RPUSH l" + Numbered("e", 500));
  backend_.served.clear();
  EXPECT_EQ(Say("LPOP l\nRPUSH l x"), "$2 e0 :500");
  EXPECT_THAT(backend_.served, ElementsAre("write"));
}

TEST_F(PagesTest, ANodeFreesTheCachedPagesOfACollectionThatItRemovesAndNoOthers) {
  backend_.page_cache().SetCapacity(1'000'000);
  const auto cached_pages = [this](const std::string& key, const auto& parts) {
    return std::ranges::count_if(parts, [&](const auto& part) {
      const auto page = DecodePage(std::make_shared<const std::string>(part.second));
      return backend_.page_cache().Has(key, page.value().link);
    });
  };
  Say("RPUSH l2" + Numbered("e", 500));
  for (const char* removal : {"DEL l", "LPOP l 500", "RENAME l m", "COPY short l REPLACE"}) {
    Say("DEL l\nRPUSH short e\nRPUSH l" + Numbered("e", 500));
    const auto parts = backend_.parts.at("l");
    ASSERT_EQ(cached_pages("l", parts), std::ssize(parts));
    Say(removal);
    EXPECT_EQ(cached_pages("l", parts), 0) << removal;
  }
  EXPECT_EQ(cached_pages("l2", backend_.parts.at("l2")), std::ssize(backend_.parts.at("l2")));
}

TEST_F(PagesTest, ANodeFreesTheCachedValueOfACollectionThatItDeletes) {
  backend_.in_effect.resp.hash_pages_above = 100'000;
  Say("HSET h" + Numbered("f", 1000));
  Version cached = 0;
  backend_.before = [&](const node::Operation& operation) {
    if (const auto* get = std::get_if<node::Get>(&operation)) cached = get->cached;
    return std::nullopt;
  };
  EXPECT_EQ(Say("HLEN h"), ":500");
  EXPECT_NE(cached, 0U);
  Say("DEL h");
  cached = 1;
  EXPECT_EQ(Say("HLEN h"), ":0");
  EXPECT_EQ(cached, 0U);
}

TEST_F(PagesTest, ChangedPagesAreSentAsPatches) {
  backend_.in_effect.resp.page_bytes = 2048;
  Say("ZADD z" + Numbered("", 4000));
  uint64_t written = 0;
  backend_.before = [&](const node::Operation& operation) {
    for (const node::KeyWrite& write : WritesOf(operation)) written += write.bytes();
    return std::nullopt;
  };
  EXPECT_EQ(Say("ZREM z 2001"), ":1");
  EXPECT_LT(written, 500U);
}

TEST_F(PagesTest, CommandsOfManyClientsShareTheirReadsOfPages) {
  backend_.in_effect.resp.page_bytes = 256;
  Say("ZADD z" + Numbered("", 4000) + "\nSADD s" + Numbered("", 2000) + "\nRPUSH l" +
      Numbered("", 2000));
  for (const char* form : {"ZRANK z #", "ZADD z 7 #", "ZPOPMIN z", "SPOP s", "LPOP l 9"}) {
    for (int i = 0; i < 40; ++i) {
      Send(Connect(), absl::StrReplaceAll(form, {{"#", std::to_string(i * 100 + 1)}}));
    }
    Settle();
    EXPECT_LE(Served("parts"), 10) << form;
  }
}

TEST_F(PagesTest, AScriptThatFollowsAChainNeedsNoPassForEachLink) {
  backend_.in_effect.resp.page_bytes = 256;
  Say("EVAL \"for i = 1, 1000 do redis.call('hset', 'h', i, i + 1) end\" 0");
  backend_.page_cache().SetCapacity(1'000'000);
  EXPECT_EQ(Say("EVAL \"local at = 1 for i = 1, 300 do at = redis.call('hget', 'h', at) end return "
                "at\" 0"),
            "$3 301");
  EXPECT_LT(Served("parts"), 30);
}

TEST_F(PagesTest, WaitersAreServedFromPagesThatAnotherNodeHasWritten) {
  Say("RPUSH from" + Numbered("e", 500));
  Session& second = Connect();
  Send(session_, "BLPOP l 0");
  Send(second, "BRPOPLPUSH l from 0");
  Settle(std::chrono::milliseconds(100));
  backend_.Put("l", backend_.keys["from"].value);
  backend_.parts["l"] = backend_.parts["from"];
  Settle();
  EXPECT_EQ(Heard(session_), "*2 $1 l $2 e0");
  EXPECT_EQ(Heard(second), "$4 e499");
  EXPECT_EQ(Say("LLEN l\nLLEN from"), ":498 :501");
}

TEST_F(PagesTest, AMissingOrWrongPageIsAnErrorAndDelStillWorks) {
  Say("RPUSH l" + Numbered("e", 100));
  const std::string outdated = backend_.parts["l"].at(1);
  Say("LSET l 0 e9");
  const std::string right = backend_.parts["l"].at(1);
  const Version version = backend_.keys["l"].version;
  for (const std::string& wrong :
       {outdated, right.substr(0, right.size() - 10), backend_.parts["l"].at(2), std::string()}) {
    backend_.parts["l"][1] = wrong;
    if (wrong.empty()) backend_.parts["l"].erase(1);
    for (const char* command : {"LRANGE l 0 -1", "LPOP l 100", "BLPOP l 0", "LREM l 0 x", "SORT l",
                                "RENAME l m", "EVAL \"return redis.call('lpop', 'l')\" 0"}) {
      EXPECT_THAT(Say(command), StartsWith("-ERR the collection 'l' is damaged")) << command;
    }
  }
  EXPECT_EQ(backend_.keys["l"].version, version);
  EXPECT_THAT(Say("LPOP l\nRPOP l\nDEL l m"), EndsWith("delete it $3 e99 :1"));
}

TEST_F(PagesTest, ARootWithoutPartsIsDamaged) {
  Say("RPUSH l" + Numbered("e", 100));
  backend_.Put("bare", backend_.keys["l"].value);
  EXPECT_THAT(Say("LPUSH bare x"), HasSubstr("'bare' is damaged: it has no pages"));
}

TEST_F(PagesTest, RemovingMostOfASortedSetReadsOnlyTheRest) {
  backend_.in_effect.resp.page_bytes = 512;
  Say("EVAL \"for i = 1, 21000 do redis.call('zadd', 'z', i, i) end\" 0\nEXPIRE z 100");
  backend_.sent_bytes = 0;
  EXPECT_EQ(Say("ZREMRANGEBYSCORE z 2 20900"), ":20899");
  EXPECT_LT(backend_.sent_bytes, 100'000U);
  EXPECT_EQ(Say("ZCARD z\nZRANK z 20901\nPERSIST z"), ":101 :1 :1");
}

TEST_F(PagesTest, AReaderWhosePagesKeepChangingMakesTheWritersWait) {
  PushListThatKeepsChanging();
  EXPECT_EQ(Say("LINDEX l 50"), "$3 e50");
  EXPECT_EQ(backend_.served.back(), "release");
}

TEST_F(PagesTest, AReaderKeepsNoReservationWhileItWaitsForAWorker) {
  Say("SADD s a");
  PushListThatKeepsChanging();
  backend_.worker_delay = std::chrono::milliseconds(500);
  backend_.served.clear();
  EXPECT_THAT(Say("MULTI\nSRANDMEMBER s -30000\nLINDEX l 50\nEXEC"), EndsWith("$3 e50"));
  const int64_t releases = std::ranges::count(backend_.served, std::string("release"));
  EXPECT_GT(releases, 0);
  EXPECT_EQ(Served("reserve"), releases);  // None was renewed.
}

TEST_F(PagesTest, ASlowScriptThatKeepsNeedingOtherPagesRenewsItsReservationAtLast) {
  Say("SADD s a");
  PushListThatKeepsChanging();
  backend_.worker_delay = std::chrono::milliseconds(400);
  backend_.served.clear();
  EXPECT_EQ(Say("EVAL_RO \"redis.call('srandmember', 's', -30000) for i = 10, 70, 12 do "
                "assert(redis.call('lindex', 'l', i) == 'e' .. i) end return 1\" 2 l s"),
            ":1");
  const std::vector<std::string> last(backend_.served.end() - 3, backend_.served.end());
  EXPECT_THAT(last, ElementsAre("reserve", "reserve", "release"));  // During its last pass.
}

TEST_F(PagesTest, PopsAndTrimsTellAFullDiskThatTheyShrink) {
  Say("RPUSH l" + Numbered("e", 9000) + "\nZADD z" + Numbered("", 200));
  backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
    for (const node::KeyWrite& write : WritesOf(operation)) {
      const auto edit = partition::DecodeEdit(write.value);
      if (!edit || !edit->shrinks) return Refusal{Reason::kDiskFull, "full"};
      EXPECT_LT(edit->parts.size(), 1100U);
    }
    return std::nullopt;
  };
  EXPECT_THAT(Say("RPUSH l x"), HasSubstr("full"));
  EXPECT_EQ(Say("LPOP l\nZPOPMIN z\nLTRIM l 0 49"), "$2 e0 *2 $1 1 $1 0 +OK");
  EXPECT_LT(backend_.parts["l"].size(), 15U);
  EXPECT_EQ(Say("LTRIM l 0 0\nLRANGE l 0 -1"), "+OK *1 $2 e1");
  EXPECT_FALSE(backend_.parts.contains("l"));
}

TEST_F(PagesTest, ACopyThatExceedsOneWriteAppearsWholeOrNotAtAll) {
  PushMegabytes(5);
  int writes = 0;
  backend_.before = [&](const node::Operation& operation) -> std::optional<Refusal> {
    for (const node::KeyWrite& write : WritesOf(operation)) {
      EXPECT_LE(write.bytes(), partition::Mutation::kMaxBytes);
      if (++writes == 2) return Refusal{Reason::kOutcomeUnknown, "lost"};
    }
    return std::nullopt;
  };
  EXPECT_THAT(Say("RENAME l m"), HasSubstr("not written"));
  EXPECT_EQ(Say("LLEN l\nEXISTS m"), ":5 :0");
  EXPECT_THAT(backend_.drafts, IsEmpty());
  EXPECT_EQ(Say("RENAME l m"), "+OK");
  EXPECT_EQ(Say("EXISTS l\nLLEN m\nLPOS m y"), ":0 :5 $-1");
}

// Pushing 100 elements to the stored list exceeds a commit.
class StagingTest : public PagesTest {
 protected:
  static constexpr uint64_t kCommitBytes = 4000;

  StagingTest() {
    Say("RPUSH l" + Numbered("e", 100));
    backend_.in_effect.max_commit_bytes = kCommitBytes;
  }
  ~StagingTest() override { EXPECT_THAT(backend_.drafts, IsEmpty()); }

  std::string PushMany() { return Say("RPUSH l" + Numbered(std::string(100, 'j'), 100)); }

  static bool ReservesFirmly(const node::Operation& operation) {
    const auto* read = std::get_if<node::AtomicRead>(&operation);
    return read != nullptr && read->reserves && read->is_firm;
  }
};

TEST_F(StagingTest, PagesGoAheadUnderAReservationThatIsRenewedAndThenReleased) {
  int reservations = 0;
  backend_.before = [&](const node::Operation& operation) {
    if (ReservesFirmly(operation)) ++reservations;
    for (const node::KeyWrite& write : WritesOf(operation)) {
      EXPECT_LE(write.bytes(), kCommitBytes);
      EXPECT_GT(reservations, 0);
      backend_.Pass(std::chrono::seconds(3));
    }
    return std::nullopt;
  };
  EXPECT_EQ(PushMany(), ":200");
  EXPECT_GT(reservations, 2);
  EXPECT_EQ(backend_.served.back(), "release");
  EXPECT_EQ(Say("LPOS l " + std::string(100, 'j') + "99"), ":199");
}

TEST_F(StagingTest, AConflictBeforeTheReservationCostsNoDraft) {
  backend_.Pass(RecentCommits::kKeptFor);  // A wrong guess would not count as a conflict.
  constexpr Version kOfAnotherNode = 1'000'000;
  backend_.before = [&](const node::Operation& operation) {
    if (ReservesFirmly(operation)) backend_.keys["l"].version = kOfAnotherNode;
    return std::nullopt;
  };
  EXPECT_EQ(PushMany(), ":200");
  EXPECT_EQ(commons_.scheduler.counts().conflicts, 1U);
  EXPECT_EQ(Served("transact"), 1);
}

TEST_F(StagingTest, AConflictAtTheCommitDiscardsTheDraftAndBeginsAgain) {
  backend_.before = [&](const node::Operation& /*operation*/) {
    if (!backend_.drafts.empty()) backend_.keys["l"].version = 1'000'000;
    return std::nullopt;
  };
  EXPECT_EQ(PushMany(), ":200");
  EXPECT_EQ(Served("transact"), 2);
}

TEST_F(StagingTest, AWriterThatReadsMuchReservesFirmlyOnlyAfterAnOrdinaryReservationHasFailed) {
  backend_.in_effect.max_commit_bytes = partition::Mutation::kMaxBytes;
  for (int i = 0; i < 12; ++i) PushMegabytes(1);
  Say("RPUSH l last");
  bool is_firm = false;
  Version of_another_node = 1'000'000;
  backend_.before = [&](const node::Operation& operation) {
    is_firm = is_firm || ReservesFirmly(operation);
    if (std::holds_alternative<node::Command>(operation) && !is_firm) {
      backend_.keys["l"].version = ++of_another_node;
      backend_.Pass(std::chrono::seconds(2));
    }
    return std::nullopt;
  };
  EXPECT_EQ(Say("LINSERT l AFTER last new"), ":114");
  EXPECT_EQ(commons_.scheduler.counts().conflicts, 2U);
}

TEST_F(PagesTest, MembersThatDifferOnlyAtTheirEndDoNotOverfillTheRoot) {
  constexpr uint64_t kValueBytes = 4096;
  backend_.in_effect.limits.max_value_bytes = kValueBytes;
  const auto member = [](int i) {
    return std::string(4000, 'x') + std::to_string(100 + i * 7 % 30);
  };
  for (int i = 0; i < 30; ++i) {
    ASSERT_EQ(Say("ZADD z 1 " + member(i)), ":1");
    ASSERT_EQ(Say("COPY z copy REPLACE"), ":1");
    for (const auto& [key, found] : backend_.keys)
      ASSERT_LE(found.value.size(), kValueBytes) << key;
  }
  EXPECT_EQ(Say("ZRANK copy " + member(3)), ":21");
  for (int i = 0; i < 30; ++i) {
    ASSERT_LE(backend_.keys.at("z").value.size(), kValueBytes);
    ASSERT_EQ(Say("ZREM z " + member(i)), ":1");
  }
}

TEST_F(PagesTest, ACommandOnManyCachedPagesMovesToTheWorkerThread) {
  backend_.page_cache().SetCapacity(size_t{64} << 20U);
  for (int i = 0; i < 8; ++i) PushMegabytes(1);
  EXPECT_EQ(Say("RPUSH l last"), ":9");
  const uint64_t before = commons_.scheduler.counts().slow_passes;
  EXPECT_EQ(Say("LPOS l last"), ":8");
  EXPECT_EQ(commons_.scheduler.counts().slow_passes, before + 1);
  EXPECT_EQ(Say("LINDEX l -1"), "$4 last");
  EXPECT_EQ(commons_.scheduler.counts().slow_passes, before + 1);
}

TEST_F(PagesTest, WhatExceedsItsLimitIsRefusedBeforeTheLeavesAreRead) {
  for (int i = 0; i < 18; ++i) PushMegabytes(4);
  EXPECT_EQ(Say("LPUSH l first"), ":73");
  EXPECT_THAT(Say("LPOP l 100"), HasSubstr("more than 64 MiB"));
  EXPECT_THAT(Say("RENAME l m"), HasSubstr("may copy 64 MiB"));
  EXPECT_EQ(Say("LREM l 1 first\nLTRIM l 5 9\nLLEN l"), ":1 +OK :5");
  EXPECT_LT(backend_.sent_bytes, 100'000U);
}

}  // namespace
}  // namespace kvd::resp
