// Collections beside plain containers, and their stored form.

#include "server/resp/collections/collection.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/random.h"
#include "server/resp/collections/members.h"

namespace kvd::resp {
namespace {

using Rows = std::vector<std::vector<std::string>>;

Collection Reloaded(const Collection& stored) {
  EXPECT_EQ(stored.bytes(), stored.Encode().size());
  return Collection::Decode(std::make_shared<const std::string>(stored.Encode())).value();
}

Rows RowsIn(const std::string& value) {
  return collection::RowsOf(collection::DecodeRoot(value).value());
}

Collection SampleOf(CollectionType type) {
  Collection sample(type, /*seed=*/7);
  if (type == CollectionType::kList) {
    sample.elements.Insert(0, {.value = "a"});
  } else if (type == CollectionType::kStream) {
    sample.attributes = collection::StreamAttributes{{5, 1}, {4, 0}, 2}.Encode();
    sample.elements.Put({collection::StreamId{5, 1}.Key(), collection::RecordOf({"a", "b"})});
  } else if (type == CollectionType::kSortedSet) {
    PutMember(sample, {"a", collection::ScoreKey(1.5)});
  } else {
    PutMember(sample, {"a", type == CollectionType::kHash ? "b" : ""});
  }
  return sample;
}

TEST(CollectionTest, AListActsAsAVectorAndLeavesItsCopiesAlone) {
  Random random(61);
  Collection list = SampleOf(CollectionType::kList);
  Rows model = {{"a"}};
  const auto at = [&](size_t rank) { return model.begin() + static_cast<ptrdiff_t>(rank); };
  for (int round = 0; round < 40; ++round) {
    const std::pair before(list, list.Encode());
    for (uint64_t left = random.Below(700); left > 0; --left) {
      const size_t rank = round % 3 == 0 ? model.size() : random.Below(model.size() + 1);
      const std::string value = std::to_string(random.Below(200));
      list.elements.Insert(rank, {.value = value});
      model.insert(at(rank), Rows::value_type{value});
    }
    const size_t begin = round % 5 == 0 ? 0 : random.Below(model.size());
    const size_t end = random.Between(begin, model.size() - 1);
    list.elements.Erase({begin, end});
    model.erase(at(begin), at(end));
    Rows read;
    for (const Element& one : list.elements.Read({0, list.size()}))
      read.push_back({std::string(one.value)});
    ASSERT_EQ(read, model) << "round " << round;
    ASSERT_TRUE(before.first.Encode() == before.second) << "round " << round;
    if (round % 2 == 0) list = Reloaded(list);
  }
}

TEST(CollectionTest, ASortedSetActsAsAMapThatIsAlsoOrderedByItsValues) {
  Random random(62);
  Collection set(CollectionType::kSortedSet, random.Next());
  std::map<std::string, double> model;
  for (int step = 1; step <= 6000; ++step) {
    const std::string name = std::to_string(random.Below(1500));
    const double score = static_cast<double>(random.Below(40)) / 4 - 5;
    if (random.Below(3) == 0) {
      ASSERT_EQ(RemoveMember(set, name), model.erase(name) == 1) << "step " << step;
    } else {
      ASSERT_EQ(PutMember(set, {name, collection::ScoreKey(score)}),
                model.insert_or_assign(name, score).second)
          << "step " << step;
    }
    if (step % 1500 < 3 && !set.is_void()) set = Reloaded(set);
  }
  std::set<std::pair<double, std::string>> ranked;
  for (const auto& [name, score] : model) ranked.emplace(score, name);
  size_t rank = 0;
  for (const auto& [score, name] : ranked) {
    ASSERT_EQ(collection::ScoreIn(FindMember(set, name).value()), score);
    ASSERT_EQ(RankedMember(set.by_score.At(rank++)).name, name);
  }
  EXPECT_EQ(set.by_score.size(), rank);
}

TEST(CollectionTest, TheStoredFormsNeverChange) {
  const auto hex = [](CollectionType type) {
    return absl::BytesToHexString(SampleOf(type).Encode());
  };
  const std::string mark = "ff006b76643a726573703a6861736801";
  EXPECT_EQ(hex(CollectionType::kHash), mark + "01000000610100000062");
  EXPECT_EQ(hex(CollectionType::kList), mark + "ffffffff01010000000001000000000000000100000061");
  EXPECT_EQ(
      hex(CollectionType::kSet),
      mark + "ffffffff020108000000000000000000000701000000090000000009ed5888bc5a2a6100000000");
  EXPECT_EQ(hex(CollectionType::kSortedSet),
            mark +
                "ffffffff030108000000000000000000000701000000090000000009ed5888bc5a2a61"
                "08000000bff800000000000009000000bff80000000000006100000000");
  EXPECT_EQ(hex(CollectionType::kStream),
            mark +
                "ffffffff04012800000000000000000000050000000000000001"
                "00000000000000040000000000000000000000000000000201000000"
                "10000000000000000000000500000000000000010a00000001000000610100000062");
}

TEST(CollectionTest, EachTypeHasRowsForPeople) {
  const auto row = [](CollectionType type) { return RowsIn(SampleOf(type).Encode()).at(0); };
  EXPECT_THAT(row(CollectionType::kList), ::testing::ElementsAre("a"));
  EXPECT_THAT(row(CollectionType::kSet), ::testing::ElementsAre("a"));
  EXPECT_THAT(row(CollectionType::kSortedSet), ::testing::ElementsAre("a", "1.5"));
  EXPECT_THAT(row(CollectionType::kStream), ::testing::ElementsAre("5-1", "a", "b"));
}

TEST(CollectionTest, ARootThatIsCutShortOrContinuedIsRefused) {
  using enum collection::Type;
  for (const CollectionType type : {kList, kSet, kSortedSet, kStream}) {
    const std::string value = SampleOf(type).Encode();
    for (size_t size = 17; size < value.size(); ++size) {
      EXPECT_FALSE(collection::DecodeRoot(value.substr(0, size)).ok()) << NameOf(type) << size;
    }
    EXPECT_FALSE(collection::DecodeRoot(value + collection::RecordOf({})).ok()) << NameOf(type);
  }
}

TEST(CollectionTest, ASortedSetWithAnyWrongByteIsRefused) {
  const std::string value = SampleOf(CollectionType::kSortedSet).Encode();
  for (size_t at = 0; at < value.size(); ++at) {
    std::string damaged = value;
    ++damaged[at];
    EXPECT_FALSE(collection::DecodeRoot(damaged).ok()) << at;
  }
}

TEST(CollectionTest, TheFieldsOfAHashMayBeStoredInAnyOrder) {
  Collection unsorted(CollectionType::kHash, 0);
  for (const Element& field : {Element{"b", "1"}, Element{"a", "2"}, Element{"b", "3"}}) {
    unsorted.elements.Insert(unsorted.size(), field);
  }
  EXPECT_THAT(RowsIn(unsorted.Encode()), ::testing::ElementsAre(::testing::ElementsAre("a", "2"),
                                                                ::testing::ElementsAre("b", "1")));
}

TEST(CollectionTest, ScoresAreWrittenAsValkeyWritesThem) {
  for (const char* text :
       {"-inf", "-0.00001", "1e-7", "0.0012345678", "1.2345678e-4", "1798580000.123456",
        "1.7985800001234567e+9", "12345678901230000000", "1.234567890123e+20"}) {
    EXPECT_EQ(collection::FormatScore(std::stod(text)), text);
  }
}

TEST(CollectionTest, ScoreKeysSortAsScoresDo) {
  std::string last;
  for (const double score : {-HUGE_VAL, -1e300, -1.0, -5e-324, 0.0, 5e-324, 0.1, HUGE_VAL}) {
    const std::string key = collection::ScoreKey(score);
    EXPECT_LT(std::exchange(last, key), key) << score;
    EXPECT_EQ(collection::ScoreIn(key), score);
  }
  EXPECT_EQ(collection::ScoreKey(-0.0), collection::ScoreKey(0.0));
}

}  // namespace
}  // namespace kvd::resp
