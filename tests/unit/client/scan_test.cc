// Pages, the iterator and the walk against fake nodes.

#include "client/scan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "client/codec/decode.h"
#include "client/pipeline.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;
using kvd::testing::Eventually;
using ::testing::HasSubstr;

class ClientScanTest : public ::testing::Test {
 protected:
  using Keys = std::vector<std::string>;

  Keys Fill(const std::string& prefix, int count) {
    Keys keys;
    std::vector<BatchItem> items;
    for (int i = 0; i < count; ++i) {
      keys.push_back(prefix + std::to_string(100 + i));
      items.push_back({keys.back(), "value"});
    }
    EXPECT_TRUE(client_.Batch(items).ok());
    return keys;
  }

  // Adds the keys of the next page. False: that was all.
  template <typename Pages>
  static bool ReadPage(Pages& pages, Keys& keys) {
    const std::optional<ScanPage> page = *pages.NextPage();
    if (!page) return false;
    for (const ScanEntry& entry : page->entries) keys.push_back(entry.key);
    return true;
  }

  static void ReadRest(ScanIterator& iterator, Keys& keys) {
    while (const std::optional<ScanEntry> entry = *iterator.Next()) keys.push_back(entry->key);
  }

  static Options At(Keys endpoints) {
    return {
        .endpoints = std::move(endpoints), .timeout = kvd::testing::kTimeout, .try_timeout = 0s};
  }

  const FakeKvd::Options cluster_{.store = FakeKvd::MakeStore(), .key_tags = true};
  FakeKvd node_{cluster_};
  const Client client_ = *Client::Open(At({node_.address()}));
};

TEST_F(ClientScanTest, PageHasWhatIsWantedOfTheRange) {
  Fill("k", 9);
  const auto touched = client_.Touch("k102", {.expiry = Expiry::Ttl(5s)});
  const KeyRange range{.start = "k102", .end = "k105"};
  const ScanPage heads = *client_.Scan(range, {.want = Want::kHeads, .limit = 2});
  ASSERT_EQ(heads.entries.size(), 2U);
  EXPECT_EQ(heads.entries[0].value, "");
  EXPECT_EQ(heads.entries[0].value_bytes, 5U);
  EXPECT_EQ(heads.entries[0].version, touched->version);
  EXPECT_EQ(heads.entries[0].expires.value().in, 5s);
  const ScanPage rest =
      *Pipeline::Open(At({node_.address()}))->Scan(range, ScanOptions{.after = heads.next}).get();
  ASSERT_EQ(rest.entries.size(), 1U);
  EXPECT_EQ(rest.entries[0].key, "k104");
  EXPECT_EQ(rest.entries[0].value, "value");
  EXPECT_EQ(rest.next, "");
}

TEST_F(ClientScanTest, MistakesAreRefusedBeforeAnythingIsSent) {
  EXPECT_THAT(client_.Count({.start = "b", .end = "a"}).error().message, HasSubstr("upside down"));
  EXPECT_THAT(client_.Scan({}, {.limit = kMaxPageEntries + 1}).error().message, HasSubstr("10000"));
  EXPECT_THAT(client_.Scan({}, {.max_bytes = kMaxPageBytes + 1}).error().message,
              HasSubstr("3 MiB"));
  EXPECT_EQ(node_.calls(), 0);
}

TEST_F(ClientScanTest, KeysOutOfOrderAreAFault) {
  v1::ScanResponse response;
  for (const char* key : {"a", "b", "b"}) response.add_entries()->set_key(key);
  v1::PipelineResponse::Answer message;
  *message.mutable_scan() = response;
  EXPECT_EQ(Decode<ScanPage>(*Op::Scan({}, {}), Response{message, "n:1"}, /*accepts_parts=*/true)
                .error()
                .kind,
            ErrorKind::kFault);
}

TEST_F(ClientScanTest, IteratorGoesOnOverEmptyPages) {
  Keys expected = Fill("k", 40);
  const KeyPlacement placement = client_.GetRing()->key_placement();
  const PartitionId partition = placement.PartitionOf(expected.back());
  std::erase_if(expected, [&](const auto& key) { return placement.PartitionOf(key) != partition; });
  node_.ShortenPages(1);
  ScanIterator iterator(client_, {}, {.partition = partition});
  Keys keys;
  ReadRest(iterator, keys);
  EXPECT_EQ(keys, expected);
  EXPECT_FALSE(*iterator.Next());
}

TEST_F(ClientScanTest, IteratorIsOnePageAheadAndSurvivesItsNode) {
  const Keys expected = Fill("k", 20);
  auto first = std::make_unique<FakeKvd>(cluster_);
  ScanIterator iterator(*Client::Open(At({first->address(), node_.address()})), {},
                        {.limit = 3, .atomic = false});
  const int before = node_.calls();
  Keys keys = {iterator.Next()->value().key};
  EXPECT_TRUE(Eventually([&] { return first->calls() + node_.calls() == before + 2; }));
  first.reset();
  ASSERT_TRUE(ReadPage(iterator, keys));
  EXPECT_EQ(keys.size(), 3U) << "the rest of the first page";
  ReadRest(iterator, keys);
  EXPECT_EQ(keys, expected);
}

TEST_F(ClientScanTest, PageThatFailedIsAskedForAgain) {
  const Keys expected = Fill("k", 5);
  ScanIterator iterator(client_, {});
  node_.RefuseNext(1, {.reason = Reason::kPermissionDenied, .message = "no"});
  EXPECT_EQ(iterator.Next().error().reason, Reason::kPermissionDenied);
  Keys keys;
  ReadRest(iterator, keys);
  EXPECT_EQ(keys, expected);
}

TEST_F(ClientScanTest, WalkAsksFourPartitionsAtATimeAndCancelsThemWhenItEnds) {
  const std::string beginning = PartitionWalk::Open(client_, {})->position();
  auto walk =
      PartitionWalk::Open(client_, {}, {.timeout = 0s, .after = beginning, .atomic = false});
  const int before = node_.calls();
  node_.Hang();
  node_.RefuseNext(1, {.reason = Reason::kPermissionDenied, .message = "no"});
  EXPECT_FALSE(walk->NextPage().ok());
  EXPECT_TRUE(Eventually([&] { return node_.calls() == before + 4; }));
}

TEST_F(ClientScanTest, WalkThatIsResumedAfterEveryPageHasEachKeyOnce) {
  const Keys expected = Fill("k", 50);
  Fill("other", 5);
  Keys keys;
  ScanOptions options{.limit = 2};
  for (bool more = true; more;) {
    auto walk = PartitionWalk::Open(client_, {.prefix = "k"}, options);
    const bool is_done = walk->partitions_done() == walk->partitions();
    more = ReadPage(*walk, keys);
    EXPECT_NE(more, is_done);
    options.after = walk->position();
  }
  std::ranges::sort(keys);
  EXPECT_EQ(keys, expected);
}

TEST_F(ClientScanTest, PositionOfAnotherWalkIsRefused) {
  const std::string other = PartitionWalk::Open(client_, {.prefix = "a"})->position();
  const std::string own = PartitionWalk::Open(client_, {.prefix = "b"})->position();
  for (const std::string& position : {other, own.substr(0, own.size() - 4), std::string("?")}) {
    EXPECT_THAT(PartitionWalk::Open(client_, {.prefix = "b"}, {.after = position}).error().message,
                HasSubstr("of another scan"));
  }
}

TEST_F(ClientScanTest, CountAddsAllPagesAndAsksOnePartitionForATag) {
  Fill("k", 30);
  Fill("{tag}", 7);
  node_.ShortenPages(10);
  EXPECT_EQ(*client_.Count(), 37U);
  node_.ShortenPages(5);
  const int before = node_.calls();
  EXPECT_EQ(*client_.Count({.prefix = "{tag}"}, {.atomic = false}), 7U);
  EXPECT_EQ(node_.calls(), before + 4) << "the first page, the ring, and two pages of a partition";
}

TEST_F(ClientScanTest, AListIsFullDespiteShortPagesAndGoesOnAtItsCursor) {
  const Keys keys = Fill("k", 8);
  node_.ShortenPages(2);
  const ScanPage first = *client_.List({}, 5);
  EXPECT_EQ(first.entries.size(), 5U);
  const ScanPage rest = *client_.List({}, 5, {.after = first.next});
  EXPECT_EQ(rest.entries.at(0).key, keys[5]);
  EXPECT_EQ(rest.next, "");
}

TEST_F(ClientScanTest, AnIteratorEndsAtItsTotal) {
  Fill("k", 8);
  ScanIterator iterator(client_, {}, {.limit = 2}, /*total=*/3);
  Keys keys;
  ReadRest(iterator, keys);
  EXPECT_EQ(keys, (Keys{"k100", "k101", "k102"}));
}

TEST_F(ClientScanTest, APrefixIsDeletedUnlessItIsEmpty) {
  Fill("a", 5);
  Fill("b", 1);
  node_.ShortenPages(2);
  EXPECT_EQ(client_.DeletePrefix("").error().kind, ErrorKind::kBadRequest);
  EXPECT_EQ(*client_.DeletePrefix("a"), 5U);
  EXPECT_EQ(*client_.Count(), 1U);
}

}  // namespace
}  // namespace kvd::client
