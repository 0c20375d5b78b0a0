// Trees with tiny pages beside plain containers. Each change begins without any page, and is
// repeated until it has missed none, as in a round.

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/check.h"
#include "common/random.h"
#include "server/resp/collections/members.h"

namespace kvd::resp {
namespace {

class StoredTree final : public PageSource {
 public:
  explicit StoredTree(const Collection& from) { Commit(from.Rebuilt(64, /*seed=*/7).value()); }

  void Change(absl::FunctionRef<void(Collection&)> change) {
    for (read.clear();; read.merge(missed_)) {
      Collection tree = Collection::Decode(root).value();
      tree.UsePages(*this);
      change(tree);
      if (missed_.empty()) return Commit(tree);
    }
  }

  // All elements as one value. Every part must be needed for that, once the tree is swept.
  std::string Flat() {
    while (collection::PagedHeadOf(*root)->unswept > 0) {
      Change([this](Collection& tree) { tree.Sweep(20, *this); });
    }
    std::string flat;
    Change([&](Collection& tree) {
      if (const auto whole = tree.Rebuilt(0, 0)) flat = whole->Encode();
    });
    EXPECT_EQ(read.size(), parts.size());
    return flat;
  }

  const Page* Find(const PageLink& link) override {
    if (read.contains(link.number)) return read.at(link.number).page.get();
    if (missed_.contains(link.number)) return nullptr;
    const StoredPage& page = missed_[link.number] = DecodePage(parts.at(link.number)).value();
    KVD_CHECK(page.link == link, "a page agrees with its link");
    return nullptr;
  }
  const Page* FindWhole(const PageLink& leaf) override { return Find(leaf); }
  [[nodiscard]] bool IsDamaged(const PageLink& /*link*/) const override { return false; }
  void Prefetch(const PageLink& /*link*/) override {}
  [[nodiscard]] uint64_t read_ahead() const override { return 0; }

  PartBytes root;
  std::map<PartNumber, PartBytes> parts;
  std::map<PartNumber, StoredPage> read;  // By the last change.

 private:
  void Commit(const Collection& tree) {
    Collection::Sealed sealed = tree.Seal(++stamp_);
    for (const auto& [number, part, before] : sealed.writes) {
      if (part == nullptr) {
        KVD_CHECK_OP(==, parts.erase(number), size_t{1});
      } else {
        const PartBytes old = std::exchange(parts[number], part);
        KVD_CHECK(old ? before == *old : before.empty(), "a write knows what it replaces");
      }
    }
    root = std::make_shared<const std::string>(std::move(sealed.root));
    const auto head = collection::PagedHeadOf(*root);
    KVD_CHECK_OP(==, head->pages, parts.size());
  }

  std::map<PartNumber, StoredPage> missed_;
  uint64_t stamp_ = 0;
};

Collection ListWith(const std::vector<std::string>& values) {
  Collection list(CollectionType::kList, 0);
  for (const std::string& value : values) list.elements.Insert(list.size(), {.value = value});
  return list;
}

// Some are larger than a page, and make long separators.
std::string DrawName(Random& random) {
  const uint64_t number = random.Below(300);
  return std::string(number % 10 == 0 ? 150 : number % 7, 'x') + std::to_string(number);
}

void ChangeBoth(Sequence& list, std::vector<std::string>& model, Random random) {
  for (int left = 3; left > 0; --left) {
    const uint64_t where = random.Below(3);
    for (uint64_t added = random.Below(25); added > 0; --added) {
      const size_t rank = where < 2 ? where * model.size() : random.Below(model.size() + 1);
      list.Insert(rank, {.value = *model.insert(IteratorAt(model, rank), DrawName(random))});
    }
    Sequence(list).Erase({0, random.Below(model.size())});  // A copy shares no change.
    const size_t count = random.Below(std::min<size_t>(model.size(), random.Below(20) ? 9 : 999));
    const size_t last = model.size() - count;
    const size_t begin = random.Below(2) == 0 ? random.Below(2) * last : random.Between(0, last);
    list.Erase({begin, begin + count});
    model.erase(IteratorAt(model, begin), IteratorAt(model, begin + count));
  }
}

TEST(TreeTest, AListActsAsAVectorAndLeavesNoPartOver) {
  for (uint64_t seed = 0; seed < 3; ++seed) {
    Random random(seed);
    std::vector<std::string> model(1 + random.Below(500), "first");
    StoredTree stored(ListWith(model));
    for (int step = 1; step <= 60; ++step) {
      stored.Change([&model, before = model, draws = Random(random.Next())](Collection& list) {
        ChangeBoth(list.elements, model = before, draws);
      });
      if (step % 6 != 0) continue;
      ASSERT_TRUE(stored.Flat() == ListWith(model).Encode()) << "seed " << seed << ", " << step;
    }
  }
}

// Returns whether both have answered alike.
bool ChangeBoth(Collection& set, std::map<std::string, std::string>& model, bool grows,
                Random random) {
  bool agree = true;
  for (int left = 20; left > 0; --left) {
    const std::string name = DrawName(random);
    const std::string score = collection::ScoreKey(static_cast<double>(random.Below(4)));
    if (random.Below(10) >= (grows ? 8 : 1)) {
      agree &= RemoveMember(set, name) == (model.erase(name) == 1);
      continue;
    }
    agree &= PutMember(set, {name, score}) == model.insert_or_assign(name, score).second;
    const size_t below = std::ranges::count_if(model, [&](const auto& other) {
      return other.second == score ? other.first < name : other.second < score;
    });
    agree &= set.by_score.Seek(RankingKey({name, score})) == below;
    agree &= RankedMember(set.by_score.At(below)).name == name;
  }
  return agree;
}

Collection SortedSetWith(const std::map<std::string, std::string>& scores) {
  Collection set(CollectionType::kSortedSet, 7);
  for (const auto& [name, score] : scores) PutMember(set, {name, score});
  return set;
}

TEST(TreeTest, ASortedSetActsAsAMapWhileItGrowsAndShrinks) {
  for (uint64_t seed = 0; seed < 2; ++seed) {
    Random random(seed);
    std::map<std::string, std::string> model = {{"stays", collection::ScoreKey(1)}};
    StoredTree stored(SortedSetWith(model));
    for (int step = 1; step <= 80; ++step) {
      bool agree = false;
      stored.Change([&, before = model, draws = Random(random.Next())](Collection& set) {
        agree = ChangeBoth(set, model = before, /*grows=*/step % 70 < 25, draws);
      });
      ASSERT_TRUE(agree && (step % 10 != 0 || stored.Flat() == SortedSetWith(model).Encode()))
          << "seed " << seed << ", " << step;
    }
  }
}

TEST(TreeTest, PushesLeaveFullPagesAndSparseOnesAreMerged) {
  StoredTree stored(ListWith({""}));
  stored.Change([](Collection& list) {
    while (list.size() < 4000) list.elements.Insert(list.size() % 2 * list.size(), {});
  });
  EXPECT_LT(stored.parts.size(), 600U);  // A page takes eight records or children.
  stored.Change([](Collection& list) {
    for (size_t rank = 0; rank < 500; ++rank) list.elements.Erase({rank, rank + 7});
  });
  EXPECT_LT(stored.parts.size(), 200U);
}

TEST(TreeTest, ATrimReadsOnlyThePagesAtItsEdges) {
  StoredTree stored(ListWith(std::vector<std::string>(5000, "a")));
  stored.Change([](Collection& list) { list.elements.Erase({10, 4990}); });
  EXPECT_LT(stored.read.size(), 12U);
  EXPECT_EQ(stored.Flat(), ListWith(std::vector<std::string>(20, "a")).Encode());
}

TEST(TreeTest, TheStoredFormNeverChanges) {
  const StoredTree stored(ListWith({"a"}));
  EXPECT_EQ(absl::BytesToHexString(*stored.root),
            "ff006b76643a726573703a6861736801ffffffff0102"
            "0100000000000000010000000000000000000000"
            "40000000020000000000000000000000"
            "0e0000000101010100000000000000010900");
  EXPECT_EQ(absl::BytesToHexString(*stored.parts.at(1)),
            "01010000000000000001000000000000000100000000000100000061");
  EXPECT_FALSE(collection::DecodeRoot(*stored.root).ok());
  for (size_t size = 17; size < stored.root->size(); ++size) {
    EXPECT_FALSE(Collection::Decode(std::make_shared<std::string>(*stored.root, 0, size)).ok());
  }
}

}  // namespace
}  // namespace kvd::resp
