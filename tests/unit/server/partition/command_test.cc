// The payload of an entry: what is not understood stops the replica, so it must be told apart from
// what is damaged.

#include "server/partition/command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>
#include "tests/support/mutations.h"

namespace kvd::partition {
namespace {

using namespace std::string_literals;

constexpr RequestId kId{.client = 0x1122334455667788, .sequence = 3, .done_below = 2, .base = 9};

const std::vector<Command>& Samples() {
  static const std::vector<Command> kSamples = {
      {.mutation = Put{"k", "value"}},
      {.id = kId, .mutation = Put{"k", "", 7}},
      {.mutation = Put{"\0\xff"s, "\0"s, 0}},
      {.mutation = Put{"", "no key"}},
      {.mutation = Delete{"k"}},
      {.id = kId, .mutation = Delete{"", 1}},
      {.mutation = Put{std::string(4096, 'k'), std::string(100'000, 'v')}},
      {.id = kId, .mutation = Increment{"n", -1}},
      {.id = kId, .mutation = Delete{"k"}, .purpose = {.what = 7, .who = 0}},
      {.mutation = Batch{}},
      {.id = kId, .mutation = Put{"k", "v"}, .purpose = {.what = 7}, .now = 5},
      {.mutation = KeyWrite{.key = "k",
                            .value = "v",
                            .lifetime = {Lifetime::Kind::kTtl, 9},
                            .if_version = 1,
                            .if_value = "",
                            .if_exists = false},
       .now = kLatestTime},
      {.mutation = KeyWrite{.key = "n", .action = KeyWrite::Action::kIncrement, .by = -3}},
      {.mutation = Batch{{KeyWrite{.key = "a", .action = KeyWrite::Action::kExpire},
                          KeyWrite{.key = "b",
                                   .action = KeyWrite::Action::kTouch,
                                   .if_expiry = KeyWrite::IfExpiry::kAfter}}}},
      {.id = kId,
       .mutation = Batch{{Put{"a", "1", 0}, Delete{"b"}, Put{"c", ""}, Delete{"d", 5}}}}};
  return kSamples;
}

StatusCode CodeOf(std::string_view payload) {
  return DecodeCommand(payload).status().code();
}

TEST(CommandTest, DecodingGivesBackWhatWasEncoded) {
  for (const Command& command : Samples()) {
    EXPECT_EQ(DecodeCommand(EncodeCommand(command)).value(), command);
  }
}

// A contract with every log there is: change the format byte, never these.
TEST(CommandTest, BytesAreThoseOfTheFirstRelease) {
  EXPECT_EQ(EncodeCommand({.mutation = Put{"key", "v"}}), "\1\0\1\0\x03\0\0\0key\x01\0\0\0v"s);
  EXPECT_EQ(EncodeCommand({.mutation = Delete{"key", 5}}),
            "\1\0\2\1\5\0\0\0\0\0\0\0\x03\0\0\0key"s);
  EXPECT_EQ(EncodeCommand({.mutation = Increment{"n", -2}}),
            "\1\0\3\1\0\0\0n\xfe\xff\xff\xff\xff\xff\xff\xff"s);
  EXPECT_EQ(EncodeCommand({.mutation = Batch{{Delete{"a"}}}}), "\1\0\4\1\0\0\0\2\0\1\0\0\0a"s);
  EXPECT_EQ(EncodeCommand({.id = kId, .mutation = Delete{""}}),
            "\1\1\x88\x77\x66\x55\x44\x33\x22\x11\3\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0"
            "\x9\0\0\0\0\0\0\0\2\0\0\0\0\0"s);
}

TEST(CommandTest, PurposeStandsBehindTheIdInFormatTwo) {
  EXPECT_EQ(
      EncodeCommand({.id = kId, .mutation = Delete{""}, .purpose = {.what = 0x11223344, .who = 5}}),
      "\2\1\x88\x77\x66\x55\x44\x33\x22\x11\3\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0"
      "\x9\0\0\0\0\0\0\0\x44\x33\x22\x11\5\0\0\0\2\0\0\0\0\0"s);
}

TEST(CommandTest, EveryPrefixIsRefusedAsDamaged) {
  for (const Command& command : Samples()) {
    const std::string payload = EncodeCommand(command);
    for (size_t size = 0; size < std::min<size_t>(payload.size(), 200); ++size) {
      EXPECT_EQ(CodeOf(payload.substr(0, size)), StatusCode::kDataLoss) << size;
    }
  }
}

TEST(CommandTest, BytesBehindTheEndAreRefusedAsDamaged) {
  for (const Command& command : Samples()) {
    EXPECT_EQ(CodeOf(EncodeCommand(command) + "x"), StatusCode::kDataLoss);
  }
}

TEST(CommandTest, LengthsAndCountsBeyondTheEndAreRefusedAsDamaged) {
  EXPECT_EQ(CodeOf("\x01\0\x01\0\xff\xff\xff\xffkey"s), StatusCode::kDataLoss);
  EXPECT_EQ(CodeOf("\x01\0\x04\xff\xff\xff\xff\2\0\1\0\0\0a"s), StatusCode::kDataLoss);
}

TEST(CommandTest, ThereIsOneEncodingOfEachCommand) {
  EXPECT_EQ(CodeOf("\x01\x02\x02\0\1\0\0\0k"s), StatusCode::kDataLoss);
  EXPECT_EQ(CodeOf("\x01\0\x02\x02\1\0\0\0k"s), StatusCode::kDataLoss);
  std::string without =
      EncodeCommand({.id = kId, .mutation = Delete{"k"}, .purpose = {.what = 1, .who = 0}});
  without[34] = 0;
  EXPECT_EQ(CodeOf(without), StatusCode::kDataLoss) << "format 2 is for commands with a purpose";
}

// Contracts with every record of a request id: a retry may come from a later release.
TEST(MutationDigestTest, NeverChanges) {
  EXPECT_EQ(DigestOf(Put{"key", "v"}), 0x459a47dfU);
  EXPECT_EQ(DigestOf(Delete{"key", 5}), 0xf81fd5e8U);
  EXPECT_EQ(DigestOf(Increment{"n", -2}), 0x27d92e24U);
  EXPECT_EQ(DigestOf(Batch{{Put{"a", "1"}, Delete{"b"}}}), 0xb90fe452U);
}

TEST(MutationDigestTest, TellsApartWhateverDiffers) {
  const std::vector<Mutation> all = {Put{"a", ""},
                                     Put{"b", ""},
                                     Put{"a", "b"},
                                     Put{"a", "", 0},
                                     Put{"a", "", 1},
                                     Delete{"a"},
                                     Delete{"a", 1},
                                     Increment{"a", 1},
                                     Increment{"a", -1},
                                     Batch{},
                                     Batch{{Delete{"a"}}},
                                     Batch{{Delete{"a"}, Delete{"b"}}},
                                     Batch{{Delete{"b"}, Delete{"a"}}}};
  std::set<uint32_t> digests;
  for (const Mutation& mutation : all) digests.insert(DigestOf(mutation));
  EXPECT_EQ(digests.size(), all.size());
}

TEST(CommandTest, BytesWithATimeAndATtlStayAsTheyAre) {
  const KeyWrite write{.key = "k", .value = "v", .lifetime = {Lifetime::Kind::kTtl, 6}};
  EXPECT_EQ(EncodeCommand({.mutation = write, .now = 7}),
            "\3\7\0\0\0\0\0\0\0\1\0\5\0\1\0\0\0k\1\6\0\0\0\0\0\0\0\0\0\0\0\1\0\0\0v"s);
}

TEST(CommandTest, UnknownFormatIsRefusedNamingBoth) {
  const Status status = DecodeCommand("\x04\x01\x01\0\0\0k\0\0\0\0"s).status();
  EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(Message(status), "log entry has format 4, this kvd knows up to 3; run a newer kvd");
}

TEST(CommandTest, UnknownKindIsRefusedNamingBoth) {
  const Status status = DecodeCommand("\x01\0\x07\x01\0\0\0k"s).status();
  EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(Message(status), "log entry has kind 7, this kvd knows up to 6; run a newer kvd");
}

TEST(CommandTest, ABatchHoldsNoBatch) {
  EXPECT_EQ(CodeOf("\1\0\4\1\0\0\0\4\0\0\0\0"s), StatusCode::kDataLoss);
  EXPECT_EQ(CodeOf("\1\0\4\1\0\0\0\7"s), StatusCode::kFailedPrecondition);
}

}  // namespace
}  // namespace kvd::partition
