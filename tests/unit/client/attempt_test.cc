// The hook for attempts against a fake node. The hook throws, which must change nothing.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>
#include <thread>

#include "client/pipeline.h"
#include "client/scan.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

class AttemptHookTest : public ::testing::Test {
 protected:
  void Note(const AttemptInfo& attempt) {
    EXPECT_EQ(attempt.endpoint, node_.address());
    EXPECT_EQ(std::any_cast<std::thread::id>(attempt.context), caller_);
    seen_.push_back(std::string(attempt.operation) + " " + std::to_string(attempt.number) +
                    (attempt.error ? " failed" : ""));
    throw std::runtime_error("a broken exporter");
  }

  FakeKvd node_;
  const std::thread::id caller_ = std::this_thread::get_id();
  std::vector<std::string> seen_;
  const Options options_{.endpoints = {node_.address()},
                         .timeout = 60s,
                         .try_timeout = 0s,
                         .on_attempt = [this](const AttemptInfo& attempt) { Note(attempt); },
                         .attempt_context = [] { return std::this_thread::get_id(); }};
};

TEST_F(AttemptHookTest, SeesEachAttemptOfAClient) {
  const Client client = *Client::Open(options_);
  node_.LoseAnswers(1);
  EXPECT_TRUE(client.Put("k", "v", {.if_exists = false})->written());
  EXPECT_TRUE(ScanIterator(client, {}).Next().ok());
  EXPECT_THAT(seen_, ElementsAre("put 1 failed", "put 2", "scan 1"));
}

TEST_F(AttemptHookTest, SeesEachAttemptOfAPipeline) {
  auto pipeline = Pipeline::Open(options_);
  node_.LoseAnswers(1);
  EXPECT_TRUE(pipeline->Put("k", "v").get().ok());
  EXPECT_THAT(seen_, ElementsAre("put 1 failed", "put 2"));
}

}  // namespace
}  // namespace kvd::client
