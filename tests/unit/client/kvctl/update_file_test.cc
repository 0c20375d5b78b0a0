#include "client/kvctl/replicate/update_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/support/files.h"

namespace kvd::kvctl {
namespace {

class UpdateFileTest : public ::testing::Test {
 protected:
  [[nodiscard]] bool IsUnfinishedFor(const CopyState& state) const {
    const auto found = file_.FindUnfinished(state);
    return found.ok() && *found == summary_;
  }

  const kvd::testing::TempFolder folder_;
  const std::string state_name_ = folder_.path() / "copy.json";
  UpdateFile file_{state_name_};
  const UpdateSummary summary_{
      .copy_id = 7, .saved_token = "old", .token = "new", .as_of_ms = 5, .is_one_state = false};
  const CopyState before_{.token = "old", .needs_sweep = false, .copy_id = 7};
};

TEST_F(UpdateFileTest, AnUpdateIsReadAsItWasWritten) {
  const client::PartsPage page{.root = {3, "root", 4, 2},
                               .parts = {{1, std::nullopt}, {2, "part"}},
                               .is_last = true,
                               .is_difference = true};
  ASSERT_TRUE(file_.Append(KeyChanges{{"deleted", {}}, {"empty", {"", 9}}}).ok());
  ASSERT_TRUE(file_.Append(CollectionPage{"queue", page}).ok());
  ASSERT_TRUE(file_.Commit(summary_).ok());

  std::vector<UpdateEntry> entries;
  const auto keep = [&](UpdateEntry& entry) {
    entries.push_back(std::move(entry));
    return Ok();
  };
  ASSERT_TRUE(file_.Read(keep).ok());
  const auto& changes = std::get<KeyChanges>(entries.at(0));
  EXPECT_EQ(changes.at("deleted").value, std::nullopt);
  EXPECT_TRUE(changes.at("empty").value == "" && changes.at("empty").expires_at_ms == 9);
  const auto& [key, read] = std::get<CollectionPage>(entries.at(1));
  EXPECT_TRUE(key == "queue" && read.parts == page.parts);
  EXPECT_TRUE(read.root.version == 3 && read.root.value == "root" && read.root.expires_at == 4 &&
              read.root.parts == 2);
  EXPECT_TRUE(!read.is_first && read.is_last && read.is_difference);
  EXPECT_TRUE(std::get<UpdateSummary>(entries.at(2)) == summary_);
}

TEST_F(UpdateFileTest, ADraftIsNeverTakenForAnUpdateAndLeavesNoFile) {
  ASSERT_TRUE(file_.Append(KeyChanges{{"a", {"v"}}}).ok());
  EXPECT_FALSE(*file_.FindUnfinished(before_));
  file_.DropDraft();
  EXPECT_TRUE(std::filesystem::is_empty(folder_.path()));
}

TEST_F(UpdateFileTest, AnUpdateIsFinishedOnlyByTheCopyThatStandsBeforeOrRightBehindIt) {
  ASSERT_TRUE(file_.Commit(summary_).ok());
  EXPECT_TRUE(IsUnfinishedFor(before_));
  EXPECT_TRUE(IsUnfinishedFor({.token = "new", .needs_sweep = false, .copy_id = 7}));
  EXPECT_FALSE(IsUnfinishedFor({.token = "later", .needs_sweep = false, .copy_id = 7}));
  EXPECT_FALSE(IsUnfinishedFor({.token = "old", .needs_sweep = false, .copy_id = 8}));
  EXPECT_FALSE(IsUnfinishedFor({.token = "old", .needs_sweep = true, .copy_id = 7}));
}

TEST_F(UpdateFileTest, EveryChangedByteAndEveryMissingEndIsNoticed) {
  ASSERT_TRUE(file_.Append(KeyChanges{{"a", {"v"}}}).ok());
  ASSERT_TRUE(file_.Commit(summary_).ok());
  const std::string name = state_name_ + ".update";
  const std::string whole = kvd::testing::ReadWholeFile(name);
  for (size_t at = 0; at < whole.size(); ++at) {
    std::string changed = whole;
    ++changed[at];
    kvd::testing::WriteWholeFile(name, changed);
    EXPECT_FALSE(file_.FindUnfinished(before_).ok()) << at;
    kvd::testing::WriteWholeFile(name, whole.substr(0, at));
    EXPECT_FALSE(IsUnfinishedFor(before_)) << at;
  }
}

}  // namespace
}  // namespace kvd::kvctl
