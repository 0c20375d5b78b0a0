// A journal of three frames, each with one key: a, b and c.

#include "client/kvctl/bulk/undo_journal.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/files.h"

namespace kvd::kvctl {
namespace {

class JournalTest : public ::testing::Test {
 protected:
  JournalTest() {
    JournalWriter writer;
    EXPECT_TRUE(writer.Open(file_).ok());
    for (const char* key : {"a", "b", "c"}) {
      EXPECT_TRUE(writer.Add(SavedKey{.key = key, .before = {.version = 7, .value = "old"}}).ok());
      EXPECT_TRUE(writer.Sync().ok());
      ends_.push_back(writer.bytes());
    }
    whole_ = testing::ReadWholeFile(file_);
  }

  // The keys in a file of these bytes, with "-" for a gap and "!" at the end for damage.
  std::string KeysIn(const std::string& bytes, uint64_t least_bytes) {
    testing::WriteWholeFile(file_, bytes);
    JournalReader reader;
    EXPECT_TRUE(reader.Open(file_, least_bytes).ok());
    std::string keys;
    for (auto entry = reader.Next(); entry.ok() && *entry; entry = reader.Next()) {
      const auto* saved = std::get_if<SavedKey>(&**entry);
      keys += saved != nullptr ? saved->key : "-";
    }
    return reader.damage().ok() ? keys : keys + "!";
  }

  const testing::TempFolder temp_;
  const std::string file_ = temp_.path() / "keys";
  std::vector<uint64_t> ends_;
  std::string whole_;
};

TEST_F(JournalTest, AFrameThatAKilledWriterHasCutOffIsNoDamage) {
  for (size_t size = ends_[1]; size < ends_[2]; ++size) {
    EXPECT_EQ(KeysIn(whole_.substr(0, size), ends_[1]), "ab") << size;
  }
}

TEST_F(JournalTest, AFileThatIsShorterThanItWasIsDamaged) {
  for (size_t size = 0; size < whole_.size(); ++size) {
    EXPECT_THAT(KeysIn(whole_.substr(0, size), whole_.size()), ::testing::EndsWith("!")) << size;
  }
  EXPECT_EQ(KeysIn(whole_, whole_.size()), "abc");
}

TEST_F(JournalTest, EveryChangedByteIsNoticedAndLaterFramesAreReadIfTheSizeIsSound) {
  for (size_t at = ends_[0]; at < ends_[1]; ++at) {
    std::string bytes = whole_;
    bytes[at] = static_cast<char>(~bytes[at]);
    EXPECT_EQ(KeysIn(bytes, 0), at < ends_[0] + 8 ? "a!" : "a-c!") << at;
  }
}

TEST_F(JournalTest, OnlyOneWriterHasTheFile) {
  JournalWriter first;
  ASSERT_TRUE(first.Open(file_).ok());
  EXPECT_EQ(JournalWriter().Open(file_).code(), StatusCode::kUnavailable);
}

}  // namespace
}  // namespace kvd::kvctl
