#include "client/engine/pipeline_streams.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace kvd::client {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class PipelineStreamsTest : public ::testing::Test, public PipelineStreamListener {
 protected:
  bool Admits(PipelineStream& /*stream*/, const v1::PingResponse& /*ping*/) override {
    return false;
  }
  void OnOpen(PipelineStream& /*stream*/) override {}
  void OnAnswers(PipelineStream& /*stream*/, v1::PipelineResponse& /*response*/) override {}
  void OnClosed(PipelineStream& /*stream*/, bool /*was_open*/,
                const grpc::Status& /*status*/) override {}

  // Each stream is passed over, so none is dialled.
  void UseRingOf(const std::string& address) {
    Ring ring;
    ring.nodes.emplace_back().address = address;
    streams_.routes().Learn(ring);
    EXPECT_EQ(streams_.Choose("k", {0, 1, 2, 3}, Deadline()), nullptr);
  }

  Access access_{.endpoints = {{"given", {"127.0.0.1", 1}}},
                 .credentials = *Credentials::Open(std::nullopt)};
  ClusterGuard guard_{access_, Options()};
  grpc::CompletionQueue queue_;
  PipelineStreams streams_{access_, guard_, queue_, *this};
};

TEST_F(PipelineStreamsTest, OnlyStreamsOfNodesThatHaveLeftAreDroppedAndNoNumberIsReused) {
  UseRingOf("127.0.0.1:2");
  UseRingOf("127.0.0.1:2");
  EXPECT_THAT(streams_.DropDeparted({}), IsEmpty());
  UseRingOf("127.0.0.1:3");
  EXPECT_THAT(streams_.DropDeparted({}), ElementsAre(1));
  UseRingOf("127.0.0.1:4");
  EXPECT_THAT(streams_.DropDeparted({}), ElementsAre(2));
}

}  // namespace
}  // namespace kvd::client
