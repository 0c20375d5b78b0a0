// Which files and folders are synced, and in which order. tests/machines cuts the power.

#include "client/files/file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace kvd::files {
namespace {

namespace fs = std::filesystem;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::vector<std::string>& SyncedPaths() {
  static std::vector<std::string> paths;
  return paths;
}

int NoteAndSync(int call, int fd) {
  SyncedPaths().push_back(fs::read_symlink("/proc/self/fd/" + std::to_string(fd)));
  return static_cast<int>(syscall(call, fd));
}

class DurableFileTest : public ::testing::Test {
 protected:
  DurableFileTest() {
    fs::create_directory(folder_);
    SyncedPaths().clear();
  }
  ~DurableFileTest() override {
    umask(umask_);
    fs::remove_all(folder_);
  }

  const mode_t umask_ = umask(027);
  const std::string folder_ =
      fs::canonical(::testing::TempDir()) / ("durable" + std::to_string(getpid()));
  const std::string file_ = folder_ + "/file";
};

TEST_F(DurableFileTest, AReplacementIsSyncedBeforeItGetsItsNameAndTheFolderAfterwards) {
  std::ofstream(file_ + ".kvctl-tmp") << "left by a crash";
  ASSERT_TRUE(ReplaceFile(file_, "new", Readers::kOwner).ok());
  EXPECT_THAT(SyncedPaths(), ElementsAre(file_ + ".kvctl-tmp", folder_));
  EXPECT_EQ(SizeOfFile(file_), 3);
}

TEST_F(DurableFileTest, AReplacementHasTheModeOfItsReaders) {
  const auto mode_for = [&](Readers readers) {
    EXPECT_TRUE(ReplaceFile(file_, "", readers).ok());
    return static_cast<int>(fs::status(file_).permissions());
  };
  EXPECT_EQ(mode_for(Readers::kOwner), 0600);
  EXPECT_EQ(mode_for(Readers::kByUmask), 0640);
  EXPECT_EQ(mode_for(Readers::kEverybody), 0644);
}

TEST_F(DurableFileTest, AFileThatIsWrittenInPlaceIsSyncedWithItsFolder) {
  ASSERT_TRUE(WriteFile(file_, "bytes").ok());
  EXPECT_THAT(SyncedPaths(), ElementsAre(file_, folder_));
}

TEST_F(DurableFileTest, DevicesAndPipesAreWrittenToo) {
  EXPECT_TRUE(WriteFile("/dev/null", "bytes").ok());
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  EXPECT_TRUE(WriteFile("/dev/fd/" + std::to_string(ends[1]), "bytes").ok());
  for (const int end : ends) close(end);
}

TEST_F(DurableFileTest, TheNameOfEachNewFolderIsSynced) {
  ASSERT_TRUE(MakeFolders(folder_ + "/a/b").ok());
  ASSERT_TRUE(MakeFolders(folder_ + "/a/b/").ok());
  EXPECT_THAT(SyncedPaths(), ElementsAre(folder_, folder_ + "/a"));
}

TEST_F(DurableFileTest, AFolderThatCannotBeMadeIsNamed) {
  std::ofstream(file_) << "in the way";
  EXPECT_THAT(Message(MakeFolders(file_ + "/a/b")), HasSubstr(file_ + "/a: not a directory"));
}

}  // namespace
}  // namespace kvd::files

// These take the place of the C library's functions in this program.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" int fsync(int fd) {
  return kvd::files::NoteAndSync(SYS_fsync, fd);
}

extern "C" int fdatasync(int fd) {
  return kvd::files::NoteAndSync(SYS_fdatasync, fd);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
