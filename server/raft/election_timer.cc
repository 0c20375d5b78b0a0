#include "server/raft/election_timer.h"

namespace kvd::raft {

void ElectionTimer::OnLeaderHeard() {
  heard_at_ = now_;
  OnElected();
  Restart();
}

void ElectionTimer::Suspect(std::optional<Duration> delay) {
  suspected_ = true;
  campaign_at_ = std::min(campaign_at_, now_ + (delay ? *delay : DrawPause()));
}

void ElectionTimer::OnCampaign() {
  ++campaigns_;
  Retry();
}

void ElectionTimer::OnVote() {
  ++elections_;
  went_before_.reset();
  Retry();
}

void ElectionTimer::OnElected() {
  suspected_ = false;
  elections_ = 0;
  campaigns_ = 0;
  went_before_.reset();
}

Duration ElectionTimer::DrawTimeout() {
  const auto longest = static_cast<uint64_t>(timeout().count());
  return Duration(longest + random_.Below(longest));
}

// While the leader is suspected, campaigns are retried quickly. The pause doubles after each
// undecided election, so that an election can finish on a slow disk or network.
Duration ElectionTimer::DrawPause() {
  if (!suspected_) return DrawTimeout();
  const Duration interval = campaign_interval_ * (1U << std::min(elections_, 4U));
  const auto pause =
      static_cast<uint64_t>((std::min(interval, election_timeout_) + round_trip_).count());
  return Duration(pause + random_.Below(pause));
}

}  // namespace kvd::raft
