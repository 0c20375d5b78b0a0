#include "server/partition/patch.h"

#include <algorithm>
#include <cstring>
#include <span>
#include <vector>

#include "common/bytes.h"
#include "common/check.h"

namespace kvd::partition {
namespace {

// Replaces `erased` bytes at `offset` of the old value.
struct PatchRange {
  size_t offset = 0;
  size_t erased = 0;
  std::string_view inserted = {};
};

std::string EncodePatch(size_t size_before, std::span<const PatchRange> ranges) {
  ByteWriter out;
  out.U32(static_cast<uint32_t>(size_before));
  size_t end = 0;
  for (const auto& [offset, erased, inserted] : ranges) {
    KVD_CHECK_OP(>=, offset, end);
    out.U32(static_cast<uint32_t>(offset - end))
        .U32(static_cast<uint32_t>(erased))
        .String(inserted);
    end = offset + erased;
  }
  KVD_CHECK_OP(<=, end, size_before);
  return out.Take();
}

// Calls `visit` for each range of the patch. Returns the sizes, or nullopt if it is malformed.
template <typename Visit>
std::optional<PatchSizes> VisitRanges(std::string_view patch, const Visit& visit) {
  ByteReader in(patch);
  const auto before = in.U32();
  if (!before) return std::nullopt;
  PatchSizes sizes{*before, *before};
  for (size_t end = 0; !in.exhausted();) {
    const PatchRange range{end + in.U32().value_or(0), in.U32().value_or(0),
                           in.String().value_or("")};
    end = range.offset + range.erased;
    if (!in.ok() || end > sizes.before) return std::nullopt;
    sizes.after = sizes.after - range.erased + range.inserted.size();
    visit(range);
  }
  return sizes;
}

// Removes what both begin and end with. Returns the size of the former.
size_t TrimCommon(std::string_view& a, std::string_view& b) {
  size_t prefix = 0;
  for (const size_t step : {4096U, 64U, 1U}) {
    for (; a.size() >= step && b.starts_with(a.substr(0, step)); prefix += step) {
      a.remove_prefix(step);
      b.remove_prefix(step);
    }
    while (a.size() >= step && b.ends_with(a.substr(a.size() - step))) {
      a.remove_suffix(step);
      b.remove_suffix(step);
    }
  }
  return prefix;
}

// Finds the ranges in which two values differ. It looks for a piece that both have, and goes on at
// either side of it. What is left when its budget of searched bytes is spent becomes whole ranges.
class Differ {
 public:
  Differ(std::string_view before, std::string_view after)
      : budget_(kSearchesPerByte * std::max(before.size(), after.size())) {
    Compare(0, before, after);
  }

  [[nodiscard]] std::span<const PatchRange> ranges() const { return ranges_; }

 private:
  static constexpr size_t kSearchesPerByte = 24;
  static constexpr size_t kShortestPiece = 16;  // Saves more than a further range costs.

  struct Piece {
    size_t in_before = 0;
    size_t in_after = 0;
    size_t size = 0;
  };

  void Compare(size_t offset, std::string_view before, std::string_view after) {
    offset += TrimCommon(before, after);
    if (before.empty() && after.empty()) return;
    const std::optional<Piece> piece = FindCommon(before, after);
    if (!piece) return ranges_.push_back({offset, before.size(), after});
    const auto [in_before, in_after, size] = *piece;
    Compare(offset, before.substr(0, in_before), after.substr(0, in_after));
    Compare(offset + in_before + size, before.substr(in_before + size),
            after.substr(in_after + size));
  }

  // Long pieces come first, because short ones may be found in the wrong place.
  std::optional<Piece> FindCommon(std::string_view before, std::string_view after) {
    const bool grows = before.size() <= after.size();
    const std::string_view shorter = grows ? before : after;
    const std::string_view longer = grows ? after : before;
    const size_t quarter = shorter.size() / 4;
    for (size_t size = quarter; size >= kShortestPiece; size /= 32) {
      for (const size_t from : {2 * quarter, quarter}) {
        if (budget_ < longer.size()) return std::nullopt;
        budget_ -= longer.size();
        const auto at =
            Locate(shorter.substr(from, size), longer, from, longer.size() - shorter.size());
        if (at) return grows ? Piece{from, *at, size} : Piece{*at, from, size};
      }
    }
    return std::nullopt;
  }

  // Mostly a piece has stayed at `from`, or has moved by the whole difference in size.
  static std::optional<size_t> Locate(std::string_view piece, std::string_view in, size_t from,
                                      size_t difference) {
    for (const size_t at : {from, from + difference}) {
      if (in.substr(at).starts_with(piece)) return at;
    }
    const void* found = memmem(in.data(), in.size(), piece.data(), piece.size());
    if (found == nullptr) return std::nullopt;
    return static_cast<size_t>(static_cast<const char*>(found) - in.data());
  }

  size_t budget_;
  std::vector<PatchRange> ranges_;
};

}  // namespace

std::string MakePatch(std::string_view before, std::string_view after) {
  return EncodePatch(before.size(), Differ(before, after).ranges());
}

std::optional<PatchSizes> SizesOfPatch(std::string_view patch) {
  return VisitRanges(patch, [](const PatchRange&) {});
}

std::optional<std::string> ApplyPatch(std::string_view patch, std::string_view before) {
  const auto sizes = SizesOfPatch(patch);
  if (!sizes || sizes->before != before.size()) return std::nullopt;
  std::string after;
  after.reserve(sizes->after);
  size_t end = 0;
  VisitRanges(patch, [&](const PatchRange& range) {
    after.append(before.substr(end, range.offset - end)).append(range.inserted);
    end = range.offset + range.erased;
  });
  after.append(before.substr(end));
  return after;
}

}  // namespace kvd::partition
