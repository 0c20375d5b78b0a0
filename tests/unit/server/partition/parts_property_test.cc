// Random writes to three keys, beside plain maps. A follower applies them in runs of any length,
// crashes, and starts from snapshots. A reader follows by differences.

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "common/random.h"
#include "server/partition/patch.h"
#include "tests/unit/server/partition/parts_replica.h"

namespace kvd::partition {
namespace {

class PartsPropertyTest : public ::testing::TestWithParam<int> {
 protected:
  std::string_view Bytes() {
    return bytes_.emplace_back(random_.Below(9), static_cast<char>(random_.Between('a', 'z')));
  }
  std::string_view Patch(std::string& value) {
    const std::string before = std::exchange(value, std::string(Bytes()));
    return bytes_.emplace_back(MakePatch(before, value));
  }

  std::vector<PartChange> Changes(PartMap& parts, bool may_patch) {
    std::vector<PartChange> changes;
    for (const PartNumber number : std::vector<PartNumber>{0, 1, 255, 256, ~PartNumber{0}}) {
      const uint64_t what = random_.Below(4);
      if (what == 0) {
        parts[number] =
            changes.emplace_back(PartChange{number, PartChange::Kind::kPut, Bytes()}).bytes;
      } else if (what == 1) {
        parts.erase(changes.emplace_back(PartChange{number, PartChange::Kind::kRemove}).number);
      } else if (what == 2 && may_patch && parts.contains(number)) {
        changes.push_back({number, PartChange::Kind::kPatch, Patch(parts[number])});
      }
    }
    return changes;
  }

  // These return a write, and do to `model` what it will do.
  KeyWrite Replace(const std::string& key, KeyCopy& model) {
    Edit edit{.value = Bytes()};
    model = {.value = std::string(edit.value)};
    for (uint64_t writes = random_.Below(3); writes > 0; --writes) {
      const std::vector<PartChange> changes = Changes(model.parts, false);
      if (changes.empty() && edit.draft != 0) continue;  // That would discard it.
      const Version version = owner_.Do(DraftOf(key, edit.draft, changes)).version;
      edit.base = Edit::Base::kDraft;
      if (edit.draft == 0) edit.draft = version;
    }
    edit.parts = Changes(model.parts, false);
    return EditOf(key, edit);
  }

  KeyWrite AnyWrite(const std::string& key, KeyCopy& model) {
    switch (model.parts.empty() ? 0 : random_.Below(12)) {
      case 0:
        return Replace(key, model);
      case 1:
        model = {};
        return {key, KeyWrite::Action::kDelete};
      case 2:
        model = {.value = "plain"};
        return {key, KeyWrite::Action::kPut, "plain"};
      case 3:
        return {key, KeyWrite::Action::kTouch};
      case 4:
        return {.key = key,
                .action = KeyWrite::Action::kPatch,
                .value = std::string(Patch(model.value)),
                .if_version = model.version};
      default:
        return EditOf(key,
                      {.base = Edit::Base::kKey,
                       .value = Patch(model.value),
                       .is_patch = true,
                       .parts = Changes(model.parts, true)},
                      model.version);
    }
  }

  // One write in ten expires at once, and one before the next.
  void Write(const std::string& key) {
    KeyCopy after = model_[key];
    KeyWrite write = AnyWrite(key, after);
    const uint64_t ttl = random_.Below(10);
    if (ttl < 2) write.lifetime = {Lifetime::Kind::kUntil, owner_.now + ttl};
    if (ttl == 0) after = {};
    if (random_.Below(2) == 0) {
      after.version = owner_.Do(write).index;
    } else {
      const Attempt attempt{kP3, owner_.entries.size(), 1};
      const Index vote = owner_.Do(Mutation(std::vector{write}), Prepare{attempt, {}}).index;
      Compare(
          owner_.Read(key, {},
                      BackupCut{.index = owner_.machines->applied(kP5).index, .committed = {vote}}),
          after);
      Follow();
      const bool commits = random_.Below(4) > 0;
      after.version = owner_.Do({}, Finish{attempt, commits ? vote : 0}).index;
      if (!commits) return;
    }
    model_[key] = ttl < 2 ? KeyCopy() : after;
  }

  void Follow() {
    const uint64_t what = random_.Below(12);
    if (what == 0) {
      EXPECT_TRUE(follower_.store->Flush().ok());
    }
    if (what == 1) follower_.Restart();
    if (what == 2) follower_.Sweep();
    if (what == 3) {
      EXPECT_EQ(follower_.InstallFrom(owner_), OkStatus());
    }
    if (what != 4) return;
    follower_.CatchUpWith(owner_);
    EXPECT_EQ(follower_.machines->Digest(kP5).value(), owner_.machines->Digest(kP5).value());
  }

  static void Compare(const KeyCopy& read, const KeyCopy& model) {
    EXPECT_EQ(read.value, model.value);
    EXPECT_EQ(read.parts, model.parts);
  }

  Random random_{static_cast<uint64_t>(GetParam())};
  std::deque<std::string> bytes_;
  std::map<std::string, KeyCopy> model_;
  PartsReplica owner_;
  PartsReplica follower_;
};

TEST_P(PartsPropertyTest, ReplicasAndCopiesEqualTheModelAndNoPartIsLeftOver) {
  const auto any_key = [&] { return std::to_string(random_.Below(3)); };
  std::map<std::string, KeyCopy> copies;
  int differences = 0;
  for (int step = 0; step < 250 && !HasFailure(); ++step) {
    Write(any_key());
    owner_.now += Draft::kLifetimeMs / 20;
    owner_.Do(KeyWrite{any_key(), KeyWrite::Action::kExpire});
    if (random_.Below(8) == 0) owner_.Sweep();
    Follow();
    const std::string key = any_key();
    const Version known = copies[key].version;
    Compare(copies[key] = owner_.Read(key, copies[key]), model_[key]);
    if (copies[key].was_difference && copies[key].version != known) ++differences;
  }
  EXPECT_GT(differences, 5);

  owner_.now += Draft::kLifetimeMs;
  size_t records = 0;
  for (const auto& [key, model] : model_) {
    owner_.Do(KeyWrite{key, KeyWrite::Action::kExpire});
    if (!model.parts.empty()) records += 1 + model.parts.size();
  }
  follower_.CatchUpWith(owner_);
  for (PartsReplica* replica : {&owner_, &follower_}) {
    while (replica->Sweep().has_more) continue;
    EXPECT_EQ(replica->Records(), records);
    const PartCounts counts = replica->machines->totals().parts;
    EXPECT_EQ(counts.keys + counts.parts + counts.drafts + counts.trash_parts, records);
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, PartsPropertyTest, ::testing::Range(0, 6));

}  // namespace
}  // namespace kvd::partition
