// tests/redis/counts compares the counts with those of Valkey.

#include "server/resp/types/hyperloglog.h"

#include <string>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::ElementsAre;
using ::testing::StartsWith;

std::string SparseCounter(std::string_view runs) {
  return HyperLogLog().Encode().substr(0, 16).append(runs);
}

std::string DenseCounter(char byte) {
  return "HYLL" + std::string(12, '\0') + std::string(12288, byte);
}

using HyperLogLogTest = Talking;

TEST_F(HyperLogLogTest, CountsWithinTwoPercentInBothEncodings) {
  for (const int size : {0, 1, 500, 5000, 100'000}) {
    HyperLogLog counter;
    for (int i = 0; i < size; ++i) counter.Add(std::to_string(i));
    EXPECT_EQ(counter.Encode().size() <= 3000, size <= 500);
    HyperLogLog decoded;
    ASSERT_TRUE(decoded.Merge(counter.Encode()));
    EXPECT_NEAR(static_cast<double>(decoded.Count()), size, 0.02 * size);
  }
}

TEST_F(HyperLogLogTest, AMergeIncludesItsTargetAndKeepsItsExpiryTime) {
  EXPECT_EQ(Say("PFADD a 1 2\nPFADD b 2 3\nEXPIRE a 100\nPFCOUNT a b none"), ":1 :1 :1 :3");
  EXPECT_EQ(Say("PFMERGE a b none\nPFCOUNT a\nPERSIST a\nTYPE a"), "+OK :3 :1 +string");
}

TEST_F(HyperLogLogTest, ACountWritesNothing) {
  Say("PFADD a 1\nPFADD a 2");
  backend_.served.clear();
  EXPECT_EQ(Say("PFCOUNT a"), ":2");
  EXPECT_THAT(backend_.served, ElementsAre("get"));
}

TEST_F(HyperLogLogTest, AMalformedCounterIsAnErrorAndNothingIsWritten) {
  backend_.Put("good", SparseCounter("\x01\x88\x7f\xfc"));
  EXPECT_EQ(Say("PFCOUNT good"), ":1");
  for (const std::string& value : {SparseCounter(""), SparseCounter("\x7f"),
                                   SparseCounter("\x7f\xfe"), SparseCounter("\x7f\xfe\x81"),
                                   SparseCounter("\x7f\xff\x7f\xff\x80"), DenseCounter('\xff')}) {
    backend_.Put("bad", value);
    for (const char* command : {"PFADD bad x", "PFCOUNT good bad", "PFMERGE new good bad"}) {
      EXPECT_THAT(Say(command), StartsWith("-INVALIDOBJ the HyperLogLog 'bad'"));
    }
  }
  for (const std::string& value : {std::string("HYLL\1"), DenseCounter('\0') + "x"}) {
    backend_.Put("bad", value);
    EXPECT_THAT(Say("PFADD bad x"), StartsWith("-WRONGTYPE"));
  }
  EXPECT_EQ(Say("EXISTS new"), ":0");
}

}  // namespace
}  // namespace kvd::resp
