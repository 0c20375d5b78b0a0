#include "client/codec/walk_position.h"

#include "absl/strings/escaping.h"
#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::client {
namespace {

constexpr uint8_t kPositionFormat = 1;

}  // namespace

WalkPosition::WalkPosition(const KeyRange& range, PartitionId first, uint32_t partitions)
    : first_(first), partitions_(partitions) {
  ByteWriter identity;
  identity.String(range.prefix).String(range.start).String(range.end);
  identity_ = identity.U32(first.value).U32(partitions).Take();
  for (size_t i = 0; i < kAtOnce; ++i) Begin();
}

std::string WalkPosition::ToString() const {
  ByteWriter body;
  body.U32(begun_);
  for (const auto& [partition, after] : open_)
    body.U32(partition.value - first_.value).String(after);
  ByteWriter all;
  all.U8(kPositionFormat).U32(Checksum32(identity_ + body.bytes())).Raw(body.bytes());
  return absl::WebSafeBase64Escape(all.bytes());
}

std::optional<WalkPosition> WalkPosition::Parse(std::string_view text) const {
  std::string bytes;
  if (!absl::WebSafeBase64Unescape({text.data(), text.size()}, &bytes)) return std::nullopt;
  ByteReader in(bytes);
  if (in.U8() != kPositionFormat) return std::nullopt;
  const auto checksum = in.U32();
  if (checksum != Checksum32(identity_ + std::string(in.rest()))) return std::nullopt;
  const auto begun = in.U32();
  if (!begun || *begun > partitions_) return std::nullopt;

  WalkPosition parsed = *this;
  parsed.begun_ = *begun;
  parsed.open_.clear();
  while (!in.exhausted()) {
    const auto offset = in.U32();
    const auto after = in.String();
    if (!offset || !after || *offset >= *begun || parsed.open_.size() == kAtOnce)
      return std::nullopt;
    parsed.open_.emplace(PartitionId{first_.value + *offset}, *after);
  }
  if (parsed.open_.empty() && *begun < partitions_) return std::nullopt;
  return parsed;
}

std::optional<PartitionId> WalkPosition::OnPage(PartitionId partition, const std::string& next) {
  if (!next.empty()) {
    open_[partition] = next;
    return std::nullopt;
  }
  open_.erase(partition);
  return Begin();
}

std::optional<PartitionId> WalkPosition::Begin() {
  if (begun_ == partitions_) return std::nullopt;
  const PartitionId partition{first_.value + begun_++};
  open_.try_emplace(partition);
  return partition;
}

}  // namespace kvd::client
