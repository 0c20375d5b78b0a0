// When a replica campaigns: after the silence of its leader, sooner if the leader's node is
// suspected, and later after every election that decided nothing.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "common/clock.h"
#include "common/random.h"
#include "server/raft/replica.h"

namespace kvd::raft {

class ElectionTimer {
 public:
  // `seed`: other replicas of the group, and other groups of the node, must have another one.
  ElectionTimer(const Replica::Options& options, uint64_t seed, Instant now)
      : election_timeout_(options.election_timeout),
        campaign_interval_(options.campaign_interval),
        random_(seed),
        now_(now) {}

  void Advance(Instant now) { now_ = std::max(now_, now); }
  [[nodiscard]] Instant now() const { return now_; }

  // The longest one to another member.
  void SetRoundTrip(Duration round_trip) { round_trip_ = round_trip; }
  [[nodiscard]] Duration round_trip() const { return round_trip_; }

  // The silence after which a leader, or a majority, counts as lost.
  [[nodiscard]] Duration timeout() const { return election_timeout_ + round_trip_; }

  // When to campaign next: at once, after a whole timeout, or after a pause.
  [[nodiscard]] Instant campaign_at() const { return campaign_at_; }
  void CampaignNow() { campaign_at_ = now_; }
  void Restart() { campaign_at_ = now_ + DrawTimeout(); }
  void Retry() { campaign_at_ = now_ + DrawPause(); }

  // The leader was heard; the link to it broke; its node is suspected: campaign after `delay`, or
  // after a pause.
  void OnLeaderHeard();
  void OnLeaderLost() { heard_at_ = Instant::min(); }
  void Suspect(std::optional<Duration> delay);

  [[nodiscard]] bool HearsLeader() const { return !suspected_ && now_ < heard_at_ + timeout(); }
  [[nodiscard]] bool is_suspected() const { return suspected_; }

  // This replica asks for pre-votes; it votes, for itself or another one; it is elected.
  void OnCampaign();
  void OnVote();
  void OnElected();

  // It may refuse the pre-vote of a rival during one campaign, and again after an election.
  [[nodiscard]] bool MayGoBefore() const { return went_before_.value_or(campaigns_) == campaigns_; }
  void OnWentBefore() { went_before_ = campaigns_; }

 private:
  [[nodiscard]] Duration DrawTimeout();
  [[nodiscard]] Duration DrawPause();

  const Duration election_timeout_;
  const Duration campaign_interval_;
  Random random_;
  Instant now_;
  Duration round_trip_{};
  Instant heard_at_ = Instant::min();
  Instant campaign_at_;
  bool suspected_ = false;
  uint32_t elections_ = 0;               // Since a leader was last heard.
  uint32_t campaigns_ = 0;               // Pre-votes that this replica asked for since then.
  std::optional<uint32_t> went_before_;  // In which of these campaigns.
};

}  // namespace kvd::raft
