#include "client/transactions/commit_items.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvd::client {
namespace {

using ::testing::ElementsAre;

class CommitItemsTest : public ::testing::Test {
 protected:
  static KeyRead Expiring(const std::string& value) { return {Entry{value, 7}, /*expires=*/true}; }

  void Append(const std::string& log) {
    effects_.appended.push_back({.key = log, .value = "e", .action = BatchItem::Action::kAppend});
  }

  // Each key with its conditions: "@7" for a version, and "=v" for a value.
  std::vector<std::string> Conditions(const KeyReads& read, const KeyReads& unused = {}) const {
    const auto items = CommitItems(effects_, read, unused);
    std::vector<std::string> conditions;
    for (const BatchItem& item : *items) {
      conditions.push_back(item.key);
      if (item.if_version) conditions.back() += "@" + std::to_string(*item.if_version);
      if (item.if_value) conditions.back() += "=" + item.if_value->substr(0, 5);
    }
    return conditions;
  }

  RunEffects effects_;
};

TEST_F(CommitItemsTest, OnlySmallExpiringKeysThatAreNotWrittenAreComparedByValue) {
  effects_.written["written"] = {.key = "written"};
  EXPECT_THAT(
      Conditions({{"absent", {}},
                  {"large", Expiring(std::string(4097, 'v'))},
                  {"lasting", {Entry{"v", 7}}},
                  {"small", Expiring(std::string(4096, 'v'))},
                  {"written", Expiring("v")}},
                 {{"unused", Expiring("v")}}),
      ElementsAre("written@7", "absent@0", "large@7", "lasting@7", "small=vvvvv", "unused=v"));
}

TEST_F(CommitItemsTest, ValuesAreComparedAsFarAsTheCommitHasRoom) {
  effects_.written["w"] = {.key = "w", .value = std::string(kMaxBatchBytes - 3 - 5, 'v')};
  EXPECT_THAT(Conditions({{"a", Expiring("12345")}, {"b", Expiring("1")}}),
              ElementsAre("w", "a=12345", "b@7"));
}

TEST_F(CommitItemsTest, ALockThatWasReadWithAnotherValueKeepsBothConditions) {
  effects_.locks = {{"held", "mine"}, {"lost", "mine"}};
  EXPECT_THAT(Conditions({{"held", Expiring("mine")}, {"lost", Expiring("other")}}),
              ElementsAre("held=mine", "lost@7=mine"));
}

TEST_F(CommitItemsTest, AnAppendCarriesTheCheckOfItsCounterOnlyIfTheRunHasReadIt) {
  for (const char* log : {"read", "unused", "read"}) Append(log);
  EXPECT_THAT(Conditions({{"read", {Entry{"3", 7}}}}, {{"unused", {Entry{"3", 7}}}}),
              ElementsAre("read@7", "unused", "read"));
}

TEST_F(CommitItemsTest, ARunCannotBothAppendToALogAndWriteItsCounter) {
  Append("log");
  effects_.written["log"] = {.key = "log"};
  EXPECT_EQ(CommitItems(effects_, {}, {}).error().kind, ErrorKind::kBadRequest);
}

}  // namespace
}  // namespace kvd::client
