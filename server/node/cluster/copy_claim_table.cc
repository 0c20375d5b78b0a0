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
constexpr uint8_t kCopyClaimsFormatWithUpdates = 3;  // Needs Feature::kWholeUpdates.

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
  const bool has_updates = format == kCopyClaimsFormatWithUpdates;
  const bool has_progress = has_updates || format == kCopyClaimsFormatWithProgress;
  const bool is_known = has_progress || format == kCopyClaimsFormat;
  if (has_progress) ReadProgress(in, has_updates);
  while (is_known && in.ok() && !in.exhausted()) {
    Entry entry{.claim = ReadCopyClaim(in), .renewed_at = in.U64().value_or(0)};
    if (std::chrono::abs(AgeOf(entry)) < CopyClaim::kLifetime) entries_.push_back(std::move(entry));
  }
  KVD_CHECK(is_known && in.ok(), "the system group holds claims of copies: " + Quoted(record));
}

// Like a claim, a pause that reaches too far was made before the clocks were set back.
void CopyClaimTable::ReadProgress(ByteReader& in, bool has_updates) {
  const UnixMillis latest_end =
      now_ + static_cast<uint64_t>(Milliseconds(2 * StandbyProgress::kLongestPause));
  for (uint64_t left = in.U64().value_or(0); left > 0 && in.ok(); --left) {
    Progress& progress = progress_[in.U64().value_or(0)];
    progress.complete_at = in.U64().value_or(0);
    if (!has_updates) continue;
    progress.sequence = in.U64().value_or(0);
    progress.is_mid_update = in.U8() == 1;
    const UnixMillis paused_until = in.U64().value_or(0);
    if (now_ < paused_until && paused_until <= latest_end) progress.paused_until = paused_until;
  }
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

std::optional<Refusal> CopyClaimTable::Record(const StandbyProgress& asked,
                                              const topology::Standbys& held) {
  if (auto refusal = held.RefuseIfBarred(asked.copy_id)) return refusal;
  const Standby* standby = held.Find(asked.copy_id);
  // The caller's rights were checked for the request's prefix.
  if (standby == nullptr || standby->prefix != asked.prefix) {
    return Refusal{.reason = Reason::kNotFound,
                   .message = fmt::format("the copy {} has no standby of {}; begin it first",
                                          asked.copy_id, Quoted(asked.prefix))};
  }
  std::erase_if(progress_, [&](const auto& each) { return held.Find(each.first) == nullptr; });
  Progress& progress = progress_[asked.copy_id];
  if (asked.pause) {
    const auto pause_ms = static_cast<uint64_t>(Milliseconds(*asked.pause));
    progress.paused_until = pause_ms == 0 ? 0 : now_ + pause_ms;
  } else {
    ApplyReport(asked, progress);
  }
  return std::nullopt;
}

void CopyClaimTable::ApplyReport(const StandbyProgress& report, Progress& progress) {
  const bool is_numbered = report.sequence != 0;
  if (is_numbered && report.sequence <= progress.sequence) return;
  const bool is_mid_update = is_numbered && report.is_mid_update;
  if (is_mid_update && !progress.is_mid_update && progress.paused_until != 0) return;
  progress.complete_at = *report.complete_at;
  progress.sequence = report.sequence;
  progress.is_mid_update = is_mid_update;
}

StandbyState CopyClaimTable::StateOf(uint64_t copy_id) const {
  const auto found = progress_.find(copy_id);
  if (found == progress_.end()) return {};
  const Progress& progress = found->second;
  return {.complete_at = progress.complete_at,
          .sequence = progress.sequence,
          .is_mid_update = progress.is_mid_update,
          .is_paused = progress.paused_until != 0};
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

// Uses the oldest format that can hold the table, so that the previous release can read it.
std::string CopyClaimTable::Encode() const {
  const bool has_updates = std::ranges::any_of(progress_, [](const auto& each) {
    return each.second.sequence != 0 || each.second.paused_until != 0;
  });
  ByteWriter out;
  if (progress_.empty()) {
    out.U8(kCopyClaimsFormat);
  } else {
    out.U8(has_updates ? kCopyClaimsFormatWithUpdates : kCopyClaimsFormatWithProgress);
    out.U64(progress_.size());
  }
  for (const auto& [copy_id, progress] : progress_) {
    out.U64(copy_id).U64(progress.complete_at);
    if (!has_updates) continue;
    out.U64(progress.sequence).U8(progress.is_mid_update ? 1 : 0).U64(progress.paused_until);
  }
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
