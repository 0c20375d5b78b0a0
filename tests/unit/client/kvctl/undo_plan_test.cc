// The key "k" has "old" at version 1, and a command writes "new" over it.

#include "client/kvctl/undo/undo_plan.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "common/hash.h"

namespace kvd::kvctl {
namespace {

class UndoPlanTest : public ::testing::Test {
 protected:
  static client::KeyRoot At(Version version, std::string value) {
    return {.version = version, .value = std::move(value)};
  }
  static SavedKey Change(client::KeyRoot before, const std::string& after, UnixMillis end = 0) {
    return {.key = "k", .before = std::move(before), .after = KeyContent::Of(after, end)};
  }
  static WriteOutcome Answer(std::optional<Version> version) { return {Hash64("k"), version}; }

  [[nodiscard]] UndoVerdict VerdictOn(const client::KeyRoot& present, UnixMillis now = 0) const {
    return plan_.Judge(first_, present, now);
  }

  SavedKey first_ = Change(At(1, "old"), "new");
  UndoPlan plan_;
};

TEST_F(UndoPlanTest, TheVersionOfAnAnsweredWriteDecides) {
  plan_.Add(first_);
  plan_.Add(Answer(2));
  EXPECT_EQ(VerdictOn(At(2, "new")), UndoVerdict::kPutBack);
  EXPECT_EQ(VerdictOn(At(3, "new")), UndoVerdict::kWrittenSince);
  EXPECT_EQ(VerdictOn({}), UndoVerdict::kWrittenSince);
  EXPECT_EQ(VerdictOn(At(3, "old")), UndoVerdict::kIsBack);
}

TEST_F(UndoPlanTest, TheContentOfAnUnansweredWriteDecides) {
  plan_.Add(first_);
  EXPECT_EQ(VerdictOn(At(1, "old")), UndoVerdict::kIsBack);
  EXPECT_EQ(VerdictOn(At(2, "new")), UndoVerdict::kPutBack);
  EXPECT_EQ(VerdictOn(At(2, "other")), UndoVerdict::kWrittenSince);
}

TEST_F(UndoPlanTest, ADeletionThatWasRefusedDoesNotExplainAnAbsentKey) {
  first_.after = {};
  plan_.Add(first_);
  EXPECT_EQ(VerdictOn({}), UndoVerdict::kPutBack);
  plan_.Add(Answer(std::nullopt));
  EXPECT_EQ(VerdictOn({}), UndoVerdict::kWrittenSince);
}

TEST_F(UndoPlanTest, AKeyWhoseNewValueHasExpiredIsPutBack) {
  first_ = Change(At(1, "old"), "new", 60'000);
  plan_.Add(first_);
  plan_.Add(Answer(2));
  EXPECT_EQ(VerdictOn({}, 1000), UndoVerdict::kWrittenSince);
  EXPECT_EQ(VerdictOn({}, 60'000), UndoVerdict::kPutBack);
}

TEST_F(UndoPlanTest, ARepeatedRunDoesNotHideWhatTheFirstHasSaved) {
  plan_.Add(first_);
  plan_.Add(Change(At(2, "new"), "newer"));
  plan_.Add(Answer(3));
  EXPECT_TRUE(plan_.IsChosen("k", 1));
  EXPECT_EQ(VerdictOn(At(3, "newer")), UndoVerdict::kPutBack);
}

TEST_F(UndoPlanTest, AClientsWriteBetweenTwoAttemptsIsWhatComesBack) {
  plan_.Add(first_);
  plan_.Add(Answer(std::nullopt));
  plan_.Add(Change(At(2, "the client's"), "new"));
  EXPECT_TRUE(plan_.IsChosen("k", 2));
}

TEST_F(UndoPlanTest, ACollectionCountsOnlyWithAllItsParts) {
  first_.before.parts = 2;
  for (const JournalEntry& entry : {JournalEntry(first_), JournalEntry(SavedPart{}),
                                    JournalEntry(JournalGap{}), JournalEntry(SavedPart{})}) {
    plan_.Add(entry);
  }
  EXPECT_FALSE(plan_.Has("k"));
  plan_.Add(first_);
  plan_.Add(SavedPart{});
  plan_.Add(SavedPart{});
  EXPECT_TRUE(plan_.IsChosen("k", 2));
}

TEST_F(UndoPlanTest, ACollectionWithTheSavedRootIsBackOnlyAfterAnUndo) {
  first_ = Change({.version = 1, .value = "root", .parts = 1}, "root");
  plan_.Add(first_);
  plan_.Add(SavedPart{});
  plan_.Add(Answer(2));
  EXPECT_EQ(VerdictOn(At(2, "root")), UndoVerdict::kPutBack);
  EXPECT_EQ(VerdictOn(At(3, "root")), UndoVerdict::kWrittenSince);
  plan_.AddLater(Change(At(2, "root"), "root"), /*is_undo=*/true);
  EXPECT_EQ(VerdictOn(At(2, "root")), UndoVerdict::kPutBack);
  EXPECT_EQ(VerdictOn(At(3, "root")), UndoVerdict::kIsBack);
}

}  // namespace
}  // namespace kvd::kvctl
