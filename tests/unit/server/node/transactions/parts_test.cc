// Keys with parts: who may write and read them, and where they are read.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "common/reserved_keys.h"
#include "server/partition/edit.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// The key b has the value "root", and the parts 1=x and 2=y.
class KeyWithPartsTest : public Transacting {
 protected:
  using Base = partition::Edit::Base;
  using Change = partition::PartChange::Kind;

  static KeyWrite EditOf(const std::string& key, const partition::Edit& edit) {
    return {.key = key, .action = KeyWrite::Action::kEdit, .value = partition::EncodeEdit(edit)};
  }
  static KeyWrite Create(const std::string& key) {
    return EditOf(key,
                  {.value = "root", .parts = {{1, Change::kPut, "x"}, {2, Change::kPut, "y"}}});
  }
  static KeyWrite BeginDraft(const std::string& key) {
    return {.key = key, .action = KeyWrite::Action::kDraft, .value = partition::EncodeEdit({})};
  }
  [[nodiscard]] KeyWrite Pop(bool shrinks = true) const {
    KeyWrite pop =
        EditOf(b_, {.base = Base::kKey, .shrinks = shrinks, .parts = {{1, Change::kRemove}}});
    pop.if_version = version_;
    return pop;
  }

  std::string Do(const Operation& operation) {
    last_ = world_.Call(kN3, operation);
    return world_.InTime(last_);
  }
  std::string Write(const KeyWrite& write) { return Do(Command{.mutation = write}); }
  std::string List(const ScanRequest& request) { return Do(std::get<Scan>(MakeScan(request))); }
  std::string ReadParts(const ReadPartsRequest& request) {
    const auto made = MakePartsScan(request);
    const auto* scan = std::get_if<Scan>(&made);
    return scan != nullptr ? Do(*scan) : Show(std::get<Refusal>(made));
  }
  [[nodiscard]] std::string next() const { return std::get<ScanPage>(world_.ResultOf(last_)).next; }

  // The refusal, or "parts" if the first event says that its key has some.
  std::string Watch(uint64_t id, const WatchRequest& request) {
    world_.at(kN3).OnWatch(WatchId{id}, request, world_.now());
    world_.Settle();
    const WatchUpdate update = world_.TakeUpdates(kN3, WatchId{id}).at(0);
    if (update.end) return Show(*update.end);
    return update.pages.at(0)->events.at(0).has_parts ? "parts" : "";
  }

  const Version version_ = world_.VersionOf(world_.Call(kN3, Command{.mutation = Create(b_)}));
  CallId last_;
};

TEST_F(KeyWithPartsTest, ItsValueGoesOnlyToClientsThatAcceptParts) {
  const auto is_refused = StartsWith("BAD_REQUEST: key " + Quoted(b_) + " is a large collection");
  EXPECT_THAT(Do(Get{b_}), is_refused);
  EXPECT_THAT(Do(AtomicRead{{a_, b_}}), is_refused);
  EXPECT_THAT(List({}), is_refused);
  EXPECT_THAT(List({.partition = participant_, .backup = BackupQuery{.known = version_}}),
              is_refused);
  EXPECT_THAT(Watch(1, {.query = {b_, false}}), is_refused);

  EXPECT_EQ(Do(Get{.key = b_, .accepts_parts = true}), FoundAt("root", version_));
  EXPECT_EQ(Do(AtomicRead{.keys = {a_, b_}, .accepts_parts = true}), "values - root");
  EXPECT_EQ(List({.accepts_parts = true}), "page " + b_);
  EXPECT_EQ(Watch(2, {.query = {b_, false}, .accepts_parts = true}), "parts");
}

TEST_F(KeyWithPartsTest, WithoutItsValueItIsLikeAnyKey) {
  EXPECT_EQ(Do(Get{.key = b_, .omit_value = true}), FoundAt("", version_));
  EXPECT_EQ(Do(AtomicRead{.keys = {b_}, .omit_values = true}), "values ");
  EXPECT_EQ(List({.want = ScanWant::kHeads}), "page " + b_);
  EXPECT_EQ(Watch(1, {.query = {.key = b_, .is_prefix = false, .omit_values = true}}), "parts");
}

TEST_F(KeyWithPartsTest, ChosenPartsComeFromTheOwnerOrTheLocalReplica) {
  world_.Pass(1s);
  for (const bool stale : {false, true}) {
    EXPECT_EQ(Do(GetParts{b_, {2, 7, 1}, stale}), "parts 2=y 7=- 1=x");
    EXPECT_EQ(world_.AnswerTo(last_)->hops, stale ? 0U : 1U);
  }
  EXPECT_THAT(Do(GetParts{b_}), StartsWith("BAD_REQUEST"));
}

TEST_F(KeyWithPartsTest, AllPagesAreOfOneMomentAndADifferenceHasWhatFollowed) {
  EXPECT_EQ(ReadParts({.key = b_, .max_bytes = 1}), "page " + b_ + " 1=x and more");
  const std::string after = next();
  EXPECT_THAT(Write(Pop()), StartsWith("written"));
  EXPECT_EQ(ReadParts({.key = b_, .since = version_}), "page " + b_ + " 1=-");
  ExpectWritten(world_.Delete(kN3, b_));
  EXPECT_EQ(ReadParts({.key = b_, .after = after}), "page 2=y");
  EXPECT_EQ(ReadParts({.key = b_}), "page");
}

TEST_F(KeyWithPartsTest, AReadOfPartsIsRefusedWithAWrongKeyOrToken) {
  ReadParts({.key = b_, .max_bytes = 1});
  const std::string after = next();
  for (const ReadPartsRequest& request :
       std::vector<ReadPartsRequest>{{.key = ""},
                                     {.key = std::string(4097, 'k')},
                                     {.key = std::string(kMessagePrefix) + "1"},
                                     {.key = a_, .after = after},
                                     {.key = b_, .since = 1, .after = after},
                                     {.key = b_, .after = "x"},
                                     {.key = b_, .cut = "x"},
                                     {.key = b_, .cut = CutToken(home_, {.id = 1, .index = 1})}}) {
    EXPECT_THAT(ReadParts(request), StartsWith("BAD_REQUEST"));
  }
}

TEST_F(KeyWithPartsTest, TheLimitOnValuesIsForTheRootAndThatOnBatchesForTheParts) {
  const std::string large(size_t{2} << 20U, 'x');
  EXPECT_THAT(Write(EditOf(a_, {.value = large})), StartsWith("VALUE_TOO_LARGE"));
  EXPECT_THAT(Write(EditOf(a_, {.parts = {{1, Change::kPut, large}}})), StartsWith("written"));
  EXPECT_THAT(Write(EditOf(a_, {.parts = {{1, Change::kPut, large}, {2, Change::kPut, large}}})),
              HasSubstr("the limit is 4 MiB; use fewer elements"));
}

TEST_F(KeyWithPartsTest, OnFullDisksItCanOnlyShrink) {
  for (const NodeId node : world_.nodes()) world_.SetDiskFull(node, true);
  world_.Pass(1s);
  EXPECT_THAT(Write(BeginDraft(b_)), StartsWith("DISK_FULL"));
  EXPECT_THAT(Write(Pop(/*shrinks=*/false)), StartsWith("DISK_FULL"));
  KeyWrite discard = BeginDraft(b_);
  discard.value = partition::EncodeEdit({.base = Base::kDraft, .draft = 1});
  EXPECT_THAT(Write(discard), HasSubstr("the draft has ended"));
  EXPECT_THAT(Write(Pop()), StartsWith("written"));
  ExpectWritten(world_.Delete(kN3, b_));
}

TEST_F(KeyWithPartsTest, ItCanStillChangeWhereNoKeyMayGetParts) {
  world_.at(kN3).SetLimits({.large_collections = false});
  EXPECT_THAT(Write(BeginDraft(a_)), HasSubstr("limits.large_collections"));
  EXPECT_THAT(world_.InTime(Transact({Pop(), Create(a_)})), HasSubstr("limits.large_collections"));
  EXPECT_THAT(Write(Pop()), StartsWith("written"));
}

TEST(AllowsPartsTest, AClusterThatIsOlderThanPartsGetsThemAtLevel11UnlessTheSettingDecides) {
  topology::Topology cluster;
  cluster.feature_level = 10;
  cluster.founding_level = 7;
  EXPECT_TRUE(AllowsParts(cluster, std::nullopt));
  cluster.founding_level = 0;
  EXPECT_FALSE(AllowsParts(cluster, std::nullopt));
  EXPECT_TRUE(AllowsParts(cluster, true));
  cluster.feature_level = 11;
  EXPECT_TRUE(AllowsParts(cluster, std::nullopt));
  EXPECT_FALSE(AllowsParts(cluster, false));
}

}  // namespace
}  // namespace kvd::node
