// Transactions of the C++ library, and backups of them, on nodes that fail, come and go.

#include "client/transaction.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "client/pipeline.h"
#include "common/random.h"
#include "tests/integration/support/backups.h"
#include "tests/integration/support/watching.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using namespace std::chrono_literals;
using client::Transaction;

client::Result<client::TransactAnswer> Transfer(const client::Client& client,
                                                const std::string& from, const std::string& to) {
  return client.Transact([&](Transaction& txn) {
    const auto balances = txn.GetMany({from, to});
    if (!balances.ok()) return;
    txn.Put(from, std::to_string(std::stoi(balances->at(0).value_or("0")) - 1));
    txn.Put(to, std::to_string(std::stoi(balances->at(1).value_or("0")) + 1));
  });
}

// Tellers move money between accounts that begin empty, and an auditor reads all of them.
class Bank {
 public:
  explicit Bank(const Cluster& cluster) {
    for (int i = 0; i < 20; ++i) accounts_.push_back("account" + std::to_string(i));
    for (int node = 1; node <= 3; ++node) {
      threads_.emplace_back(
          [this, client = ClientOfAll(cluster, node), node](const std::stop_token& stop) {
            for (Random random(static_cast<uint64_t>(node)); !stop.stop_requested();)
              Tell(client, random);
          });
    }
    threads_.emplace_back([this, client = ClientOfAll(cluster)](const std::stop_token& stop) {
      while (!stop.stop_requested()) Audit(client);
    });
  }

  void AwaitMore() const {
    const int transfers = transfers_ + 30;
    const int audits = audits_ + 5;
    EXPECT_TRUE(Eventually([&] { return transfers_ >= transfers && audits_ >= audits; }));
  }

 private:
  void Tell(const client::Client& client, Random& random) {
    const size_t from = random.Below(accounts_.size());
    const size_t to = (from + random.Between(1, accounts_.size() - 1)) % accounts_.size();
    const auto moved = Transfer(client, accounts_[from], accounts_[to]);
    EXPECT_TRUE(moved.ok()) << moved.error().message;
    ++transfers_;
  }

  void Audit(const client::Client& client) {
    const auto read = client.Read(accounts_);
    ASSERT_TRUE(read.ok()) << read.error().message;
    int sum = 0;
    for (const client::GetAnswer& one : *read) sum += one.entry ? std::stoi(one.entry->value) : 0;
    EXPECT_EQ(sum, 0);
    ++audits_;
  }

  std::vector<std::string> accounts_;
  std::atomic<int> transfers_ = 0;
  std::atomic<int> audits_ = 0;
  std::vector<std::jthread> threads_;
};

int SumAfterRestore(const std::string& folder, const std::string& backup) {
  const Cluster target({.nodes = 1, .partitions = 32});
  KvctlJson(target, {"restore", folder, "--backup", backup});
  const KeyValues contents = ContentsOf(target);
  EXPECT_GT(contents.size(), 2U);
  int sum = 0;
  for (const auto& [account, balance] : contents) sum += std::stoi(balance);
  return sum;
}

TEST(TransactionFaultsTest, EveryReadAndEveryBackupOfABankHasTheSameSum) {
  Cluster cluster({.nodes = 4, .founders = 3, .partitions = 16, .divided = true, .aged = true});
  const std::string folder = cluster.folder() / "backups";
  std::vector<std::string> backups;
  {
    const Bank bank(cluster);
    const auto back_up = [&] {
      bank.AwaitMore();
      const nlohmann::json created = KvctlJson(cluster, {"backup", "create", folder});
      EXPECT_EQ(created.value("cut", false), true);
      backups.push_back(created.value("name", ""));
    };
    back_up();
    cluster.Kill(1);
    back_up();
    cluster.Start(1);
    cluster.AwaitReady();
    cluster.Freeze(2);
    bank.AwaitMore();
    cluster.Thaw(2);
    cluster.Start(4);
    back_up();
    cluster.AwaitReady();
    cluster.Kill(3);
    bank.AwaitMore();
  }
  for (const std::string& backup : backups) EXPECT_EQ(SumAfterRestore(folder, backup), 0) << backup;
}

TEST(TransactionTest, SixteenClientsOnTwoKeysAllFinish) {
  constexpr int kEach = 5;
  const Cluster cluster({.partitions = 16, .divided = true});
  std::vector<std::future<void>> clients;
  for (int i = 0; i < 16; ++i) {
    clients.push_back(std::async(std::launch::async, [client = cluster.ClientOf(i % 3 + 1)] {
      for (int n = 0; n < kEach; ++n) EXPECT_TRUE(Transfer(client, "alice", "bob").ok());
    }));
  }
  clients.clear();
  EXPECT_EQ(ContentsOf(cluster), (KeyValues{{"alice", "-80"}, {"bob", "80"}}));
}

class TransactionFunctionTest : public ::testing::Test {
 protected:
  const Cluster cluster_{{.nodes = 1, .partitions = 16}};
  const client::Client client_ = cluster_.ClientOf(1);
  int runs_ = 0;
};

TEST_F(TransactionFunctionTest, ItSeesItsOwnWritesAndRunsAgainIfAnAbsentKeyAppears) {
  const auto done = client_.Transact([&](Transaction& txn) {
    txn.Put("copy", txn.Get("original")->value_or("nothing"));
    EXPECT_EQ(*txn.Get("copy"), runs_ == 0 ? "nothing" : "there");
    if (++runs_ > 1) return;
    EXPECT_TRUE(client_.Put("original", "there").ok());
  });
  ASSERT_TRUE(done.ok()) << done.error().message;
  EXPECT_EQ(ContentsOf(cluster_), (KeyValues{{"copy", "there"}, {"original", "there"}}));
}

TEST_F(TransactionFunctionTest, ARunThatReadsTwoMomentsDoesNotCountEvenWithoutWrites) {
  std::vector<std::string> seen;
  const auto done = client_.Transact([&](Transaction& txn) {
    seen = {txn.Get("a")->value_or("")};
    if (++runs_ == 1) {
      EXPECT_TRUE(client_.Transact({{"a", "new"}, {"b", "new"}}).ok());
    }
    seen.push_back(txn.Get("b")->value_or(""));
  });
  EXPECT_TRUE(done.ok());
  EXPECT_THAT(seen, ::testing::ElementsAre("new", "new"));
}

TEST_F(TransactionFunctionTest, AFailedReadFailsItAndNothingIsWritten) {
  const auto done = client_.Transact([](Transaction& txn) {
    (void)txn.Get("");
    txn.Put("a", "1");
  });
  ASSERT_FALSE(done.ok());
  EXPECT_EQ(done.error().kind, client::ErrorKind::kBadRequest);
  EXPECT_TRUE(ContentsOf(cluster_).empty());
}

TEST_F(TransactionFunctionTest, ConflictsEndAtTheTimeoutWithARefusal) {
  const auto conflicting = [&](Transaction& txn) {
    ++runs_;
    txn.Put("b", txn.Get("a").ok() ? "written" : "");
    EXPECT_TRUE(client_.Increment("a").ok());
  };
  // On a busy machine, the time may run out within a call, or before the first conflict.
  Duration timeout = 500ms;
  EXPECT_TRUE(Eventually([&] {
    runs_ = 0;
    const auto done = client_.Transact(conflicting, {.timeout = timeout});
    if (runs_ < 2 && timeout < 8s) timeout *= 2;
    return !done.ok() &&
           done.error().message.find("last of key \"a\"; not written") != std::string::npos;
  }));
  EXPECT_FALSE(ContentsOf(cluster_).contains("b"));
}

TEST_F(TransactionFunctionTest, NothingIsSentAfterTheTimeout) {
  const auto done = client_.Transact([](Transaction& txn) { txn.Put("a", "1"); }, {.timeout = 1ns});
  ASSERT_FALSE(done.ok());
  EXPECT_EQ(done.error().kind, client::ErrorKind::kTimedOut);
  EXPECT_TRUE(ContentsOf(cluster_).empty());
}

TEST_F(TransactionFunctionTest, APipelineCarriesTransactionsAndReads) {
  auto pipeline = client::Pipeline::Open(AccessTo(cluster_));
  EXPECT_TRUE(pipeline->Transact({{"a", "1"}, {"b", "2"}}).get()->written());
  const auto failed =
      pipeline->Transact({{"a", "3"}, {.key = "b", .value = "4", .if_version = 0}}).get();
  EXPECT_EQ(failed->failed_key, "b");
  const auto read = pipeline->Read({"b", "c", "a"}).get();
  ASSERT_TRUE(read.ok()) << read.error().message;
  EXPECT_EQ(read->at(0).entry.value().version, failed->actual_version);
  EXPECT_FALSE(read->at(1).entry);
  EXPECT_EQ(read->at(2).entry.value().value, "1");
}

}  // namespace
}  // namespace kvd::testing
