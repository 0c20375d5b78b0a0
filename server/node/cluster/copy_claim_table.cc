#include "server/node/cluster/copy_claim_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "server/node/core/operation.h"

namespace kvd::node {
namespace {

constexpr uint8_t kCopyClaimsFormat = 1;
constexpr uint8_t kCopyClaimsFormatWithProgress = 2;

size_t UpstreamBytesOf(const CopyClaim& claim) {
  size_t bytes = 0;
  for (const CopyClaim::Upstream& upstream : claim.upstream) bytes += upstream.bytes();
  return bytes;
}

size_t BytesOfCopyClaim(const CopyClaim& claim) {
  return claim.prefix.size() + claim.copier.size() + UpstreamBytesOf(claim);
}

bool IsSameCopy(const CopyClaim& a, const CopyClaim& b) {
  return a.prefix == b.prefix && a.source == b.source && a.copier == b.copier;
}

bool SharesKeys(std::string_view prefix, std::string_view other) {
  return prefix.starts_with(other) || other.starts_with(prefix);
}

std::optional<Refusal> RefuseClaimBytes(std::string_view field, size_t bytes, size_t most) {
  if (bytes <= most) return std::nullopt;
  return BadRequest(field, fmt::format("the {} of a copy's claim is {}, the limit is {}", field,
                                       FormatBytesBeside(bytes, most), FormatBytes(most)));
}

void WriteCopyClaim(const CopyClaim& claim, ByteWriter& out) {
  out.String(claim.prefix).String(claim.source.ToBytes()).String(claim.copier);
  out.U64(claim.upstream.size());
  for (const CopyClaim::Upstream& upstream : claim.upstream) {
    out.String(upstream.cluster.ToBytes()).String(upstream.prefix);
  }
}

CopyClaim ReadCopyClaim(ByteReader& in) {
  const auto text = [&] { return std::string(in.String().value_or("")); };
  const auto id = [&] { return Uuid::FromBytes(text()).value_or(Uuid{}); };
  CopyClaim claim{.prefix = text(), .source = id(), .copier = text()};
  for (uint64_t left = in.U64().value_or(0); left > 0 && in.ok(); --left) {
    claim.upstream.push_back({.cluster = id(), .prefix = text()});
  }
  return claim;
}

}  // namespace

std::optional<Refusal> RefuseCopyClaim(const CopyClaim& claim) {
  // The caller's rights were checked for the claim's prefix only.
  for (const CopyClaim::Upstream& upstream : claim.upstream) {
    if (upstream.prefix.starts_with(claim.prefix)) continue;
    return BadRequest("upstream", fmt::format("the upstream prefix {} is not within the claimed {}",
                                              Quoted(upstream.prefix), Quoted(claim.prefix)));
  }
  auto refusal = RefuseClaimBytes("prefix", claim.prefix.size(), CopyClaim::kMaxPrefixBytes);
  if (!refusal)
    refusal = RefuseClaimBytes("copier", claim.copier.size(), CopyClaim::kMaxCopierBytes);
  if (refusal) return refusal;
  return RefuseClaimBytes("upstream", UpstreamBytesOf(claim), CopyClaim::kMaxUpstreamBytes);
}

// A claim from the far future was made before the clocks were set back. It must not last until
// then.
CopyClaimTable::CopyClaimTable(std::string_view record, UnixMillis now) : now_(now) {
  if (record.empty()) return;
  ByteReader in(record);
  const auto format = in.U8();
  const bool has_progress = format == kCopyClaimsFormatWithProgress;
  const bool is_known = has_progress || format == kCopyClaimsFormat;
  for (uint64_t left = has_progress ? in.U64().value_or(0) : 0; left > 0 && in.ok(); --left) {
    const uint64_t copy_id = in.U64().value_or(0);
    progress_[copy_id] = in.U64().value_or(0);
  }
  while (is_known && in.ok() && !in.exhausted()) {
    Entry entry{.claim = ReadCopyClaim(in), .renewed_at = in.U64().value_or(0)};
    if (std::chrono::abs(AgeOf(entry)) < CopyClaim::kLifetime) entries_.push_back(std::move(entry));
  }
  KVD_CHECK(is_known && in.ok(), "the system group holds claims of copies: " + Quoted(record));
}

std::optional<Refusal> CopyClaimTable::Apply(const ClaimCopy& asked) {
  const auto is_same = [&](const Entry& entry) { return IsSameCopy(entry.claim, asked.claim); };
  size_t claims = 1;
  size_t bytes = BytesOfCopyClaim(asked.claim);
  for (const Entry& entry : entries_) {
    if (is_same(entry)) continue;
    ++claims;
    bytes += BytesOfCopyClaim(entry.claim);
  }
  if (!asked.release && (claims > kMaxClaims || bytes > kMaxBytes)) {
    return Refusal{.reason = Reason::kOverloaded,
                   .message = fmt::format("{} other copies write to this cluster, and the limit is "
                                          "{} claims or {}; stop one, or copy a shorter prefix",
                                          claims - 1, kMaxClaims, FormatBytes(kMaxBytes)),
                   .retry_after = std::chrono::seconds(1)};
  }
  std::erase_if(entries_, is_same);
  if (!asked.release) entries_.push_back({.claim = asked.claim, .renewed_at = now_});
  return std::nullopt;
}

std::optional<Refusal> CopyClaimTable::Record(const StandbyProgress& report,
                                              const topology::Standbys& held) {
  if (auto refusal = held.RefuseIfBarred(report.copy_id)) return refusal;
  const Standby* standby = held.Find(report.copy_id);
  // The caller's rights were checked for the report's prefix.
  if (standby == nullptr || standby->prefix != report.prefix) {
    return Refusal{.reason = Reason::kNotFound,
                   .message = fmt::format("the copy {} has no standby of {}; begin it first",
                                          report.copy_id, Quoted(report.prefix))};
  }
  std::erase_if(progress_, [&](const auto& each) { return held.Find(each.first) == nullptr; });
  progress_[report.copy_id] = *report.complete_at;
  return std::nullopt;
}

UnixMillis CopyClaimTable::ProgressOf(uint64_t copy_id) const {
  const auto found = progress_.find(copy_id);
  return found != progress_.end() ? found->second : 0;
}

CopyClaims CopyClaimTable::Overlapping(std::string_view prefix) const {
  CopyClaims found;
  for (const Entry& entry : entries_) {
    if (!SharesKeys(entry.claim.prefix, prefix)) continue;
    CopyClaim& claim = found.claims.emplace_back(entry.claim);
    claim.lapses_in = CopyClaim::kLifetime - AgeOf(entry);
    std::erase_if(claim.upstream, [&](const CopyClaim::Upstream& upstream) {
      return !SharesKeys(upstream.prefix, prefix);
    });
  }
  return found;
}

std::string CopyClaimTable::Encode() const {
  ByteWriter out;
  out.U8(progress_.empty() ? kCopyClaimsFormat : kCopyClaimsFormatWithProgress);
  if (!progress_.empty()) out.U64(progress_.size());
  for (const auto& [copy_id, complete_at] : progress_) out.U64(copy_id).U64(complete_at);
  for (const Entry& entry : entries_) {
    WriteCopyClaim(entry.claim, out);
    out.U64(entry.renewed_at);
  }
  return out.Take();
}

Duration CopyClaimTable::AgeOf(const Entry& entry) const {
  return std::chrono::milliseconds(static_cast<int64_t>(now_ - entry.renewed_at));
}

}  // namespace kvd::node
