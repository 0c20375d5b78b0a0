// What a node says of operations that took long: each test makes one part of their way slow.

#include "server/node/requests/slow_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

auto Says(const std::string& message) {
  return Field(&LogLine::message, message);
}

template <typename T>
auto With(const std::string& name, T value) {
  return Field(&LogLine::fields, Contains(LogField(name, value)));
}

auto WithNo(const std::string& name) {
  return Field(&LogLine::fields, Not(Contains(Field(&LogField::name, name))));
}

std::string TextOf(const LogLine& line, const std::string& name) {
  const auto field = std::ranges::find(line.fields, name, &LogField::name);
  return field == line.fields.end() ? "" : field->value;
}

class SlowLogTest : public ::testing::Test {
 protected:
  // What the node has said of slow operations since it was asked last.
  std::vector<LogLine> LinesOf(NodeId node) {
    std::vector<LogLine> lines = world_.TakeLogOf(node);
    std::erase_if(
        lines, [](const LogLine& line) { return line.message.find("slow") == std::string::npos; });
    return lines;
  }

  World world_{3, {.slow = 100ms}};
  const std::string key_ = world_.KeyOf(kN1);
};

TEST_F(SlowLogTest, WhatIsFastIsNotTold) {
  (void)world_.InTime(world_.Put(kN1, key_, "v"));
  (void)world_.InTime(world_.Get(kN2, key_));
  for (const NodeId node : world_.nodes()) EXPECT_THAT(LinesOf(node), IsEmpty());
}

TEST_F(SlowLogTest, TheDiskOfTheOwner) {
  world_.HoldLog(kN1);
  const CallId put = world_.Put(kN1, key_, "v");
  world_.Pass(200ms);
  world_.ReleaseLog(kN1);
  (void)world_.InTime(put);
  EXPECT_THAT(LinesOf(kN1),
              ElementsAre(AllOf(Says("slow put, mostly waiting for this node's disk"),
                                Field(&LogLine::level, LogLevel::kWarn),
                                Field(&LogLine::fields, Contains(LogField::StoredKey("key", key_))),
                                With("partition", world_.PartitionOfKey(key_).value),
                                With("owner", "n1"), With("outcome", "OK"), With("ms", 200),
                                With("disk_ms", 200), WithNo("majority_ms"), WithNo("apply_ms"),
                                WithNo("log_ms"), WithNo("asked_by"))));
}

TEST_F(SlowLogTest, TheDisksOfTheOthers) {
  world_.HoldLog(kN2);
  world_.HoldLog(kN3);
  const CallId put = world_.Put(kN1, key_, "v");
  world_.Pass(200ms);
  world_.ReleaseLog(kN2);
  world_.ReleaseLog(kN3);
  (void)world_.InTime(put);
  EXPECT_THAT(LinesOf(kN1), ElementsAre(AllOf(Says("slow put, mostly waiting for other replicas"),
                                              With("majority_ms", 200), WithNo("disk_ms"))));
}

TEST_F(SlowLogTest, TheApplier) {
  world_.HoldApplier(kN1);
  const CallId put = world_.Put(kN1, key_, "v");
  world_.Pass(200ms);
  world_.ReleaseApplier(kN1);
  (void)world_.InTime(put);
  EXPECT_THAT(LinesOf(kN1), ElementsAre(AllOf(Says("slow put, mostly waiting to be applied"),
                                              With("apply_ms", 200))));
}

TEST_F(SlowLogTest, AValueThatHasToBeRead) {
  (void)world_.InTime(world_.Put(kN1, key_, "v"));
  world_.HoldApplier(kN1);
  const CallId get = world_.Get(kN1, key_);
  world_.Pass(200ms);
  world_.ReleaseApplier(kN1);
  (void)world_.InTime(get);
  EXPECT_THAT(LinesOf(kN1), ElementsAre(AllOf(Says("slow get, mostly waiting to be read"),
                                              With("read_ms", 200))));
}

TEST_F(SlowLogTest, TheTurnOfTheNode) {
  world_.at(kN1).OnCall(CallId{1000}, Command{.mutation = Put{.key = key_, .value = "v"}},
                        std::nullopt, world_.now(), /*waited=*/300ms);
  world_.Settle();
  EXPECT_THAT(LinesOf(kN1), ElementsAre(AllOf(Says("slow put, mostly waiting in this node's queue"),
                                              With("ms", 300), With("turn_ms", 300))));
}

TEST_F(SlowLogTest, WhatWasForwardedIsToldByBothUnderOneRequest) {
  world_.HoldLog(kN1);
  const CallId put = world_.Put(kN2, key_, "v");
  world_.Pass(200ms);
  world_.ReleaseLog(kN1);
  (void)world_.InTime(put);
  const auto asked = LinesOf(kN2);
  const auto owner = LinesOf(kN1);
  ASSERT_THAT(asked, ElementsAre(AllOf(Says("slow put, mostly waiting for its owner"),
                                       With("owner", "n1"), WithNo("asked_by"))));
  ASSERT_THAT(owner, ElementsAre(AllOf(Says("slow put, mostly waiting for this node's disk"),
                                       With("asked_by", "n2"))));
  EXPECT_NE(TextOf(asked[0], "request"), "");
  EXPECT_EQ(TextOf(asked[0], "request"), TextOf(owner[0], "request"));
}

TEST_F(SlowLogTest, WhoseTimeIsUpIsToldWithWhatItWaitedFor) {
  world_.HoldLog(kN2);
  world_.HoldLog(kN3);
  const CallId put = world_.Put(kN1, key_, "v", 300ms);
  (void)world_.Await(put);
  EXPECT_EQ(world_.RefusalOf(put).reason, Reason::kOutcomeUnknown);
  EXPECT_THAT(LinesOf(kN1), ElementsAre(AllOf(Says("slow put, mostly waiting for other replicas"),
                                              With("outcome", "OUTCOME_UNKNOWN"))));
}

TEST_F(SlowLogTest, AMajorityThatWasJustLost) {
  world_.Kill(kN2);
  world_.Kill(kN3);
  (void)world_.Await(world_.Put(kN1, world_.KeyOf(kN2), "v"));
  EXPECT_THAT(LinesOf(kN1),
              ElementsAre(AllOf(Says("slow put, mostly waiting for an owner within reach"),
                                With("outcome", "NO_MAJORITY"))));
}

TEST_F(SlowLogTest, OfManyAFewAreToldAndTheRestIsCounted) {
  world_.HoldLog(kN1);
  std::vector<CallId> puts;
  for (uint32_t i = 0; i < SlowLog::kLines + 20; ++i) puts.push_back(world_.Put(kN1, key_, "v"));
  world_.Pass(200ms);
  world_.ReleaseLog(kN1);
  for (const CallId put : puts) (void)world_.InTime(put);
  EXPECT_THAT(LinesOf(kN1), SizeIs(SlowLog::kLines));
  world_.Pass(SlowLog::kPause + 1s);
  EXPECT_THAT(LinesOf(kN1), ElementsAre(AllOf(Says("more operations were slow than are told"),
                                              With("operations", 20), With("slowest_ms", 200))));
  world_.Pass(SlowLog::kPause + 1s);
  EXPECT_THAT(LinesOf(kN1), IsEmpty());
}

TEST_F(SlowLogTest, NobodyIsToldWhoDoesNotWantToKnow) {
  world_.at(kN1).SetLimits({.slow = 0s});
  world_.HoldLog(kN1);
  const CallId put = world_.Put(kN1, key_, "v");
  world_.Pass(200ms);
  world_.ReleaseLog(kN1);
  (void)world_.InTime(put);
  EXPECT_THAT(LinesOf(kN1), IsEmpty());
}

}  // namespace
}  // namespace kvd::node
