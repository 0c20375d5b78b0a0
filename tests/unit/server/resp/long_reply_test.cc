// Replies that are sent in slices. Here a command may handle 64,000 bytes, so a slice has 1000.

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class LongReplyTest : public Talking {
 protected:
  static constexpr uint64_t kLowLimit = 64'000;
  static constexpr Duration kSoon = std::chrono::milliseconds(500);

  LongReplyTest() {
    backend_.in_effect.limits.max_value_bytes = 4096;
    backend_.page_cache().SetCapacity(0);
  }

  // The same for every key. A value is `bytes` long, and one in 50 exceeds a single value.
  void Fill(int count, size_t bytes) {
    std::string lines;
    for (int i = 0; i < count; ++i) {
      const std::string name = std::to_string(i + 1);
      const std::string member = name + std::string(bytes, 'm');
      const std::string value = member + std::string(i % 50 == 7 ? 9000 : 0, 'v');
      lines += "RPUSH l " + value + "\nHSET h f" + std::to_string(i) + " " + value + "\nSADD s " +
               member + "\nZADD z " + name + " " + member + "\nXADD x " + name + " f " + value +
               "\nSET k" + std::to_string(i) + " " + value + "\n";
      if (i % 20 == 0 || i + 1 == count) Say(std::exchange(lines, {}));
    }
  }

  std::string SayInOnePiece(std::string_view lines) {
    backend_.in_effect.resp.max_command_bytes = 64 * config::kMiB;
    std::string reply = Say(lines);
    backend_.in_effect.resp.max_command_bytes = kLowLimit;
    return reply;
  }

  // Makes `reader` stop within its reply, as if its client did not read.
  void BeginLong(Session& reader, std::string_view lines) {
    backend_.in_effect.resp.max_command_bytes = kLowLimit;
    Send(reader, lines);
    Settle(kSoon);
    ASSERT_TRUE(reader.is_backed_up());
  }

  std::string ReadToTheEnd(Session& reader) {
    std::string heard;
    for (Settle(kSoon); !reader.unsent().empty(); Settle(kSoon)) {
      EXPECT_LT(reader.bytes(), 400'000U);
      heard += reader.unsent();
      reader.OnSent(reader.unsent().size());
    }
    return std::string(absl::StripSuffix(absl::StrReplaceAll(heard, {{"\r\n", " "}}), " "));
  }

  void Write(std::string_view lines) {
    Send(writer_, lines);
    Settle(kSoon);
    EXPECT_THAT(Heard(writer_), ::testing::Not(HasSubstr("-")));
  }

  Session& writer_ = Connect();
};

TEST_F(LongReplyTest, SlicesAddUpToTheReplyThatARoundGives) {
  for (const char* setup : {"HELLO 2", "HELLO 3\nSELECT 4"}) {
    SayInOnePiece(setup);
    backend_.in_effect.resp.max_command_bytes = 64 * config::kMiB;
    Fill(200, 400);
    for (const std::string& lines : std::vector<std::string>{
             "LRANGE l 0 -1", "LRANGE l 3 -5", "HGETALL h", "HVALS h", "SMEMBERS s",
             "HMGET h none" + Numbered("f", 200), "ZRANGE z 0 -1 WITHSCORES", "ZREVRANGE z 2 -2",
             "ZRANGE z (190 5 BYSCORE REV LIMIT 3 170", "XRANGE x - +", "XREVRANGE x + - COUNT 190",
             "XREAD STREAMS x none x 0 0 20", "XREAD BLOCK 0 STREAMS x 0",
             "MGET none l" + Numbered("k", 200),
             "MULTI\nLLEN l\nLRANGE l 0 -1\nGET l\nEXISTS h none\nHKEYS h\nGET k7\nEXEC"}) {
      const std::string expected = SayInOnePiece(lines);
      backend_.snapshots.clear();
      Send(session_, lines);
      const std::string heard = ReadToTheEnd(session_);
      EXPECT_TRUE(heard == expected) << lines << ": " << heard.substr(0, 200);
      EXPECT_FALSE(backend_.snapshots.empty()) << lines;
    }
  }
  EXPECT_EQ(commons_.reply_memory.bytes(), 0U);
}

TEST_F(LongReplyTest, ASlowReaderGetsOneStateWhileWritersGoOn) {
  for (const std::string& lines : std::vector<std::string>{
           "LRANGE l 0 -1", "HGETALL h", "MGET new" + Numbered("k", 300) + " new"}) {
    backend_.in_effect.resp.max_command_bytes = 64 * config::kMiB;
    Fill(300, 1500);
    const std::string expected = SayInOnePiece(lines);
    BeginLong(session_, lines);
    Write("LSET l 299 changed\nLPOP l\nRPUSH l more\nDEL h k257\nMSET k299 changed new v");
    EXPECT_TRUE(ReadToTheEnd(session_) == expected) << lines;
    Write("FLUSHALL");
  }
}

TEST_F(LongReplyTest, ASteadyWriterDoesNotStarveIt) {
  Fill(200, 400);
  const std::string expected = SayInOnePiece("MGET" + Numbered("k", 200));
  bool is_reserved = false;
  backend_.before = [&](const node::Operation& operation) -> std::optional<Refusal> {
    const auto* read = std::get_if<node::AtomicRead>(&operation);
    if (read != nullptr) is_reserved = read->reserves;
    if (!is_reserved) backend_.Put("k0", backend_.keys.at("k0").value);
    return std::nullopt;
  };
  Send(session_, "MGET" + Numbered("k", 200));
  EXPECT_TRUE(ReadToTheEnd(session_) == expected);
  EXPECT_FALSE(is_reserved);
}

TEST_F(LongReplyTest, ItKeepsItsPlaceInAPipelineAndMessagesWaitForItsEnd) {
  Fill(300, 1500);
  Say("HELLO 3\nSUBSCRIBE news");
  for (const auto order : {config::RespOrder::kStrict, config::RespOrder::kPerKey}) {
    backend_.in_effect.resp.order = order;
    const std::string lines = "RPUSH l last\nLRANGE l 0 -1\nRPOP l";
    std::string expected = SayInOnePiece(lines);
    expected.insert(expected.size() - std::string("$4 last").size(),
                    ">3 $7 message $4 news $2 hi ");
    BeginLong(session_, lines);
    Write("PUBLISH news hi");
    EXPECT_TRUE(ReadToTheEnd(session_) == expected);
  }
}

TEST_F(LongReplyTest, ItOutlastsAShortOutageAndTheLossOfItsSnapshot) {
  Fill(300, 1500);
  const std::string expected = SayInOnePiece("LRANGE l 0 -1");
  BeginLong(session_, "LRANGE l 0 -1");
  Write("SET other v");
  backend_.snapshots.clear();
  backend_.before = [this, until = backend_.Now() + std::chrono::seconds(15)](const auto&) {
    return backend_.Now() < until ? std::optional(Refusal{Reason::kNoMajority, "down"})
                                  : std::nullopt;
  };
  EXPECT_TRUE(ReadToTheEnd(session_) == expected);
}

TEST_F(LongReplyTest, AFailureAfterTheFirstByteEndsTheConnectionAndNothingFollows) {
  Fill(300, 1500);
  const std::string expected = SayInOnePiece("LRANGE l 0 -1");
  BeginLong(session_, "LRANGE l 0 -1\nSET after v");
  Write("LSET l 290 changed");
  backend_.snapshots.clear();
  const std::string heard = ReadToTheEnd(session_);
  EXPECT_TRUE(expected.starts_with(heard) && heard != expected);
  EXPECT_THAT(session_.why_dropped(), HasSubstr("long reply could not be completed"));
  EXPECT_FALSE(backend_.keys.contains("after"));
}

TEST_F(LongReplyTest, AFailureBeforeTheFirstByteIsAnError) {
  Fill(200, 400);
  backend_.in_effect.resp.max_command_bytes = kLowLimit;
  backend_.before = [](const node::Operation& operation) {
    const bool is_lookup = std::holds_alternative<node::Scan>(operation);
    return is_lookup ? std::optional(Refusal{Reason::kNoMajority, "down"}) : std::nullopt;
  };
  EXPECT_THAT(Say("LRANGE l 0 -1"), StartsWith("-CLUSTERDOWN"));
  EXPECT_THAT(session_.why_dropped(), IsEmpty());
}

TEST_F(LongReplyTest, ItEndsWhenItsClientLeaves) {
  Fill(300, 1500);
  BeginLong(session_, "LRANGE l 0 -1");
  session_.Close();
  backend_.served.clear();
  Settle();
  EXPECT_THAT(backend_.served, IsEmpty());
  EXPECT_EQ(commons_.running_bytes + commons_.reply_memory.bytes(), 0U);
}

TEST_F(LongReplyTest, ItsWaitForTheUnreadRepliesOfOthersEnds) {
  Fill(200, 1500);
  backend_.in_effect.resp.max_command_bytes = kLowLimit;
  backend_.before = [this](const node::Operation& operation) -> std::optional<Refusal> {
    // Once the keys are frozen, there is room for a read, but not for the value that it brings.
    if (std::holds_alternative<node::Scan>(operation))
      commons_.scheduler.SetHeldByClients(backend_.in_effect.limits.max_inflight_bytes - 4000);
    return std::nullopt;
  };
  Send(session_, "MGET" + Numbered("k", 200));
  const Instant deadline = backend_.Now() + std::chrono::minutes(1);
  while (session_.unsent().empty() && backend_.Now() < deadline && backend_.Step(kSoon)) {
    session_.Advance();
  }
  EXPECT_THAT(Heard(session_), StartsWith("*200 "));
  session_.Close();
  Settle();
}

TEST_F(LongReplyTest, AClientThatStopsReadingIsDroppedIfOthersWaitForTheMemoryOfItsNextRequest) {
  Fill(300, 1500);
  BeginLong(session_, "LRANGE l 0 -1");
  backend_.in_effect.resp.max_command_bytes = 64 * config::kMiB;
  backend_.in_effect.limits.max_inflight_bytes = 8 * config::kMiB;
  const std::string begun =
      "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3000000\r\n" + std::string(2'500'000, 'v');
  session_.OnInput(begun);
  writer_.OnInput(begun);
  ASSERT_TRUE(commons_.request_memory.has_waiters());
  // With a full pool of slow requests, the stalled one keeps its place.
  MemoryPool::Share outside;
  MemoryPool::Share inside;
  ASSERT_TRUE(commons_.slow_request_memory.TryGrow(inside, 3 * config::kMiB));
  ASSERT_TRUE(commons_.slow_request_memory.TryGrow(outside, config::kMiB));
  backend_.Pass(std::chrono::seconds(11));
  session_.DropIfStalled();
  EXPECT_THAT(session_.why_dropped(), HasSubstr("stalled"));
  commons_.slow_request_memory.Release(inside);
  commons_.slow_request_memory.Release(outside);
  session_.Close();
  writer_.Close();
  Settle();
}

TEST_F(LongReplyTest, ATransactionThatWritesKeepsItsLimit) {
  Fill(200, 400);
  backend_.in_effect.resp.max_command_bytes = kLowLimit;
  EXPECT_THAT(Say("MULTI\nLRANGE l 0 -1\nDEL l\nEXEC"), HasSubstr("resp.max_command_bytes"));
  EXPECT_THAT(Say("EXISTS l"), EndsWith(":1"));
}

TEST_F(LongReplyTest, AScanOfAFewLargeFieldsComesInSeveralPages) {
  for (int i = 0; i < 20; ++i) Say("HSET h f" + std::to_string(i) + " " + std::string(9000, 'v'));
  backend_.in_effect.resp.max_command_bytes = 3 * kLowLimit;  // The pattern takes a third.
  std::string cursor = "0";
  int64_t fields = 0;
  do {
    const std::string page = Say("HSCAN h " + cursor + " COUNT 100");
    ASSERT_THAT(page.substr(0, 200), StartsWith("*2 "));
    const size_t begin = page.find(' ', 3) + 1;
    cursor = page.substr(begin, page.find(' ', begin) - begin);
    fields += std::ranges::count(page, 'f');
  } while (cursor != "0");
  EXPECT_EQ(fields, 20);
}

}  // namespace
}  // namespace kvd::resp
