#include "common/unicode/utf16.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace kvd {
namespace {

using ::testing::HasSubstr;

struct Decoded {
  std::string text;
  Status status;
};

// Reads `bytes` from a source that returns `chunk` bytes at a time.
Decoded DecodeInChunks(std::string_view bytes, size_t chunk) {
  bool has_ended = false;
  const ByteSource source = DecodeUtf16IfMarked([&] {
    EXPECT_FALSE(has_ended) << "a terminal would wait for more input";
    std::string next(bytes.substr(0, chunk));
    bytes.remove_prefix(next.size());
    has_ended = next.empty();
    return next;
  });
  Decoded decoded;
  while (true) {
    const auto next = source();
    decoded.status = next.status();
    if (!next.ok() || next->empty()) return decoded;
    decoded.text += *next;
  }
}

std::string BytesOfUnits(std::u16string_view units, bool is_big_endian) {
  std::string bytes;
  for (const char16_t unit : units) {
    const auto high = static_cast<char>(unit >> 8U);
    const auto low = static_cast<char>(unit);
    bytes += is_big_endian ? std::string{high, low} : std::string{low, high};
  }
  return bytes;
}

TEST(Utf16Test, BothByteOrdersAreReadWhereverTheChunksEnd) {
  for (const bool is_big_endian : {false, true}) {
    const std::string bytes = BytesOfUnits(u"\uFEFFaä李\U0001F600\uFEFF\r\n李", is_big_endian);
    for (size_t chunk = 1; chunk <= bytes.size(); ++chunk) {
      const Decoded decoded = DecodeInChunks(bytes, chunk);
      EXPECT_EQ(decoded.text, "aä李\U0001F600\uFEFF\r\n李") << chunk;
      EXPECT_EQ(decoded.status, OkStatus());
    }
  }
}

TEST(Utf16Test, AMarkAloneIsAnEmptyText) {
  const Decoded decoded = DecodeInChunks("\xFF\xFE", 2);
  EXPECT_EQ(decoded.text, "");
  EXPECT_EQ(decoded.status, OkStatus());
}

TEST(Utf16Test, InputWithoutAMarkPassesUnchanged) {
  for (const std::string& bytes : {std::string(), std::string("\xFF"), std::string("K\xE4se"),
                                   std::string("\uFEFFab"), BytesOfUnits(u"ab", false)}) {
    const Decoded decoded = DecodeInChunks(bytes, 1);
    EXPECT_EQ(decoded.text, bytes);
    EXPECT_EQ(decoded.status, OkStatus());
  }
}

TEST(Utf16Test, AnIncompleteCharacterFailsAfterTheTextBeforeIt) {
  for (const std::string& ending :
       {std::string("c"), BytesOfUnits(u"\xD83D", false), BytesOfUnits(u"\xD83Dz", false),
        BytesOfUnits(u"\xDE00z", false)}) {
    for (const size_t chunk : {1, 100}) {
      const Decoded decoded = DecodeInChunks(BytesOfUnits(u"\uFEFFab", false) + ending, chunk);
      EXPECT_EQ(decoded.text, "ab");
      EXPECT_EQ(decoded.status.code(), StatusCode::kDataLoss);
      EXPECT_THAT(Message(decoded.status), HasSubstr("save it as UTF-8"));
    }
  }
}

}  // namespace
}  // namespace kvd
