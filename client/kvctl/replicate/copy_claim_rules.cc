#include "client/kvctl/replicate/copy_claim_rules.h"

#include <fmt/format.h>

#include <set>
#include <string>

#include "client/kvctl/cli/render_entry.h"

namespace kvd::kvctl {
namespace {

// The clusters from which `other` brings keys of `prefix`. Of two prefixes that share keys, the
// longer one has just those.
std::vector<CopyClaim::Upstream> UpstreamThrough(const CopyClaim& other,
                                                 const std::string& prefix) {
  std::vector<CopyClaim::Upstream> all = other.upstream;
  all.push_back({.cluster = other.source, .prefix = other.prefix});
  for (CopyClaim::Upstream& each : all) {
    if (!each.prefix.starts_with(prefix)) each.prefix = prefix;
  }
  return all;
}

Failure CopyLoopFailure(const CopyClaim& other, const CopyClaim::Upstream& looping) {
  const std::string way =
      other.source == looping.cluster
          ? "from the target to the source"
          : fmt::format("to the source from the cluster {}, which gets them from the target",
                        other.source.ToString());
  return {.exit_code = ExitCode::kUnsafe,
          .reason = "COPY_LOOP",
          .message = fmt::format(
              "replicate: another copy, {}, brings the keys of {} {}. A loop undoes writes, so "
              "this copy has stopped. If the other one is no longer wanted, stop it and run this "
              "one again. If it was killed, wait {} s until its claim has lapsed",
              ShowKey(other.copier), ShowKey(looping.prefix), way,
              std::chrono::ceil<std::chrono::seconds>(other.lapses_in).count())};
}

// A claim that is too large would stop the copy, which is worse than a loop that it cannot name.
std::vector<CopyClaim::Upstream> UpstreamThatFits(const std::set<CopyClaim::Upstream>& all) {
  std::vector<CopyClaim::Upstream> kept;
  size_t bytes = 0;
  for (const CopyClaim::Upstream& each : all) {
    bytes += each.bytes();
    if (bytes > CopyClaim::kMaxUpstreamBytes) break;
    kept.push_back(each);
  }
  return kept;
}

}  // namespace

Result<> CopyClaimRules::OnLooked(const std::vector<CopyClaim>& of_source, Duration now) {
  std::set<CopyClaim::Upstream> all;
  for (const CopyClaim& other : of_source) {
    for (CopyClaim::Upstream& each : UpstreamThrough(other, claim_.prefix)) {
      if (each.cluster == target_) {
        has_looked_again_ = false;
        return CopyLoopFailure(other, each);
      }
      all.insert(std::move(each));
    }
  }
  std::vector<CopyClaim::Upstream> upstream = UpstreamThatFits(all);
  has_news_ = has_news_ || upstream != claim_.upstream;
  claim_.upstream = std::move(upstream);
  looked_at_ = now;
  has_looked_again_ = IsHeld(now);
  return Ok();
}

bool CopyClaimRules::IsRenewalDue(Duration now) const {
  if (renewed_at_ && IsHeld(now)) return has_news_ || now - *renewed_at_ >= kRenewAfter;
  return looked_at_ && now - *looked_at_ < std::chrono::seconds(1);
}

void CopyClaimRules::OnRenewed(Duration sent_at, Duration now) {
  has_looked_again_ = MayWrite(now);
  renewed_at_ = sent_at;
  has_news_ = false;
}

bool CopyClaimRules::IsHeld(Duration now) const {
  return renewed_at_ && now - *renewed_at_ < kTrustedFor;
}

}  // namespace kvd::kvctl
