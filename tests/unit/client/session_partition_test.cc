// A session with a TTL of 30 s has put the keys a and b at time 0. Both have version 2, as
// after a renewal.

#include "client/api/session_partition.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"

namespace kvd::client {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class SessionPartitionTest : public ::testing::Test {
 protected:
  using Write = SessionPartition::Write;

  SessionPartitionTest() {
    (void)Next(Write{"a", "1"});
    Succeed(2);
    (void)Next(Write{"b", "1"});
    Succeed(2);
  }

  // Such as "touch a@2", which has the condition of version 2.
  std::vector<std::string> Next(const std::optional<Write>& write = {}) {
    request_ = keys_.Next(now_, write);
    if (!request_.versions_of.empty())
      return {"versions " + absl::StrJoin(request_.versions_of, " ")};
    if (request_.items.empty()) return {"get " + request_.key};
    std::vector<std::string> items;
    for (const BatchItem& item : request_.items) {
      const bool touches = item.action == BatchItem::Action::kTouch;
      items.push_back((touches ? "touch " : item.value ? "put " : "delete ") + item.key);
      if (item.if_version) items.back() += "@" + std::to_string(*item.if_version);
      if (item.if_exists == false) items.back() += " if absent";
    }
    return items;
  }

  void Succeed(Version version) { keys_.OnAnswer({version, std::nullopt, "", {}}, now_); }
  void Find(const std::string& key, Version actual) { keys_.OnAnswer({0, actual, key, {}}, now_); }
  void RefuseToRead() {
    EXPECT_THAT(Next(), ElementsAre(::testing::StartsWith("versions")));
    keys_.OnError({.kind = ErrorKind::kRefused, .reason = Reason::kPermissionDenied}, now_);
  }
  void LoseAnswer(const std::map<std::string, std::string>& metadata = {{"request_id", "7:1@5"}}) {
    keys_.OnError({.kind = ErrorKind::kOutcomeUnknown, .metadata = metadata}, now_);
  }

  std::vector<std::string> Notices() {
    std::vector<std::string> told;
    for (const auto& [key, is_restored] : keys_.TakeNotices()) {
      told.push_back((is_restored ? "restored " : "dropped ") + key);
    }
    return told;
  }

  SessionPartition keys_{std::chrono::seconds(30)};
  SessionPartition::Request request_;
  Duration now_{};
};

TEST_F(SessionPartitionTest, APutWritesOnlyItsKeyAndDoesNotPostponeTheRenewal) {
  now_ = std::chrono::seconds(4);
  EXPECT_THAT(Next(Write{"c", "1"}), ElementsAre("put c"));
  Succeed(3);
  EXPECT_EQ(keys_.due_at(), std::chrono::seconds(10));
  now_ = std::chrono::seconds(10);
  EXPECT_THAT(Next(), ElementsAre("touch a@2", "touch b@2", "touch c@3"));
  now_ = std::chrono::seconds(11);
  Succeed(4);
  EXPECT_EQ(keys_.due_at(), std::chrono::seconds(20));
}

TEST_F(SessionPartitionTest, AfterOneFailedConditionAllKeysAreJudgedByOneRead) {
  for (const char* key : {"c", "d"}) {
    (void)Next(Write{key, "1"});
    Succeed(2);
  }
  now_ = std::chrono::seconds(26);
  (void)Next();
  Find("a", 0);
  EXPECT_EQ(keys_.due_at(), now_);
  EXPECT_THAT(Next(), ElementsAre("versions b c d"));
  keys_.OnVersions({0, 9, 2}, now_);
  EXPECT_EQ(keys_.due_at(), now_);
  EXPECT_THAT(Next(), ElementsAre("touch d@2"));
  EXPECT_THAT(Notices(), ElementsAre("dropped a", "dropped b", "dropped c"));
}

TEST_F(SessionPartitionTest, AnAbsentKeyIsRestoredOnlyIfItsOwnTtlMayBeOver) {
  now_ = std::chrono::seconds(5);
  (void)Next(Write{"c", "1"});
  Succeed(3);
  now_ = std::chrono::seconds(27);
  (void)Next();
  Find("a", 0);
  EXPECT_THAT(Next(), ElementsAre("versions a b c"));
  keys_.OnVersions({0, 2, 0}, now_);
  EXPECT_THAT(Next(), ElementsAre("put a@0", "touch b@2"));
  Succeed(10);
  EXPECT_THAT(Notices(), ElementsAre("dropped c", "restored a"));
}

TEST_F(SessionPartitionTest, WithoutTheRightToReadAbsentKeysAreRestoredAndOthersDroppedOneByOne) {
  now_ = std::chrono::seconds(27);
  (void)Next();
  Find("a", 0);
  RefuseToRead();
  EXPECT_THAT(Next(), ElementsAre("put a@0", "put b@0"));
  Find("b", 9);
  EXPECT_THAT(Next(), ElementsAre("put a@0"));
  Succeed(10);
  EXPECT_THAT(Notices(), ElementsAre("dropped b", "restored a"));
}

TEST_F(SessionPartitionTest, WithoutTheRightToReadAKeyThatHasOutlastedTheOutageIsOnlyRenewed) {
  now_ = std::chrono::seconds(27);
  (void)Next();
  Find("a", 0);
  RefuseToRead();
  (void)Next();
  Find("b", 2);
  EXPECT_THAT(Next(), ElementsAre("put a@0", "touch b@2"));
  Succeed(10);
  EXPECT_THAT(Notices(), ElementsAre("restored a"));
}

TEST_F(SessionPartitionTest, AWriteOfUnknownOutcomeIsRepeatedBeforeTheKeysAreDeleted) {
  const auto first = Next(Write{"c", "1"});
  LoseAnswer();
  keys_.Close();
  EXPECT_EQ(Next(), first);
  EXPECT_EQ(request_.id, RequestId::Parse("7:1@5"));
  Succeed(3);
  EXPECT_EQ(keys_.due_at(), Duration::zero());
  EXPECT_THAT(Next(), ElementsAre("delete a@2", "delete b@2", "delete c@3"));
  Find("b", 9);
  EXPECT_THAT(Next(), ElementsAre("versions a c"));
  keys_.OnVersions({0, 3}, now_);
  EXPECT_THAT(Next(), ElementsAre("delete c@3"));
  Succeed(10);
  EXPECT_EQ(keys_.due_at(), Duration::max());
}

TEST_F(SessionPartitionTest, IfTheIdIsForgottenTheKeysWithOwnValuesAreAdopted) {
  (void)Next(Write{"c", "new"});
  LoseAnswer({{"base", "9"}});
  EXPECT_THAT(Next(), ElementsAre("get c"));
  keys_.OnRead(Entry{"new", 3});
  (void)Next();
  LoseAnswer({{"base", "9"}});
  EXPECT_THAT(Next(), ElementsAre("get a"));
  keys_.OnRead(Entry{"1", 4});
  EXPECT_THAT(Next(), ElementsAre("get b"));
  keys_.OnRead(Entry{"of another", 5});
  EXPECT_THAT(Next(), ElementsAre("get c"));
  keys_.OnRead(Entry{"new", 4});
  EXPECT_THAT(Next(), ElementsAre("touch a@4", "touch b@2", "touch c@4"));
}

TEST_F(SessionPartitionTest, AFailedClaimAddsNoKeyAndDropsNone) {
  for (const char* key : {"a", "c"}) {
    EXPECT_THAT(Next(Write{key, "2", /*is_claim=*/true}),
                ElementsAre(std::string("put ") + key + " if absent"));
    Find(key, 2);
  }
  EXPECT_THAT(Next(), ElementsAre("touch a@2", "touch b@2"));
  EXPECT_THAT(Notices(), IsEmpty());
}

TEST_F(SessionPartitionTest, OnlyTheAnswerToItsRepetitionSettlesAClaim) {
  (void)Next(Write{"c", "1", /*is_claim=*/true});
  LoseAnswer();
  EXPECT_THAT(Next(), ElementsAre("put c if absent"));
  Succeed(3);
  (void)Next(Write{"d", "1", /*is_claim=*/true});
  LoseAnswer({{"base", "9"}});
  EXPECT_THAT(Next(), ElementsAre("touch a@2", "touch b@2", "touch c@3"));
}

TEST_F(SessionPartitionTest, AClaimedKeyIsNotAdoptedAfterARenewalThatIsForgotten) {
  (void)Next(Write{"c", "1", /*is_claim=*/true});
  Succeed(3);
  (void)Next();
  LoseAnswer({{"base", "9"}});
  keys_.OnRead(std::nullopt);
  keys_.OnRead(std::nullopt);
  keys_.OnRead(Entry{"1", 7});
  EXPECT_THAT(Next(), ElementsAre("touch a@2", "touch b@2", "touch c@3"));
}

TEST_F(SessionPartitionTest, ARefusedPutIsNotRepeatedAndDelaysNoRenewal) {
  (void)Next(Write{"c", "1"});
  keys_.OnError({.kind = ErrorKind::kRefused, .reason = Reason::kPermissionDenied}, now_);
  EXPECT_EQ(keys_.due_at(), std::chrono::seconds(10));
  EXPECT_THAT(Next(), ElementsAre("touch a@2", "touch b@2"));
  EXPECT_THAT(Notices(), IsEmpty());
}

}  // namespace
}  // namespace kvd::client
