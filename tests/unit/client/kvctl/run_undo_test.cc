// A cluster whose backup has a=old and b=old. Since then a was changed, b deleted and c added.

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/files/file.h"
#include "client/kvctl/bulk/undo_record.h"
#include "tests/support/files.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class RunUndoTest : public RunWorld {
 protected:
  static constexpr const char* kLive = "a\tlive\nc\tlive\n";
  static constexpr const char* kRestored = "a\told\nb\told\n";

  RunUndoTest() {
    variables_["HOME"] = temp_.path();
    for (const char* key : {"a", "b"}) Out({"put", key, "old"});
    Out({"backup", "create", backups_});
    Out({"del", "b"});
    for (const char* key : {"a", "c"}) Out({"put", key, "live"});
  }

  std::string Restore(std::vector<std::string> more = {}) {
    more.insert(more.begin(), {"restore", backups_, "--exact", "--confirm", "demo"});
    return Out(more);
  }

  [[nodiscard]] std::vector<UndoRecord> Records() const { return *ListUndoRecords(folder_); }

  // Gives the latest record the name of one that began at `time`.
  void Backdate(const std::string& time) const {
    std::filesystem::rename(Records().back().path(), folder_ + "/000001-" + time + ".undo");
  }

  const testing::TempFolder temp_;
  const std::string backups_ = temp_.path() / "backups";
  const std::string folder_ = temp_.path() / ".local/state/kvctl/undo";
};

TEST_F(RunUndoTest, ARestoreNamesItsRecordWhichOnlyItsOwnerMayRead) {
  Restore();
  const UndoRecord record = Records().at(0);
  EXPECT_THAT(console_.err, ::testing::EndsWith("kvctl undo " + record.name + "\n"));
  using std::filesystem::perms;
  EXPECT_EQ(std::filesystem::status(record.path()).permissions(), perms::owner_all);
  for (const auto& file : std::filesystem::directory_iterator(record.path())) {
    EXPECT_EQ(file.status().permissions(), perms::owner_read | perms::owner_write) << file.path();
  }
  EXPECT_THAT(Out({"undo", "--list"}),
              AllOf(HasSubstr(record.name), HasSubstr("finished"), HasSubstr("restore --exact")));
}

TEST_F(RunUndoTest, AnUndoShowsItsImpactAndAsks) {
  EXPECT_THAT(Restore({"-o", "json"}), HasSubstr(R"("undo":"000001-)"));
  const auto effect = HasSubstr("adds 1 key, overwrites 1 key, deletes 1 key");
  EXPECT_THAT(Out({"undo", "--dry-run"}), AllOf(effect, HasSubstr("cluster demo (")));
  EXPECT_THAT(Err(ExitCode::kUsage, {"undo"}), AllOf(effect, HasSubstr("--yes")));
  console_.terminal = true;
  console_.in = "n\ny\n";
  Err(ExitCode::kError, {"undo"});
  EXPECT_EQ(Records().size(), 1U);
  console_.columns = 200;
  EXPECT_THAT(Out({"undo"}), AllOf(effect, HasSubstr("put back 2 keys, deleted 1")));
  console_.terminal = false;
  EXPECT_EQ(Out({"scan"}), kLive);
}

TEST_F(RunUndoTest, AnUndoIsUndoneOnlyByItsName) {
  Restore();
  Out({"undo", "-y"});
  EXPECT_THAT(Out({"undo", "-y"}), HasSubstr("already undone"));
  EXPECT_EQ(Out({"scan"}), kLive);
  Out({"undo", "-y", Records().back().name});
  EXPECT_EQ(Out({"scan"}), kRestored);
  Out({"undo", "-y"});
  EXPECT_EQ(Out({"scan"}), kLive);
}

TEST_F(RunUndoTest, TwoCommandsAreUndoneOneAfterTheOther) {
  Restore();
  Out({"del", "--prefix", "a", "--undo", "-y"});
  Out({"undo", "-y"});
  Out({"undo", "-y", Records().front().name});
  EXPECT_EQ(Out({"scan"}), kLive);
}

TEST_F(RunUndoTest, AKeyThatWasWrittenSinceStaysAndIsNamedEvenIfItsValueIsTheSame) {
  Restore();
  Out({"put", "a", "old"});
  EXPECT_THAT(Out({"undo", "-y"}), ::testing::ContainsRegex("left +.?a.*left 1 written since"));
  EXPECT_THAT(console_.err, HasSubstr("--overwrite"));
  EXPECT_EQ(Out({"scan"}), "a\told\nc\tlive\n");
  Out({"undo", "-y", "--overwrite"});
  EXPECT_EQ(Out({"scan"}), kLive);
}

TEST_F(RunUndoTest, AKeyThatIsWrittenAfterTheComparisonIsSavedAsItThenIs) {
  const auto writer = client::Client::Open({.endpoints = {node_.address()}});
  console_.terminal = true;
  console_.in = "y\n";
  Out({"put", "b:other", "live"});
  console_.on_out = [&] { EXPECT_TRUE(writer->Put("b", "during the question").ok()); };
  EXPECT_EQ(Do({"restore", backups_, "--prefix", "b", "--exact", "-q"}), ExitCode::kDone);
  console_.on_out = nullptr;
  console_.terminal = false;
  EXPECT_EQ(Out({"get", "b"}), "old");
  Out({"undo", "-y"});
  EXPECT_EQ(Out({"get", "b"}), "during the question");
}

TEST_F(RunUndoTest, AReaderThatHasGoneDoesNotEndTheUndo) {
  Restore();
  for (const char* key : {"a", "b"}) Out({"put", key, "since"});
  console_.closed = true;
  Do({"undo", "-y"});
  console_.closed = false;
  EXPECT_EQ(Out({"get", "c"}), "live");
}

// A closed output fails the restore at its end, and so leaves its record unfinished.
TEST_F(RunUndoTest, ARepeatedRunContinuesItsRecordUnlessAnotherCommandCameBetween) {
  const auto fail = [&] {
    console_.closed = true;
    EXPECT_EQ(Do({"restore", backups_, "--overwrite"}), ExitCode::kError);
    console_.closed = false;
  };
  fail();
  fail();
  EXPECT_EQ(Records().size(), 1U);
  Out({"del", "--prefix", "a", "--undo", "-y"});
  fail();
  const std::vector<UndoRecord> records = Records();
  ASSERT_EQ(records.size(), 3U);
  for (auto at = records.rbegin(); at != records.rend(); ++at) Out({"undo", "-y", at->name});
  EXPECT_EQ(Out({"scan"}), kLive);
}

TEST_F(RunUndoTest, TheRecordOfACommandThatWasKilledAtItsQuestionIsPassedOver) {
  Restore();
  UndoRecord empty = UndoRecord::Next(folder_, Records(), Records().back().began_at);
  empty.run = Records().back().run;
  std::filesystem::create_directory(empty.path());
  ASSERT_TRUE(empty.WriteHead().ok());
  Out({"undo", "-y"});
  EXPECT_EQ(Out({"scan"}), kLive);
}

TEST_F(RunUndoTest, NothingIsSavedUnlessKeysAreDisplacedAndThatIsWanted) {
  Out({"restore", backups_});
  Restore({"--no-undo"});
  Restore();
  Out({"del", "--prefix", "", "--confirm", "demo"});
  Restore();
  EXPECT_EQ(console_.err, "");
  EXPECT_EQ(Out({"undo", "--list"}), "");
  EXPECT_EQ(Records().size(), 1U) << "a mark replaces the earlier ones";
}

TEST_F(RunUndoTest, AnUndoWithoutANameStopsAtACommandThatSavedNothing) {
  const std::string file = temp_.path() / "keys.csv";
  testing::WriteWholeFile(file, "key,value\na,imported\n");
  const std::vector<std::vector<std::string>> commands = {
      {"del", "--prefix", "b", "-y"},
      {"import", file},
      {"restore", backups_},
      {"restore", backups_, "--overwrite", "--no-undo"},
      {"restore", backups_, "--overwrite", "--undo-dir", temp_.path() / "elsewhere"}};
  for (const std::vector<std::string>& words : commands) {
    Restore();
    const std::string earlier = Records().back().name;
    Out(words);
    const std::string keys = Out({"scan"});
    EXPECT_THAT(Err(ExitCode::kNotFound, {"undo", "-y"}),
                AllOf(HasSubstr(" " + words[0] + " "), HasSubstr("saved nothing")));
    EXPECT_EQ(Out({"scan"}), keys);
    Out({"undo", "-y", "--overwrite", earlier});
    EXPECT_EQ(Out({"scan"}), kLive);
  }
}

TEST_F(RunUndoTest, ADeletionThatChangesNothingHereLeavesNoMarkForThisCluster) {
  Restore();
  Out({"del", "--prefix", "absent", "-y"});
  Out({"del", "--prefix", "a", "--dry-run"});
  const client::FakeKvd other({.cluster_id = 7});
  Out({"-e", other.address(), "put", "a", "v"});
  Out({"-e", other.address(), "del", "--prefix", "a", "-y"});
  Out({"undo", "-y"});
  EXPECT_EQ(Out({"scan"}), kLive);
}

TEST_F(RunUndoTest, TheDefaultFolderUnderAnotherNameGetsNoMark) {
  Restore({"--undo-dir", folder_ + "/"});
  Out({"undo", "-y"});
  EXPECT_EQ(Out({"scan"}), kLive);
}

TEST_F(RunUndoTest, AnImportThatWritesNothingLeavesNoMark) {
  Restore();
  console_.in = "key,value\n";
  Out({"import", "-"});
  Out({"undo", "-y"});
  EXPECT_EQ(Out({"scan"}), kLive);
}

// The state folder cannot be created, as in a container with a read-only home.
class RunUndoWithoutFolderTest : public RunUndoTest {
 protected:
  RunUndoWithoutFolderTest() { testing::WriteWholeFile(temp_.path() / ".local", ""); }
};

TEST_F(RunUndoWithoutFolderTest, ACommandThatWouldDestroyKeysChangesNothing) {
  const std::string piped = Out({"backup", "create", "-"});
  const std::vector<std::vector<std::string>> commands = {
      {"restore", backups_, "--overwrite", "--yes"},
      {"restore", backups_, "--exact", "--confirm", "demo"},
      {"restore", "-", "--overwrite"},
      {"del", "--prefix", "a", "--undo", "--yes"}};
  for (const bool has_home : {true, false}) {
    if (!has_home) variables_.erase("HOME");
    for (const std::vector<std::string>& words : commands) {
      console_.in = piped;
      EXPECT_THAT(Err(ExitCode::kUnsafe, words),
                  AllOf(HasSubstr("nothing was changed"), HasSubstr("--undo-dir"),
                        HasSubstr(words[0] == "del" ? "leave out --undo" : "--no-undo")));
      EXPECT_EQ(Out({"scan"}), kLive);
    }
  }
}

TEST_F(RunUndoWithoutFolderTest, BothOptionsOfTheRefusalLetTheCommandRun) {
  Restore({"--undo-dir", temp_.path() / "records"});
  EXPECT_THAT(console_.err, Not(HasSubstr("warning")));
  Out({"undo", "-y", "--undo-dir", temp_.path() / "records"});
  EXPECT_EQ(Out({"scan"}), kLive);
  Restore({"--no-undo"});
  EXPECT_EQ(Out({"scan"}), kRestored);
}

TEST_F(RunUndoWithoutFolderTest, ACommandThatDestroysNothingRuns) {
  EXPECT_EQ(Out({"del", "--prefix", "absent", "--undo", "-y"}), "deleted 0 keys\n");
  Out({"del", "a"});
  Out({"restore", backups_, "--overwrite"});
  EXPECT_EQ(Out({"scan"}), kRestored + std::string("c\tlive\n"));
  Out({"del", "b", "c"});
  Restore();
  EXPECT_EQ(Out({"scan"}), kRestored);
  console_.in = Out({"backup", "create", "-"});
  Out({"del", "b"});
  Out({"restore", "-", "--overwrite", "--prefix", "b"});
  EXPECT_EQ(Out({"scan"}), kRestored);
}

TEST_F(RunUndoWithoutFolderTest, ACommandThatSavesNothingAnywayRunsWithoutAWarning) {
  console_.in = "key,value\nc,imported\n";
  const std::vector<std::vector<std::string>> commands = {
      {"import", "-"}, {"del", "--prefix", "a", "-y"}, {"restore", backups_}};
  for (const std::vector<std::string>& words : commands) {
    Out(words);
    EXPECT_THAT(console_.err, Not(HasSubstr("warning")));
  }
  EXPECT_EQ(Out({"scan"}), kRestored + std::string("c\timported\n"));
}

TEST_F(RunUndoWithoutFolderTest, AKeyThatAppearsAfterTheComparisonIsNotOverwritten) {
  const auto writer = client::Client::Open({.endpoints = {node_.address()}});
  console_.on_err = [&] { EXPECT_TRUE(writer->Put("b", "meanwhile").ok()); };  // At the warning.
  EXPECT_EQ(Do({"restore", backups_, "--prefix", "b", "--overwrite"}), ExitCode::kUnsafe);
  console_.on_err = nullptr;
  EXPECT_EQ(Out({"get", "b"}), "meanwhile");
}

TEST_F(RunUndoTest, TheRecordOfAnotherClusterIsNotTakenBack) {
  Restore();
  const client::FakeKvd other({.cluster_id = 7});
  endpoints_ = other.address();
  const auto advice =
      AllOf(HasSubstr("check the endpoints"), HasSubstr("kvd recover"), HasSubstr("kvctl restore"));
  EXPECT_THAT(Err(ExitCode::kNotFound, {"undo", "-y"}), advice);
  EXPECT_THAT(Err(ExitCode::kUnsafe, {"undo", "-y", Records().back().name}), advice);
  EXPECT_TRUE(other.ids().empty());
  const client::FakeKvd staging({.cluster_id = 8, .cluster = "staging"});
  endpoints_ = staging.address();
  EXPECT_THAT(Err(ExitCode::kNotFound, {"undo", "-y"}),
              AllOf(HasSubstr(folder_), Not(HasSubstr("kvd recover"))));
}

TEST_F(RunUndoTest, OfADamagedRecordWhatIsSoundComesBackAndThatIsNoSuccess) {
  Restore();
  const std::string journal = Records().back().journal();
  std::string bytes = testing::ReadWholeFile(journal);
  bytes[50] = static_cast<char>(~bytes[50]);
  testing::WriteWholeFile(journal, bytes);
  EXPECT_EQ(Do({"undo", "-y"}), ExitCode::kDamaged);
  EXPECT_THAT(console_.err, HasSubstr(journal));
  EXPECT_EQ(Out({"get", "c"}), "live");
}

TEST_F(RunUndoTest, ARecordWithADamagedHeadIsNotPassedOver) {
  Restore();
  Out({"del", "--prefix", "a", "--undo", "-y"});
  testing::WriteWholeFile(Records().back().path() + "/head", "rotten");
  EXPECT_THAT(Err(ExitCode::kDamaged, {"undo", "-y"}), HasSubstr("nothing was changed"));
  EXPECT_THAT(Out({"undo", "--list"}), HasSubstr("damaged"));
}

TEST_F(RunUndoTest, ARecordThatIsInUseIsNotTakenBack) {
  Restore();
  files::File held;
  ASSERT_TRUE(held.Open(Records().back().journal(), O_RDONLY).ok() && held.Lock().ok());
  EXPECT_THAT(Err(ExitCode::kRefused, {"undo", "-y"}), HasSubstr("another kvctl"));
}

TEST_F(RunUndoTest, ARecordGoesWhenBothClocksSayThatItIsAWeekOld) {
  Restore();
  const UnixMillis began_at = Records().back().began_at;
  constexpr UnixMillis kDay = 86'400'000;
  EXPECT_EQ(ListLiveUndoRecords(folder_, began_at + 8 * kDay)->size(), 1U);
  Backdate("20200101T000000Z");
  const UnixMillis long_ago = Records().back().began_at;
  EXPECT_EQ(ListLiveUndoRecords(folder_, long_ago + 6 * kDay)->size(), 1U);
  Err(ExitCode::kNotFound, {"undo", "-y"});
  EXPECT_TRUE(std::filesystem::is_empty(folder_));
}

TEST_F(RunUndoTest, TheBackupOfAnotherClusterOfTheSameNameIsASurprise) {
  const client::FakeKvd other({.cluster_id = 7});
  endpoints_ = other.address();
  Out({"restore", backups_});
  EXPECT_THAT(console_.err, Not(HasSubstr("another cluster")));
  Out({"put", "a", "live"});
  EXPECT_THAT(Restore({"--dry-run", "-o", "json"}), HasSubstr(R"("surprises":["OTHER_CLUSTER"])"));
  console_.terminal = true;
  EXPECT_THAT(Err(ExitCode::kUnsafe, {"restore", backups_}), HasSubstr("of another cluster"));
  EXPECT_THAT(console_.out, Not(HasSubstr("Go on?")));
}

TEST_F(RunUndoTest, APrefixStaysInItsDatabaseWhateverItsLetters) {
  Out({"put", "kv:mode", "old"});
  Out({"put", "x", "old", "--db", "3"});
  Out({"backup", "create", backups_});
  for (const char* key : {"x", "y"}) Out({"put", key, "live", "--db", "3"});
  Out({"restore", backups_, "--prefix", "kv", "--exact", "-y"});
  EXPECT_THAT(Out({"del", "--prefix", "k", "--dry-run"}), HasSubstr("deletes 1 key"));
  EXPECT_EQ(Out({"del", "--prefix", "k", "-y"}), "deleted 1 key\n");
  EXPECT_EQ(Out({"del", "--prefix", "", "--db", "0", "--confirm", "demo"}), "deleted 2 keys\n");
  for (const char* key : {"x", "y"}) EXPECT_EQ(Out({"get", key, "--db", "3"}), "live");
}

}  // namespace
}  // namespace kvd::kvctl
