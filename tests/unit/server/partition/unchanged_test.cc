// What a replica says at a Mark about its last change, by which backups skip its partition.

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/unit/server/partition/parts_replica.h"

namespace kvd::partition {
namespace {

// A put, deletion, increment or touch.
KeyWrite AnyWriteBetweenMarks(Random& random) {
  KeyWrite write{.key = std::to_string(random.Below(4)),
                 .action = static_cast<KeyWrite::Action>(random.Below(4))};
  if (write.action == KeyWrite::Action::kPut) write.value = "1";
  if (write.action != KeyWrite::Action::kDelete && random.Below(2) == 0) {
    write.lifetime = {Lifetime::Kind::kTtl, 1 + random.Below(100)};
  }
  return write;
}

TEST(UnchangedSinceTest, MarksWithTheSameIndexHaveTheSameEntries) {
  PartsReplica replica;
  Random random(1);
  Index earlier = 0;
  std::vector<ScanEntry> listed;
  int unchanged = 0;
  for (uint64_t cut = 1; cut <= 2000; ++cut) {
    replica.now += 10;
    if (random.Below(3) == 0) replica.Do(AnyWriteBetweenMarks(random));
    const Swept swept = random.Below(2) == 0 ? replica.Sweep() : Swept();
    for (const std::string& key : swept.expired) {
      replica.Do(Mutation(std::vector{KeyWrite{.key = key, .action = KeyWrite::Action::kExpire}}));
    }
    replica.Do(Mutation(), Mark{cut});
    const std::optional<Index> since = replica.last.cuts.at(0).unchanged_since;
    const std::vector<ScanEntry> entries =
        replica.Page({}, HeldSnapshot(), BackupQuery()).page.entries;
    if (since == earlier) {
      ++unchanged;
      ASSERT_TRUE(entries == listed) << cut;
    }
    earlier = since.value_or(0);
    listed = entries;
  }
  EXPECT_GT(unchanged, 500);
}

}  // namespace
}  // namespace kvd::partition
