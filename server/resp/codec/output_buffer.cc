#include "server/resp/codec/output_buffer.h"

#include <utility>

namespace kvd::resp {

void OutputBuffer::Append(const Reply& reply, Protocol protocol) {
  constexpr size_t kChunkBytes = size_t{256} << 10U;
  std::string& chunk =
      chunks_.back().size() < kChunkBytes ? chunks_.back() : chunks_.emplace_back();
  const size_t before = chunk.size();
  if (const size_t most = FootprintOf(reply); most >= kChunkBytes) chunk.reserve(before + most);
  Encode(reply, protocol, chunk);
  bytes_ += chunk.size() - before;
  if (chunk.size() >= kChunkBytes && chunk.capacity() > chunk.size() / 8 * 9) chunk.shrink_to_fit();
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
