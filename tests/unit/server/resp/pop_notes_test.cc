// Pops of a process that crashes, and what the next process does with their notes.

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/resp/port/note_file.h"
#include "server/resp/port/note_folder.h"
#include "tests/support/fake_note_memory.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class PopNotesTest : public Talking {
 protected:
  PopNotesTest() { Reset(); }
  ~PopNotesTest() override { Crash(); }

  void Reset() {
    Crash();
    Say("DEL q z s\nRPUSH q A B C D E\nZADD z 1 F 2 G\nSADD s H");
    memory_.content.clear();
    backend_.logged.clear();
    Start();
  }

  void Crash() {
    backend_.ForgetCallbacks();
    backend_.before = nullptr;
    backend_.answers_to_lose = 0;
    sessions_.resize(1);
    process_.reset();
    memory_.writes_left = INT64_MAX;
  }

  void Start() {
    process_.emplace(backend_);
    process_->scheduler.settler().Resume(memory_, cluster_, backend_.Draw());
  }

  void Restart() {
    Crash();
    Start();
    Settle();
  }

  Session& Worker(std::string_view lines) {
    Session& worker =
        *sessions_.emplace_back(std::make_shared<Session>(Client(), *process_, [] {}));
    Send(worker, lines);
    return worker;
  }

  // The replies stay unsent.
  Session& Popped(std::string_view lines) {
    Session& worker = Worker(lines);
    Settle();
    return worker;
  }

  // Returns once the commit has been carried out or refused, and its outcome is unknown.
  void PopInDoubt(std::string_view lines, bool is_applied) {
    bool is_asked = false;
    backend_.answers_to_lose = 1000;
    backend_.before = [&](const node::Operation& operation) -> std::optional<Refusal> {
      if (WritesOf(operation).empty()) return std::nullopt;
      is_asked = true;
      return is_applied ? std::nullopt : std::optional(Refusal{Reason::kOutcomeUnknown, "lost"});
    };
    Worker(lines);
    while (!is_asked) backend_.Step();
  }

  // Nothing that the process asks for after its crash reaches the cluster.
  void CrashAfter(int64_t writes) {
    memory_.writes_left = writes;
    backend_.before = [this](const node::Operation&) {
      return memory_.has_crashed() ? std::optional(Refusal{Reason::kNoMajority, "crashed"})
                                   : std::nullopt;
    };
  }

  void RunUntilCrash() {
    do {
      for (const auto& session : sessions_) session->Advance();
    } while (!memory_.has_crashed() && backend_.Step());
  }

  // Each element is one capital letter. They are sorted.
  static std::string ElementsIn(std::string replies) {
    std::erase_if(replies, [](char c) { return c < 'A' || c > 'Z'; });
    std::ranges::sort(replies);
    return replies;
  }

  std::string Stored() { return Say("LRANGE q 0 -1\nZRANGE z 0 -1\nSMEMBERS s"); }
  uint64_t unsettled() { return process_->scheduler.put_backs().counts().unsettled; }

  std::string Logged() {
    std::string text;
    for (const LogLine& line : backend_.logged) {
      text += line.message;
      for (const LogField& field : line.fields) text += " " + field.value;
    }
    return text;
  }

  FakeNoteMemory memory_;
  uint64_t cluster_ = 1;
  // Clang 14 cannot emplace an aggregate.
  struct Process : Commons {
    explicit Process(Backend& node) : Commons{node} {}
  };
  std::optional<Process> process_;
};

TEST_F(PopNotesTest, EachUnansweredPopIsBackAfterACrash) {
  const std::string before = Stored();
  for (const char* pop :
       {"LPOP q", "RPOP q 2", "LPOP q\nLPOP q\nRPOP q", "BRPOP q 0", "LMPOP 1 q LEFT COUNT 9",
        "ZPOPMIN z\nLPOP q", "BZPOPMAX z 0", "SPOP s"}) {
    SCOPED_TRACE(pop);
    Popped(pop);
    Restart();
    EXPECT_EQ(Stored(), before);
    for (const bool is_applied : {true, false}) {
      PopInDoubt(pop, is_applied);
      Restart();
      EXPECT_EQ(Stored(), before);
    }
  }
  EXPECT_THAT(Logged(), Not(HasSubstr("may be lost")));
}

TEST_F(PopNotesTest, TheOutcomeOfACommitWithRangeChecksIsLearnedAfterACrash) {
  PopInDoubt("MULTI\nKEYS *\nLPOP q\nEXEC", /*is_applied=*/true);
  Restart();
  EXPECT_THAT(Logged(), Not(HasSubstr("cannot be learned")));
  EXPECT_EQ(unsettled(), 1U) << "the pop of a transaction is reported, and not put back";
}

TEST_F(PopNotesTest, AnElementGoesBackToItsDatabase) {
  Popped("SELECT 3\nRPUSH q job\nLPOP q");
  Restart();
  EXPECT_EQ(Say("LLEN q\nSELECT 3\nLPOP q"), ":5 +OK $3 job");
}

TEST_F(PopNotesTest, AnElementThatWentStraightToAWaiterIsBackOnce) {
  Session& first = Popped("BRPOP empty 0");
  EXPECT_EQ(Heard(Popped("LPUSH empty job")), ":1");
  Popped("BRPOP empty 0");
  first.Close();
  Settle();
  EXPECT_EQ(Say("LLEN empty"), ":0");
  Restart();
  EXPECT_EQ(Say("LRANGE empty 0 -1"), "*1 $3 job");
}

TEST_F(PopNotesTest, OnlyThePopsOfWhichNoByteWasSentGoBack) {
  Session& worker = Popped("LPOP q\nLPOP q\nLPOP q");
  EXPECT_EQ(worker.BeginSend(), "$1\r\nA\r\n$1\r\nB\r\n$1\r\nC\r\n");
  worker.OnSent(8);
  Restart();
  EXPECT_EQ(ElementsIn(Stored()), "CDEFGH");
}

TEST_F(PopNotesTest, ACrashDuringASendRepeatsNothingAndLosesFewPops) {
  Say("DEL q\nRPUSH q" + Numbered("job", 1000));
  std::string pops = "LPOP q";
  for (int i = 1; i < 1000; ++i) pops += "\nLPOP q";
  EXPECT_THAT(std::string(Popped(pops).BeginSend()), ::testing::EndsWith("job127\r\n"));
  Restart();
  EXPECT_EQ(Say("LLEN q\nLINDEX q 0\nLINDEX q -1"), ":872 $6 job128 $6 job999");
}

// The first process delivers, puts back, and hands a put-back element to a waiter. The second one
// crashes while it settles.
TEST_F(PopNotesTest, CrashesAtAnyTwoMomentsRepeatNothingAndLoseOnlyWhatIsBeingSent) {
  bool has_first_crash = true;
  for (int64_t first = 0; has_first_crash; ++first) {
    bool has_second_crash = true;
    for (int64_t second = 0; has_second_crash; ++second) {
      SCOPED_TRACE(::testing::Message() << "crashes after " << first << " and " << second);
      Reset();
      CrashAfter(first);
      Session& reader = Worker("LPOP q");
      Session& leaver = Worker("RPOP q 2\nSPOP s\nZPOPMIN z 2");
      RunUntilCrash();
      Worker("BZPOPMIN z 0\nLPOP q");
      RunUntilCrash();
      std::string delivered;
      if (!memory_.has_crashed()) {
        const std::string reply(reader.BeginSend());
        if (!memory_.has_crashed()) delivered = reply;
        reader.OnSent(reply.size());
        leaver.Close();
        RunUntilCrash();
      }
      has_first_crash = memory_.has_crashed();
      Crash();
      CrashAfter(second);
      Start();
      RunUntilCrash();
      has_second_crash = memory_.has_crashed();
      Restart();
      ASSERT_EQ(ElementsIn(delivered + Stored()), "ABCDEFGH");
    }
  }
}

TEST_F(PopNotesTest, AStopDuringAnOutageLeavesThePopToTheNextStart) {
  PopInDoubt("LPOP q", /*is_applied=*/true);
  process_->scheduler.Stop();
  Restart();
  EXPECT_EQ(Say("LLEN q"), ":5");
}

TEST_F(PopNotesTest, APopOfAScriptOrTransactionIsCountedOnceAndNotUndone) {
  Popped("MULTI\nLPOP q\nEXEC");
  PopInDoubt("EVAL \"return redis.call('lpop', 'q')\" 0", /*is_applied=*/true);
  Restart();
  EXPECT_EQ(unsettled(), 2U);
  Restart();
  EXPECT_EQ(unsettled(), 0U);
  EXPECT_EQ(Say("LLEN q"), ":3");
}

TEST_F(PopNotesTest, ACommitThatThePartitionHasForgottenIsCounted) {
  PopInDoubt("LPOP q", /*is_applied=*/true);
  Crash();
  backend_.before = [](const node::Operation&) { return Refusal{Reason::kBaseTooOld, "no"}; };
  Start();
  Settle();
  EXPECT_EQ(unsettled(), 1U);
  Restart();
  EXPECT_EQ(Say("LLEN q"), ":4");
}

TEST_F(PopNotesTest, NotesThatMayBeOutdatedAreCountedOnceAndNeverUsed) {
  const std::vector<std::pair<std::string, std::function<void()>>> changes = {
      {"has restarted", [this] { ++memory_.found_in.boot; }},
      {"is a copy", [this] { ++memory_.found_in.file; }},
      {"another cluster", [this] { ++cluster_; }},
      {"another program", [this] { memory_.found_in.changed_at = 1000; }},
      {"boot id", [this] { memory_.found_in.boot = 0; }}};
  for (const auto& [reason, change] : changes) {
    SCOPED_TRACE(reason);
    Reset();
    Popped("LPUSH q secret\nLPOP q");
    PopInDoubt("LPOP q", /*is_applied=*/true);
    change();
    Restart();
    EXPECT_EQ(unsettled(), 2U);
    EXPECT_THAT(Logged(), ::testing::AllOf(HasSubstr(reason), Not(HasSubstr("secret"))));
    memory_.found_in.changed_at = 0;
    Restart();
    EXPECT_EQ(unsettled(), 0U);
    EXPECT_EQ(Say("LLEN q"), ":4");
  }
}

TEST_F(PopNotesTest, NoDamagedByteRepeatsOrInventsAnElement) {
  for (size_t at = 0; at < 800; ++at) {
    SCOPED_TRACE(at);
    Reset();
    Popped("LPOP q");
    const std::string delivered = Heard(Popped("LPOP q"));
    PopInDoubt("ZPOPMIN z", /*is_applied=*/at % 2 == 0);
    Crash();
    memory_.content[at] = static_cast<char>(memory_.content[at] ^ (1U << at % 3));
    Restart();
    const std::string elements = ElementsIn(delivered + Stored());
    ASSERT_TRUE(std::ranges::includes(std::string_view("ABCDEFGH"), elements)) << elements;
    ASSERT_GE(elements.size(), 6U);
  }
}

TEST_F(PopNotesTest, NotesAreTakenAgainAfterAnyTruncation) {
  for (const size_t size : {0, 1, 63, 64, 100, 300}) {
    Reset();
    Popped("LPOP q");
    Crash();
    memory_.content.resize(size);
    Restart();
    const std::string before = Stored();
    Popped("LPOP q");
    Restart();
    EXPECT_EQ(Stored(), before) << size;
  }
}

TEST_F(PopNotesTest, ALargeElementIsNotedAndItsSpaceIsFreed) {
  const std::string large(NoteStore::kMinBytes * 2, 'x');
  session_.OnInput("*3\r\n$5\r\nLPUSH\r\n$1\r\nq\r\n$524288\r\n" + large + "\r\n");
  Say("PING");
  Popped("LPOP q");
  process_->scheduler.notes().Shrink();
  Restart();
  EXPECT_THAT(Say("LINDEX q 0"), ::testing::EndsWith(large));
  process_->scheduler.notes().Shrink();
  EXPECT_EQ(memory_.content.size(), NoteStore::kMinBytes);

  memory_.max_bytes = NoteStore::kMinBytes;
  EXPECT_THAT(Heard(Popped("LPOP q")), ::testing::EndsWith(large));
  EXPECT_THAT(Logged(), HasSubstr("a pop is not noted"));
}

TEST_F(PopNotesTest, APutBackThatCannotBeNotedIsNotRepeated) {
  memory_.max_bytes = NoteStore::kMinBytes;
  session_.OnInput("*3\r\n$5\r\nLPUSH\r\n$1\r\nq\r\n$100000\r\n" + std::string(100'000, 'x') +
                   "\r\n");
  Say("PING");
  Session& leaver = Popped("LPOP q");
  backend_.answers_to_lose = 1000;
  leaver.Close();
  while (backend_.answers_to_lose == 1000) backend_.Step();
  EXPECT_THAT(Logged(), HasSubstr("a pop is not noted"));
  Restart();
  EXPECT_EQ(Say("LLEN q"), ":6");
}

TEST_F(PopNotesTest, ASlowReaderDoesNotMakeTheNotesGrow) {
  Popped("LPOP q");
  Session& worker = Popped("PING");
  const std::string cycle = "RPUSH q " + std::string(2000, 'x') + "\nLPOP q";
  for (int i = 0; i < 300; ++i) Say(worker, cycle);
  EXPECT_EQ(memory_.content.size(), NoteStore::kMinBytes);
}

class NoteFileTest : public ::testing::Test {
 protected:
  ~NoteFileTest() override { std::filesystem::remove(path_); }

  const std::string path_ = ::testing::TempDir() + "POPS" + std::to_string(getpid());
};

TEST_F(NoteFileTest, ItIsPrivateAndKeepsWhatWasWritten) {
  NoteFile file(path_);
  ASSERT_TRUE(file.Resize(4096).ok());
  file.Write(1, "note");
  EXPECT_EQ(std::filesystem::status(path_).permissions(), std::filesystem::perms(0600));
  NoteFile again(path_);
  EXPECT_EQ(again.bytes().substr(1, 4), "note");
  EXPECT_EQ(again.origin().file, file.origin().file);
}

TEST_F(NoteFileTest, ABusErrorEmptiesTheFileAndSparesTheProcess) {
  NoteFile file(path_);
  ASSERT_TRUE(file.Resize(NoteStore::kMinBytes).ok());
  std::filesystem::resize_file(path_, 100);
  file.Write(NoteStore::kMinBytes / 2, "note");
  EXPECT_EQ(std::filesystem::file_size(path_), 0U);
  EXPECT_TRUE(file.bytes().empty());
  EXPECT_FALSE(file.Resize(NoteStore::kMinBytes).ok());
}

TEST_F(NoteFileTest, AFileThatCannotBeOpenedIsEmptyAndSaysWhy) {
  std::filesystem::create_directory(path_);
  NoteFile file(path_);
  EXPECT_TRUE(file.bytes().empty());
  EXPECT_THAT(kvd::Message(file.Resize(4096)), HasSubstr(path_ + ": Is a directory"));
}

class NoteFolderTest : public NoteFileTest {
 protected:
  ~NoteFolderTest() override { std::filesystem::remove_all(location_.folder); }

  std::unique_ptr<NoteFile> Open() {
    return OpenNoteFile(location_, [this](const LogLine& /*line*/) { ++warnings_; });
  }

  static void AddNote(NoteFile& file) {
    NoteStore store;
    (void)store.Open(file, /*cluster=*/1, /*salt=*/2);
    ASSERT_TRUE(store.Add({NoteStore::Kind::kOwed}, "job").ok());
  }

  [[nodiscard]] bool UsesDataDirectory() const { return std::filesystem::exists(path_); }

  NoteLocation location_{.folder = path_ + "-notes", .node = {}, .fallback_path = path_};
  int warnings_ = 0;
};

TEST_F(NoteFolderTest, TheNextProcessFindsTheNotesOutsideOfTheDataDirectory) {
  AddNote(*Open());
  EXPECT_TRUE(NoteStore::HasNotes(*Open()));
  EXPECT_FALSE(UsesDataDirectory());
  EXPECT_EQ(warnings_, 0);
}

TEST_F(NoteFolderTest, ANodeWhoseDataDirectoryWentBackDoubtsItsNotes) {
  const auto doubt_at = [this](uint64_t starts) {
    location_.starts = starts;
    return std::string(NoteStore().Open(*Open(), /*cluster=*/1, /*salt=*/3).doubt);
  };
  location_.starts = 5;
  AddNote(*Open());
  EXPECT_EQ(doubt_at(6), "");
  EXPECT_THAT(doubt_at(6), HasSubstr("restored"));
}

TEST_F(NoteFolderTest, NotesInTheDataDirectoryAreSettledBeforeItsFileIsRemoved) {
  NoteFile old(path_);
  AddNote(old);
  EXPECT_TRUE(NoteStore::HasNotes(*Open()));
  ASSERT_TRUE(old.Resize(0).ok());
  (void)Open();
  EXPECT_FALSE(UsesDataDirectory());
}

TEST_F(NoteFolderTest, TheNotesThatAStopLeavesOutliveTheTmpfs) {
  const auto file = Open();
  AddNote(*file);
  CloseNoteFile(location_, *file);
  EXPECT_EQ(std::filesystem::remove_all(location_.folder), 1U);
  const NoteStore::Found found = NoteStore().Open(*Open(), /*cluster=*/1, /*salt=*/3);
  EXPECT_EQ(found.doubt, "");
  ASSERT_EQ(found.notes.size(), 1U);
  EXPECT_EQ(found.notes[0].body, "job");
}

TEST_F(NoteFolderTest, AFolderThatOthersMayWriteIsNotUsed) {
  std::filesystem::create_directory(location_.folder);
  std::filesystem::permissions(location_.folder, std::filesystem::perms::all);
  (void)Open();
  EXPECT_TRUE(UsesDataDirectory());
  EXPECT_EQ(warnings_, 1);
}

TEST_F(NoteFolderTest, ALinkIsNotUsed) {
  const std::string target = path_ + "-target";
  ASSERT_EQ(mkdir(target.c_str(), S_IRWXU), 0);
  std::filesystem::create_directory_symlink(target, location_.folder);
  (void)Open();
  EXPECT_TRUE(UsesDataDirectory());
  EXPECT_EQ(std::filesystem::remove_all(target), 1U);
}

TEST_F(NoteFolderTest, ACopyOfARunningNodeDoesNotShareItsFile) {
  const auto running = Open();
  (void)Open();
  EXPECT_TRUE(UsesDataDirectory());
}

TEST_F(NoteFolderTest, OnlyOldFilesWithoutNotesOrAProcessAreRemoved) {
  (void)Open();
  const auto path_of = [this](const std::string& name) { return location_.folder + "/" + name; };
  NoteFile running(path_of("running.pops"));
  ASSERT_TRUE(running.Lock().ok());
  NoteFile crashed(path_of("crashed.pops"));
  AddNote(crashed);
  for (const char* name : {"abandoned.pops", "other.txt", "recent.pops"}) {
    const NoteFile created(path_of(name));
  }
  const auto old = std::filesystem::file_time_type::clock::now() - std::chrono::days(2);
  for (const char* name : {"running.pops", "crashed.pops", "abandoned.pops", "other.txt"}) {
    std::filesystem::last_write_time(path_of(name), old);
  }
  (void)Open();
  EXPECT_FALSE(std::filesystem::exists(path_of("abandoned.pops")));
  for (const char* name : {"running.pops", "crashed.pops", "other.txt", "recent.pops"}) {
    EXPECT_TRUE(std::filesystem::exists(path_of(name))) << name;
  }
}

}  // namespace
}  // namespace kvd::resp
