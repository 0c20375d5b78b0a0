// A write that has failed for certain is never applied, in whichever queue its time ran out.

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <string>
#include <vector>

#include "client/pipeline.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

class LateWriteTest : public ::testing::Test {
 protected:
  LateWriteTest() { EXPECT_TRUE(pipeline_.Put("k", "first").get().ok()); }

  FakeKvd node_{{.base = 1}};
  Pipeline pipeline_ = *Pipeline::Open(
      {.endpoints = {node_.address()}, .timeout = testing::kTimeout}, {.max_underway = 10'000});
};

TEST_F(LateWriteTest, AWriteThatEndedWhileItsStreamOpenedIsNotSentWhenItIsOpen) {
  node_.HoldPings(true);
  node_.LoseAnswers(1);  // Breaks the stream.
  (void)pipeline_.Put("other", "v", WriteOptions{.timeout = 200ms}).get();
  const auto late = pipeline_.Put("late", "v", WriteOptions{.timeout = 50ms}).get();
  node_.HoldPings(false);
  ASSERT_FALSE(late.ok());
  EXPECT_EQ(late.error().kind, ErrorKind::kUnreachable);
  EXPECT_FALSE(pipeline_.Get("late").get()->entry);
}

TEST_F(LateWriteTest, WritesThatEndedBehindAFullConnectionAreNotSentWhenItDrains) {
  constexpr int kWrites = 5000;
  const std::string value(8000, 'v');  // Too small for the send window.
  node_.Hang();
  std::vector<std::future<Result<PutAnswer>>> puts;
  for (int i = 0; i < kWrites; ++i)
    puts.push_back(pipeline_.Put(std::to_string(i), value, WriteOptions{.timeout = 200ms}));
  std::vector<std::string> unsent;
  for (int i = 0; i < kWrites; ++i) {
    if (puts[i].get().error().kind != ErrorKind::kOutcomeUnknown)
      unsent.push_back(std::to_string(i));
  }
  node_.Resume();
  EXPECT_FALSE(unsent.empty());
  for (const auto& get : pipeline_.GetMany(unsent)) ASSERT_FALSE(get->entry);
}

}  // namespace
}  // namespace kvd::client
