// Decides when a copy renews its claim (common/copy_claim.h), and whether it may write.
//
// A copy may write once it has claimed its target and has then looked at the claims of its source.
// Of two copies in opposite directions, at least one therefore sees the other. It also looks before
// it claims, so that a copy which is already running never sees the one that is turned away.
//
// The copy goes on looking, and passes on where the keys of its source come from. That reveals
// longer loops, in whichever order their copies began.
//
// Pure. Times are of a clock that keeps running during a suspend. Threading: values.
#pragma once

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "client/kvctl/cli/result.h"
#include "common/clock.h"
#include "common/copy_claim.h"
#include "common/uuid.h"

namespace kvd::kvctl {

class CopyClaimRules {
 public:
  static constexpr Duration kRenewAfter = std::chrono::seconds(5);

  // The rest of the claim's lifetime is for the writes in flight, which may take 10 s.
  static constexpr Duration kTrustedFor = CopyClaim::kLifetime / 2;

  CopyClaimRules(CopyClaim claim, const Uuid& target) : claim_(std::move(claim)), target_(target) {}

  // Takes the claims of the source that share keys with this one. Fails with COPY_LOOP if keys
  // come there from the target. REQUIRES: the look began after the last OnRenewed().
  Result<> OnLooked(const std::vector<CopyClaim>& of_source, Duration now);

  [[nodiscard]] bool IsRenewalDue(Duration now) const;
  void OnRenewed(Duration sent_at, Duration now);

  [[nodiscard]] bool MayWrite(Duration now) const { return has_looked_again_ && IsHeld(now); }
  [[nodiscard]] const CopyClaim& claim() const { return claim_; }

 private:
  [[nodiscard]] bool IsHeld(Duration now) const;

  CopyClaim claim_;
  Uuid target_;
  std::optional<Duration> looked_at_;
  std::optional<Duration> renewed_at_;  // When the last renewal that succeeded was sent.
  bool has_looked_again_ = false;       // Since the claim is held without a gap.
  bool has_news_ = false;               // The target has yet to learn of `claim_.upstream`.
};

}  // namespace kvd::kvctl
