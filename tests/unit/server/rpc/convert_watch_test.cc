#include "server/rpc/codec/convert_watch.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace kvd::rpc {
namespace {

std::vector<node::WatchCursor> SomeCursors() {
  using Phase = node::WatchCursor::Phase;
  return {{PartitionId{0}, Phase::kFollow, Index{1} << 62U},
          {PartitionId{3}, Phase::kFollow, 7, 900, "", {.term = 300, .nonce = ~uint64_t{0}}},
          {PartitionId{4}, Phase::kNow},
          {PartitionId{4095}, Phase::kRestart, 5, 0, std::string("a\0b", 3)}};
}

TEST(ConvertWatchTest, APollAndItsPageArriveAsTheyWereSent) {
  const node::WatchPoll poll{{"a", true, true},       SomeCursors(), 1000, true, true,
                             std::chrono::seconds(3), true,          7};
  peer_pb::WatchPoll sent_poll;
  WriteWatch(poll, sent_poll);
  EXPECT_EQ(ReadWatch(sent_poll), poll);

  using Kind = node::WatchEvent::Kind;
  const node::WatchPage page{{{Kind::kPut, false, PartitionId{3}, 8, "a", "v", 99},
                              {Kind::kExpired, true, PartitionId{3}, 9, "a"},
                              {Kind::kRestart, true, PartitionId{4095}, 0, "a", "end"}},
                             SomeCursors(),
                             true,
                             1234,
                             NodeId{2},
                             1};
  peer_pb::WatchPage sent_page;
  WriteWatch(page, sent_page);
  EXPECT_EQ(ReadWatch(sent_page), page);
}

TEST(ConvertWatchTest, CursorsThatAreCutShortOrGoOnAreMalformed) {
  const std::string whole = partition::EncodeCursors(SomeCursors());
  peer_pb::WatchPoll poll;
  for (size_t size = 0; size < whole.size(); ++size) {
    poll.set_cursors(whole.substr(0, size));
    EXPECT_FALSE(ReadWatch(poll)) << size;
  }
  poll.set_cursors(whole + "x");
  EXPECT_FALSE(ReadWatch(poll));
}

TEST(ConvertWatchTest, AnEarlierReleaseSendsCursorsWithoutReigns) {
  peer_pb::WatchPage page;
  page.set_cursors(partition::EncodeCursors(SomeCursors()));
  EXPECT_EQ(ReadWatch(page).value().cursors[1].reign, partition::Reign{});
  page.set_reigns(partition::EncodeReigns(SomeCursors()) + "x");
  EXPECT_FALSE(ReadWatch(page));
}

TEST(ConvertWatchTest, ARequestWithAPrefixAndAKeyOrTooShortAnIntervalIsRefused) {
  pb::WatchRequest both;
  both.set_prefix("a");
  both.set_key("b");
  EXPECT_EQ(std::get<Refusal>(WatchFromProto(both)).metadata.at("field"), "key");
  pb::WatchRequest hasty;
  hasty.set_progress_ms(99);
  EXPECT_EQ(std::get<Refusal>(WatchFromProto(hasty)).metadata.at("field"), "progress_ms");
}

TEST(ConvertWatchTest, TheIntervalOfAnAtomicWatchIsAtMostTenSeconds) {
  pb::WatchRequest request;
  request.set_interval_ms(10'000);
  EXPECT_EQ(std::get<0>(WatchFromProto(request)).interval, std::chrono::seconds(10));
  request.set_interval_ms(10'001);
  EXPECT_EQ(std::get<Refusal>(WatchFromProto(request)).metadata.at("field"), "interval_ms");
}

TEST(ConvertWatchTest, ALargeUpdateIsSplitAndOnlyItsLastResponseHasTheToken) {
  const node::WatchEvent small{.key = "k"};
  const node::WatchEvent large{.key = "k", .value = std::string(UpdateWriter::kResponseBytes, 'v')};
  const auto page = std::make_shared<const node::WatchPage>(node::WatchPage{{large, small}});
  UpdateWriter writer({.id = {}, .pages = {page, page}, .token = "token"});
  for (int i = 0; i < 4; ++i) {
    pb::WatchResponse response;
    writer.WriteNext(response);
    EXPECT_EQ(response.events_size(), 1);
    EXPECT_EQ(response.more(), i < 3);
    EXPECT_EQ(response.resume(), i < 3 ? "" : "token");
  }
}

TEST(ConvertWatchTest, APartOfAnAtomicUpdateHasMoreAndItsEndHasTheTimes) {
  const node::WatchEvent renewal{.key = "k", .change = node::WatchEvent::Change::kExpiry};
  const auto page = std::make_shared<const node::WatchPage>(node::WatchPage{{renewal, {}}});
  UpdateWriter part({.id = {}, .pages = {page}, .atomic = true, .more = true});
  pb::WatchResponse first;
  part.WriteNext(first);
  EXPECT_TRUE(first.more() && part.is_done());
  EXPECT_TRUE(first.events(0).renewal());
  EXPECT_FALSE(first.events(1).renewal());

  pb::WatchResponse last;
  UpdateWriter({.id = {}, .atomic = true, .times = {{PartitionId{3}, 99}}}).WriteNext(last);
  EXPECT_TRUE(last.atomic() && !last.more());
  EXPECT_EQ(last.times_ms().at(3), 99U);
}

}  // namespace
}  // namespace kvd::rpc
