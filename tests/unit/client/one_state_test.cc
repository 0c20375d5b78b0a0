// Default reads show one state, and take a snapshot only if they need one. Against a fake node.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <mutex>
#include <string>
#include <vector>

#include "client/api/owned_snapshot.h"
#include "client/core/core.h"
#include "client/pipeline.h"
#include "client/scan.h"
#include "client/snapshot.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class OneStateTest : public ::testing::Test {
 protected:
  using Keys = std::vector<std::string>;

  static constexpr size_t kMebibyte = size_t{1} << 20U;

  Keys Fill(int count, size_t value_bytes = 1) {
    Keys keys;
    std::vector<BatchItem> items;
    for (int i = 0; i < count; ++i) {
      keys.push_back("k" + std::to_string(100'000 + i));
      items.push_back({keys.back(), std::string(value_bytes, 'v')});
      if (value_bytes == 1 && items.size() < kMaxBatchItems && i + 1 < count) continue;
      EXPECT_TRUE(client_.Batch(items).ok());
      items.clear();
    }
    return keys;
  }

  // The range "k" then always has one more key, whose name changes after every page.
  void RenameAKeyAfterEachPage() {
    EXPECT_TRUE(client_.Put("kz", "v").ok());
    node_.AfterEachPage([this](const v1::ScanRequest&) {
      const std::lock_guard lock(mu_);
      const std::string next = "k0" + std::to_string(999'999 - ++renames_);
      EXPECT_TRUE(writer_.Batch({{std::exchange(renamed_, next), {}}, {next, "v"}}).ok());
    });
  }

  template <typename Pages>
  static size_t CountRest(Pages& pages) {
    size_t keys = 0;
    while (const std::optional<ScanPage> page = *pages.NextPage()) keys += page->entries.size();
    return keys;
  }

  size_t Iterate(const ScanOptions& options = {}) {
    ScanIterator scan(client_, {.prefix = "k"}, options);
    size_t keys = 0;
    while (*scan.Next()) ++keys;
    return keys;
  }

  std::mutex mu_;
  std::string renamed_ = "kz";
  int renames_ = 0;
  const std::shared_ptr<FakeKvd::Store> store_ = FakeKvd::MakeStore();
  FakeKvd writers_node_{{.store = store_}};
  const Client writer_ = *Client::Open(
      {.endpoints = {writers_node_.address()}, .timeout = testing::kTimeout, .try_timeout = 0s});
  FakeKvd node_{{.store = store_}};
  const Options options_{
      .endpoints = {node_.address()}, .timeout = testing::kTimeout, .try_timeout = 0s};
  const Client client_ = *Client::Open(options_);
};

TEST_F(OneStateTest, ASmallRangeTakesOneRequest) {
  const Keys keys = Fill(1500);
  const int before = node_.calls();
  EXPECT_EQ(Iterate(), 1500U);
  EXPECT_EQ(*client_.Count(), 1500U);
  EXPECT_EQ(client_.List({}, 2000)->count, 1500U);
  EXPECT_TRUE(client_.List({}, 10)->atomic);
  EXPECT_EQ(client_.GetMany(keys).back()->entry->value, "v");
  EXPECT_EQ(node_.calls(), before + 5);

  auto walk = PartitionWalk::Open(client_, {}, {.limit = 2000});
  const int opened = node_.calls();
  EXPECT_EQ(CountRest(*walk), 1500U);
  EXPECT_EQ(walk->partitions_done(), walk->partitions());
  EXPECT_EQ(node_.calls(), opened + 1);
}

TEST_F(OneStateTest, EveryCallOfSeveralPagesShowsOneState) {
  Fill(5);
  node_.ShortenPages(2);
  RenameAKeyAfterEachPage();
  EXPECT_EQ(Iterate(), 6U);
  EXPECT_EQ(client_.List({}, 100)->count, 6U);
  EXPECT_EQ(*client_.Count(), 6U);
  EXPECT_THAT(node_.TakeSnapshotSteps(),
              ElementsAre("take", "release", "take", "release", "take", "release"));
  auto walk = PartitionWalk::Open(client_, {});
  EXPECT_EQ(CountRest(*walk), 6U);
  EXPECT_THAT(node_.TakeSnapshotSteps(), ElementsAre("replicated", "release"));
}

TEST_F(OneStateTest, PlainAndStaleScansTakeNoSnapshot) {
  Fill(5);
  node_.ShortenPages(2);
  EXPECT_EQ(Iterate({.consistency = Consistency::kStale}), 5U);
  EXPECT_EQ(*client_.Count({}, {.atomic = false}), 5U);
  RenameAKeyAfterEachPage();
  EXPECT_EQ(Iterate({.atomic = false}), 5U) << "the renamed key moves behind the cursor";
  EXPECT_THAT(node_.TakeSnapshotSteps(), IsEmpty());
  EXPECT_EQ(client_.Count({}, {.consistency = Consistency::kStale, .atomic = true}).error().kind,
            ErrorKind::kBadRequest);
}

TEST_F(OneStateTest, AShortScanReleasesItsSnapshotBeforeItDelivers) {
  Fill(5);
  ScanIterator scan(client_, {}, {.limit = 2});
  EXPECT_EQ(scan.NextPage()->value().count, 2U);
  EXPECT_THAT(node_.TakeSnapshotSteps(), ElementsAre("take", "release"));
  EXPECT_EQ(CountRest(scan), 3U);
}

TEST_F(OneStateTest, ALongScanKeepsAReplicatedSnapshotUntilItEndsOrIsAbandoned) {
  Fill(6, kMebibyte);
  node_.ShortenPages(1);
  for (const bool is_abandoned : {false, true}) {
    std::optional<ScanIterator> scan(std::in_place, client_, KeyRange());
    EXPECT_TRUE(scan->Next().ok());
    EXPECT_THAT(node_.TakeSnapshotSteps(), ElementsAre("take", "release", "replicated"));
    if (is_abandoned) {
      scan.reset();
    } else {
      EXPECT_TRUE(client_.Delete("k100005").ok());
      EXPECT_EQ(CountRest(*scan), 5U);
    }
    EXPECT_THAT(node_.TakeSnapshotSteps(), ElementsAre("release"));
  }
}

TEST_F(OneStateTest, AScanOfManyKeysTakesOnlyAReplicatedSnapshot) {
  Fill(1500);
  node_.ShortenPages(1001);
  ScanIterator scan(client_, {});
  EXPECT_TRUE(scan.Next().ok());
  EXPECT_THAT(node_.TakeSnapshotSteps(), ElementsAre("replicated", "release"));
  EXPECT_EQ(Iterate(), 1500U);
}

TEST_F(OneStateTest, ACallThatHasDeliveredNothingStartsAgainInAReplicatedSnapshot) {
  Fill(5);
  node_.ShortenPages(2);
  node_.LoseNextSnapshots(1);
  EXPECT_EQ(Iterate(), 5U);
  EXPECT_THAT(node_.TakeSnapshotSteps(), ElementsAre("take", "release", "replicated", "release"));
  node_.LoseNextSnapshots(2);
  EXPECT_EQ(*client_.Count(), 5U);
  node_.LoseNextSnapshots(2);
  EXPECT_EQ(client_.List({}, 100)->count, 5U);
  node_.LoseNextSnapshots(2);
  auto walk = PartitionWalk::Open(client_, {});
  EXPECT_EQ(CountRest(*walk), 5U);
}

TEST_F(OneStateTest, StartingAgainEndsAtTheTimeout) {
  Fill(5);
  node_.ShortenPages(2);
  node_.LoseNextSnapshots(1'000'000);
  // On a busy machine a single request may exceed the short timeout.
  EXPECT_TRUE(testing::Eventually([&] {
    return client_.List({}, 100, {.timeout = 200ms}).error().reason == Reason::kNotFound;
  }));
}

TEST_F(OneStateTest, AScanThatHasDeliveredNeverGoesOnInAnotherState) {
  Fill(6, kMebibyte);
  node_.ShortenPages(1);
  const auto expect_failure = [&](auto& pages) {
    auto page = pages.NextPage();
    EXPECT_TRUE(page.ok());
    node_.LoseSnapshots();
    while (page.ok() && *page) page = pages.NextPage();
    ASSERT_FALSE(page.ok());
    EXPECT_EQ(page.error().reason, Reason::kNotFound);
    EXPECT_THAT(page.error().message, HasSubstr("atomic = false"));
  };
  ScanIterator scan(client_, {});
  expect_failure(scan);
  EXPECT_FALSE(scan.NextPage().ok());
  auto walk = PartitionWalk::Open(client_, {});
  expect_failure(*walk);
}

TEST_F(OneStateTest, BelowLevel11OnlyTheExplicitOptionTakesASnapshot) {
  node_.SetFeatureLevel(10);
  Fill(5);
  node_.ShortenPages(2);
  const int before = node_.calls();
  EXPECT_EQ(Iterate(), 5U);
  EXPECT_EQ(node_.calls(), before + 3) << "the first page is not read again";
  EXPECT_EQ(*client_.Count(), 5U);
  EXPECT_EQ(client_.List({}, 4)->count, 4U);
  EXPECT_FALSE(client_.Scan({})->atomic);
  EXPECT_THAT(node_.TakeSnapshotSteps(), IsEmpty());

  EXPECT_TRUE(client_.Scan({}, {.atomic = true})->atomic);
  EXPECT_TRUE(client_.List({}, 1, {.atomic = true})->atomic);
  EXPECT_EQ(Pipeline::Open(options_)->Scan({}, ScanOptions{.atomic = true}).get().error().reason,
            Reason::kNodeTooOld);
  RenameAKeyAfterEachPage();
  EXPECT_EQ(Iterate({.atomic = true}), 6U);
}

TEST_F(OneStateTest, AnExplicitSnapshotIsReplicatedAndNeverReplaced) {
  Fill(5);
  const auto snapshot = client_.Snapshot({{.prefix = "k"}});
  node_.LoseSnapshots();
  EXPECT_EQ(snapshot->Count().error().reason, Reason::kNotFound);
  EXPECT_EQ(snapshot->Iterate().Next().error().reason, Reason::kNotFound);
  EXPECT_THAT(node_.TakeSnapshotSteps(), ElementsAre("replicated"));
}

TEST_F(OneStateTest, ALastingSnapshotIsRenewedAndADetachedOneIsNotReleased) {
  auto snapshot = *OwnedSnapshot::Take(*Core::Open(options_), {{.prefix = "k"}},
                                       OwnedSnapshot::Lifetime::kLasting, {}, 1ms);
  int renewals = 0;
  EXPECT_TRUE(testing::Eventually([&] {
    renewals += static_cast<int>(std::ranges::count(node_.TakeSnapshotSteps(), "renew"));
    return renewals >= 2;
  }));
  snapshot->Detach();
  snapshot.reset();
  EXPECT_THAT(node_.TakeSnapshotSteps(), ::testing::Not(Contains("release")));
}

TEST_F(OneStateTest, LargeValuesComeInPiecesAndALostPieceStartsTheReadAgain) {
  Keys keys = Fill(9, kMebibyte);
  keys.insert(keys.end(), {"absent", keys.front()});
  node_.LoseNextSnapshots(1);
  const auto values = client_.Read(keys);
  ASSERT_EQ(values->size(), 11U);
  EXPECT_EQ(values->at(8).entry->value.size(), kMebibyte);
  EXPECT_FALSE(values->at(9).entry);
  EXPECT_EQ(values->at(10).entry->version, values->at(0).entry->version);
  EXPECT_EQ(node_.TakeSteps().size(), 5U) << "one piece and a lost one, and then three";
}

TEST_F(OneStateTest, MoreKeysThanOneReadTakesNeedSeveralUnlessThatIsForbidden) {
  Keys keys;
  for (size_t i = 0; i < kMaxReadKeys; ++i) keys.push_back(std::to_string(i));
  keys.emplace_back("0");
  EXPECT_TRUE(client_.GetMany(keys).back().ok());
  EXPECT_EQ(node_.TakeSteps().size(), 1U) << "a repeated key counts once";
  keys.insert(keys.end(), {"a", "b"});
  EXPECT_TRUE(client_.Put("b", "last").ok());
  EXPECT_EQ(client_.GetMany(keys).back()->entry->value, "last");
  EXPECT_EQ(node_.TakeSteps().size(), 2U);
  EXPECT_THAT(client_.GetMany(keys, {.atomic = true}).front().error().message, HasSubstr("16384"));
}

TEST_F(OneStateTest, ABadKeyDoesNotFailTheOthers) {
  const auto values = client_.GetMany({"a", "", "b"});
  EXPECT_TRUE(values[0].ok() && values[2].ok());
  EXPECT_EQ(values[1].error().kind, ErrorKind::kBadRequest);
  EXPECT_THAT(node_.TakeSteps(), ElementsAre("read a b"));
}

TEST_F(OneStateTest, BelowLevel11TooManyValuesAreReadSeparatelyUntilTheUpgradeEnds) {
  node_.SetFeatureLevel(10);
  const Keys keys = Fill(5, kMebibyte);
  EXPECT_EQ(client_.GetMany(keys).back()->entry->value.size(), kMebibyte);
  EXPECT_EQ(client_.GetMany(keys, {.atomic = true}).back().error().reason, Reason::kValueTooLarge);
  node_.SetFeatureLevel(11);
  (void)node_.TakeSteps();
  EXPECT_TRUE(client_.GetMany(keys).back().ok());
  EXPECT_EQ(node_.TakeSteps().size(), 2U);
}

TEST_F(OneStateTest, ASmallPrefixIsDeletedInOneTransaction) {
  Fill(2);
  EXPECT_EQ(*client_.DeletePrefix("k"), 2U);
  EXPECT_THAT(node_.TakeSteps(), ElementsAre("commit k100000 k100001 range"));
}

TEST_F(OneStateTest, ALargePrefixIsDeletedInBatchesUnlessThatIsForbidden) {
  Fill(1001);
  EXPECT_THAT(client_.DeletePrefix("k", {.atomic = true}).error().message,
              HasSubstr("nothing was deleted"));
  EXPECT_EQ(*client_.DeletePrefix("k", CallOptions{}), 1001U);
  EXPECT_THAT(node_.TakeSteps(), IsEmpty());
}

TEST_F(OneStateTest, ARefusedTransactionDoesNotKeepAPrefixFromBeingDeleted) {
  Fill(2);
  node_.AfterEachPage([&](const v1::ScanRequest& scan) {
    if (scan.want_stamp()) node_.RefuseNext(1, {.reason = Reason::kDiskFull, .message = "full"});
  });
  EXPECT_EQ(*client_.DeletePrefix("k"), 2U);
}

TEST_F(OneStateTest, DeletingAPrefixEndsBesideASteadyWriter) {
  Fill(2);
  std::atomic<int> pages = 0;
  node_.AfterEachPage([&](const v1::ScanRequest&) {
    EXPECT_TRUE(writer_.Put("k" + std::to_string(++pages), "v").ok());
  });
  EXPECT_EQ(*client_.DeletePrefix("k"), 7U);
  EXPECT_EQ(pages, 6) << "three transactions and three passes";
  EXPECT_EQ(*client_.DeletePrefix("k", {.atomic = false}), 1U);
  EXPECT_EQ(pages, 7);
}

}  // namespace
}  // namespace kvd::client
