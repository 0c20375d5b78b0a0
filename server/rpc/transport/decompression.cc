#include "server/rpc/transport/decompression.h"

#include <fmt/format.h>
#include <zlib.h>

#include <array>
#include <atomic>
#include <span>
#include <string>
#include <utility>

#include "common/bytes.h"
#include "server/gateway/gateway.h"
#include "server/rpc/transport/channel.h"

namespace kvd::rpc {
namespace {

// A placeholder is one of these bytes, and is recognized by its address.
constexpr std::array<uint8_t, 2> kPlaceholders{};
constexpr const uint8_t* kTooLargePlaceholder = &kPlaceholders.front();
constexpr const uint8_t* kOverBudgetPlaceholder = &kPlaceholders.back();

std::atomic<uint64_t> decompression_budget = kMaxMessageBytes;
std::atomic<uint64_t> decompressed_bytes = 0;  // Of the messages that are not parsed yet.

// Returns nullopt if `input` is corrupt. Stops as soon as the result is longer than `limit`.
std::optional<std::string> Inflate(std::span<grpc_slice> input, bool is_gzip, uint64_t limit) {
  constexpr int kGzipHeader = 16;
  z_stream stream{};
  if (inflateInit2(&stream, MAX_WBITS + (is_gzip ? kGzipHeader : 0)) != Z_OK) return std::nullopt;
  std::string output;
  std::array<char, 16384> buffer{};
  int status = Z_OK;
  while (status == Z_OK && output.size() <= limit) {
    for (; stream.avail_in == 0 && !input.empty(); input = input.subspan(1)) {
      stream.next_in = GRPC_SLICE_START_PTR(input.front());
      stream.avail_in = static_cast<uInt>(GRPC_SLICE_LENGTH(input.front()));
    }
    stream.next_out = reinterpret_cast<Bytef*>(buffer.data());
    stream.avail_out = buffer.size();
    status = inflate(&stream, Z_NO_FLUSH);
    output.append(buffer.data(), buffer.size() - stream.avail_out);
  }
  const bool is_complete = status == Z_STREAM_END && stream.avail_in == 0 && input.empty();
  inflateEnd(&stream);
  if (!is_complete && output.size() <= limit) return std::nullopt;
  return output;
}

// Returns a slice that counts against the budget while it lives.
grpc_slice CountedSlice(std::string message) {
  auto* owned = new std::string(std::move(message));
  decompressed_bytes += owned->size();
  const auto release = [](void* pointer) {
    const auto* released = static_cast<std::string*>(pointer);
    decompressed_bytes -= released->size();
    delete released;
  };
  return grpc_slice_new_with_user_data(owned->data(), owned->size(), release, owned);
}

// Returns the message or a placeholder; nullopt if `input` is corrupt.
std::optional<grpc_slice> Decompress(const grpc_slice_buffer& input, bool is_gzip) {
  // A call costs gRPC about this much anyway, so a flood need not stop the small requests of
  // others.
  constexpr uint64_t kSmallBytes = 16U << 10U;
  const bool has_room = decompressed_bytes < decompression_budget;
  const uint64_t limit = has_room ? kMaxMessageBytes : kSmallBytes;
  auto message = Inflate({input.slices, input.count}, is_gzip, limit);
  if (!message) return std::nullopt;
  if (message->size() > limit) {
    return grpc_slice_from_static_buffer(has_room ? kTooLargePlaceholder : kOverBudgetPlaceholder,
                                         1);
  }
  return CountedSlice(*std::move(message));
}

}  // namespace

void SetDecompressionBudget(uint64_t bytes) {
  decompression_budget = bytes;
}

std::optional<Refusal> DecompressionRefusal(const grpc::ByteBuffer& message) {
  grpc::Slice slice;
  if (message.Length() != 1 || !message.TrySingleSlice(&slice).ok()) return std::nullopt;
  if (slice.begin() == kOverBudgetPlaceholder) return gateway::Gateway::Overloaded();
  if (slice.begin() != kTooLargePlaceholder) return std::nullopt;
  return Refusal{
      .reason = Reason::kValueTooLarge,
      .message = fmt::format("the compressed message expands to more than the {} that a node "
                             "takes; send less in one message",
                             FormatBytes(kMaxMessageBytes)),
      .metadata = {{"field", "message"}, {"limit", std::to_string(kMaxMessageBytes)}}};
}

extern "C" int KvdDecompressMessage(grpc_compression_algorithm algorithm, grpc_slice_buffer* input,
                                    grpc_slice_buffer* output) {
  if (algorithm == GRPC_COMPRESS_NONE) {
    grpc_slice_buffer_move_into(input, output);
    return 1;
  }
  const auto message = Decompress(*input, algorithm == GRPC_COMPRESS_GZIP);
  if (message) grpc_slice_buffer_add(output, *message);
  return message ? 1 : 0;
}

}  // namespace kvd::rpc
