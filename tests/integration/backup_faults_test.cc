// A backup while clients write, a node joins and another one is killed. --gtest_random_seed=N draws
// other writes, another moment, whether the node returns, and other partitions to restore to.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "client/admin.h"
#include "common/random.h"
#include "tests/integration/support/backup_checker.h"
#include "tests/integration/support/backups.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/noise.h"

namespace kvd::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr KeyPlacement kBackedUp{16, /*key_tags=*/true};

// This partition and the next one have many pages. Backups read partitions in their order.
constexpr uint32_t kLargePartition = 1;

std::string TagOfPartition(uint64_t partition) {
  for (int i = 0;; ++i) {
    std::string tag = fmt::format("{{tag{}}}", i);
    if (kBackedUp.PartitionOf(tag).value == partition) return tag;
  }
}

// Puts, deletes and writes batches, and tells a checker of it, until it is destroyed.
class CheckedWriters {
 public:
  static constexpr uint64_t kGroups = 400;
  static constexpr size_t kValueBytes = 4096;

  static KeyValues Initial(Random& random) {
    KeyValues contents;
    for (uint64_t group = 0; group < kGroups; ++group) {
      for (const auto& key : KeysOf(group)) contents[key] = NoiseOf(random.Next(), kValueBytes);
    }
    return contents;
  }

  CheckedWriters(const Cluster& cluster, BackupChecker& checker, Random& random)
      : client_(*client::Client::Open(AccessTo(cluster))), checker_(checker) {
    for (uint32_t writer = 0; writer < kWriters; ++writer) {
      threads_.emplace_back([this, writer, seed = random.Next()] { Run(writer, Random(seed)); });
    }
  }

  ~CheckedWriters() {
    stopping_ = true;
    for (std::thread& thread : threads_) thread.join();
  }

  void AwaitMore() const {
    const uint64_t until = written_ + 50;
    EXPECT_TRUE(Eventually([&] { return written_ >= until; })) << "the writers are not served";
  }

 private:
  static constexpr uint32_t kWriters = 3;

  // The keys that are written together. Those of a batch lie on different pages.
  static std::vector<std::string> KeysOf(uint64_t group) {
    const std::string number = std::to_string(group);
    if (group % 2 == 0) return {"single" + number};
    const std::string tag = TagOfPartition(kLargePartition + group / 2 % 2);
    return {tag + "a" + number, tag + "m" + number, tag + "z" + number};
  }

  void Run(uint32_t writer, Random random) {
    while (!stopping_) {
      const std::vector<std::string> keys = KeysOf(random.Below(kGroups));
      if (kBackedUp.PartitionOf(keys.front()).value % kWriters != writer) continue;
      BackupChecker::Write write;
      for (const std::string& key : keys) {
        write.push_back({key});
        if (random.Below(10) > 0) write.back().value = NoiseOf(random.Next(), kValueBytes);
      }
      checker_.Sending(write);
      const auto answer = client_.Batch(write);
      ASSERT_TRUE(answer.ok()) << answer.error().message;
      checker_.Acknowledged(write);
      ++written_;
    }
  }

  const client::Client client_;
  BackupChecker& checker_;
  std::atomic<bool> stopping_ = false;
  std::atomic<uint64_t> written_ = 0;
  std::vector<std::thread> threads_;
};

class BackupFaultsTest : public ::testing::Test {
 protected:
  static constexpr int kPartitions = kBackedUp.partitions;

  struct Backup {
    std::string name{};
    BackupChecker::Moment began{};
    BackupChecker::Moment ended{};
  };

  // Null if this thread was stalled until the backup was done.
  std::unique_ptr<Process> SuspendedBackup(const Cluster& cluster) {
    std::filesystem::remove_all(folder_.path());
    auto kvctl = std::make_unique<Process>(
        KvctlCommand({"-e", cluster.endpoints(), "backup", "create", folder_.path(), "--rate",
                      "768KiB", "-o", "json", "--timeout", "0"}));
    EXPECT_TRUE(Eventually([&] { return BytesBelow(folder_.path()) > 0; })) << kvctl->err();
    kvctl->Wait(std::chrono::milliseconds(random_.Between(100, 500)));
    kvctl->Signal(SIGSTOP);
    if (!kvctl->out().empty()) return nullptr;
    return kvctl;
  }

  // The owner of the large partition dies while it is being read. kvctl is suspended until the join
  // has begun, however long that takes.
  void BackUpUnderFaults(Cluster& cluster, Backup& backup) {
    backup.began = checker_.Now();
    std::unique_ptr<Process> kvctl;
    ASSERT_TRUE(Eventually([&] { return (kvctl = SuspendedBackup(cluster)) != nullptr; }));

    const client::Client asker = cluster.ClientOf(1);
    const client::Ring ring = *asker.GetRing();
    const int victim = std::stoi(ring.nodes[ring.partitions[kLargePartition].owner].name.substr(1));
    cluster.Start(4);
    ASSERT_TRUE(Eventually([&] {
      const auto jobs = client::Admin(asker).ListJobs();
      return jobs.ok() && !jobs->empty();
    })) << "n4 does not join";
    cluster.Kill(victim);
    kvctl->Signal(SIGCONT);
    if (random_.Below(2) == 0) cluster.Start(victim);

    ASSERT_EQ(kvctl->Wait(2 * kTimeout), 0) << kvctl->err();
    backup.ended = checker_.Now();
    backup.name = nlohmann::json::parse(kvctl->out()).at("name");
  }

  void ExpectCorrectOn(int nodes, int partitions, const Backup& backup) const {
    const Cluster target({.nodes = nodes, .partitions = partitions});
    KvctlJson(target, {"restore", folder_.path(), "--backup", backup.name});
    EXPECT_THAT(checker_.Check(ContentsOf(target), backup.began, backup.ended), IsEmpty())
        << backup.name << " on " << nodes << " nodes with " << partitions << " partitions";
  }

  const TempFolder folder_;
  Random random_{static_cast<uint64_t>(GTEST_FLAG_GET(random_seed))};
  const KeyValues initial_ = CheckedWriters::Initial(random_);
  BackupChecker checker_{kBackedUp, initial_};
};

TEST_F(BackupFaultsTest, EachPartitionIsRestoredAsItWasAtOneMomentOfTheBackup) {
  Backup first;
  Backup further;
  {
    Cluster source(
        {.nodes = 4, .founders = 3, .partitions = kPartitions, .divided = true, .aged = true});
    PutContents(source, initial_);
    const CheckedWriters writers(source, checker_, random_);
    writers.AwaitMore();
    ASSERT_NO_FATAL_FAILURE(BackUpUnderFaults(source, first));
    writers.AwaitMore();
    further.began = checker_.Now();
    further.name = KvctlJson(source, {"backup", "create", folder_.path()}).at("name");
    further.ended = checker_.Now();
  }
  ExpectCorrectOn(1, kPartitions << random_.Between(1, 3), first);
  ExpectCorrectOn(3, kPartitions << random_.Between(0, 1), first);
  ExpectCorrectOn(5, 2 * kPartitions, first);
  ExpectCorrectOn(1, kPartitions, further);
}

TEST(BackupCheckerTest, FindsWhatIsLostInventedOrTorn) {
  BackupChecker checker({1, /*key_tags=*/true}, {{"a", "0"}, {"gone", "0"}});
  const BackupChecker::Write acknowledged = {{"gone"}};
  checker.Sending(acknowledged);
  checker.Acknowledged(acknowledged);
  checker.Sending({{"a", "1"}, {"b", "1"}});
  const auto check = [&](const KeyValues& restored) {
    return checker.Check(restored, checker.Now(), checker.Now());
  };
  EXPECT_THAT(check({{"a", "0"}}), IsEmpty());
  EXPECT_THAT(check({{"a", "1"}, {"b", "1"}}), IsEmpty());
  EXPECT_THAT(check({{"a", "0"}, {"gone", "0"}}), ElementsAre(HasSubstr("too old")));
  EXPECT_THAT(check({{"a", "0"}, {"b", "1"}}), ElementsAre(HasSubstr("never so")));
  EXPECT_THAT(check({{"a", "2"}}), ElementsAre(HasSubstr("never so")));
  EXPECT_THAT(check({}), ElementsAre(HasSubstr("never so")));
}

}  // namespace
}  // namespace kvd::testing
