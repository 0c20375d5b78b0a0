#include "client/admin.h"

#include <fmt/format.h>

#include <utility>

#include "client/codec/from_proto.h"
#include "client/codec/own_errors.h"
#include "client/core/core.h"
#include "common/bytes.h"
#include "common/standby_message.h"
#include "config/access_message.h"
#include "config/units.h"

namespace kvd::client {
namespace {

constexpr size_t kMaxAskedByBytes = 128;

struct SetChange {
  v1::ChangeRequest& request;

  void operator()(const Join& join) const {
    request.mutable_join()->set_node(join.node);
    request.mutable_join()->set_zone(join.zone);
  }
  void operator()(const Leave& leave) const {
    request.mutable_leave()->set_node(leave.node);
    request.mutable_leave()->set_accept_fewer_copies(leave.accept_fewer_copies);
  }
  void operator()(const Remove& remove) const {
    request.mutable_remove()->set_node(remove.node);
    request.mutable_remove()->set_accept_fewer_copies(remove.accept_fewer_copies);
  }
  void operator()(const Replace& replace) const {
    request.mutable_replace()->set_node(replace.node);
    request.mutable_replace()->set_by(replace.by);
    request.mutable_replace()->set_zone(replace.zone);
  }
  void operator()(const Rebalance& /*rebalance*/) const { request.mutable_rebalance(); }
};

// Rejects a node name that is empty or is not UTF-8, which protobuf requires of strings.
std::optional<Error> BadNode(const std::string& node) {
  if (!node.empty() && IsUtf8(node)) return std::nullopt;
  return BadRequest(fmt::format("{} is not the name of a node", config::InQuotes(node)));
}

std::optional<Error> BadAsker(const std::string& asked_by) {
  if (asked_by.size() <= kMaxAskedByBytes && IsUtf8(asked_by)) return std::nullopt;
  return BadRequest(fmt::format("who asks is named by at most {} bytes of UTF-8, not by {}",
                                kMaxAskedByBytes, config::InQuotes(asked_by)));
}

Result<v1::ChangeRequest> ToProto(const Change& change, const std::string& asked_by) {
  for (const std::string& node : NodesOf(change)) {
    if (auto bad = BadNode(node)) return *std::move(bad);
  }
  if (auto bad = BadAsker(asked_by)) return *std::move(bad);
  v1::ChangeRequest request;
  std::visit(SetChange{request}, change);
  request.set_asked_by(asked_by);
  return request;
}

v1::ChangeRequest ReplicasRequest(const SetReplicas& change, const std::string& asked_by) {
  v1::ChangeRequest request;
  request.mutable_replicas()->set_count(change.replicas);
  request.mutable_replicas()->set_accept_fewer_copies(change.accept_fewer_copies);
  request.set_asked_by(asked_by);
  return request;
}

std::optional<Error> BadJob(uint64_t job) {
  if (job != 0) return std::nullopt;
  return BadRequest("0 is no job; jobs are numbered from 1");
}

Result<Plan> ChangePlanOf(const Result<Reply<v1::PlanResponse>>& reply) {
  if (!reply.ok()) return reply.error();
  auto plan = FromProto(reply->response);
  if (!plan) return Nonsense("a plan", reply->answered.endpoint);
  return *std::move(plan);
}

Result<Job> JobOf(const Result<Reply<v1::JobResponse>>& reply) {
  if (!reply.ok()) return reply.error();
  auto job = FromProto(reply->response);
  if (!job) return Nonsense("a job", reply->answered.endpoint);
  return *std::move(job);
}

Result<Job> Abort(Core& core, const v1::AbortJobRequest& request, const CallOptions& options) {
  return JobOf(core.Call(&v1::Admin::Stub::AbortJob, request,
                         {.persistent = true, .timeout = options.timeout}));
}

Result<std::monostate> SendPreference(Core& core, const OwnerPreference& preference,
                                      bool validate_only, CallOptions options) {
  if (!IsUtf8(preference.node) || !IsUtf8(preference.zone)) {
    return BadRequest(config::InQuotes(preference.node + preference.zone) +
                      " is not the name of a node or a zone");
  }
  v1::SetPreferenceRequest request;
  request.set_node(preference.node);
  request.set_zone(preference.zone);
  request.set_validate_only(validate_only);
  const auto reply = core.Call(&v1::Admin::Stub::SetPreference, request,
                               {.persistent = true, .timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  return std::monostate();
}

Result<std::monostate> SendCopyClaim(Core& core, const CopyClaim& claim, bool release,
                                     const ClaimOptions& options) {
  v1::ClaimCopyRequest request;
  request.set_release(release);
  v1::CopyClaim& out = *request.mutable_claim();
  out.set_prefix(claim.prefix);
  out.set_source(claim.source.ToBytes());
  out.set_copier(claim.copier);
  for (const CopyClaim::Upstream& upstream : claim.upstream) {
    v1::CopyClaim::Upstream& written = *out.add_upstream();
    written.set_cluster_id(upstream.cluster.ToBytes());
    written.set_prefix(upstream.prefix);
  }
  const auto reply =
      core.Call(&v1::Admin::Stub::ClaimCopy, request,
                {.persistent = true, .timeout = options.timeout, .stop = options.stop});
  if (!reply.ok()) return reply.error();
  return std::monostate();
}

Activity::Rates ActivityRatesOf(const v1::GetActivityResponse::Rates& rates) {
  return {rates.reads(), rates.writes(), rates.bytes(), rates.refused()};
}

Activity::ExpiringCertificates ExpiringCertificatesOf(
    const v1::GetActivityResponse::ExpiringCertificates& in) {
  const auto convert = [](const auto& certificates) {
    std::vector<Activity::Certificate> out;
    out.reserve(static_cast<size_t>(certificates.size()));
    for (const v1::GetActivityResponse::Certificate& each : certificates) {
      const std::chrono::seconds since_1970(each.expires_unix_seconds());
      out.push_back({each.name(), std::chrono::sys_seconds(since_1970)});
    }
    return out;
  };
  return {convert(in.nodes()), convert(in.authorities()), convert(in.clients())};
}

Activity::Row ActivityRowOf(const v1::GetActivityResponse::Row& row) {
  return {row.name(), ActivityRatesOf(row.rates()), row.source(), row.source_accesses()};
}

Result<StandbyState> CallStandbyProgress(Core& core, const Standby& standby,
                                         v1::StandbyProgressRequest request,
                                         const ClaimOptions& options) {
  request.set_prefix(standby.prefix);
  request.set_copy_id(standby.copy_id);
  const auto reply =
      core.Call(&v1::Admin::Stub::StandbyProgress, request,
                {.persistent = true, .timeout = options.timeout, .stop = options.stop});
  if (!reply.ok()) return reply.error();
  return StandbyState{.complete_at = reply->response.complete_at_ms(),
                      .sequence = reply->response.sequence(),
                      .is_mid_update = reply->response.mid_update(),
                      .is_paused = reply->response.paused()};
}

}  // namespace

Admin::Admin(const Client& client) : core_(client.core_) {}

Result<Admin> Admin::Open(const Options& options) {
  const auto client = Client::Open(options);
  if (!client.ok()) return client.error();
  return Admin(*client);
}

Result<Plan> Admin::PlanChange(const Change& change, CallOptions options) const {
  const auto request = ToProto(change, /*asked_by=*/"");
  if (!request.ok()) return request.error();
  return ChangePlanOf(core_->Call(&v1::Admin::Stub::PlanChange, *request,
                                  {.persistent = true, .timeout = options.timeout}));
}

Result<Job> Admin::StartChange(const Change& change, const ChangeOptions& options) const {
  const auto request = ToProto(change, options.asked_by);
  if (!request.ok()) return request.error();
  return JobOf(core_->Call(&v1::Admin::Stub::StartChange, *request,
                           {.persistent = true, .timeout = options.timeout}));
}

Result<Plan> Admin::PlanReplicas(const SetReplicas& change, CallOptions options) const {
  return ChangePlanOf(core_->Call(&v1::Admin::Stub::PlanChange,
                                  ReplicasRequest(change, /*asked_by=*/""),
                                  {.persistent = true, .timeout = options.timeout}));
}

Result<Job> Admin::StartReplicas(const SetReplicas& change, const ChangeOptions& options) const {
  if (auto bad = BadAsker(options.asked_by)) return *std::move(bad);
  return JobOf(core_->Call(&v1::Admin::Stub::StartChange, ReplicasRequest(change, options.asked_by),
                           {.persistent = true, .timeout = options.timeout}));
}

Result<Job> Admin::AbortJob(uint64_t job, CallOptions options) const {
  if (auto bad = BadJob(job)) return *std::move(bad);
  v1::AbortJobRequest request;
  request.set_job(job);
  return Abort(*core_, request, options);
}

Result<Job> Admin::Withdraw(const std::string& node, CallOptions options) const {
  if (auto bad = BadNode(node)) return *std::move(bad);
  v1::AbortJobRequest request;
  request.set_node(node);
  return Abort(*core_, request, options);
}

Result<std::vector<Job>> Admin::ListJobs(std::optional<uint64_t> job, CallOptions options) const {
  if (job) {
    if (auto bad = BadJob(*job)) return *std::move(bad);
  }
  v1::ListJobsRequest request;
  request.set_job(job.value_or(0));
  const auto reply = core_->Call(&v1::Admin::Stub::ListJobs, request,
                                 {.persistent = true, .timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  auto jobs = FromProto(reply->response);
  const bool fits = jobs && (!job || (jobs->size() == 1 && jobs->front().id == *job));
  if (!fits) return Nonsense("a list of jobs", reply->answered.endpoint);
  return *std::move(jobs);
}

Result<std::vector<Group>> Admin::ListGroups(std::optional<PartitionId> partition,
                                             CallOptions options) const {
  v1::ListGroupsRequest request;
  if (partition) request.set_partition(partition->value);
  const auto reply = core_->Call(&v1::Admin::Stub::ListGroups, request,
                                 {.persistent = true, .timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  auto groups = FromProto(reply->response);
  const bool fits = !partition || (groups.size() == 1 && groups.front().partition == *partition);
  if (!fits) return Nonsense("a list of groups", reply->answered.endpoint);
  return groups;
}

Result<LogLevel> Admin::SetLogLevel(const std::string& node, LogLevel level,
                                    const ChangeOptions& options) const {
  if (auto bad = BadNode(node)) return *std::move(bad);
  if (auto bad = BadAsker(options.asked_by)) return *std::move(bad);
  v1::SetLogLevelRequest request;
  request.set_node(node);
  request.set_level(static_cast<v1::LogLevel>(static_cast<int>(level) + v1::LOG_LEVEL_TRACE));
  request.set_asked_by(options.asked_by);
  const auto reply = core_->Call(&v1::Admin::Stub::SetLogLevel, request,
                                 {.persistent = true, .timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  const auto before = reply->response.before();
  if (before < v1::LOG_LEVEL_TRACE || before > v1::LOG_LEVEL_ERROR) {
    return Nonsense("a log level", reply->answered.endpoint);
  }
  return static_cast<LogLevel>(before - v1::LOG_LEVEL_TRACE);
}

Result<std::monostate> Admin::AnnounceRestore(const RestoreNotice& notice,
                                              CallOptions options) const {
  if (!IsUtf8(notice.backup)) return BadRequest("the name of the backup is not UTF-8");
  v1::AnnounceRestoreRequest request;
  request.set_backup(notice.backup);
  request.set_prefix(notice.prefix);
  request.set_deletes(notice.deletes);
  const auto reply =
      core_->Call(&v1::Admin::Stub::AnnounceRestore, request, {.timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  return std::monostate();
}

Result<Activity> Admin::GetActivity(CallOptions options) const {
  const auto reply = core_->Call(&v1::Admin::Stub::GetActivity, {}, {.timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  const v1::GetActivityResponse& in = reply->response;
  Activity activity{.node = in.node(),
                    .total = ActivityRatesOf(in.total()),
                    .hidden_accesses = in.hidden_accesses()};
  const auto& cache = in.cache();
  activity.cache = {cache.size_bytes(), cache.for_filters_bytes(), cache.for_reads_bytes()};
  if (in.has_expiring_certificates()) {
    activity.expiring = ExpiringCertificatesOf(in.expiring_certificates());
  }
  for (const auto& row : in.keys()) activity.keys.push_back(ActivityRowOf(row));
  for (const auto& row : in.clients()) activity.clients.push_back(ActivityRowOf(row));
  return activity;
}

Result<std::monostate> Admin::ClaimCopy(const CopyClaim& claim, const ClaimOptions& options) const {
  return SendCopyClaim(*core_, claim, /*release=*/false, options);
}

Result<std::monostate> Admin::ReleaseCopy(const CopyClaim& claim,
                                          const ClaimOptions& options) const {
  return SendCopyClaim(*core_, claim, /*release=*/true, options);
}

Result<std::vector<CopyClaim>> Admin::ListCopyClaims(const std::string& prefix,
                                                     const ClaimOptions& options) const {
  v1::ListCopyClaimsRequest request;
  request.set_prefix(prefix);
  const auto reply =
      core_->Call(&v1::Admin::Stub::ListCopyClaims, request,
                  {.persistent = true, .timeout = options.timeout, .stop = options.stop});
  if (!reply.ok()) return reply.error();
  auto claims = FromProto(reply->response);
  if (!claims) return Nonsense("a list of claims", reply->answered.endpoint);
  return *std::move(claims);
}

Result<uint32_t> Admin::SetStandby(const Standby& standby, const ClaimOptions& options) const {
  v1::SetStandbyRequest request;
  StandbyToMessage(standby, request);
  const auto reply =
      core_->Call(&v1::Admin::Stub::SetStandby, request,
                  {.persistent = true, .timeout = options.timeout, .stop = options.stop});
  if (!reply.ok()) return reply.error();
  return reply->response.revision();
}

Result<UnixMillis> Admin::StandbyProgress(const Standby& standby, std::optional<UnixMillis> report,
                                          const ClaimOptions& options) const {
  const auto state = report ? ReportStandbyState(standby, {.complete_at = *report}, options)
                            : GetStandbyState(standby, options);
  if (!state.ok()) return state.error();
  return state->complete_at;
}

Result<StandbyState> Admin::GetStandbyState(const Standby& standby,
                                            const ClaimOptions& options) const {
  return CallStandbyProgress(*core_, standby, {}, options);
}

Result<StandbyState> Admin::ReportStandbyState(const Standby& standby, const StandbyState& report,
                                               const ClaimOptions& options) const {
  v1::StandbyProgressRequest request;
  request.set_complete_at_ms(report.complete_at);
  request.set_sequence(report.sequence);
  request.set_mid_update(report.is_mid_update);
  return CallStandbyProgress(*core_, standby, std::move(request), options);
}

Result<StandbyState> Admin::PauseStandbyCopy(const Standby& standby, Duration duration,
                                             const ClaimOptions& options) const {
  v1::StandbyProgressRequest request;
  request.set_pause_ms(static_cast<uint64_t>(Milliseconds(duration)));
  return CallStandbyProgress(*core_, standby, std::move(request), options);
}

Result<Verification> Admin::VerifyPartition(PartitionId partition, uint64_t run,
                                            CallOptions options) const {
  v1::VerifyPartitionRequest request;
  request.set_partition(partition.value);
  request.set_run(run);
  const auto reply = core_->Call(&v1::Admin::Stub::VerifyPartition, request,
                                 {.persistent = true, .timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  auto verification = FromProto(reply->response);
  if (!verification) return Nonsense("a list of replicas", reply->answered.endpoint);
  return *std::move(verification);
}

Result<NodeAccess> Admin::GetAccess(CallOptions options) const {
  const auto reply = core_->Call(&v1::Admin::Stub::GetAccess, {},
                                 {.persistent = true, .timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  const v1::GetAccessResponse& in = reply->response;
  auto policy = config::PolicyFromMessage(in.policy());
  if (!policy) return Nonsense("an access policy", reply->answered.endpoint);
  return NodeAccess{.revision = in.revision(),
                    .policy = *std::move(policy),
                    .node = in.node(),
                    .uri_prefix = in.uri_prefix(),
                    .revoked_by_file = {in.revoked_by_file().begin(), in.revoked_by_file().end()},
                    .emergency_admin = in.emergency_admin(),
                    .file_has_access = in.file_has_access()};
}

Result<uint32_t> Admin::SetAccess(const config::AccessPolicy& policy, uint32_t if_revision,
                                  CallOptions options) const {
  v1::SetAccessRequest request;
  request.set_if_revision(if_revision);
  config::PolicyToMessage(policy, *request.mutable_policy());
  const auto reply = core_->Call(&v1::Admin::Stub::SetAccess, request,
                                 {.persistent = true, .timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  return reply->response.revision();
}

Result<std::monostate> Admin::SetMaintenance(const std::string& node, Duration duration,
                                             CallOptions options) const {
  if (auto bad = BadNode(node)) return *std::move(bad);
  if (duration < Duration::zero()) return BadRequest("the duration of maintenance is negative");
  v1::SetMaintenanceRequest request;
  request.set_node(node);
  request.set_duration_ms(
      static_cast<uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(duration).count()));
  const auto reply = core_->Call(&v1::Admin::Stub::SetMaintenance, request,
                                 {.persistent = true, .timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  return std::monostate();
}

Result<std::monostate> Admin::SetPreference(const OwnerPreference& preference,
                                            CallOptions options) const {
  return SendPreference(*core_, preference, /*validate_only=*/false, options);
}

Result<std::monostate> Admin::ValidatePreference(const OwnerPreference& preference,
                                                 CallOptions options) const {
  return SendPreference(*core_, preference, /*validate_only=*/true, options);
}

}  // namespace kvd::client
