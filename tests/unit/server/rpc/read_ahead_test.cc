#include "server/rpc/peer/read_ahead.h"

#include <gtest/gtest.h>

namespace kvd::rpc {
namespace {

TEST(ReadAheadTest, AQuietLinkReadsWhenItsFrameIsHandled) {
  ReadAhead link;
  EXPECT_FALSE(link.OnRead(100, /*is_busy=*/false));
  EXPECT_TRUE(link.OnHandled(100));
}

TEST(ReadAheadTest, ABusyLinkReadsAllThatHasArrivedAndNeverTwiceAtATime) {
  ReadAhead link;
  EXPECT_TRUE(link.OnRead(100, /*is_busy=*/true));
  EXPECT_TRUE(link.OnRead(100, /*is_busy=*/false));
  EXPECT_FALSE(link.OnHandled(100));
  EXPECT_FALSE(link.OnHandled(100));
}

TEST(ReadAheadTest, ANodeThatFallsBehindStopsTheLinkUntilThereIsRoomAgain) {
  ReadAhead link;
  EXPECT_TRUE(link.OnRead(100, /*is_busy=*/true));
  EXPECT_TRUE(link.OnRead(ReadAhead::kMaxBytes / 2, /*is_busy=*/true));
  EXPECT_FALSE(link.OnRead(ReadAhead::kMaxBytes / 2, /*is_busy=*/true));
  EXPECT_FALSE(link.OnHandled(100));
  EXPECT_TRUE(link.OnHandled(ReadAhead::kMaxBytes / 2));
  EXPECT_FALSE(link.OnHandled(ReadAhead::kMaxBytes / 2));
}

TEST(ReadAheadTest, AFailedReadIsRepeatedOnlyWhenAllFramesAreHandled) {
  ReadAhead link;
  EXPECT_TRUE(link.OnRead(100, /*is_busy=*/true));
  EXPECT_TRUE(link.OnRead(100, /*is_busy=*/true));
  EXPECT_TRUE(link.OnFailed());
  EXPECT_FALSE(link.OnHandled(100));
  EXPECT_TRUE(link.OnHandled(100));
}

TEST(ReadAheadTest, NeitherOneMessageNorAHeartbeatMakesAPeerBusy) {
  node::Frame frame;
  frame.raft.resize(1);
  EXPECT_FALSE(ReadAhead::IsOfBusyPeer(frame));
  frame.raft.resize(2);
  EXPECT_TRUE(ReadAhead::IsOfBusyPeer(frame));
  frame.heartbeat.emplace();
  EXPECT_FALSE(ReadAhead::IsOfBusyPeer(frame));
}

}  // namespace
}  // namespace kvd::rpc
