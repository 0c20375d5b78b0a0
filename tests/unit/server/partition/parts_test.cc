// A replica whose key "k" has version 1, the value "root", and the parts 1, 2 and 3.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <variant>

#include "server/partition/parts/part_table.h"
#include "server/partition/patch.h"
#include "server/partition/recovery/rescue.h"
#include "tests/unit/server/partition/parts_replica.h"

namespace kvd::partition {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class PartsTest : public ::testing::Test, public PartsReplica {
 protected:
  using Kind = PartChange::Kind;
  static constexpr storage::Generation kTable = storage::PartTableOf(1);
  static constexpr Attempt kTry{kP3, 1, 1};

  PartsTest() { Do(Create("k")); }

  static KeyWrite Create(const std::string& key) {
    return EditOf(key,
                  {.value = "root",
                   .parts = {{1, Kind::kPut, "a"}, {2, Kind::kPut, "b"}, {3, Kind::kPut, "c"}}});
  }
  static KeyWrite Change(Version version, std::vector<PartChange> parts) {
    return EditOf("k", {.base = Edit::Base::kKey, .value = "new", .parts = std::move(parts)},
                  version);
  }
  static KeyWrite Attach(const std::string& key, Index draft) {
    return EditOf(key, {.base = Edit::Base::kDraft, .draft = draft});
  }
  static KeyWrite Stage(Version version, Index draft, PartNumber number = 7) {
    return EditOf("k",
                  {.base = Edit::Base::kKey,
                   .draft = draft,
                   .parts = {{2, Kind::kRemove}, {number, Kind::kStaged}}},
                  version);
  }
  static std::string_view Blamed(const Outcome& outcome) {
    const auto* impossible = std::get_if<Impossible>(&outcome.what);
    return impossible == nullptr ? "nothing" : impossible->field;
  }

  Index BeginDraft() { return Do(DraftOf("k", 0, {{7, Kind::kPut, "d"}})).version; }
  void DeleteKey() { Do(KeyWrite{"k", KeyWrite::Action::kDelete}); }

  void StopAndStart() {
    ASSERT_TRUE(store->Flush().ok());
    Restart();
  }
  template <typename T>
  void ChangeBehindItsBack(const T& change) {
    storage::StoreBatch batch;
    batch.Add(change);
    ASSERT_TRUE(store->Write(batch).ok());
    StopAndStart();
  }

  // Rescues what is flushed, with the rest of the log, into `other_`.
  Loss RescueWithout(const PartAddress& damaged) {
    Restart();
    disk.DamageValue(kP5, kTable, damaged.Key());
    raft::Restored tail;
    tail.tail = entries;
    Rescue rescue(kP5, machines->applied(kP5), disk, other_.disk);
    Loss loss = std::move(rescue).Finish(tail).value();
    EXPECT_TRUE(other_.disk.Flush().ok());
    other_.Restart();
    EXPECT_EQ(other_.machines->Digest(kP5).status(), OkStatus());
    return loss;
  }

  const PartMap abc_ = {{1, "a"}, {2, "b"}, {3, "c"}};
  PartsReplica other_;
};

TEST_F(PartsTest, AnEditHasOneEncodingAndAMalformedOneIsRefused) {
  using namespace std::string_literals;
  Edit edit{.base = Edit::Base::kDraft,
            .draft = 9,
            .value = "v",
            .shrinks = true,
            .parts = {{4, Kind::kPut, "p"}}};
  const std::string bytes = "\2\2\t\0\0\0\0\0\0\0\1\0\0\0v\4\0\0\0\0\0\0\0\0\1\0\0\0p"s;
  EXPECT_EQ(EncodeEdit(edit), bytes);
  EXPECT_EQ(DecodeEdit(bytes), edit);
  EXPECT_FALSE(DecodeEdit(bytes + "x"));
  edit.parts.push_back({4, Kind::kRemove});
  EXPECT_EQ(Do(EditOf("k", edit)).version, 0U);
}

TEST_F(PartsTest, SizesAndEventsKnowOfParts) {
  EXPECT_EQ(last.bytes, 8U);
  EXPECT_TRUE(EventBatch::Reader(*last.events).Next()->has_parts);
  BeginDraft();
  EXPECT_TRUE(last.events->empty());
  EXPECT_EQ(machines->totals().parts, (PartCounts{.keys = 1, .parts = 4, .bytes = 4, .drafts = 1}));
}

TEST_F(PartsTest, AnEditThatDoesNotFitChangesNothingOfItsBatch) {
  const std::string patch = MakePatch("longer", "x");
  const Mutation batch({Create("j"), Change(1, {{1, Kind::kRemove}, {2, Kind::kPatch, patch}})});
  EXPECT_EQ(Blamed(Do(batch)), "parts");
  EXPECT_EQ(Blamed(Do(batch, Prepare{kTry, {}})), "parts");
  EXPECT_EQ(Do(Change(9, {{1, Kind::kRemove}})).version, 0U);
  EXPECT_EQ(Read("k").parts, abc_);
  EXPECT_EQ(Records(), 4U);
}

TEST_F(PartsTest, APutThatWouldReadNothingStillFindsTheParts) {
  storage::AppliedRecord large = machines->applied(kP5);
  large.size_estimate.all.reset();
  ASSERT_FALSE(large.size_estimate.Counts("k"));
  ChangeBehindItsBack(storage::StoreBatch::SetApplied{kP5, large});
  Do(KeyWrite{.key = "k", .value = "plain"});
  EXPECT_EQ(machines->totals().parts, PartCounts{.trash_parts = 3});
}

TEST_F(PartsTest, AFilterKnowsAKeyAmongMoreThanItCanCount) {
  OwnerFilter filter;
  for (int i = 0; i < 300; ++i) filter.Add("k");
  for (int i = 0; i < 299; ++i) filter.Remove("k");
  EXPECT_TRUE(filter.MayHave("k"));
  EXPECT_FALSE(filter.MayHave("j"));
}

TEST_F(PartsTest, TheTrashIsEmptiedInStepsThatOutliveARestart) {
  const std::string large(size_t{1} << 20U, 'x');
  Do(Change(1, {{1, Kind::kPut, large}}));
  DeleteKey();
  EXPECT_EQ(last.next_due, 0U);
  EXPECT_EQ(last.bytes, 0U);
  EXPECT_TRUE(Sweep().has_more);
  StopAndStart();
  EXPECT_EQ(machines->totals().parts.trash_parts, 2U);
  EXPECT_EQ(Sweep().next_due, kNothingDue);
  EXPECT_EQ(Records(), 0U);
}

TEST_F(PartsTest, ADraftIsAttachedOnceAndOnlyToItsKey) {
  const Index draft = BeginDraft();
  EXPECT_EQ(Blamed(Do(Attach("j", draft))), "draft");
  EXPECT_EQ(Blamed(Do(DraftOf("j", draft, {}))), "draft");
  EXPECT_EQ(Read("k").parts, abc_);
  Do(Attach("k", draft));
  EXPECT_EQ(Blamed(Do(Attach("k", draft))), "draft");
  EXPECT_EQ(Blamed(Do(DraftOf("k", draft, {{7, Kind::kRemove}}))), "draft");
  EXPECT_EQ(Read("k").parts, (PartMap{{7, "d"}}));
}

TEST_F(PartsTest, ADraftEndsTenMinutesAfterItsLastWriteAlsoInAnIdlePartition) {
  const Index draft = BeginDraft();
  now += Draft::kLifetimeMs - 1;
  Do(DraftOf("k", draft, {{8, Kind::kRemove}}));
  EXPECT_THAT(Sweep().expired, IsEmpty());
  now += Draft::kLifetimeMs;
  EXPECT_EQ(last.next_due, now);
  ASSERT_THAT(Sweep().expired, ElementsAre("k"));
  Do(KeyWrite{"k", KeyWrite::Action::kExpire});
  EXPECT_EQ(machines->totals().parts, (PartCounts{1, 3, 3, 0, 1}));
}

TEST_F(PartsTest, AnIntentKeepsItsDraftAsItIs) {
  const Index draft = BeginDraft();
  const Index vote = Do(Mutation(std::vector{Attach("k", draft)}), Prepare{kTry, {}}).index;
  EXPECT_EQ(Do(DraftOf("k", draft, {{7, Kind::kRemove}})).version, 0U);
  now += Draft::kLifetimeMs;
  Do({}, Finish{kTry, vote});
  EXPECT_EQ(Read("k").parts, (PartMap{{7, "d"}}));
}

TEST_F(PartsTest, AWriteWithoutPartsDiscardsItsDraft) {
  const Index draft = BeginDraft();
  Do(DraftOf("k", draft, {}));
  EXPECT_EQ(machines->totals().parts, (PartCounts{1, 3, 3, 0, 1}));
  EXPECT_EQ(Blamed(Do(Attach("k", draft))), "draft");
}

TEST_F(PartsTest, StagedPartsJoinThoseOfTheKeyAsADifferenceAndTheirDraftBecomesTrash) {
  const KeyCopy before = Read("k");
  const Index draft = BeginDraft();
  EXPECT_EQ(Do(Stage(99, draft)).version, 0U);
  EXPECT_EQ(Blamed(Do(Stage(1, draft, 8))), "parts");
  EXPECT_EQ(Read("k").parts, abc_);
  const Version version = Do(Stage(1, draft)).version;
  const KeyCopy after = Read("k", before);
  EXPECT_TRUE(after.was_difference);
  EXPECT_EQ(after.parts, (PartMap{{1, "a"}, {3, "c"}, {7, "d"}}));
  EXPECT_EQ(machines->totals().parts, (PartCounts{1, 3, 3, 0, 1}));
  EXPECT_EQ(Blamed(Do(Stage(version, draft))), "draft");
}

TEST_F(PartsTest, AStagedIntentOutlastsARestartASnapshotAndTheLifetimeOfItsDraft) {
  const Index draft = BeginDraft();
  const Index vote = Do(Mutation(std::vector{Stage(1, draft)}), Prepare{kTry, {}}).index;
  StopAndStart();
  ASSERT_EQ(other_.InstallFrom(*this), OkStatus());
  now += Draft::kLifetimeMs;
  Do({}, Finish{kTry, vote});
  other_.CatchUpWith(*this);
  EXPECT_EQ(other_.Read("k").parts, (PartMap{{1, "a"}, {3, "c"}, {7, "d"}}));
  EXPECT_EQ(other_.machines->Digest(kP5).value(), machines->Digest(kP5).value());
}

TEST_F(PartsTest, DraftsAreLimited) {
  for (size_t i = 0; i < Draft::kMaxPerPartition; ++i) ASSERT_NE(BeginDraft(), 0U);
  EXPECT_EQ(Blamed(Do(DraftOf("k", 0, {}))), "drafts");
}

TEST_F(PartsTest, ADifferenceNeedsTheLogOnlyFromTheFirstChange) {
  const KeyCopy copy = Read("k");
  Do(Create("j"));
  const Index vote =
      Do(Mutation(std::vector{Change(1, {{2, Kind::kRemove}})}), Prepare{kTry, {}}).index;
  Do({}, Finish{kTry, vote});
  ASSERT_TRUE(log.TruncatePrefix(GroupOf(kP5), vote - 1).ok());
  EXPECT_THAT(Page({"k", "l"}, HeldSnapshot(), PartsQuery{1}).page.parts->parts,
              ElementsAre(Part{2}));
  ASSERT_TRUE(log.TruncatePrefix(GroupOf(kP5), vote).ok());
  EXPECT_EQ(Page({"k", "l"}, HeldSnapshot(), PartsQuery{1, 2}).obstacle,
            ScanRead::Obstacle::kSnapshotLost);
  EXPECT_FALSE(Read("k", copy).was_difference);
}

TEST_F(PartsTest, AKeyIsReadWholeIfTheEntryOfItsChangeIsDamaged) {
  const KeyCopy copy = Read("k");
  log.DamageEntry(GroupOf(kP5), Do(Mutation(std::vector{Change(1, {{2, Kind::kRemove}})})).index);
  EXPECT_FALSE(Read("k", copy).was_difference);
}

TEST_F(PartsTest, ASnapshotThatListedAKeyKeepsItsPartsUntilTheEmptyLastPage) {
  const ScanPage listed = Page({}, HeldSnapshot(), BackupQuery()).page;
  ASSERT_NE(listed.next, "");
  DeleteKey();
  Sweep();
  EXPECT_EQ(Read("k", {}, HeldSnapshot{listed.index}).parts, abc_);
  EXPECT_EQ(scans->NextWakeAt(), Instant() + ScanSnapshots::kMaxIdle);
  EXPECT_EQ(Page({listed.next}, HeldSnapshot{listed.index}, BackupQuery()).page.next, "");
  EXPECT_EQ(scans->NextWakeAt(), Instant() + ScanSnapshots::kMaxIdleFinished);
}

TEST_F(PartsTest, ALookupHoldsItsSnapshotBrieflyAndCountsAsNoReader) {
  const auto look_up = [&](std::optional<Index> index, PartNumber from) {
    const ScanSource source{kP5};
    const ScanQuery query{.range = {"k", std::string("k") + '\0'},
                          .limit = 1,
                          .max_bytes = 1,
                          .view = HeldSnapshot{index},
                          .subject = PartsQuery{0, from}};
    return scans->Read(query, {&source, 1}, {}, {}).value().page;
  };
  const Index index = look_up(std::nullopt, UINT64_MAX).index;
  DeleteKey();
  Sweep();
  const auto& [number, value] = *abc_.begin();
  EXPECT_EQ(look_up(index, number).parts.value().parts, (std::vector<Part>{{number, value}}));
  EXPECT_EQ(scans->NextWakeAt(), Instant() + ScanSnapshots::kMaxIdleFinished);
}

TEST_F(PartsTest, AWrongPartChangesTheDigest) {
  const uint64_t digest = machines->Digest(kP5).value();
  ChangeBehindItsBack(storage::StoreBatch::Put{kP5, kTable, PartAddress{1, 2}.Key(), {0, "x"}});
  EXPECT_NE(machines->Digest(kP5).value(), digest);
}

TEST_F(PartsTest, AMissingPartFailsSnapshotsAndDigestsUntilItsKeyIsDeleted) {
  ChangeBehindItsBack(storage::StoreBatch::Delete{kP5, kTable, PartAddress{1, 2}.Key()});
  EXPECT_EQ(machines->Digest(kP5).status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(other_.InstallFrom(*this).code(), StatusCode::kDataLoss);
  DeleteKey();
  EXPECT_EQ(other_.InstallFrom(*this), OkStatus());
  EXPECT_EQ(other_.Records(), 0U);
  Sweep();
  EXPECT_EQ(machines->totals().parts, PartCounts());
}

TEST_F(PartsTest, PartsThatLostTheirHeadAreNotTakenForTrash) {
  ChangeBehindItsBack(storage::StoreBatch::Delete{kP5, kTable, PartAddress{1}.Key()});
  EXPECT_EQ(other_.InstallFrom(*this).code(), StatusCode::kDataLoss);
}

TEST_F(PartsTest, AReceiverRefusesASnapshotThatLacksAPart) {
  ChunkContents chunk = DecodeChunk(machines->ReadSnapshot(kP5)->Next(1000).value()).value();
  chunk.parts.pop_back();
  EXPECT_EQ(other_.machines->WriteSnapshot(kP5)->Add(EncodeChunk(chunk)).code(),
            StatusCode::kInvalidArgument);
}

TEST_F(PartsTest, ARescueKeepsAKeyWholeOrNamesItAsLost) {
  Do(Create("j"));
  const Index draft = Do(DraftOf("i", 0, {{7, Kind::kPut, "d"}})).version;
  StopAndStart();
  Do(Change(1, {{4, Kind::kPut, "d"}}));
  Do(Attach("i", draft));
  EXPECT_THAT(RescueWithout({1, 3}).keys, ElementsAre("k"));
  EXPECT_EQ(other_.Read("k").version, 0U);
  EXPECT_EQ(other_.Read("j").parts, abc_);
  EXPECT_EQ(other_.Records(), 4U + 2U);
}

TEST_F(PartsTest, ARescueLosesTheKeyThatGotALostDraft) {
  const Index draft = BeginDraft();
  StopAndStart();
  Do(Attach("k", draft));
  EXPECT_THAT(RescueWithout({2, 7}).keys, ElementsAre("k"));
  EXPECT_EQ(other_.Read("k").version, 0U);
}

}  // namespace
}  // namespace kvd::partition
