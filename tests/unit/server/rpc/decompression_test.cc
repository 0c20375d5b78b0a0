#include "server/rpc/transport/decompression.h"

#include <gtest/gtest.h>
#include <zlib.h>

#include <optional>
#include <string>

#include "server/rpc/transport/channel.h"

namespace kvd::rpc {
namespace {

class DecompressionTest : public ::testing::Test {
 protected:
  DecompressionTest() { SetDecompressionBudget(kMaxMessageBytes); }

  static std::string DeflatedZeros(size_t bytes) {
    const std::string zeros(bytes, '\0');
    uLongf size = compressBound(bytes);
    std::string deflated(size, '\0');
    EXPECT_EQ(compress(reinterpret_cast<Bytef*>(deflated.data()), &size,
                       reinterpret_cast<const Bytef*>(zeros.data()), bytes),
              Z_OK);
    return deflated.substr(0, size);
  }

  // The message arrives in slices of one byte. The result is not Valid() if the call fails.
  static grpc::ByteBuffer Receive(const std::string& deflated) {
    grpc_slice_buffer input;
    grpc_slice_buffer output;
    grpc_slice_buffer_init(&input);
    grpc_slice_buffer_init(&output);
    for (const char& byte : deflated) {
      grpc_slice_buffer_add_indexed(&input, grpc_slice_from_static_buffer(&byte, 1));
    }
    grpc::ByteBuffer message;
    if (KvdDecompressMessage(GRPC_COMPRESS_DEFLATE, &input, &output) != 0) {
      const grpc::Slice slice(output.slices[0], grpc::Slice::ADD_REF);
      message = grpc::ByteBuffer(&slice, 1);
    }
    grpc_slice_buffer_destroy(&input);
    grpc_slice_buffer_destroy(&output);
    return message;
  }

  static std::optional<Reason> RefusalOfZeros(size_t bytes) {
    const auto refusal = DecompressionRefusal(Receive(DeflatedZeros(bytes)));
    return refusal ? std::optional(refusal->reason) : std::nullopt;
  }
};

TEST_F(DecompressionTest, AMessageMayExpandToTheLimitAndNoFurther) {
  EXPECT_EQ(Receive(DeflatedZeros(kMaxMessageBytes)).Length(), size_t{kMaxMessageBytes});
  EXPECT_EQ(RefusalOfZeros(kMaxMessageBytes + 1), Reason::kValueTooLarge);
}

TEST_F(DecompressionTest, OnlySmallMessagesPassWhileOthersHoldTheBudget) {
  grpc::ByteBuffer waiting = Receive(DeflatedZeros(kMaxMessageBytes));
  EXPECT_EQ(RefusalOfZeros(100'000), Reason::kOverloaded);
  EXPECT_EQ(RefusalOfZeros(1), std::nullopt);
  waiting.Clear();
  EXPECT_EQ(RefusalOfZeros(100'000), std::nullopt);
}

TEST_F(DecompressionTest, CorruptInputFails) {
  const std::string whole = DeflatedZeros(100);
  EXPECT_FALSE(Receive(whole.substr(0, whole.size() - 1)).Valid());
  EXPECT_FALSE(Receive(whole + "x").Valid());
  EXPECT_FALSE(Receive("plain text").Valid());
}

}  // namespace
}  // namespace kvd::rpc
