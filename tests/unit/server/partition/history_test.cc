// Reigns: which entries a partition knows as its own, and their form on disk and in tokens.

#include "server/partition/history.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/partition/watch.h"

namespace kvd::partition {
namespace {

using Verdict = History::Verdict;

TEST(HistoryTest, AnEntryIsTheSameOnlyInTheReignThatCoversIt) {
  History history;
  history.Begin(10, {2, 77});
  history.Begin(20, {3, 88});
  EXPECT_EQ(history.Judge(19, {2, 77}), Verdict::kSame);
  EXPECT_EQ(history.Judge(20, {3, 88}), Verdict::kSame);
  EXPECT_EQ(history.Judge(20, {2, 77}), Verdict::kLost) << "the reign went on in another history";
  EXPECT_EQ(history.Judge(20, {3, 99}), Verdict::kLost) << "another process reached the same term";
  EXPECT_EQ(history.Judge(9, {1, 77}), Verdict::kLost) << "this history had no reigns then";
  EXPECT_EQ(history.Judge(20, {}), Verdict::kSame) << "a token of an earlier release";
}

TEST(HistoryTest, AnEntryBeforeTheReignsThatAreKeptIsUnknown) {
  History history;
  for (Index i = 1; i <= History::kMaxReigns + 1; ++i) history.Begin(i, {i, 7});
  EXPECT_EQ(history.Judge(1, {1, 7}), Verdict::kUnknown);
  EXPECT_EQ(History::Decode(history.Encode())->Judge(2, {2, 7}), Verdict::kSame);
}

TEST(HistoryTest, AMissingOrMalformedRecordIsDataLoss) {
  History history;
  history.Begin(1, {2, 3});
  const std::string bytes = history.Encode();
  EXPECT_EQ(bytes, ByteWriter().U64(1).U64(2).U64(3).Take());
  for (const std::string& bad : {std::string(), bytes.substr(1), bytes + bytes}) {
    EXPECT_EQ(History::Decode(bad).status().code(), StatusCode::kDataLoss);
  }
}

TEST(HistoryTest, CursorsNameEachNonceOnce) {
  const std::vector<WatchCursor> cursors = {{.partition = PartitionId{0}, .reign = {5, 9}},
                                            {.partition = PartitionId{1}},
                                            {.partition = PartitionId{2}, .reign = {6, 9}}};
  const std::string bytes = EncodeReigns(cursors);
  EXPECT_EQ(bytes, ByteWriter().U8(1).U64(9).U8(5).U8(0).U8(0).U8(6).U8(0).Take());
  for (size_t size = 0; size <= bytes.size(); ++size) {
    std::vector<WatchCursor> read = {{PartitionId{0}}, {PartitionId{1}}, {PartitionId{2}}};
    ByteReader in(std::string_view(bytes).substr(0, size));
    EXPECT_EQ(DecodeReigns(in, read) && read == cursors, size == bytes.size()) << size;
  }
}

}  // namespace
}  // namespace kvd::partition
