// Expiry, conditions and batches, from the words to what a fake node stores.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"
#include "common/collection_format.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

class RunWriteTest : public RunWorld {
 protected:
  RunWriteTest() { endpoints_ = tagged_.address(); }

  client::FakeKvd tagged_{{.key_tags = true}};
};

TEST_F(RunWriteTest, APutSetsKeepsOrRemovesTheEnd) {
  Out({"put", "k", "1", "--ttl", "30s"});
  EXPECT_THAT(Out({"get", "k", "--with-meta"}),
              HasSubstr("expires    in 30s, at 2027-01-15T08:00:30Z\n"));
  for (const char* command : {"get", "exists", "ttl", "scan"}) {
    EXPECT_THAT(Out({command, "k", "-o", "json"}),
                HasSubstr(R"("expires_in_ms":30000,"expires_at_ms":1800000030000)"));
  }
  tagged_.AdvanceClock(10s);
  Out({"put", "k", "2", "--keep-ttl"});
  EXPECT_EQ(Out({"ttl", "k"}), "20s\n");
  Out({"put", "k", "3"});
  EXPECT_EQ(Out({"ttl", "k"}), "none\n");
}

TEST_F(RunWriteTest, TtlChangesTheEndAndKeepsTheValue) {
  Err(ExitCode::kNotFound, {"ttl", "k"});
  Err(ExitCode::kNotFound, {"ttl", "k", "--set", "1m"});
  Out({"put", "k", "v"});
  EXPECT_EQ(Out({"ttl", "k", "--set", "10m"}), "OK\n");
  EXPECT_THAT(Err(ExitCode::kNotWritten, {"ttl", "k", "--set", "1m", "--if-end", "before"}),
              HasSubstr("--if-end"));
  EXPECT_EQ(Out({"ttl", "k"}), "10m00s\n");
  Out({"ttl", "k", "--expires-at", "2027-01-15T09:00:00Z"});
  EXPECT_EQ(Out({"ttl", "k"}), "1h 0m\n");
  Out({"ttl", "k", "--clear"});
  tagged_.AdvanceClock(2h);
  EXPECT_EQ(Out({"get", "k"}), "v");
}

TEST_F(RunWriteTest, ACounterWithTtlIfNewBeginsAgainAfterItsFirstEnd) {
  for (const char* sum : {"1\n", "2\n", "1\n"}) {
    EXPECT_EQ(Out({"incr", "n", "--ttl-if-new", "60s"}), sum);
    tagged_.AdvanceClock(40s);
  }
}

TEST_F(RunWriteTest, AFailedConditionSaysWhatWasFound) {
  EXPECT_EQ(Err(ExitCode::kNotWritten, {"put", "k", "v", "--if-exists"}),
            "kvctl: not written: key \"k\" does not exist\n");
  Err(ExitCode::kNotWritten, {"incr", "k", "--if-exists"});
  Out({"put", "k", "me"});
  EXPECT_THAT(Err(ExitCode::kNotWritten, {"del", "k", "--if-value", ""}),
              HasSubstr("not deleted: key \"k\" has another value"));
  Out({"put", "k", "you", "--if-value", "me"});
  Out({"del", "k", "--if-value", "you"});
  EXPECT_EQ(Do({"exists", "k"}), ExitCode::kNotFound);
}

TEST_F(RunWriteTest, BadOptionsSendNothing) {
  EXPECT_EQ(Err(ExitCode::kUsage, {"put", "k", "v", "--ttl", "0"}),
            "kvctl: --ttl: '0' is out of range: a TTL is 1ms to 100y\n");
  Err(ExitCode::kUsage, {"incr", "k", "--ttl-if-new", "-1s"});
  Err(ExitCode::kUsage, {"ttl", "k", "--set", "1s", "--clear"});
  Err(ExitCode::kUsage, {"ttl", "k", "--if-value", "v"});
  Err(ExitCode::kUsage, {"put", "k", "v", "--if-absent", "--if-exists"});
  Err(ExitCode::kUsage, {"del", "a", "b", "--if-value", "v"});
  Err(ExitCode::kUsage, {"del"});
  Err(ExitCode::kUsage, {"lock", "k", "ls", "-v"});
  Err(ExitCode::kUsage, {"lock", "k", "--ttl", "1ms", "--", "ls"});
  EXPECT_EQ(tagged_.calls(), 0);
}

TEST_F(RunWriteTest, TheCommandOfALockGoesAfterDashes) {
  EXPECT_THAT(Err(ExitCode::kUsage, {"lock", "l", "ls", "-l"}),
              HasSubstr("the command goes after --"));
}

TEST_F(RunWriteTest, OnlyTheFlagLimitsTheTimeOfALock) {
  Out({"put", "l", "held"});
  Settings settings;
  settings.client.endpoints = {endpoints_};
  settings.client.timeout = 1h;
  settings.timeout_given = true;
  const auto is_limited = [&](const std::string& option) {
    Session session(settings, console_);
    const auto line = ParseCommandLine({"lock", "l", option, "--", "true"});
    EXPECT_EQ(line->command->run(session, *line).exit_code(), ExitCode::kNotWritten);
    return session.TimeLeft().has_value();
  };
  EXPECT_FALSE(is_limited("--quiet"));
  EXPECT_TRUE(is_limited("--timeout=1h"));
}

TEST_F(RunWriteTest, AnItemOfABatchQuotesJson) {
  Out({"batch", R"(put {u7}:cart '{"item": "book"}')"});
  EXPECT_EQ(Out({"get", "{u7}:cart"}), R"({"item": "book"})");
}

TEST_F(RunWriteTest, ABatchWritesAllOrNothing) {
  Out({"batch", "put {u}a 'two words'", "put {u}b -5 --ttl 30s", "put {u}c --empty"});
  EXPECT_THAT(Err(ExitCode::kNotWritten, {"batch", "del {u}a", "check {u}b --if-value 6"}),
              HasSubstr("key \"{u}b\" has another value"));
  EXPECT_EQ(Out({"scan"}), "{u}a\ttwo words\n{u}b\t-5\n{u}c\t\n");

  console_.in =
      "\xEF\xBB\xBF# it's paid\r\ndel {u}a\r\n\r\ncheck {u}b --if-value -5\r\nttl {u}c --set 20s";
  EXPECT_THAT(Out({"batch", "-", "-o", "json"}), HasSubstr(R"({"written":true,"items":3,)"));
  EXPECT_EQ(Out({"keys"}), "{u}b\n{u}c\n");
  EXPECT_EQ(Out({"ttl", "{u}b"}), "30s\n");
  EXPECT_EQ(Out({"ttl", "{u}c"}), "20s\n");
}

TEST_F(RunWriteTest, ABadItemIsNamedAndNothingIsSent) {
  for (const char* item : {"get k", "put", "put k", "put k 'v", "put k v --ttl 0", "check k",
                           "ttl k", "del k --ttl 1s", "put k v --yes", "del k\ndel l"}) {
    EXPECT_THAT(Err(ExitCode::kUsage, {"batch", "put a 1", item}), HasSubstr("item 2: "));
  }
  Err(ExitCode::kUsage, {"batch"});
  for (int i = 0; i <= 1000; ++i) console_.in += "del {u}" + std::to_string(i) + "\n";
  EXPECT_THAT(Err(ExitCode::kLimit, {"batch", "-"}), HasSubstr("line 1001: "));
  EXPECT_EQ(tagged_.calls(), 0);
}

TEST_F(RunWriteTest, ABatchInLatin1IsRefused) {
  console_.in = "put {u}a 1\nput {u}b K\xE4se\n";
  EXPECT_THAT(Err(ExitCode::kUsage, {"batch", "-"}),
              HasSubstr(R"(line 2: "K\xe4se" is not UTF-8 text)"));
  EXPECT_EQ(tagged_.calls(), 0);
}

TEST_F(RunWriteTest, AShellKeepsTheTtlOfAPutAmongGroupedOnes) {
  console_.in = "put a 1\nput b 2 --ttl=30s\nput c 3\nttl b\ncount\n";
  EXPECT_EQ(Out({"shell", "--unordered", "-q"}), "30s\n3\n");
}

TEST_F(RunWriteTest, AShellDoesNotRunTheRestOfABadBatch) {
  console_.in = "batch -\nnonsense" + std::string(5000, '\n') + "put k v\n";
  Err(ExitCode::kUsage, {"shell", "--keep-going"});
  EXPECT_EQ(tagged_.calls(), 0);
}

TEST_F(RunWriteTest, AWaiterForALockSaysWhenTheKeyLosesItsExpiryTime) {
  Out({"put", "job", "holder", "--ttl", "1m"});
  const auto client = client::Client::Open({.endpoints = {tagged_.address()}});
  console_.on_err = [&] {
    if (console_.err.find("never expires") == std::string::npos) {
      EXPECT_TRUE(client->Touch("job", {}).ok());
    } else {
      tagged_.Refuse({.reason = Reason::kPermissionDenied, .message = "enough"});
    }
  };
  EXPECT_EQ(Do({"lock", "job", "--wait-timeout", "60s", "--", "true"}), ExitCode::kNotPermitted);
  EXPECT_THAT(console_.err,
              HasSubstr("\nkvctl: waiting: lock \"job\" is held by a key that never expires"));
}

TEST_F(RunWriteTest, DbNamesTheKeysOfOneDatabase) {
  Out({"put", "k", "zero"});
  Out({"--db", "1", "put", "k", "one"});
  Out({"batch", "put k eleven", "--db", "11"});
  EXPECT_EQ(Out({"get", "k", "--db", "0"}), "zero");
  EXPECT_EQ(Out({"get", "6b", "--db", "11", "--key-encoding", "hex"}), "eleven");
  EXPECT_EQ(Out({"scan", "--db", "1"}), "kvd-025eb52877d4:1:k\tone\n");
  EXPECT_EQ(Out({"count", "--db", "1", "--from", "a", "--to", ""}), "1\n");
}

TEST_F(RunWriteTest, DbIsNeverIgnoredAndAnEmptyPrefixStillNeedsConfirmation) {
  EXPECT_THAT(Err(ExitCode::kUsage, {"keys", "--db", "16"}), HasSubstr("0 to 15"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"keys", "--db", ""}), HasSubstr("0 to 15"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"import", "-", "--db", "1"}), HasSubstr("--db goes with"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"backup", "list", "d", "--db", "1"}), HasSubstr("no --db"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"del", "--prefix", "", "--db", "1", "-y"}),
              HasSubstr("the whole database"));
}

TEST_F(RunWriteTest, OnlyATerminalGetsTheElementsOfACollection) {
  const std::string hash = collection::EncodeHead(collection::Type::kHash, "", 2) +
                           collection::RecordOf({"a", "1"}) + collection::RecordOf({"b\t", "\x1b"});
  Out({"put", "hash", hash});
  Out({"put", "garbage", hash + "\xff"});
  EXPECT_EQ(Out({"get", "hash"}), hash);
  console_.terminal = true;
  EXPECT_EQ(Out({"get", "hash"}), "(hash, 2 fields)\na\t1\nb\\x09\t\\x1b\n");
  EXPECT_THAT(Err(ExitCode::kError, {"get", "garbage"}), HasSubstr("-o hex"));
}

}  // namespace
}  // namespace kvd::kvctl
