// How the standbys of a topology change.

#include "server/topology/standbys.h"

#include <gtest/gtest.h>

#include <string>
#include <variant>

namespace kvd::topology {
namespace {

class StandbysTest : public ::testing::Test {
 protected:
  // Returns the revision, or the reason of the refusal.
  std::string Begin(const std::string& prefix, uint64_t copy_id) {
    return Change({.prefix = prefix, .copy_id = copy_id});
  }
  std::string Promote(const std::string& prefix, uint64_t copy_id) {
    return Change({.prefix = prefix, .copy_id = copy_id, .is_promoted = true});
  }
  std::string Change(const Standby& wanted) {
    const auto changed = WithStandby(held_, wanted);
    if (const auto* no = std::get_if<Refusal>(&changed)) return std::string(ReasonName(no->reason));
    held_ = std::get<Standbys>(changed);
    return std::to_string(held_.revision);
  }

  Standbys held_;
};

TEST_F(StandbysTest, ARepetitionChangesNothingAndAPromotedCopyNeverReturns) {
  EXPECT_EQ(Begin("a/", 7), "1");
  EXPECT_EQ(Begin("a/", 7), "1");
  EXPECT_EQ(Promote("a/", 7), "2");
  EXPECT_EQ(Promote("a/", 7), "2");
  EXPECT_EQ(Begin("a/", 7), "PERMISSION_DENIED");
  EXPECT_EQ(Begin("a/", 8), "3");
  EXPECT_EQ(Begin("a/", 7), "PERMISSION_DENIED");
  EXPECT_EQ(Promote("a/", 7), "JOB_CONFLICT") << "a late promotion leaves the next standby alone";
}

TEST_F(StandbysTest, OnlyACopyOfTheSamePrefixTakesOver) {
  EXPECT_EQ(Begin("a/", 7), "1");
  EXPECT_EQ(Begin("", 8), "JOB_CONFLICT");
  EXPECT_EQ(Begin("a/b", 8), "JOB_CONFLICT");
  EXPECT_EQ(Begin("b/", 7), "JOB_CONFLICT");
  EXPECT_EQ(Begin("a/", 8), "2");
  EXPECT_EQ(Begin("a/", 7), "PERMISSION_DENIED");
}

TEST_F(StandbysTest, APromotedStandbyMakesRoomAndBothListsAreBounded) {
  uint64_t id = 1;
  for (; id <= Standbys::kMaxEntries; ++id) Begin(std::to_string(id) + "/", id);
  EXPECT_EQ(Begin("more/", id), "JOB_CONFLICT");
  EXPECT_EQ(Promote("5/", 5), "65");
  EXPECT_EQ(Begin("more/", id), "66");
  EXPECT_EQ(Begin("5/", 5), "PERMISSION_DENIED");
  for (size_t i = 0; i < Standbys::kMaxBarred; ++i) Begin("more/", ++id);
  EXPECT_EQ(held_.entries.size(), Standbys::kMaxEntries);
  EXPECT_EQ(held_.barred.size(), Standbys::kMaxBarred);
}

}  // namespace
}  // namespace kvd::topology
