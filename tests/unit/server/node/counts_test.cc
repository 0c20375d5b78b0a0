// How proposals come along, as their leader sees it: made, durable, committed, applied, in batches
// that need not be the same.

#include "server/node/core/counts.h"

#include <gtest/gtest.h>

#include "tests/unit/server/node/names.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class ProposalsTest : public ::testing::Test {
 protected:
  ProposalsTest() {
    for (Index index = 5; index <= 8; ++index) proposals_.Add(index, At(static_cast<int>(index)));
  }

  Proposals proposals_;
  Durations took_;
};

TEST_F(ProposalsTest, EachHasItsOwnTimes) {
  proposals_.Sync(6, At(20));
  proposals_.Sync(8, At(30));
  proposals_.Commit(7, At(40), took_);
  EXPECT_EQ(took_.count(), 3U);
  EXPECT_EQ(took_.sum, Duration(35ms + 34ms + 33ms));
  EXPECT_EQ(proposals_.Find(5)->proposed, At(5));
  EXPECT_EQ(proposals_.Find(6)->durable, At(20));
  EXPECT_EQ(proposals_.Find(7)->durable, At(30));
  EXPECT_EQ(proposals_.Find(7)->committed, At(40));
}

TEST_F(ProposalsTest, WhatIsYetToComeIsInTheFuture) {
  EXPECT_EQ(proposals_.Find(5)->durable, Instant::max());
  EXPECT_EQ(proposals_.Find(5)->committed, Instant::max());
}

TEST_F(ProposalsTest, EachIsTimedOnce) {
  proposals_.Commit(6, At(10), took_);
  proposals_.Commit(6, At(20), took_);
  proposals_.Apply(6);
  proposals_.Commit(8, At(30), took_);
  EXPECT_EQ(took_.count(), 4U);
}

TEST_F(ProposalsTest, WhatIsAppliedIsForgottenAndTheRestGoesOn) {
  proposals_.Sync(7, At(20));
  proposals_.Commit(6, At(30), took_);
  proposals_.Apply(6);
  EXPECT_FALSE(proposals_.Find(5));
  EXPECT_FALSE(proposals_.Find(6));
  proposals_.Sync(8, At(40));
  EXPECT_EQ(proposals_.Find(7)->durable, At(20)) << "it was before";
  EXPECT_EQ(proposals_.Find(8)->durable, At(40));
  proposals_.Commit(8, At(50), took_);
  EXPECT_EQ(proposals_.Find(7)->committed, At(50));
}

TEST_F(ProposalsTest, WhoLeadsNoMoreForgetsAll) {
  proposals_.Commit(6, At(10), took_);
  proposals_.Forget();
  EXPECT_FALSE(proposals_.Find(7));
  proposals_.Add(7, At(50));
  proposals_.Commit(7, At(60), took_);
  EXPECT_EQ(proposals_.Find(7)->committed, At(60));
}

}  // namespace
}  // namespace kvd::node
