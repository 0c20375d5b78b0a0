// Nodes whose disks somebody else fills: what clients are told, what operators see, and that it
// heals by itself.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include <filesystem>
#include "common/random.h"
#include "tests/integration/support/logs.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/http.h"
#include "tests/support/small_disk.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

constexpr uint64_t kMiB = uint64_t{1} << 20U;

// A value that nothing makes smaller.
std::string RandomBytes(size_t bytes) {
  Random random(1);
  std::string value(bytes, '\0');
  for (char& byte : value) byte = static_cast<char>(random.Next());
  return value;
}

std::string FilesIn(const std::filesystem::path& folder) {
  std::string list;
  for (const auto& file : std::filesystem::recursive_directory_iterator(folder)) {
    std::error_code gone;
    const uint64_t bytes = file.file_size(gone);
    if (!gone) list += file.path().filename().string() + " " + std::to_string(bytes) + "\n";
  }
  return list;
}

// One node on a disk of its own.
class DiskFullTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (const std::string why = SmallDisk::WhyNone(); !why.empty()) GTEST_SKIP() << why;
    disk_.emplace(cluster_.data_dir(1), 256 * kMiB);
    StartAnew();
  }

  void StartAnew() {
    cluster_.Start(1);
    cluster_.AwaitReady();
  }

  // Why a put is refused; nullopt: it is not.
  [[nodiscard]] std::optional<Reason> Refused(const std::string& key) const {
    const auto put = cluster_.ClientOf(1).Put(key, "v");
    return put.ok() ? std::nullopt : put.error().reason;
  }

  Cluster cluster_{{.nodes = 1,
                    .partitions = 16,
                    .settings = std::string(Cluster::kQuickStop) + "storage: { min_free: 40MiB }\n",
                    .http = true,
                    .start = false}};
  std::optional<SmallDisk> disk_;
};

TEST_F(DiskFullTest, PutsAreRefusedReadsAndDeletesGoOnAndItHeals) {
  const auto client = cluster_.ClientOf(1);
  ASSERT_TRUE(client.Put("old", "v").ok());
  EXPECT_EQ(cluster_.Kvctl({"status"}).code, 0);

  disk_->FillBut(30 * kMiB);
  ASSERT_TRUE(Eventually([&] { return Refused("new") == Reason::kDiskFull; }));
  const Finished put = cluster_.Kvctl({"put", "new", "v"});
  EXPECT_EQ(put.code, 9) << put;
  EXPECT_THAT(put.err, HasSubstr("the disk of n1 is full: "));
  EXPECT_EQ(client.Get("old")->entry->value, "v");
  EXPECT_TRUE(client.Delete("old")->version.has_value());

  const Finished status = cluster_.Kvctl({"status"});
  EXPECT_EQ(status.code, 12) << status;
  EXPECT_THAT(status.out, HasSubstr("the disk of n1 is full: "));
  EXPECT_THAT(status.out, HasSubstr("puts to 16 of 16 partitions are refused (exit code 9)"));
  EXPECT_THAT(status.out, HasSubstr("next: make room on the disk of n1"));
  EXPECT_EQ(cluster_.Kvctl({"doctor"}).code, 12);
  EXPECT_THAT(HttpGet(cluster_.http_address(1), "/metrics").body,
              HasSubstr("\nkvd_storage_full 1\n"));

  disk_->MakeRoom();
  ASSERT_TRUE(Eventually([&] { return !Refused("new"); }));
  EXPECT_EQ(cluster_.Kvctl({"status"}).code, 0);
  EXPECT_EQ(cluster_.Stop(1), 0);
}

TEST_F(DiskFullTest, AnAppendIsRefusedAndATrimGoesOn) {
  ASSERT_EQ(cluster_.Kvctl({"batch", "append {o}/log a", "append {o}/log b"}).code, 0);
  disk_->FillBut(30 * kMiB);
  ASSERT_TRUE(Eventually([&] { return Refused("new") == Reason::kDiskFull; }));

  for (const Finished& refused : {cluster_.Kvctl({"events", "append", "{o}/log", "c"}),
                                  cluster_.Kvctl({"txn", "del other", "append {o}/log c"})}) {
    EXPECT_EQ(refused.code, 9) << refused;
    EXPECT_THAT(refused.err, HasSubstr("the disk of n1 is full: "));
  }
  EXPECT_EQ(cluster_.Kvctl({"events", "trim", "{o}/log", "--through=1"}).out, "deleted 1 event\n");
  EXPECT_EQ(cluster_.Kvctl({"events", "read", "{o}/log"}).out, "2\tb\n");
}

TEST_F(DiskFullTest, PrefixesAreCountedExportedAndDeleted) {
  std::string lines;
  for (const auto& [prefix, keys] :
       {std::pair("a/", 10), std::pair("b/", 10), std::pair("c/", 1500), std::pair("d/", 10'500)}) {
    for (int i = 0; i < keys; ++i) {
      lines += "{\"key\":\"" + (prefix + std::to_string(i)) + "\",\"value\":\"v\"}\n";
    }
  }
  ASSERT_EQ(cluster_.Kvctl({"import", "-"}, lines).code, 0);
  disk_->FillBut(30 * kMiB);
  ASSERT_TRUE(Eventually([&] { return Refused("new") == Reason::kDiskFull; }));

  EXPECT_EQ(cluster_.Kvctl({"count", "d/"}).out, "10500\n");
  EXPECT_THAT(cluster_.Kvctl({"export", "--prefix", "d/"}).err, HasSubstr("exported 10500 keys"));
  EXPECT_EQ(*cluster_.ClientOf(1).DeletePrefix("a/"), 10U);
  EXPECT_EQ(cluster_.Kvctl({"del", "--prefix", "b/", "--yes"}).out, "deleted 10 keys\n");
  EXPECT_EQ(*cluster_.ClientOf(1).DeletePrefix("c/"), 1500U);
  EXPECT_EQ(cluster_.Kvctl({"del", "--prefix", "d/", "--yes"}).out, "deleted 10500 keys\n");
}

// The node itself fills the disk: it must still be able to merge what is deleted, and to start.
TEST_F(DiskFullTest, FilledByPutsItIsEmptiedByDeletes) {
  const auto client = cluster_.ClientOf(1);
  const std::string value = RandomBytes(1'000'000);
  int keys = 0;
  while (client.Put(std::to_string(keys), value).ok()) ++keys;
  EXPECT_EQ(Refused("new"), Reason::kDiskFull);
  EXPECT_GT(keys, 40);

  cluster_.Kill(1);
  StartAnew();
  EXPECT_EQ(client.Get("0")->entry->value, value);
  for (int i = 0; i < keys; ++i) ASSERT_TRUE(client.Delete(std::to_string(i)).ok());
  EXPECT_TRUE(Eventually([&] { return !Refused("new"); }));
}

TEST_F(DiskFullTest, WithoutAnyRoomNothingAcknowledgedIsLost) {
  const auto client = cluster_.ClientOf(1);
  ASSERT_TRUE(client.Put("kept", "v").ok());
  ASSERT_TRUE(client.Put("old", "v").ok());
  disk_->FillBut(0);
  ASSERT_TRUE(Logs(cluster_, 1, "the disk is full, its reserve is given up"));
  EXPECT_TRUE(client.Delete("old")->version.has_value());

  disk_->FillBut(0);  // Somebody takes that too.
  EXPECT_EQ(cluster_.Stop(1), 74);
  EXPECT_THAT(cluster_.log(1), HasSubstr("No space left on device"));

  disk_->MakeRoom();
  StartAnew();
  EXPECT_EQ(client.Get("kept")->entry->value, "v");
  EXPECT_FALSE(client.Get("old")->entry);
}

// A disk that is much smaller than those of the others is full long before them.
TEST(SmallerDiskTest, TheOthersGoOnAndItsNodeCatchesUpWhenThereIsRoom) {
  if (const std::string why = SmallDisk::WhyNone(); !why.empty()) GTEST_SKIP() << why;
  Cluster cluster(
      {.partitions = 64,
       .settings = std::string(Cluster::kQuickStop) + "limits: { max_value_bytes: 64KiB }\n",
       .start = false});
  const SmallDisk large(cluster.data_dir(1), 1024 * kMiB);
  const SmallDisk large_too(cluster.data_dir(2), 1024 * kMiB);
  const SmallDisk small(cluster.data_dir(3), 128 * kMiB);
  cluster.StartAll();
  cluster.AwaitReady();
  const auto client = cluster.ClientOf(1);
  const std::string value = RandomBytes(60'000);
  constexpr int kKeys = 2200;  // More than the small one could ever hold.
  for (int i = 0; i < kKeys; ++i) {
    const auto put = client.Put(std::to_string(i), value);
    ASSERT_TRUE(put.ok()) << i << ": " << put.error().message;
  }
  EXPECT_TRUE(Logs(cluster, 3, "disk is full even for what others put"));
  EXPECT_EQ(cluster.process(3).Wait(Duration::zero()), std::nullopt) << "it runs";

  for (int i = 0; i < kKeys; ++i) ASSERT_TRUE(client.Delete(std::to_string(i)).ok()) << i;
  EXPECT_TRUE(Eventually([&] { return cluster.Kvctl({"status"}).code == 0; }))
      << cluster.Kvctl({"status"}) << FilesIn(cluster.data_dir(3));
  EXPECT_EQ(cluster.Stop(3), 0);
}

}  // namespace
}  // namespace kvd::testing
