#include "server/rpc/services/pipeline_flow.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvd::rpc {
namespace {

using Step = PipelineFlow::Step;

class PipelineFlowTest : public ::testing::Test {
 protected:
  // What one thread starts that enters now.
  std::vector<Step> Steps() {
    flow_.Enter();
    std::vector<Step> steps = {flow_.Next()};
    while (steps.back() == Step::kRead || steps.back() == Step::kWrite) {
      if (steps.back() == Step::kWrite) written_.push_back(flow_.Take());
      steps.push_back(flow_.Next());
    }
    return steps;
  }

  void Answer(size_t bytes = 1) {
    AnswerEncoder encoder;
    encoder.Add(
        [bytes](auto& answer) { answer.mutable_get()->set_value(std::string(bytes, 'x')); });
    flow_.Add(encoder.Take());
  }

  PipelineFlow flow_;
  std::vector<EncodedAnswers> written_;
};

TEST_F(PipelineFlowTest, OneReadAndOneWriteAreOutstanding) {
  EXPECT_EQ(Steps(), (std::vector{Step::kRead, Step::kNone}));
  Answer();
  EXPECT_EQ(Steps(), (std::vector{Step::kWrite, Step::kNone}));
  Answer();
  EXPECT_EQ(Steps(), (std::vector{Step::kNone}));
  EXPECT_TRUE(flow_.OnRead(true));
  flow_.OnWritten(true);
  EXPECT_EQ(Steps(), (std::vector{Step::kWrite, Step::kRead, Step::kNone}));
}

TEST_F(PipelineFlowTest, WhatIsAnsweredDuringAWriteIsOneMessage) {
  Answer();
  (void)Steps();
  for (int i = 0; i < 3; ++i) Answer();
  flow_.OnWritten(true);
  (void)Steps();
  ASSERT_EQ(written_.size(), 2);
  std::string bytes;
  for (const grpc::Slice& slice : written_.back().slices) bytes.append(slice.begin(), slice.end());
  ::kvd::v1::PipelineResponse response;
  ASSERT_TRUE(response.ParseFromString(bytes));
  EXPECT_EQ(response.answers_size(), 3);
}

TEST_F(PipelineFlowTest, AnswersThatDoNotFitBeginAnotherMessage) {
  for (int i = 0; i < 3; ++i) Answer(EncodedAnswers::kFullBytes / 3);
  (void)Steps();
  EXPECT_EQ(written_.back().slices.size(), 2);
}

TEST_F(PipelineFlowTest, NothingIsReadWhileEnoughOperationsAreUnderway) {
  flow_.Begin(PipelineFlow::kEnoughInFlight);
  EXPECT_EQ(Steps(), (std::vector{Step::kNone}));
  flow_.End(1);
  EXPECT_EQ(Steps(), (std::vector{Step::kRead, Step::kNone}));
}

TEST_F(PipelineFlowTest, NothingIsReadWhileTheClientDoesNotReadItsAnswers) {
  Answer();
  EXPECT_EQ(Steps(), (std::vector{Step::kWrite, Step::kRead, Step::kNone}));
  Answer(PipelineFlow::kEnoughBytes);
  EXPECT_TRUE(flow_.OnRead(true));
  EXPECT_EQ(Steps(), (std::vector{Step::kNone}));
  flow_.OnWritten(true);
  EXPECT_EQ(Steps(), (std::vector{Step::kWrite, Step::kRead, Step::kNone}));
}

TEST_F(PipelineFlowTest, StreamEndsWhenEverythingIsAnsweredAndWritten) {
  (void)Steps();
  flow_.Begin(1);
  EXPECT_FALSE(flow_.OnRead(false));
  EXPECT_EQ(Steps(), (std::vector{Step::kNone}));
  Answer();
  flow_.End(1);
  EXPECT_EQ(Steps(), (std::vector{Step::kWrite, Step::kNone}));
  flow_.OnWritten(true);
  EXPECT_EQ(Steps(), (std::vector{Step::kFinish}));
  EXPECT_EQ(Steps(), (std::vector{Step::kNone}));
  EXPECT_TRUE(flow_.OnFinished());
}

TEST_F(PipelineFlowTest, NothingMoreIsWrittenToAClientThatIsGone) {
  Answer();
  (void)Steps();
  Answer();
  flow_.OnWritten(false);
  Answer();
  EXPECT_EQ(Steps(), (std::vector{Step::kFinish}));
  EXPECT_FALSE(flow_.OnFinished()) << "the read fails next";
}

TEST_F(PipelineFlowTest, StreamDoesNotEndUnderAThreadThatMayStillUseIt) {
  EXPECT_TRUE(flow_.StopReading());
  EXPECT_FALSE(flow_.StopReading());
  flow_.Enter();
  EXPECT_EQ(Steps(), (std::vector{Step::kNone}));
  EXPECT_EQ(flow_.Next(), Step::kFinish);
}

}  // namespace
}  // namespace kvd::rpc
