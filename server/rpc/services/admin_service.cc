#include "server/rpc/services/admin_service.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "common/refusal.h"
#include "server/node/cluster/access_fence.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/services/activity_call.h"
#include "server/rpc/services/operation_call.h"
#include "server/rpc/transport/unary_call.h"
#include "server/security/identity.h"

namespace kvd::rpc {
namespace {

using LogLevelCall = PlainCall<pb::Admin, pb::SetLogLevelRequest, pb::SetLogLevelResponse>;
using RestoreCall = PlainCall<pb::Admin, pb::AnnounceRestoreRequest, pb::AnnounceRestoreResponse>;
using AccessCall = PlainCall<pb::Admin, pb::GetAccessRequest, pb::GetAccessResponse>;

// The wire value is the C++ value plus one. Returns nullopt for an unknown level.
std::optional<LogLevel> LevelOf(pb::LogLevel in) {
  if (in < pb::LOG_LEVEL_TRACE || in > pb::LOG_LEVEL_ERROR) return std::nullopt;
  return static_cast<LogLevel>(in - pb::LOG_LEVEL_TRACE);
}

pb::LogLevel LevelToProto(LogLevel level) {
  return static_cast<pb::LogLevel>(static_cast<int>(level) + pb::LOG_LEVEL_TRACE);
}
static_assert(static_cast<int>(LogLevel::kError) + pb::LOG_LEVEL_TRACE == pb::LOG_LEVEL_ERROR);

std::optional<Refusal> WhyNonsense(const pb::SetLogLevelRequest& request, const std::string& node) {
  constexpr size_t kLongestAsker = 128;
  if (request.node() != node) {
    return Refusal{.reason = Reason::kWrongNode,
                   .message = fmt::format("this is {}, not {}", node, request.node()),
                   .metadata = {{"expected", request.node()}, {"actual", node}}};
  }
  if (!LevelOf(request.level())) {
    return UnknownToNode("level", "the request has no log level that this node knows");
  }
  if (request.asked_by().size() > kLongestAsker) {
    return BadRequest("asked_by", "asked_by is longer than 128 bytes");
  }
  return std::nullopt;
}

// Concerns the called node rather than the cluster.
void SetLogLevel(LogLevelCall& call, ClientPort& port, const AdminService::Tuning& tuning) {
  const Caller caller = port.CallerOf(call.context());
  if (const auto refusal =
          port.gateway.Admit(caller, {"set the log level", security::kNeedsAdmin})) {
    return call.Finish(ToGrpc(*refusal));
  }
  if (const auto refusal = WhyNonsense(call.request(), tuning.node)) {
    port.gateway.metrics().CountRefused(node::Kind::kAdmin, refusal->reason);
    return call.Finish(ToGrpc(*refusal));
  }
  const LogLevel level = *LevelOf(call.request().level());
  const std::string asked_by = caller ? security::Describe(*caller) : call.request().asked_by();
  call.response().set_before(LevelToProto(tuning.set_log_level(level, asked_by)));
  const std::string action = fmt::format("log-level {}", config::NameOf(config::kLogLevels, level));
  port.gateway.audit().Write(gateway::AuditLine(OriginOf(caller, call.context().peer()), action),
                             "OK");
  call.Finish(grpc::Status::OK);
}

// Only writes an audit line. Without a backup it is of a deletion.
void AnnounceRestore(RestoreCall& call, ClientPort& port) {
  constexpr size_t kLoggedBytes = 256;
  const Caller caller = port.CallerOf(call.context());
  const std::string& prefix = call.request().prefix();
  const std::string& backup = call.request().backup();
  const security::AccessRequest wanted{
      .what = backup.empty() ? "delete" : "restore", .needs = security::kNeedsWrite, .key = prefix};
  const auto refusal = port.gateway.Admit(caller, wanted);
  const char* restore = call.request().deletes() ? "restore --exact" : "restore --overwrite";
  LogLine line = gateway::AuditLine(OriginOf(caller, call.context().peer()),
                                    backup.empty() ? "del --prefix" : restore);
  if (!backup.empty()) line.fields.emplace_back("backup", backup.substr(0, kLoggedBytes));
  if (!prefix.empty()) {
    line.fields.push_back(LogField::StoredKey("prefix", prefix.substr(0, kLoggedBytes)));
  }
  port.gateway.audit().WriteSparingly(std::move(line),
                                      refusal ? ReasonName(refusal->reason) : "OK");
  call.Finish(refusal ? ToGrpc(*refusal) : grpc::Status::OK);
}

// Shows what the called node enforces.
void GetAccess(AccessCall& call, ClientPort& port, const std::string& node) {
  const Caller caller = port.CallerOf(call.context());
  if (!caller) return call.Finish(ToGrpc(node::AccessNeedsMutualTls()));
  auto denial = port.gateway.Admit(caller, {"manage access", security::kNeedsAdmin});
  const auto rules = port.gateway.rules();
  if (denial) {
    // A backup has to record that its keys were protected, and no revision tells of these rules.
    if (denial->reason == Reason::kPermissionDenied && !rules->file().auth.rules.empty()) {
      denial->metadata.emplace("file_has_rules", "true");
    }
    return call.Finish(ToGrpc(*denial));
  }
  if (const auto refusal = rules->WhyUnknown()) return call.Finish(ToGrpc(*refusal));
  ToProto(*rules, call.response());
  call.response().set_node(node);
  call.Finish(grpc::Status::OK);
}

}  // namespace

void AdminService::Start() {
  ServeOperation<pb::ChangeRequest, pb::PlanResponse>(service_, "PlanChange", port_,
                                                      &PlanFromProto);
  ServeOperation<pb::ChangeRequest, pb::JobResponse>(service_, "StartChange", port_,
                                                     &StartFromProto);
  ServeOperation<pb::AbortJobRequest, pb::JobResponse>(service_, "AbortJob", port_);
  ServeOperation<pb::ListJobsRequest, pb::ListJobsResponse>(service_, "ListJobs", port_);
  ServeOperation<pb::ListGroupsRequest, pb::ListGroupsResponse>(service_, "ListGroups", port_);
  ServeOperation<pb::ClaimCopyRequest, pb::ClaimCopyResponse>(service_, "ClaimCopy", port_);
  ServeOperation<pb::ListCopyClaimsRequest, pb::ListCopyClaimsResponse>(service_, "ListCopyClaims",
                                                                        port_);
  ServeOperation<pb::SetStandbyRequest, pb::SetStandbyResponse>(service_, "SetStandby", port_);
  ServeOperation<pb::StandbyProgressRequest, pb::StandbyProgressResponse>(service_,
                                                                          "StandbyProgress", port_);
  ServeOperation<pb::SetAccessRequest, pb::SetAccessResponse>(service_, "SetAccess", port_);
  ServeOperation<pb::SetMaintenanceRequest, pb::SetMaintenanceResponse>(service_, "SetMaintenance",
                                                                        port_);
  ServeOperation<pb::SetPreferenceRequest, pb::SetPreferenceResponse>(service_, "SetPreference",
                                                                      port_);
  ServeOperation<pb::VerifyPartitionRequest, pb::VerifyPartitionResponse>(service_,
                                                                          "VerifyPartition", port_);
  LogLevelCall::Serve({service_, "SetLogLevel", port_.loop},
                      [this](LogLevelCall& call) { SetLogLevel(call, port_, tuning_); });
  RestoreCall::Serve({service_, "AnnounceRestore", port_.loop},
                     [this](RestoreCall& call) { AnnounceRestore(call, port_); });
  ActivityCall::Serve({service_, "GetActivity", port_.loop},
                      [this](ActivityCall& call) { GetActivity(call, port_, tuning_); });
  AccessCall::Serve({service_, "GetAccess", port_.loop},
                    [this](AccessCall& call) { GetAccess(call, port_, tuning_.node); });
}

}  // namespace kvd::rpc
