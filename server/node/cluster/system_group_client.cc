#include "server/node/cluster/system_group_client.h"

#include <utility>

#include "server/topology/reports.h"

namespace kvd::node {

void SystemGroupClient::OnLeaderChanged() {
  const LocalReplica* replica = replicas_->Get(topology::kSystemPartition);
  if (replica == nullptr || !replica->raft().IsServing() || !replica->is_sound()) {
    announcers_.clear();  // Joining nodes repeat their calls.
    return system_.OnDeposed();
  }
  if (system_.term() != replica->raft().term()) system_.OnLeading(replica->raft().term());
}

std::optional<NodeId> SystemGroupClient::Leader() const {
  if (!replicas_) return std::nullopt;
  if (replicas_->IsInTouch(topology::kSystemPartition, context_.now)) {
    const auto leader = replicas_->Find(topology::kSystemPartition)->leader();
    return leader ? std::optional(leader->node) : std::nullopt;
  }
  return leader_.node == NodeId{} ? std::nullopt : std::optional(leader_.node);
}

void SystemGroupClient::OnMembership(NodeId peer, const topology::Envelope& envelope,
                                     const Membership& membership) {
  if (membership.poll) {
    if (*membership.poll >= leader_.term) {
      leader_ = {*membership.poll, peer, {}};
      halted_ = membership.halted;
    }
    Membership& answer = outbox_.MembershipTo(peer);
    answer.liveness_report = ReportLiveness(*membership.poll);
    answer.reports = replicas_->Reports();
  }
  if (membership.liveness_report) {
    LivenessReport liveness_report = *membership.liveness_report;
    liveness_report.feature_level = envelope.feature_level;
    system_.OnLivenessReport(peer, std::move(liveness_report), membership.reports, context_.now);
  }
  for (const topology::NodeCard& card : membership.announced) {
    announcers_[card.uuid] = peer;
    system_.OnAnnounced(card, context_.now);
  }
  if (membership.renewal) system_.OnRenewalRequest(peer, *membership.renewal);
  for (const JoinAnswer& answer : membership.join_answers) {
    founding_.SetJoinAnswer(answer.node, answer.refusal);
  }
}

LivenessReport SystemGroupClient::ReportLiveness(Term asked_in) const {
  return {.asked_in = asked_in,
          .silent = peers_->Silences(context_.now),
          .disk = disk_.disk(),
          .feature_level = context_.card.feature_level};
}

void SystemGroupClient::Announce(const topology::NodeCard& card) {
  const auto leader = Leader();
  if (!leader) return;
  if (*leader != context_.self) {
    return outbox_.FrameTo(*leader).membership.announced.push_back(card);
  }
  announcers_[card.uuid] = context_.self;
  system_.OnAnnounced(card, context_.now);
}

void SystemGroupClient::Send(const RenewalRequest& request) {
  if (const auto leader = Leader()) outbox_.MembershipTo(*leader).renewal = request;
}

void SystemGroupClient::SendJoinAnswer(JoinAnswer answer) {
  const auto asked = announcers_.extract(answer.node);
  if (!asked) return;
  if (asked.mapped() != context_.self) {
    return outbox_.FrameTo(asked.mapped()).membership.join_answers.push_back(std::move(answer));
  }
  founding_.SetJoinAnswer(answer.node, std::move(answer.refusal));
}

void SystemGroupClient::Poll(Term term) {
  for (const NodeId peer : peers_->ids()) {
    outbox_.FrameTo(peer).membership.poll = term;
    outbox_.FrameTo(peer).membership.halted = system_.halted();
  }
  halted_ = system_.halted();
  for (uint32_t shard = kFirstShard + 1; shard < context_.shard.count; ++shard) {
    outbox_.MembershipTo(context_.self, shard).poll = term;
  }
  system_.OnLivenessReport(context_.self, ReportLiveness(term), replicas_->Reports(), context_.now);
}

}  // namespace kvd::node
