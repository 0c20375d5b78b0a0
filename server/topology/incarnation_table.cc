#include "server/topology/incarnation_table.h"

#include <fmt/format.h>

#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "common/hash.h"
#include "server/topology/fields.h"

namespace kvd::topology {
namespace {

constexpr uint8_t kIncarnationsFormat = 1;
constexpr size_t kChecksumBytes = 4;

Status Damaged(std::string_view what) {
  return MakeStatus(
      StatusCode::kDataLoss,
      fmt::format("record of other nodes' incarnations: {}; delete this file: without it "
                  "kvd starts, and remembers them anew",
                  what));
}

}  // namespace

bool IsSuperseded(const Incarnation& incarnation, const Incarnation& latest) {
  return incarnation.counter < latest.counter ||
         (incarnation.counter == latest.counter && incarnation.nonce != latest.nonce);
}

StatusOr<IncarnationTable> IncarnationTable::Decode(std::string_view record,
                                                    const Uuid& cluster_id) {
  if (record.size() <= kChecksumBytes) return Damaged("too short");
  const std::string_view body = record.substr(0, record.size() - kChecksumBytes);
  if (ByteReader(record.substr(body.size())).U32() != Checksum32(body)) {
    return Damaged("checksum mismatch");
  }
  ByteReader in(body);
  if (const uint8_t format = *in.U8(); format != kIncarnationsFormat) {
    return MakeStatus(
        StatusCode::kFailedPrecondition,
        fmt::format("record of other nodes' incarnations has format {}, this kvd reads {}; "
                    "run a newer kvd",
                    format, kIncarnationsFormat));
  }
  const Uuid cluster = ReadUuid(in);
  const auto found = ReadCounted(in, [](ByteReader& from) {
    return std::pair{ReadUuid(from), Incarnation{from.U64().value_or(0), from.U64().value_or(0)}};
  });
  if (!in.exhausted()) return Damaged("fields are missing or too many");
  IncarnationTable incarnations(cluster_id);
  if (cluster != cluster_id) return incarnations;
  incarnations.latest_ = ByNode(found.begin(), found.end());
  incarnations.on_disk_ = incarnations.latest_;
  return incarnations;
}

std::string IncarnationTable::Encode() const {
  ByteWriter out;
  out.U8(kIncarnationsFormat).Raw(cluster_id_.ToBytes()).U32(static_cast<uint32_t>(latest_.size()));
  for (const auto& [node, incarnation] : latest_) {
    out.Raw(node.ToBytes()).U64(incarnation.counter).U64(incarnation.nonce);
  }
  return out.U32(Checksum32(out.bytes())).Take();
}

IncarnationTable::Heard IncarnationTable::Hear(const Uuid& node, const Incarnation& incarnation) {
  const auto [known, fresh] = latest_.try_emplace(node, incarnation);
  if (IsSuperseded(incarnation, known->second)) return Heard::kSuperseded;
  known->second = incarnation;
  const auto kept = on_disk_.find(node);
  const bool is_kept = kept != on_disk_.end() && kept->second == incarnation;
  return is_kept ? Heard::kRemembered : Heard::kNotYetOnDisk;
}

std::optional<Incarnation> IncarnationTable::Find(const Uuid& node) const {
  const auto known = latest_.find(node);
  return known == latest_.end() ? std::nullopt : std::optional(known->second);
}

std::optional<std::string> IncarnationTable::TakeRecord() {
  if (storing_ || latest_ == on_disk_) return std::nullopt;
  storing_ = latest_;
  return Encode();
}

void IncarnationTable::OnStored() {
  KVD_CHECK(storing_.has_value(), "incarnations are stored only when they were handed out");
  on_disk_ = *std::exchange(storing_, std::nullopt);
}

void IncarnationTable::KeepOnly(const Topology& topology) {
  const auto is_none = [&](const auto& each) { return topology.Find(each.first) == nullptr; };
  std::erase_if(latest_, is_none);
}

}  // namespace kvd::topology
