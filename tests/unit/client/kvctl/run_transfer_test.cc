// export and import, against a fake node.

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <string>

#include "client/kvctl/transfer/export_file.h"
#include "tests/support/files.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::HasSubstr;

class RunTransferTest : public RunWorld {
 protected:
  static std::string Record(const std::string& key, const std::string& value) {
    return R"({"key":")" + key + R"(","value":")" + value + "\"}\n";
  }

  testing::TempFolder folder_;
  const std::string file_ = folder_.path() / "keys.jsonl";
};

TEST_F(RunTransferTest, AnotherClusterGetsTheSameBytesAndEnds) {
  Out({"put", "text", "two\nlines", "--expires-at", "2100-01-01T00:00:00Z"});
  Out({"put", "\xff", std::string(1, '\0')});
  Out({"put", "empty", "--empty"});
  const std::string before = Out({"scan", "-o", "hex"});
  EXPECT_EQ(Out({"export", file_}), "exported 3 keys to " + file_ + "\n");
  EXPECT_FALSE(std::filesystem::exists(file_ + ".resume"));

  const client::FakeKvd other;
  endpoints_ = other.address();
  EXPECT_EQ(Out({"import", file_, "--dry-run"}), "would import 3 keys\n");
  EXPECT_EQ(other.calls(), 0);
  EXPECT_EQ(Out({"import", file_}), "imported 3 keys\n");
  EXPECT_EQ(Out({"scan", "-o", "hex"}), before);
  EXPECT_THAT(Out({"export", "--prefix", "t"}), HasSubstr(R"("expires_at_ms":4102444800000})"));
}

TEST_F(RunTransferTest, AFailedExportLeavesTheEarlierOne) {
  testing::WriteWholeFile(file_, "earlier");
  EXPECT_THAT(Err(ExitCode::kError, {"export", file_, "--resume"}), HasSubstr("cannot resume"));
  node_.Refuse({.reason = Reason::kNodeTooOld, .message = "too old"});
  Err(ExitCode::kRefused, {"export", file_});
  EXPECT_EQ(testing::ReadWholeFile(file_), "earlier");
  EXPECT_FALSE(std::filesystem::exists(file_ + ".partial"));
}

TEST_F(RunTransferTest, AResumedExportDropsWhatFollowsItsCheckpoint) {
  {
    ExportFile first(file_, "id");
    ASSERT_TRUE(first.Append("one\n", 1, "behind-one").ok());
    EXPECT_THAT(Message(ExportFile(file_, "id").Append("", 0, "p")), HasSubstr("another process"));
  }
  testing::WriteWholeFile(file_ + ".partial", "on");
  EXPECT_THAT(Message(ExportFile(file_, "id").Resume()), HasSubstr("cut short"));
  testing::WriteWholeFile(file_ + ".partial", "one\ntw");
  ExportFile second(file_, "id");
  ASSERT_TRUE(second.Resume().ok());
  EXPECT_EQ(second.position(), "behind-one");
  ASSERT_TRUE(second.Append("two\n", 1, "behind-two").ok());
  ASSERT_TRUE(second.Finish().ok());
  EXPECT_EQ(testing::ReadWholeFile(file_), "one\ntwo\n");
  EXPECT_EQ(second.keys(), 2U);
}

TEST_F(RunTransferTest, AnExportThroughALinkReplacesTheTargetAndDoesNotOverwriteIt) {
  Out({"put", "a", "1"});
  testing::WriteWholeFile(file_, "earlier");
  std::filesystem::create_hard_link(file_, file_ + ".old");
  const std::string latest = folder_.path() / "latest";
  std::filesystem::create_symlink("keys.jsonl", latest);
  Out({"export", latest});
  EXPECT_TRUE(std::filesystem::is_symlink(latest));
  EXPECT_EQ(testing::ReadWholeFile(file_), Out({"export"}));
  EXPECT_EQ(testing::ReadWholeFile(file_ + ".old"), "earlier");
}

TEST_F(RunTransferTest, AnOpenDescriptorIsAStream) {
  Out({"put", "a", "1"});
  const int descriptor = open(file_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  ASSERT_GE(descriptor, 0);
  EXPECT_EQ(Out({"export", "/dev/fd/" + std::to_string(descriptor)}), "");
  EXPECT_GT(lseek(descriptor, 0, SEEK_END), 0);
  close(descriptor);
}

TEST_F(RunTransferTest, AnExportIsNotResumedOnAnotherCluster) {
  ASSERT_TRUE(ExportFile(file_, "other").Append("one\n", 1, "behind-one").ok());
  EXPECT_THAT(Err(ExitCode::kError, {"export", file_, "--resume"}), HasSubstr("another cluster"));
  EXPECT_EQ(testing::ReadWholeFile(file_ + ".partial"), "one\n");
}

TEST_F(RunTransferTest, APrefixIsNotTakenForAFile) {
  EXPECT_THAT(Err(ExitCode::kUsage, {"export", file_ + ":"}), HasSubstr("--prefix"));
}

TEST_F(RunTransferTest, AFailedExportToAStreamSaysThatItIsIncomplete) {
  Out({"put", "a", "1"});
  console_.full = true;
  EXPECT_THAT(Err(ExitCode::kError, {"export"}), HasSubstr("incomplete"));
  node_.Refuse({.reason = Reason::kNodeTooOld, .message = "too old"});
  EXPECT_THAT(Err(ExitCode::kRefused, {"export"}), HasSubstr("incomplete"));
}

TEST_F(RunTransferTest, TheCheckRefusesAKeyThatNoClusterTakes) {
  console_.in = Record(std::string(4096, 'k'), "1") + Record(std::string(4097, 'k'), "2");
  EXPECT_THAT(Err(ExitCode::kDamaged, {"import", "-", "--dry-run"}),
              HasSubstr("line 2, column 8: \"key\" is larger"));
}

TEST_F(RunTransferTest, AnImportStartsAtMostOneLineAfterTheLast) {
  for (const char* end : {"", "\n"}) {
    console_.in = std::string(R"({"key":"a","value":"1"})") + end;
    testing::WriteWholeFile(file_, console_.in);
    EXPECT_THAT(Err(ExitCode::kUsage, {"import", "-", "--from-line", "3"}),
                HasSubstr("has 1 line\n"));
    Err(ExitCode::kUsage, {"import", file_, "--from-line", "3"});
    EXPECT_EQ(Out({"import", file_, "--from-line", "2"}), "imported 0 keys\n");
  }
}

TEST_F(RunTransferTest, TheLastLineOfAKeyWinsEvenIfTheFirstIsRetried) {
  node_.RefuseNext(2, {.reason = Reason::kNoMajority, .message = "no owner"});
  console_.in = Record("k", "1") + Record("k", "2") + Record("k", "3");
  Out({"import", "-"});
  EXPECT_EQ(Out({"get", "k"}), "3");
}

TEST_F(RunTransferTest, WhatIsLeftOutIsCounted) {
  Out({"put", "a", "old"});
  console_.in = Record("a", "1") + Record("b", "2") +
                R"({"key":"c","value":"3","expires_at_ms":1000000000000})";
  EXPECT_EQ(Out({"import", "-", "--if-absent"}),
            "imported 1 key, left out 1 expired, kept 1 existing\n");
  EXPECT_EQ(Out({"scan"}), "a\told\nb\t2\n");
}

TEST_F(RunTransferTest, AFileWithBadLinesWritesNothing) {
  testing::WriteWholeFile(file_, Record("a", "1") + "\nnonsense\n" + Record("", "2"));
  EXPECT_EQ(Do({"import", file_}), ExitCode::kDamaged);
  EXPECT_THAT(console_.err, HasSubstr("keys.jsonl, line 3: "));
  EXPECT_THAT(console_.err, HasSubstr("keys.jsonl, line 4, column 8: "));
  EXPECT_EQ(node_.calls(), 0);
}

TEST_F(RunTransferTest, APipeStopsAtItsBadLineAndCanBeContinued) {
  console_.in = Record("a", "1") + "{\n" + Record("c", "3");
  EXPECT_THAT(Err(ExitCode::kDamaged, {"import", "-", "-q"}), HasSubstr("--from-line 2\n"));
  EXPECT_EQ(Out({"keys"}), "a\n");
  console_.in = Record("a", "skipped") + Record("b", "2") + Record("c", "3");
  Out({"import", "-", "--from-line", "2"});
  EXPECT_EQ(Out({"scan"}), "a\t1\nb\t2\nc\t3\n");
}

TEST_F(RunTransferTest, AnExportIsWhatItsNamePromisesAndComesBackTheSame) {
  Out({"put", "=1+1", "two\r\nlines, \"quoted\"", "--expires-at", "2100-01-01T00:00:00Z"});
  Out({"put", "\xff", "--empty"});
  const std::string before = Out({"export"});
  const std::map<std::string, std::string> beginnings = {{"a.csv", "key,value,"},
                                                         {"a.TSV", "key\tvalue\t"},
                                                         {"a.csv.gz", "\x1f\x8b"},
                                                         {"a.gz", "\x1f\x8b"}};
  for (const auto& [name, beginning] : beginnings) {
    const std::string file = folder_.path() / name;
    Out({"export", file});
    EXPECT_THAT(testing::ReadWholeFile(file), ::testing::StartsWith(beginning));
    Out({"del", "=1+1", "\xff"});
    Out({"import", file});
    EXPECT_THAT(console_.err, HasSubstr("read " + file + " as "));
    EXPECT_EQ(Out({"export"}), before) << name;
  }
  EXPECT_THAT(Err(ExitCode::kUsage, {"export", file_ + ".xlsx"}), HasSubstr("writes no .xlsx"));
}

TEST_F(RunTransferTest, ATableGuardsItsCellsUnlessTheyAreToBeRaw) {
  Out({"put", "007", "a;=1+1", "--expires-at", "2100-01-01T00:00:00Z"});
  const std::string before = Out({"export"});
  const std::string header = "key,value,encoding,expires_at_ms\n";
  const std::string guarded = Out({"export", "--format", "csv"});
  EXPECT_EQ(guarded, header + "'007,\"a;'=1+1\",utf-8-guarded,'4102444800000\n");
  const std::string raw = Out({"export", "--format", "csv", "--raw-cells"});
  EXPECT_EQ(raw, header + "007,\"a;=1+1\",utf-8,4102444800000\n");
  for (const std::string& table : {guarded, raw}) {
    Out({"del", "007"});
    console_.in = table;
    Out({"import", "-"});
    EXPECT_EQ(Out({"export"}), before);
  }
}

// The key "lock" has a lease, and comes after more keys than fit into the first batches.
class RunLeasedImportTest : public RunTransferTest {
 protected:
  RunLeasedImportTest() {
    for (int i = 0; i < 3000; ++i) etcd_ += R"({"key":"YQ==","create_revision":2,"value":"MQ=="},)";
    etcd_ += R"({"key":"bG9jaw==","create_revision":3,"value":"MQ==","lease":7587}]})";
    testing::WriteWholeFile(file_, etcd_);
  }

  std::string etcd_ = R"({"header":{"cluster_id":1},"kvs":[)";
};

TEST_F(RunLeasedImportTest, NothingIsWrittenFromAFileOrAPipe) {
  console_.in = etcd_;
  const std::vector<std::vector<std::string>> commands = {
      {"import", "-"}, {"import", file_, "--yes"}, {"import", file_, "--dry-run"}};
  for (const std::vector<std::string>& words : commands) {
    EXPECT_THAT(Err(ExitCode::kUnsafe, words),
                ::testing::AllOf(HasSubstr("\"lock\""), HasSubstr("--skip-leased"),
                                 HasSubstr("--keep-leased"), HasSubstr("Nothing was written")));
  }
  Err(ExitCode::kUsage, {"import", file_, "--skip-leased", "--keep-leased"});
  EXPECT_EQ(Out({"keys"}), "");
}

TEST_F(RunLeasedImportTest, AnOptionSkipsOrKeepsTheKey) {
  EXPECT_THAT(Out({"import", file_, "--skip-leased", "--if-absent"}),
              HasSubstr("left out 1 leased"));
  EXPECT_EQ(Out({"keys"}), "a\n");
  Out({"import", file_, "--keep-leased", "--if-absent"});
  EXPECT_EQ(Out({"keys"}), "a\nlock\n");
}

TEST_F(RunTransferTest, APipeFromEtcdWithoutLeasesNeedsNoOption) {
  console_.in = R"({"key":"YQ==","create_revision":2,"value":"MQ==","lease":0})";
  Out({"import", "-"});
  EXPECT_EQ(Out({"scan"}), "a\t1\n");
}

TEST_F(RunTransferTest, AnExportIsNotResumedInAnotherFormat) {
  ASSERT_TRUE(ExportFile(file_, "id", "csv").Append("one\n", 1, "behind-one").ok());
  EXPECT_THAT(Message(ExportFile(file_, "id").Resume()), HasSubstr("another format"));
}

TEST_F(RunTransferTest, ImportAndRestorePointToEachOther) {
  Out({"export", file_});
  EXPECT_THAT(Err(ExitCode::kUsage, {"restore", file_}), HasSubstr("kvctl import"));
  EXPECT_THAT(Err(ExitCode::kError, {"import", folder_.path()}), HasSubstr("kvctl restore"));
  console_.in = Out({"backup", "create", "-"});
  EXPECT_THAT(Err(ExitCode::kDamaged, {"import", "-"}), HasSubstr("kvctl restore"));
}

TEST_F(RunTransferTest, AnImportIntoAHangingNodeEndsWithItsTimeout) {
  for (int i = 0; i < 1500; ++i) console_.in += Record(std::to_string(i), "v");
  node_.Hang();
  Err(ExitCode::kDegraded, {"import", "-", "--timeout", "1s", "--quiet"});
}

TEST_F(RunTransferTest, AnImportWritesBatchesInWhichTheLastLineOfAKeyWins) {
  std::string lines;
  for (int i = 0; i < 3000; ++i) lines += Record("k" + std::to_string(i), "old");
  testing::WriteWholeFile(file_, lines + Record("k2999", "newer") + Record("k2999", "newest"));
  EXPECT_EQ(Out({"import", file_}), "imported 3002 keys\n");
  EXPECT_LT(node_.calls(), 1000);
  EXPECT_EQ(Out({"get", "k2999"}), "newest");
}

TEST_F(RunTransferTest, AKeyThatExistsKeepsNoOtherOfItsBatchFromBeingImported) {
  Out({"put", "k7", "kept"});
  for (int i = 0; i < 2000; ++i) console_.in += Record("k" + std::to_string(i), "new");
  EXPECT_EQ(Out({"import", "-", "--if-absent"}), "imported 1999 keys, kept 1 existing\n");
  EXPECT_EQ(Out({"get", "k7"}), "kept");
  EXPECT_EQ(Out({"count"}), "2000\n");
}

}  // namespace
}  // namespace kvd::kvctl
