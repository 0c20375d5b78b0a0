// Strings and elements that exceed one value, which here has 2 KiB. A piece has 512 bytes.

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using namespace std::string_literals;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class LargeValuesTest : public Talking {
 protected:
  LargeValuesTest() {
    backend_.in_effect.limits.max_value_bytes = 2048;
    backend_.in_effect.resp.max_value_bytes = 50'000;
    backend_.in_effect.resp.script_time = std::chrono::seconds(60);
    backend_.page_cache().SetCapacity(0);
    backend_.before = [this](const node::Operation& operation) -> std::optional<Refusal> {
      const auto* read = std::get_if<node::GetParts>(&operation);
      if (read != nullptr) parts_read_ += read->numbers.size();
      return std::nullopt;
    };
  }

  ~LargeValuesTest() override { ExpectNoPartIsLeftBehind(); }

  void ExpectNoPartIsLeftBehind() {
    EXPECT_THAT(backend_.drafts, IsEmpty());
    for (const auto& [key, parts] : backend_.parts) {
      const auto root = std::make_shared<const std::string>(backend_.keys.at(key).value);
      const Collection tree = Collection::Decode(root).value();
      EXPECT_EQ(collection::PagedHeadOf(*root)->pages, parts.size()) << key;
      EXPECT_EQ(
          PartsBelow(*tree.elements.top().page, key) + PartsBelow(*tree.groups.top().page, key),
          parts.size())
          << key;
    }
  }

  size_t PartsBelow(const Page& page, const std::string& key) {
    size_t parts = 0;
    for (const Subtree& child : page.children) {
      parts += child.link.parts();
      if (child.link.level == 0) continue;
      const std::string& part = backend_.parts.at(key).at(child.link.number);
      parts += PartsBelow(*DecodePage(std::make_shared<const std::string>(part))->page, key);
    }
    return parts;
  }

  size_t PartsReadBy(std::string_view lines) {
    parts_read_ = 0;
    Say(lines);
    return parts_read_;
  }

  // Sends as much of `bytes` as the session takes, as the port would.
  void Feed(Session& session, std::string_view& bytes) {
    while (!bytes.empty() && session.wants_input()) {
      const std::string_view piece = bytes.substr(0, 65'536);
      bytes.remove_prefix(piece.size());
      session.OnInput(piece);
    }
  }

  // Sends the next piece, after a pause.
  void FeedSlowly(Session& session, std::string_view& bytes) {
    const std::string_view piece = bytes.substr(0, 65'536);
    bytes.remove_prefix(piece.size());
    backend_.Pass(std::chrono::milliseconds(100));
    session.OnInput(piece);
  }

  static std::string SetOf(size_t bytes) {
    return "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + std::to_string(bytes) + "\r\n" +
           std::string(bytes, 'v') + "\r\n";
  }

  const std::string large_ = std::string(20'000, 'v');
  size_t parts_read_ = 0;
};

// ? stands for one of two keys, # for a small number, % for a large one, and @ for a value.
std::string DrawLargeCommand(Random& random) {
  static constexpr std::array kForms = {"SET s? @",
                                        "SET s? @ GET",
                                        "MGET s0 s1",
                                        "APPEND s? @",
                                        "SETRANGE s? % @",
                                        "GETRANGE s? % %",
                                        "STRLEN s?",
                                        "SETBIT s? %# 1",
                                        "GETBIT s? %",
                                        "BITCOUNT s? % -# BIT",
                                        "BITPOS s? 0 %",
                                        "BITOP XOR s? s? s?",
                                        "BITFIELD s? INCRBY i33 4090 % GET u9 %",
                                        "DELIFEQ s? @",
                                        "INCR s?",
                                        "TYPE s?",
                                        "RENAME s? s?",
                                        "RPUSH l? @ @ @",
                                        "LPUSH l? @ @",
                                        "LPOP l? 2",
                                        "RPOPLPUSH l? l?",
                                        "LTRIM l? 1 -#",
                                        "LREM l? 1 @",
                                        "LINSERT l? BEFORE @ @",
                                        "LSET l? # @",
                                        "LRANGE l? 0 -1",
                                        "COPY l? l? REPLACE",
                                        "SORT l? BY nosort GET s0 LIMIT 0 2 STORE l?",
                                        "HSET h? # @ # @ # @",
                                        "HSET h? @ @",
                                        "HSETNX h? # @",
                                        "HDEL h? # # @",
                                        "HMGET h? # # # @",
                                        "HSTRLEN h? #",
                                        "HEXISTS h? #",
                                        "RENAME h? h?",
                                        "XADD x 1-* f @",
                                        "XADD x 1-* f @ g @",
                                        "XDEL x 1-#",
                                        "XTRIM x MAXLEN #",
                                        "XRANGE x - +",
                                        "XGROUP CREATE x g 0 MKSTREAM",
                                        "XREADGROUP GROUP g c COUNT 2 STREAMS x >",
                                        "XAUTOCLAIM x g c 0 0 COUNT 2",
                                        "DEL s? l?"};
  static constexpr std::array<size_t, 8> kSizes = {1, 2, 30, 1500, 2040, 2049, 2560, 3333};
  std::string command;
  for (const char letter : std::string_view(kForms[random.Below(kForms.size())])) {
    if (letter == '@') {
      const size_t size = kSizes[random.Below(kSizes.size())];
      for (size_t at = 0; at < size; ++at) command += static_cast<char>('a' + (at + size) % 23);
    } else if (letter == '?' || letter == '#' || letter == '%') {
      command += std::to_string(random.Below(letter == '?' ? 2 : letter == '#' ? 20 : 6000));
    } else {
      command += letter;
    }
  }
  return command + "\n";
}

TEST_F(LargeValuesTest, RandomCommandsAnswerAsWithValuesThatFit) {
  backend_.in_effect.resp.max_value_bytes.reset();
  Session& plain = Connect();
  Say(plain, "SELECT 1");
  Random random(106);
  for (int step = 0; step < 1000 && !HasFailure(); ++step) {
    std::string lines;
    for (uint64_t left = random.Between(1, 4); left > 0; --left) lines += DrawLargeCommand(random);
    if (step % 3 == 0) lines = "MULTI\n" + lines + "EXEC";
    backend_.page_cache().SetCapacity(step % 50 * 2000);
    backend_.in_effect.max_commit_bytes = step % 4 == 0 ? 3000 : partition::Mutation::kMaxBytes;
    backend_.allows_parts = false;
    backend_.in_effect.limits.max_value_bytes = 4U << 20U;
    const std::string expected = Say(plain, lines);
    backend_.allows_parts = true;
    backend_.in_effect.limits.max_value_bytes = 2048;
    ASSERT_TRUE(Say(lines) == expected) << "step " << step << ": " << lines;
    ExpectNoPartIsLeftBehind();
  }
  EXPECT_GT(parts_read_, 1000U);
}

TEST_F(LargeValuesTest, WhatFitsOneValueKeepsItsForm) {
  const auto has_large_values = [&](const std::string& key) {
    const auto head = collection::PagedHeadOf(backend_.keys.at(key).value);
    return head && head->has_large_values;
  };
  Say("SET s " + large_.substr(0, 2048) + "\nRPUSH l a " + large_.substr(0, 2040));
  EXPECT_EQ(backend_.keys.at("s").value, large_.substr(0, 2048));
  EXPECT_FALSE(has_large_values("l"));
  Say("APPEND s v\nRPUSH l " + large_);
  EXPECT_EQ(collection::LengthOfLargeString(backend_.keys.at("s").value), 2049U);
  EXPECT_TRUE(has_large_values("l"));
}

TEST_F(LargeValuesTest, ToolsJoinAStringFromItsPartsInTheirOrder) {
  Say("SET s " + large_ + "\nSETRANGE s 700 abc");
  Say("SETRANGE s 40000 end");
  std::string joined;
  for (const auto& [number, part] : backend_.parts.at("s")) joined += collection::PieceIn(part);
  EXPECT_TRUE(Say("GET s") == "$40003 " + joined);
}

TEST_F(LargeValuesTest, CommandsReadOnlyThePiecesThatTheyNeed) {
  Say("SET s " + large_ + "\nHSET h f " + large_ + "\nRPUSH l " + large_ + " a");
  Say("XADD x 1-1 f " + large_);
  EXPECT_EQ(PartsReadBy("STRLEN s\nLTRIM l 0 -1\nRPUSH l b\nXADD x 1-2 f v"), 1U);
  for (const char* command :
       {"SETBIT s 80000 1", "GETBIT s 80000", "SETRANGE s 9000 abc", "GETRANGE s 9000 9100",
        "APPEND s abc", "HKEYS h", "HEXISTS h f", "HSTRLEN h f", "HSET h g v", "HGET h other",
        "HDEL h f", "LREM l 0 b", "LTRIM l 1 -1", "XDEL x 1-1"}) {
    EXPECT_LE(PartsReadBy(command), 10U) << command;  // A value has 40, and ends are read ahead.
  }
}

TEST_F(LargeValuesTest, TrimOfManyLargeElementsIsSweptInSeveralCommits) {
  Say("EVAL \"for i = 1, 600 do redis.call('rpush', 'l', ARGV[1]) end\" 0 " + large_);
  EXPECT_EQ(Say("LTRIM l -1 -1\nLLEN l"), "+OK :1");
  EXPECT_LT(backend_.parts.at("l").size(), 50U);
}

TEST_F(LargeValuesTest, ConsumerOfSeveralStreamsGetsTheirLargeEntriesInTurn) {
  backend_.in_effect.resp.max_command_bytes = 70'000;
  backend_.page_cache().SetCapacity(config::kMiB);  // Wrong guesses would fill so low a limit.
  for (const std::string key : {"a", "b", "c", "d"}) {
    Say("XADD " + key + " 1-1 f " + large_ + "\nXGROUP CREATE " + key + " g 0");
  }
  const std::string read = "XREADGROUP GROUP g c COUNT 1 STREAMS a b c d > > > >";
  EXPECT_THAT(Say(read).substr(0, 200), StartsWith("*3 *2 $1 a "));
  EXPECT_THAT(Say(read).substr(0, 200), StartsWith("*1 *2 $1 d "));
}

TEST_F(LargeValuesTest, MissingPieceIsDamageAndNoShorterValue) {
  Say("SET s " + large_ + "\nHSET h f " + large_);
  for (const char* key : {"s", "h"}) backend_.parts.at(key).erase(3);
  EXPECT_THAT(Say("GET s"), HasSubstr("is damaged"));
  EXPECT_THAT(Say("HGET h f"), HasSubstr("is damaged"));
  EXPECT_EQ(Say("DEL s h"), ":2");
}

TEST_F(LargeValuesTest, OneSettingBoundsThemAndMembersOfSetsKeepTheirLimit) {
  const std::string most(50'000, 'v');
  for (const std::string write : {"SET s ", "HSET h f ", "RPUSH l ", "XADD x * f "}) {
    EXPECT_THAT(Say(write + most + "v"), HasSubstr("(resp.max_value_bytes)")) << write;
    EXPECT_NE(Say(write + most).front(), '-') << write;
  }
  EXPECT_THAT(Say("APPEND s v\nSTRLEN s"), EndsWith("raise resp.max_value_bytes :50000"));
  EXPECT_THAT(Say("SADD set " + large_), HasSubstr("(limits.max_value_bytes)"));
}

TEST_F(LargeValuesTest, ALimitBelowThatOfOneValueBoundsOnlyWhatIsWritten) {
  const std::string most(100, 'v');
  const std::string key(200, 'k');
  Say("SADD old " + most + "v");
  backend_.in_effect.resp.max_value_bytes = most.size();
  for (const std::string& write :
       {"SET " + key + " ", "MSET a b c "s, "APPEND s "s, "HSET h f "s, "RPUSH l "s, "LSET l 0 "s,
        "SADD set "s, "ZADD z 1 "s, "XADD x * f "s}) {
    EXPECT_THAT(Say(write + most + "v"), HasSubstr("(resp.max_value_bytes)")) << write;
    EXPECT_NE(Say(write + most).front(), '-') << write;
  }
  EXPECT_THAT(Say("SETBIT s 800 1"), EndsWith("raise resp.max_value_bytes"));
  EXPECT_EQ(Say("RPUSH l " + most + "\nSREM old " + most + "v"), ":2 :1");
}

TEST_F(LargeValuesTest, OperatorsKeepTheirBounds) {
  backend_.in_effect.resp.max_value_bytes.reset();
  for (const bool has_set_limit : {true, false}) {
    backend_.in_effect.limits.has_max_value_bytes = has_set_limit;
    backend_.allows_parts = has_set_limit;
    for (const std::string write : {"SET s ", "HSET h f "}) {
      const std::string error = Say(write + large_);
      EXPECT_THAT(error, HasSubstr("(limits.max_value_bytes)"));
      EXPECT_THAT(error, HasSubstr(has_set_limit ? "raise resp.max_value_bytes"
                                                 : "set limits.large_collections"));
    }
  }
}

TEST_F(LargeValuesTest, RefusedDraftLeavesTheOldValue) {
  Say("SET s " + large_);
  backend_.in_effect.max_commit_bytes = 3000;
  backend_.before = [writes = 0](const node::Operation& operation) mutable {
    const bool is_full = std::holds_alternative<node::Command>(operation) && ++writes == 3;
    return is_full ? std::optional(Refusal{Reason::kBadRequest, "no space"}) : std::nullopt;
  };
  EXPECT_THAT(Say("SET s new" + large_), HasSubstr("no space"));
  EXPECT_TRUE(Say("GET s") == "$20000 " + large_);
}

TEST_F(LargeValuesTest, LargeReadsWaitOnlyIfUnreadRepliesLeaveThemNoRoom) {
  constexpr uint64_t kMiB = config::kMiB;
  backend_.in_effect.limits = {.max_inflight_bytes = 64 * kMiB};
  backend_.in_effect.resp.max_value_bytes.reset();
  backend_.page_cache().SetCapacity(64 * kMiB);
  Say("SETRANGE s 6000000 v\nGET s");
  commons_.scheduler.SetHeldByClients(42 * kMiB);
  Session& second = Connect();
  for (Session* reader : {&session_, &second}) Send(*reader, "GET s");
  const Instant began = backend_.Now();
  while (backend_.Now() < began + std::chrono::seconds(1) && backend_.Step(Duration::max())) {
    for (Session* reader : {&session_, &second}) reader->Advance();
  }
  EXPECT_EQ((Heard(session_).size() + Heard(second).size()) / 6'000'000, 1U);

  commons_.scheduler.SetHeldByClients(0);
  Settle();
  EXPECT_EQ((Heard(session_).size() + Heard(second).size()) / 6'000'000, 1U);
}

TEST_F(LargeValuesTest, TooLargeRequestIsSkippedAndFailsItsMulti) {
  backend_.in_effect.limits.max_inflight_bytes = 16U << 20U;
  const std::string request = "MULTI\r\n" + SetOf(9U << 20U) + "EXEC\r\nPING\r\n";
  for (std::string_view left = request; !left.empty(); Settle()) Feed(session_, left);
  const std::string heard = Heard(session_);
  EXPECT_THAT(heard, StartsWith("+OK -ERR a request may have 8 MiB"));
  EXPECT_THAT(heard, EndsWith("previous errors. +PONG"));
}

TEST_F(LargeValuesTest, LargeRequestsTakeTurnsAndOneThatStallsIsDropped) {
  backend_.in_effect.limits.max_inflight_bytes = 8U << 20U;
  const std::string request = SetOf(7U << 20U);
  Session& stalled = Connect();
  std::string_view begun = std::string_view(request).substr(0, 6U << 20U);
  std::string_view left = request;
  Feed(stalled, begun);
  backend_.Pass(std::chrono::seconds(2));
  stalled.DropIfStalled();
  while (session_.wants_input()) FeedSlowly(session_, left);
  EXPECT_GT(left.size(), 1U << 20U);
  EXPECT_EQ(Say(Connect(), "PING"), "+PONG");
  stalled.DropIfStalled();
  EXPECT_THAT(stalled.why_dropped(), IsEmpty());

  backend_.After(std::chrono::seconds(10), [&] { stalled.DropIfStalled(); });
  Settle();
  EXPECT_THAT(stalled.why_dropped(), HasSubstr("stalled"));
  stalled.Close();
  for (Settle(); !left.empty() && session_.wants_input(); Settle()) Feed(session_, left);
  EXPECT_THAT(Heard(session_), HasSubstr("(resp.max_value_bytes)"));
  EXPECT_EQ(commons_.request_memory.bytes() + commons_.slow_request_memory.bytes(), 0U);
}

TEST_F(LargeValuesTest, SlowRequestsDelayNoQuickOneAndAllEndInBoundedMemory) {
  constexpr size_t kBudget = size_t{32} << 20U;
  backend_.in_effect.limits.max_inflight_bytes = kBudget;
  const std::string request = SetOf(3U << 20U);
  std::vector<std::pair<Session*, std::string_view>> slow(24);
  for (auto& upload : slow) upload = {&Connect(), request};
  const auto has_sent_all = [](const auto& upload) { return upload.second.empty(); };
  for (int step = 0; !std::ranges::all_of(slow, has_sent_all); ++step) {
    ASSERT_LT(step, 5000);
    size_t held = 0;
    for (auto& [session, left] : slow) {
      if (session->wants_input()) FeedSlowly(*session, left);
      held += session->bytes();
    }
    ASSERT_LT(held, kBudget);
    Settle();
    if (step % 20 != 10) continue;
    std::string_view quick = request;
    Feed(session_, quick);
    ASSERT_EQ(quick.size(), 0U) << "step " << step;
    Settle();
  }
  for (auto& [session, left] : slow) EXPECT_THAT(Heard(*session), HasSubstr("max_value_bytes"));
  EXPECT_EQ(commons_.request_memory.bytes() + commons_.slow_request_memory.bytes(), 0U);
}

TEST_F(LargeValuesTest, ARequestThatStopsAfterAQuickStartMakesRoomForOthers) {
  backend_.in_effect.limits.max_inflight_bytes = 8U << 20U;
  const std::string request = SetOf(3U << 20U);
  Session& stopped = Connect();
  std::string_view begun = std::string_view(request).substr(0, 2U << 20U);
  std::string_view left = request;
  Feed(stopped, begun);
  Feed(session_, left);
  EXPECT_GT(left.size(), 0U);
  backend_.Pass(std::chrono::seconds(1));
  stopped.DropIfStalled();
  Settle();
  Feed(session_, left);
  EXPECT_EQ(left.size(), 0U);
  EXPECT_THAT(stopped.why_dropped(), IsEmpty());
  Settle();
}

}  // namespace
}  // namespace kvd::resp
