// Converts admin requests and their results. Clients and peers use the same messages.

#include <utility>

#include "common/check.h"
#include "common/standby_message.h"
#include "server/rpc/codec/convert_frame.h"

namespace kvd::rpc {
namespace {

using node::PlanView;

std::optional<node::Change> ReadChange(const pb::ChangeRequest& in) {
  switch (in.change_case()) {
    case pb::ChangeRequest::kJoin:
      return node::JoinNode{.node = in.join().node(), .zone = in.join().zone()};
    case pb::ChangeRequest::kLeave:
      return node::LeaveNode{.node = in.leave().node(),
                             .accept_fewer_copies = in.leave().accept_fewer_copies()};
    case pb::ChangeRequest::kRemove:
      return node::RemoveNode{.node = in.remove().node(),
                              .accept_fewer_copies = in.remove().accept_fewer_copies()};
    case pb::ChangeRequest::kReplace:
      return node::ReplaceNode{
          .node = in.replace().node(), .by = in.replace().by(), .zone = in.replace().zone()};
    case pb::ChangeRequest::kRebalance:
      return node::Rebalance{};
    case pb::ChangeRequest::kReplicas:
      return node::SetReplicas{.replicas = in.replicas().count(),
                               .accept_fewer_copies = in.replicas().accept_fewer_copies()};
    case pb::ChangeRequest::CHANGE_NOT_SET:
      return std::nullopt;
  }
  return std::nullopt;
}

struct WriteChange {
  pb::ChangeRequest& out;

  void operator()(const node::JoinNode& join) const {
    out.mutable_join()->set_node(join.node);
    out.mutable_join()->set_zone(join.zone);
  }
  void operator()(const node::LeaveNode& leave) const {
    out.mutable_leave()->set_node(leave.node);
    out.mutable_leave()->set_accept_fewer_copies(leave.accept_fewer_copies);
  }
  void operator()(const node::RemoveNode& remove) const {
    out.mutable_remove()->set_node(remove.node);
    out.mutable_remove()->set_accept_fewer_copies(remove.accept_fewer_copies);
  }
  void operator()(const node::ReplaceNode& replace) const {
    out.mutable_replace()->set_node(replace.node);
    out.mutable_replace()->set_by(replace.by);
    out.mutable_replace()->set_zone(replace.zone);
  }
  void operator()(const node::Rebalance&) const { out.mutable_rebalance(); }
  void operator()(const node::SetReplicas& set) const {
    out.mutable_replicas()->set_count(set.replicas);
    out.mutable_replicas()->set_accept_fewer_copies(set.accept_fewer_copies);
  }
};

std::optional<CopyClaim> ReadClaim(const pb::CopyClaim& in) {
  const auto source = Uuid::FromBytes(in.source());
  if (!source) return std::nullopt;
  CopyClaim out{.prefix = in.prefix(),
                .source = *source,
                .copier = in.copier(),
                .lapses_in = FromMilliseconds(in.lapses_in_ms())};
  for (const pb::CopyClaim::Upstream& upstream : in.upstream()) {
    const auto cluster = Uuid::FromBytes(upstream.cluster_id());
    if (!cluster) return std::nullopt;
    out.upstream.push_back({.cluster = *cluster, .prefix = upstream.prefix()});
  }
  return out;
}

void WriteClaim(const CopyClaim& in, pb::CopyClaim& out) {
  out.set_prefix(in.prefix);
  out.set_source(in.source.ToBytes());
  out.set_copier(in.copier);
  out.set_lapses_in_ms(ToMilliseconds(in.lapses_in));
  for (const CopyClaim::Upstream& upstream : in.upstream) {
    pb::CopyClaim::Upstream& written = *out.add_upstream();
    written.set_cluster_id(upstream.cluster.ToBytes());
    written.set_prefix(upstream.prefix);
  }
}

struct WriteRequest {
  peer_pb::Forward::Administer& out;

  void operator()(const node::ListJobs& list) const {
    out.mutable_list()->set_job(list.job ? list.job->value : 0);
  }
  void operator()(const node::PlanChange& plan) const {
    std::visit(WriteChange{*out.mutable_plan()}, plan.change);
  }
  void operator()(const node::StartChange& start) const {
    std::visit(WriteChange{*out.mutable_start()}, start.change);
    out.mutable_start()->set_asked_by(start.asked_by);
  }
  void operator()(const node::AbortJob& abort) const {
    out.mutable_abort()->set_job(abort.job.value);
    out.mutable_abort()->set_node(abort.node);
  }
  void operator()(const node::ListGroups& list) const {
    out.mutable_groups();
    if (list.partition) out.mutable_groups()->set_partition(list.partition->value);
  }
  void operator()(const node::VerifyPartition& verify) const {
    out.mutable_verify()->set_partition(verify.partition.value);
    out.mutable_verify()->set_run(verify.run);
  }
  void operator()(const node::SetAccess& set) const {
    out.mutable_access()->set_if_revision(set.if_revision);
    out.mutable_access()->set_policy(set.policy);
  }
  void operator()(const node::SetMaintenance& set) const {
    out.mutable_maintenance()->set_node(set.node);
    out.mutable_maintenance()->set_duration_ms(ToMilliseconds(set.duration));
  }
  void operator()(const node::SetPreference& set) const {
    out.mutable_preference()->set_node(set.preference.node);
    out.mutable_preference()->set_zone(set.preference.zone);
    out.mutable_preference()->set_validate_only(set.validate_only);
  }
  void operator()(const node::SetStandby& set) const {
    StandbyToMessage(set.standby, *out.mutable_standby());
  }
  void operator()(const node::StandbyProgress& progress) const {
    pb::StandbyProgressRequest& written = *out.mutable_standby_progress();
    written.set_prefix(progress.prefix);
    written.set_copy_id(progress.copy_id);
    if (progress.complete_at) written.set_complete_at_ms(*progress.complete_at);
    written.set_sequence(progress.sequence);
    written.set_mid_update(progress.is_mid_update);
    if (progress.pause) written.set_pause_ms(ToMilliseconds(*progress.pause));
  }
  void operator()(const node::ClaimCopy& copy) const {
    WriteClaim(copy.claim, *out.mutable_claim()->mutable_claim());
    out.mutable_claim()->set_release(copy.release);
  }
  void operator()(const node::ListCopyClaims& list) const {
    out.mutable_claims()->set_prefix(list.prefix);
  }
};

Asked NoChange() {
  return UnknownToNode("change", "the request has no change that this node knows");
}

// The wire values equal those of the C++ enum. Returns nullopt for an unknown value.
std::optional<topology::JobKind> ReadKind(pb::JobKind in) {
  if (in < pb::JOB_KIND_JOIN || in > pb::JOB_KIND_REPLICAS) return std::nullopt;
  return static_cast<topology::JobKind>(in);
}
static_assert(static_cast<int>(topology::JobKind::kJoin) == pb::JOB_KIND_JOIN);
static_assert(static_cast<int>(topology::JobKind::kLeave) == pb::JOB_KIND_LEAVE);
static_assert(static_cast<int>(topology::JobKind::kRemove) == pb::JOB_KIND_REMOVE);
static_assert(static_cast<int>(topology::JobKind::kReplace) == pb::JOB_KIND_REPLACE);
static_assert(static_cast<int>(topology::JobKind::kRebalance) == pb::JOB_KIND_REBALANCE);
static_assert(static_cast<int>(topology::JobKind::kReplication) == pb::JOB_KIND_REPLICAS);

std::optional<node::JobStage> ReadStage(pb::JobState in) {
  if (in < pb::JOB_STATE_RUNNING || in > pb::JOB_STATE_ABORTED) return std::nullopt;
  return static_cast<node::JobStage>(in);
}
static_assert(static_cast<int>(node::JobStage::kRunning) == pb::JOB_STATE_RUNNING);
static_assert(static_cast<int>(node::JobStage::kWaiting) == pb::JOB_STATE_WAITING);
static_assert(static_cast<int>(node::JobStage::kAborting) == pb::JOB_STATE_ABORTING);
static_assert(static_cast<int>(node::JobStage::kDone) == pb::JOB_STATE_DONE);
static_assert(static_cast<int>(node::JobStage::kAborted) == pb::JOB_STATE_ABORTED);

std::optional<node::ReplicaRole> ReadRole(pb::Group::Role in) {
  if (in < pb::Group::ROLE_VOTER || in > pb::Group::ROLE_MISSING) return std::nullopt;
  return static_cast<node::ReplicaRole>(in);
}
static_assert(static_cast<int>(node::ReplicaRole::kVoter) == pb::Group::ROLE_VOTER);
static_assert(static_cast<int>(node::ReplicaRole::kLearner) == pb::Group::ROLE_LEARNER);
static_assert(static_cast<int>(node::ReplicaRole::kMissing) == pb::Group::ROLE_MISSING);

std::optional<node::GroupView> ReadGroup(const pb::Group& in) {
  node::GroupView out{.partition = PartitionId{in.partition()},
                      .owner = in.owner(),
                      .bytes = in.bytes(),
                      .keys = in.keys(),
                      .reason = in.reason()};
  for (const pb::Group::Copy& copy : in.copies()) {
    const auto role = ReadRole(copy.role());
    if (!role) return std::nullopt;
    out.copies.push_back({.node = copy.node(),
                          .role = *role,
                          .desired = copy.wished(),
                          .active = copy.active(),
                          .behind = copy.behind()});
  }
  return out;
}

void WriteGroup(const node::GroupView& in, pb::Group& out) {
  out.set_partition(in.partition.value);
  out.set_owner(in.owner);
  out.set_bytes(in.bytes);
  out.set_keys(in.keys);
  out.set_reason(in.reason);
  for (const node::GroupView::Copy& copy : in.copies) {
    pb::Group::Copy& written = *out.add_copies();
    written.set_node(copy.node);
    written.set_role(static_cast<pb::Group::Role>(copy.role));
    written.set_wished(copy.desired);
    written.set_active(copy.active);
    written.set_behind(copy.behind);
  }
}

std::optional<node::JobView> ReadJob(const pb::Job& in) {
  const auto kind = ReadKind(in.kind());
  const auto stage = ReadStage(in.state());
  if (!kind || !stage) return std::nullopt;
  node::JobView out{.id = topology::JobId{in.id()},
                    .kind = *kind,
                    .stage = *stage,
                    .nodes = {in.nodes().begin(), in.nodes().end()},
                    .asked_by = in.asked_by(),
                    .copies = in.copies(),
                    .copies_left = in.copies_left(),
                    .bytes_done = in.bytes_done(),
                    .bytes_left = in.bytes_left(),
                    .bytes_per_second = in.bytes_per_second(),
                    .age = FromMilliseconds(in.age_ms()),
                    .reason = in.reason(),
                    .replicas = in.replicas(),
                    .started_at = in.started_at_ms(),
                    .ended_at = in.ended_at_ms()};
  if (in.has_left_ms()) out.left = FromMilliseconds(in.left_ms());
  return out;
}

void WriteJob(const node::JobView& in, pb::Job& out) {
  out.set_id(in.id.value);
  out.set_kind(static_cast<pb::JobKind>(in.kind));
  out.set_state(static_cast<pb::JobState>(in.stage));
  for (const std::string& node : in.nodes) out.add_nodes(node);
  out.set_asked_by(in.asked_by);
  out.set_copies(in.copies);
  out.set_copies_left(in.copies_left);
  out.set_bytes_done(in.bytes_done);
  out.set_bytes_left(in.bytes_left);
  out.set_bytes_per_second(in.bytes_per_second);
  out.set_replicas(in.replicas);
  out.set_started_at_ms(in.started_at);
  out.set_ended_at_ms(in.ended_at);
  out.set_age_ms(ToMilliseconds(in.age));
  if (in.left) out.set_left_ms(ToMilliseconds(*in.left));
  out.set_reason(in.reason);
}

template <typename Shares, typename Exposures>
PlanView::Side ReadSide(const Shares& shares, uint32_t fullest, const Exposures& exposures,
                        uint32_t replication) {
  PlanView::Side side{.fullest = fullest, .replication = replication};
  for (const auto& share : shares) {
    side.shares.push_back({.node = share.node(),
                           .zone = share.zone(),
                           .replicas = share.replicas(),
                           .owned = share.owned()});
  }
  for (const auto& exposure : exposures) {
    side.failures.push_back({.name = exposure.has_zone() ? exposure.zone() : exposure.node(),
                             .is_zone = exposure.has_zone(),
                             .lost = exposure.lost(),
                             .stopped = exposure.stopped()});
  }
  return side;
}

template <typename Shares, typename Exposures>
void WriteSide(const PlanView::Side& side, Shares& shares, Exposures& exposures) {
  for (const PlanView::Share& share : side.shares) {
    auto& out = *shares.Add();
    out.set_node(share.node);
    out.set_zone(share.zone);
    out.set_replicas(share.replicas);
    out.set_owned(share.owned);
  }
  for (const PlanView::Failure& failure : side.failures) {
    auto& out = *exposures.Add();
    failure.is_zone ? out.set_zone(failure.name) : out.set_node(failure.name);
    out.set_lost(failure.lost);
    out.set_stopped(failure.stopped);
  }
}

}  // namespace

Asked PlanFromProto(pb::ChangeRequest& in) {
  auto change = ReadChange(in);
  if (!change) return NoChange();
  return node::Administer{.request = node::PlanChange{*std::move(change)}};
}

Asked StartFromProto(pb::ChangeRequest& in) {
  auto change = ReadChange(in);
  if (!change) return NoChange();
  return node::Administer{.request = node::StartChange{*std::move(change), in.asked_by()}};
}

Asked FromProto(pb::AbortJobRequest& in) {
  return node::Administer{node::AbortJob{.job = topology::JobId{in.job()}, .node = in.node()}};
}

Asked FromProto(pb::ListJobsRequest& in) {
  if (in.job() == 0) return node::Administer{node::ListJobs{}};
  return node::Administer{node::ListJobs{.job = topology::JobId{in.job()}}};
}

Asked FromProto(pb::ListGroupsRequest& in) {
  if (!in.has_partition()) return node::Administer{node::ListGroups{}};
  return node::Administer{node::ListGroups{.partition = PartitionId{in.partition()}}};
}

Asked FromProto(pb::ClaimCopyRequest& in) {
  auto claim = ReadClaim(in.claim());
  if (claim) return node::Administer{node::ClaimCopy{*std::move(claim), in.release()}};
  return BadRequest("claim", "the claim needs a source, and each id of a cluster has 16 bytes");
}

Asked FromProto(pb::ListCopyClaimsRequest& in) {
  return node::Administer{.request = node::ListCopyClaims{in.prefix()}};
}

Asked FromProto(pb::SetStandbyRequest& in) {
  return node::Administer{.request = node::SetStandby{StandbyFromMessage(in)}};
}

Asked FromProto(pb::StandbyProgressRequest& in) {
  node::StandbyProgress progress{.prefix = in.prefix(),
                                 .copy_id = in.copy_id(),
                                 .sequence = in.sequence(),
                                 .is_mid_update = in.mid_update()};
  if (in.has_complete_at_ms()) progress.complete_at = in.complete_at_ms();
  if (in.has_pause_ms()) progress.pause = FromMilliseconds(in.pause_ms());
  return node::Administer{std::move(progress)};
}

Asked FromProto(pb::SetMaintenanceRequest& in) {
  return node::Administer{node::SetMaintenance{in.node(), FromMilliseconds(in.duration_ms())}};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): all overloads have this signature.
void ToProto(node::Answer /*answer*/, pb::SetMaintenanceResponse& /*out*/) {}

Asked FromProto(pb::SetPreferenceRequest& in) {
  return node::Administer{node::SetPreference{{in.node(), in.zone()}, in.validate_only()}};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): all overloads have this signature.
void ToProto(node::Answer /*answer*/, pb::SetPreferenceResponse& /*out*/) {}

// NOLINTNEXTLINE(performance-unnecessary-value-param): all overloads have this signature.
void ToProto(node::Answer /*answer*/, pb::ClaimCopyResponse& /*out*/) {}

void ToProto(node::Answer answer, pb::SetStandbyResponse& out) {
  out.set_revision(static_cast<uint32_t>(std::get<node::Written>(answer.result).version));
}

void ToProto(node::Answer answer, pb::StandbyProgressResponse& out) {
  if (const auto* state = std::get_if<StandbyState>(&answer.result)) return WriteAdmin(*state, out);
  out.set_complete_at_ms(std::get<node::Written>(answer.result).version);
}

void ToProto(node::Answer answer, pb::ListCopyClaimsResponse& out) {
  WriteAdmin(std::get<node::CopyClaims>(answer.result), out);
}

void ToProto(node::Answer answer, pb::ListGroupsResponse& out) {
  WriteAdmin(std::get<node::Groups>(answer.result), out);
}

void ToProto(node::Answer answer, pb::PlanResponse& out) {
  WriteAdmin(std::get<PlanView>(answer.result), out);
}

void ToProto(node::Answer answer, pb::JobResponse& out) {
  const auto& jobs = std::get<node::Jobs>(answer.result).jobs;
  KVD_CHECK_OP(==, jobs.size(), size_t{1});
  WriteJob(jobs.front(), *out.mutable_job());
}

void ToProto(node::Answer answer, pb::ListJobsResponse& out) {
  WriteAdmin(std::get<node::Jobs>(answer.result), out);
}

Asked ReadAdmin(peer_pb::Forward::Administer& in) {
  using Case = peer_pb::Forward::Administer;
  switch (in.request_case()) {
    case Case::kPlan:
      return PlanFromProto(*in.mutable_plan());
    case Case::kStart:
      return StartFromProto(*in.mutable_start());
    case Case::kAbort:
      return FromProto(*in.mutable_abort());
    case Case::kList:
      return FromProto(*in.mutable_list());
    case Case::kGroups:
      return FromProto(*in.mutable_groups());
    case Case::kVerify:
      return FromProto(*in.mutable_verify());
    case Case::kPreference:
      return FromProto(*in.mutable_preference());
    case Case::kMaintenance:
      return FromProto(*in.mutable_maintenance());
    case Case::kStandby:
      return FromProto(*in.mutable_standby());
    case Case::kStandbyProgress:
      return FromProto(*in.mutable_standby_progress());
    case Case::kClaim:
      return FromProto(*in.mutable_claim());
    case Case::kClaims:
      return FromProto(*in.mutable_claims());
    case Case::kAccess:
      return node::Administer{node::SetAccess{in.access().if_revision(), in.access().policy()}};
    case Case::REQUEST_NOT_SET:
      break;
  }
  return NoChange();
}

void WriteAdmin(const node::Administer& in, peer_pb::Forward::Administer& out) {
  std::visit(WriteRequest{out}, in.request);
}

PlanView ReadAdmin(const pb::PlanResponse& in) {
  PlanView out{.copies = in.copies(),
               .minimum_copies = in.minimum_copies(),
               .bytes = in.bytes(),
               .time = FromMilliseconds(in.time_ms()),
               .before = ReadSide(in.before(), in.fullest_before(), in.exposures_before(),
                                  in.replication_before()),
               .after = ReadSide(in.after(), in.fullest_after(), in.exposures_after(),
                                 in.replication_after())};
  for (const auto& transfer : in.transfers()) {
    out.transfers.push_back({.from = transfer.from(),
                             .to = transfer.to(),
                             .copies = transfer.copies(),
                             .bytes = transfer.bytes()});
  }
  return out;
}

void WriteAdmin(const PlanView& in, pb::PlanResponse& out) {
  for (const PlanView::Transfer& transfer : in.transfers) {
    auto& written = *out.add_transfers();
    written.set_from(transfer.from);
    written.set_to(transfer.to);
    written.set_copies(transfer.copies);
    written.set_bytes(transfer.bytes);
  }
  out.set_copies(in.copies);
  out.set_minimum_copies(in.minimum_copies);
  out.set_bytes(in.bytes);
  out.set_time_ms(ToMilliseconds(in.time));
  out.set_fullest_before(in.before.fullest);
  out.set_fullest_after(in.after.fullest);
  out.set_replication_before(in.before.replication);
  out.set_replication_after(in.after.replication);
  WriteSide(in.before, *out.mutable_before(), *out.mutable_exposures_before());
  WriteSide(in.after, *out.mutable_after(), *out.mutable_exposures_after());
}

std::optional<node::Jobs> ReadAdmin(const pb::ListJobsResponse& in) {
  node::Jobs out;
  for (const pb::Job& job : in.jobs()) {
    auto read = ReadJob(job);
    if (!read) return std::nullopt;
    out.jobs.push_back(*std::move(read));
  }
  return out;
}

void WriteAdmin(const node::Jobs& in, pb::ListJobsResponse& out) {
  for (const node::JobView& job : in.jobs) WriteJob(job, *out.add_jobs());
}

std::optional<node::Groups> ReadAdmin(const pb::ListGroupsResponse& in) {
  node::Groups out;
  for (const pb::Group& group : in.groups()) {
    auto read = ReadGroup(group);
    if (!read) return std::nullopt;
    out.groups.push_back(*std::move(read));
  }
  return out;
}

void WriteAdmin(const node::Groups& in, pb::ListGroupsResponse& out) {
  for (const node::GroupView& group : in.groups) WriteGroup(group, *out.add_groups());
}

std::optional<node::CopyClaims> ReadAdmin(const pb::ListCopyClaimsResponse& in) {
  node::CopyClaims out;
  for (const pb::CopyClaim& claim : in.claims()) {
    auto read = ReadClaim(claim);
    if (!read) return std::nullopt;
    out.claims.push_back(*std::move(read));
  }
  return out;
}

void WriteAdmin(const node::CopyClaims& in, pb::ListCopyClaimsResponse& out) {
  for (const CopyClaim& claim : in.claims) WriteClaim(claim, *out.add_claims());
}

StandbyState ReadAdmin(const pb::StandbyProgressResponse& in) {
  return {.complete_at = in.complete_at_ms(),
          .sequence = in.sequence(),
          .is_mid_update = in.mid_update(),
          .is_paused = in.paused()};
}

void WriteAdmin(const StandbyState& in, pb::StandbyProgressResponse& out) {
  out.set_complete_at_ms(in.complete_at);
  out.set_sequence(in.sequence);
  out.set_mid_update(in.is_mid_update);
  out.set_paused(in.is_paused);
}

}  // namespace kvd::rpc
