// Decides when a replica campaigns: after an election timeout without a leader, sooner if the
// leader's node is suspected, and with backoff after undecided elections.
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
  // `seed` must differ between the replicas of a group, and between the groups of a node.
  ElectionTimer(const Replica::Options& options, uint64_t seed, Instant now)
      : election_timeout_(options.election_timeout),
        campaign_interval_(options.campaign_interval),
        random_(seed),
        now_(now) {}

  void Advance(Instant now) { now_ = std::max(now_, now); }
  [[nodiscard]] Instant now() const { return now_; }

  // The longest round-trip time to another member.
  void SetRoundTrip(Duration round_trip) { round_trip_ = round_trip; }
  [[nodiscard]] Duration round_trip() const { return round_trip_; }

  // The silence after which a leader, or a majority, counts as lost.
  [[nodiscard]] Duration timeout() const { return election_timeout_ + round_trip_; }

  // The time of the next campaign. Restart() sets it a random election timeout ahead. Retry() does
  // the same, but uses a shorter backoff while the leader is suspected to be down.
  [[nodiscard]] Instant campaign_at() const { return campaign_at_; }
  void CampaignNow() { campaign_at_ = now_; }
  void Restart() { campaign_at_ = now_ + DrawTimeout(); }
  void Retry() { campaign_at_ = now_ + DrawPause(); }

  // Call OnLeaderLost() when the connection to the leader breaks. Call Suspect() when the leader's
  // node seems to be down: the next campaign is then at most `delay` away, or a backoff if nullopt.
  void OnLeaderHeard();
  void OnLeaderLost() { heard_at_ = Instant::min(); }
  void Suspect(std::optional<Duration> delay);

  [[nodiscard]] bool HearsLeader() const { return !suspected_ && now_ < heard_at_ + timeout(); }
  [[nodiscard]] bool is_suspected() const { return suspected_; }

  // Call when this replica starts a pre-vote, casts a vote (also for itself), or becomes leader.
  void OnCampaign();
  void OnVote();
  void OnElected();

  // Whether this replica may refuse another candidate's pre-vote to break a tie. Once it has done
  // so, it may not do so in its later pre-vote campaigns, until it votes or a leader is known.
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
  uint32_t elections_ = 0;  // Votes cast since a leader was last heard.
  uint32_t campaigns_ = 0;  // Pre-votes started since a leader was last heard.
  // The value of `campaigns_` when this replica refused a rival's pre-vote to break a tie.
  std::optional<uint32_t> went_before_;
};

}  // namespace kvd::raft
