#include "server/resp/codec/output_buffer.h"

#include <utility>

namespace kvd::resp {
namespace {

constexpr size_t kOutputChunkBytes = size_t{256} << 10U;

}  // namespace

void OutputBuffer::Append(const Reply& reply, Protocol protocol) {
  std::string& chunk =
      chunks_.back().size() < kOutputChunkBytes ? chunks_.back() : chunks_.emplace_back();
  const size_t before = chunk.size();
  if (const size_t most = FootprintOf(reply); most >= kOutputChunkBytes)
    chunk.reserve(before + most);
  Encode(reply, protocol, chunk);
  bytes_ += chunk.size() - before;
  if (chunk.size() >= kOutputChunkBytes && chunk.capacity() > chunk.size() / 8 * 9)
    chunk.shrink_to_fit();
}

void OutputBuffer::AppendEncoded(std::string bytes) {
  if (bytes.empty()) return;
  bytes_ += bytes.size();
  if (std::string& last = chunks_.back(); last.empty()) {
    last = std::move(bytes);
  } else if (last.size() + bytes.size() <= kOutputChunkBytes) {
    last += bytes;
  } else {
    chunks_.push_back(std::move(bytes));
  }
}

void OutputBuffer::Consume(size_t bytes) {
  constexpr size_t kKeptCapacity = size_t{16} << 10U;
  std::string& chunk = chunks_.front();
  sent_ += bytes;
  if (sent_ < chunk.size()) return;
  bytes_ -= std::exchange(sent_, 0);
  if (chunks_.size() > 1) return chunks_.pop_front();
  chunk.clear();
  if (chunk.capacity() > kKeptCapacity) chunk.shrink_to_fit();
}

}  // namespace kvd::resp
