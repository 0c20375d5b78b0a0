#include "server/gateway/response_budget.h"

#include <gtest/gtest.h>

#include <deque>
#include <utility>
#include <vector>

namespace kvd::gateway {
namespace {

TEST(ResponseBudgetTest, WhatIsSentMakesRoom) {
  ResponseBudget budget(100);
  ResponseBudget::Reader slow(budget, "a:1");
  ResponseBudget::Reader reader(budget, "b:1");
  auto first = budget.Take(slow, 60);
  ASSERT_TRUE(first);
  EXPECT_FALSE(budget.Take(reader, 41));
  EXPECT_TRUE(budget.Take(reader, 40));
  EXPECT_EQ(budget.bytes(), 60U);
  first.reset();
  EXPECT_EQ(budget.bytes(), 0U);
  EXPECT_TRUE(budget.Take(reader, 100));
}

TEST(ResponseBudgetTest, OneIsAlwaysLetIn) {
  ResponseBudget budget(100);
  ResponseBudget::Reader reader(budget, "a:1");
  const auto large = budget.Take(reader, 1000);
  EXPECT_TRUE(large);
  EXPECT_FALSE(budget.Take(reader, 1));
}

TEST(ResponseBudgetTest, SharesThatAreAddedAreGivenBackTogether) {
  ResponseBudget budget(100);
  ResponseBudget::Reader reader(budget, "a:1");
  ResponseBudget::Share message;
  message.Add(*budget.Take(reader, 10));
  message.Add(*budget.Take(reader, 20));
  message.Add({});
  EXPECT_EQ(budget.bytes(), 30U);
  ResponseBudget::Share writing = std::move(message);
  writing = {};
  EXPECT_EQ(budget.bytes(), 0U);
}

TEST(ResponseBudgetTest, TheRoomMayChange) {
  ResponseBudget budget(100);
  ResponseBudget::Reader slow(budget, "a:1");
  ResponseBudget::Reader reader(budget, "b:1");
  const auto held = budget.Take(slow, 80);
  budget.SetCapacity(50);
  EXPECT_FALSE(budget.Take(reader, 1));
  budget.SetCapacity(200);
  EXPECT_TRUE(budget.Take(reader, 120));
}

// Asks for values of one byte until it is refused, and reads none of them.
std::vector<ResponseBudget::Share> Fill(ResponseBudget& budget, ResponseBudget::Reader& reader) {
  std::vector<ResponseBudget::Share> shares;
  while (auto share = budget.Take(reader, 1)) shares.push_back(*std::move(share));
  return shares;
}

// So many calls that read nothing, of one machine.
struct Hog {
  Hog(ResponseBudget& budget, int calls, int connections = 1) {
    for (int i = 0; i < calls; ++i) {
      const std::string connection = "a:" + std::to_string(i % connections);
      held.push_back(Fill(budget, readers.emplace_back(budget, connection)));
    }
  }

  std::deque<ResponseBudget::Reader> readers;
  std::vector<std::vector<ResponseBudget::Share>> held;
};

TEST(ResponseBudgetTest, WhoReadsNothingLeavesRoomOnItsOwnConnection) {
  ResponseBudget budget(6400);
  const Hog hog(budget, 6);
  ResponseBudget::Reader other(budget, "a:0");
  EXPECT_TRUE(budget.Take(other, 90));
}

TEST(ResponseBudgetTest, WhoReadsNothingLeavesAThirdOfTheRoomToOtherMachines) {
  ResponseBudget budget(1000);
  const Hog hog(budget, 100, 20);
  EXPECT_LE(budget.bytes(), 667U);
  ResponseBudget::Reader other(budget, "b:1");
  EXPECT_TRUE(budget.Take(other, 333));
}

}  // namespace
}  // namespace kvd::gateway
