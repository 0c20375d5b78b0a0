#include "client/backup/stream.h"

#include <gtest/gtest.h>

#include <string>

#include <utility>
#include "tests/unit/client/backup/backup_world.h"

namespace kvd::backup {
namespace {

class BackupStreamTest : public BackupWorld {
 protected:
  static ByteSink AppendTo(std::string& all) {
    return [&all](std::string_view bytes) {
      all += bytes;
      return OkStatus();
    };
  }

  std::string Write() {
    std::string bytes;
    EXPECT_TRUE(WriteStream(source_, source_.head, AppendTo(bytes), {.values = 10}).ok());
    return bytes;
  }

  Status ReadStream(std::string bytes) {
    seen_.clear();
    const auto next = [&] {
      std::string chunk = bytes.substr(0, 100);
      bytes.erase(0, 100);
      return chunk;
    };
    return StreamReader("input", next).ReadAll(CollectInto(seen_)).status();
  }

  Contents seen_;
};

TEST_F(BackupStreamTest, HasNothingOfALostSnapshot) {
  Fill(40, 6);
  int pages = 0;
  source_.before_page = [&](uint32_t) {
    if (++pages != 10) return OkStatus();
    source_.entries.clear();
    Fill(9, 4);
    return MakeStatus(StatusCode::kAborted, "lost");
  };
  EXPECT_EQ(ReadStream(Write()), OkStatus());
  EXPECT_EQ(seen_, source_.contents());
}

TEST_F(BackupStreamTest, StartsOverOnlyBeforeItsFirstByte) {
  Fill(10, 6);
  for (const uint32_t lost_in : {0U, 1U}) {
    bool is_lost = false;
    source_.before_page = [&](uint32_t partition) {
      if (partition != lost_in || std::exchange(is_lost, true)) return OkStatus();
      return MakeStatus(kStartOver, "lost");
    };
    std::string bytes;
    EXPECT_EQ(WriteStream(source_, source_.head, AppendTo(bytes), {}).ok(), lost_in == 0);
    EXPECT_EQ(ReadStream(bytes).ok(), lost_in == 0);
  }
}

TEST_F(BackupStreamTest, ACutOrAFlippedBitAnywhereIsAnErrorAndYieldsNoWrongValue) {
  Fill(5, 6);
  const std::string bytes = Write();
  const Contents truth = source_.contents();
  for (size_t at = 0; at < bytes.size(); ++at) {
    ASSERT_FALSE(ReadStream(bytes.substr(0, at)).ok()) << at;
    ASSERT_FALSE(ReadStream(WithFlippedBit(bytes, 8 * at + random_.Below(8))).ok()) << at;
    for (const auto& [key, value] : seen_) ASSERT_EQ(truth.at(key), value);
  }
  EXPECT_TRUE(IsDamage(ReadStream(bytes + bytes)));
}

TEST_F(BackupStreamTest, ASpoolKeepsTheOrderBeyondItsMemory) {
  Spool spool(4);
  for (const char* part : {"abc", "defg", "h"}) ASSERT_EQ(spool.Append(part), OkStatus());
  std::string bytes;
  EXPECT_EQ(spool.Drain(AppendTo(bytes)), OkStatus());
  EXPECT_EQ(bytes, "abcdefgh");
}

// The samples are released data. They are never written anew.
TEST_F(BackupStreamTest, TheSamplesOfFormat1AreRead) {
  Contents expected = {{"greeting", {"hello", 0}},
                       {"empty", {"", 0}},
                       {"\xff\x01", {"\xfe", 0}},
                       {"session", {"alice", 4'102'444'800'000}}};
  EXPECT_EQ(ReadStream(testing::ReadWholeFile(KVD_FORMAT1 "/stream")), OkStatus());
  EXPECT_EQ(seen_, expected);

  path_ = KVD_FORMAT1 "/folder";
  expected["greeting"].first = "hello again";  // In its second backup.
  EXPECT_EQ(Read().value(), expected);
  EXPECT_TRUE(BadFiles().empty());
}

}  // namespace
}  // namespace kvd::backup
