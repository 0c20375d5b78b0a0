#include "server/partition/edit.h"

#include "common/bytes.h"
#include "common/check.h"
#include "server/partition/patch.h"

namespace kvd::partition {
namespace {

constexpr uint8_t kEditIsPatch = 1;
constexpr uint8_t kEditShrinks = 2;
constexpr uint64_t kEditHeaderBytes = 14;

uint64_t BytesMadeBy(std::string_view bytes, bool is_patch) {
  return is_patch ? SizesOfPatch(bytes).value_or(PatchSizes()).after : bytes.size();
}

bool MayFollow(const Edit& edit, const PartChange& change) {
  if (!edit.parts.empty() && edit.parts.back().number >= change.number) return false;
  switch (change.kind) {
    case PartChange::Kind::kPut:
      return true;
    case PartChange::Kind::kPatch:
      return edit.base == Edit::Base::kKey && SizesOfPatch(change.bytes).has_value();
    case PartChange::Kind::kRemove:
      return change.bytes.empty();
    case PartChange::Kind::kStaged:
      return edit.is_staged() && change.bytes.empty();
  }
  return false;
}

}  // namespace

std::optional<std::string> PartChange::AppliedTo(const std::optional<std::string>& before) const {
  KVD_CHECK(kind != Kind::kStaged, "a staged part is read from its draft");
  if (kind == Kind::kPut) return std::string(bytes);
  if (kind == Kind::kRemove || !before) return std::nullopt;
  return ApplyPatch(bytes, *before).value_or(*before);
}

std::optional<std::string> Edit::ValueAfter(std::string_view before) const {
  return is_patch ? ApplyPatch(value, before) : std::string(value);
}

uint64_t Edit::value_bytes() const {
  return BytesMadeBy(value, is_patch);
}

uint64_t Edit::stored_bytes() const {
  uint64_t sum = value_bytes();
  for (const PartChange& change : parts) {
    sum += BytesMadeBy(change.bytes, change.kind == PartChange::Kind::kPatch);
  }
  return sum;
}

std::string EncodeEdit(const Edit& edit) {
  uint64_t bytes = kEditHeaderBytes + edit.value.size();
  for (const PartChange& change : edit.parts) {
    bytes += PartChange::kOverheadBytes + change.bytes.size();
  }
  const auto flags = static_cast<uint8_t>((edit.is_patch ? kEditIsPatch : 0U) |
                                          (edit.shrinks ? kEditShrinks : 0U));
  ByteWriter out;
  out.Reserve(bytes)
      .Integers(static_cast<uint8_t>(edit.base), flags, edit.draft)
      .String(edit.value);
  for (const PartChange& change : edit.parts) {
    out.Integers(change.number, static_cast<uint8_t>(change.kind)).String(change.bytes);
  }
  return out.Take();
}

std::optional<Edit> DecodeEdit(std::string_view encoded) {
  ByteReader in(encoded);
  const auto base = static_cast<Edit::Base>(in.U8().value_or(0));
  const uint8_t flags = in.U8().value_or(0);
  Edit edit{.base = base,
            .draft = in.U64().value_or(0),
            .value = in.String().value_or(""),
            .is_patch = (flags & kEditIsPatch) != 0,
            .shrinks = (flags & kEditShrinks) != 0};
  if (base > Edit::Base::kDraft || flags > (kEditIsPatch | kEditShrinks)) return std::nullopt;
  if (!edit.is_staged() && (base == Edit::Base::kDraft) != (edit.draft != 0)) return std::nullopt;
  if (edit.is_patch && !SizesOfPatch(edit.value)) return std::nullopt;
  while (in.ok() && !in.exhausted()) {
    const PartChange change{.number = in.U64().value_or(0),
                            .kind = static_cast<PartChange::Kind>(in.U8().value_or(0)),
                            .bytes = in.String().value_or("")};
    if (!MayFollow(edit, change)) return std::nullopt;
    edit.parts.push_back(change);
  }
  if (!in.ok()) return std::nullopt;
  return edit;
}

}  // namespace kvd::partition
