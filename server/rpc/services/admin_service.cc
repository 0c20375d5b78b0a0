#include "server/rpc/services/admin_service.h"

#include <fmt/format.h>

#include <array>
#include <optional>
#include <string>
#include <utility>

#include "server/node/cluster/access_fence.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/services/activity_call.h"
#include "server/rpc/services/operation_call.h"
#include "server/rpc/transport/unary_call.h"
#include "server/security/identity.h"

namespace kvd::rpc {
namespace {

template <typename Request, typename Response>
using AdminCall = OperationCall<pb::Admin, Request, Response>;

// The wire value is the C++ value plus one. Returns nullopt for an unknown level.
std::optional<LogLevel> LevelOf(pb::LogLevel in) {
  if (in < pb::LOG_LEVEL_TRACE || in > pb::LOG_LEVEL_ERROR) return std::nullopt;
  return static_cast<LogLevel>(in - pb::LOG_LEVEL_TRACE);
}

pb::LogLevel LevelToProto(LogLevel level) {
  return static_cast<pb::LogLevel>(static_cast<int>(level) + pb::LOG_LEVEL_TRACE);
}
static_assert(static_cast<int>(LogLevel::kError) + pb::LOG_LEVEL_TRACE == pb::LOG_LEVEL_ERROR);

// Handles SetLogLevel, which concerns the called node rather than the cluster.
class LogLevelCall final
    : public UnaryCall<pb::Admin, pb::SetLogLevelRequest, pb::SetLogLevelResponse> {
 public:
  static void New(const Method& method, ClientPort& port, const AdminService::Tuning& tuning) {
    (new LogLevelCall(method, port, tuning))->Announce();
  }

 private:
  LogLevelCall(const Method& method, ClientPort& port, const AdminService::Tuning& tuning)
      : UnaryCall(method), port_(port), tuning_(tuning) {}

  void AnnounceNext() override { New(method(), port_, tuning_); }

  void Handle() override {
    const Caller caller = port_.CallerOf(context());
    constexpr std::array kAdmin = {config::Permission::kAdmin};
    if (const auto refusal = port_.gateway.Admit(caller, {"set the log level", kAdmin})) {
      return Finish(ToGrpc(*refusal));
    }
    if (const auto refusal = WhyNonsense()) {
      port_.gateway.metrics().CountRefused(node::Kind::kAdmin, refusal->reason);
      return Finish(ToGrpc(*refusal));
    }
    const LogLevel level = *LevelOf(request().level());
    const std::string asked_by = caller ? security::Describe(*caller) : request().asked_by();
    response().set_before(LevelToProto(tuning_.set_log_level(level, asked_by)));
    const std::string action =
        fmt::format("log-level {}", config::NameOf(config::kLogLevels, level));
    port_.gateway.audit().Write(gateway::AuditLine(OriginOf(caller, context().peer()), action),
                                "OK");
    Finish(grpc::Status::OK);
  }

  [[nodiscard]] std::optional<Refusal> WhyNonsense() {
    constexpr size_t kLongestAsker = 128;
    if (request().node() != tuning_.node) {
      return Refusal{.reason = Reason::kWrongNode,
                     .message = fmt::format("this is {}, not {}", tuning_.node, request().node()),
                     .metadata = {{"expected", request().node()}, {"actual", tuning_.node}}};
    }
    if (!LevelOf(request().level())) {
      return UnknownToNode("level", "the request has no log level that this node knows");
    }
    if (request().asked_by().size() > kLongestAsker) {
      return BadRequest("asked_by", "asked_by is longer than 128 bytes");
    }
    return std::nullopt;
  }

  ClientPort& port_;
  const AdminService::Tuning& tuning_;
};

// Handles AnnounceRestore, which only writes an audit line. Without a backup it is of a deletion.
class AnnounceRestoreCall final
    : public UnaryCall<pb::Admin, pb::AnnounceRestoreRequest, pb::AnnounceRestoreResponse> {
 public:
  static void New(const Method& method, ClientPort& port) {
    (new AnnounceRestoreCall(method, port))->Announce();
  }

 private:
  AnnounceRestoreCall(const Method& method, ClientPort& port) : UnaryCall(method), port_(port) {}

  void AnnounceNext() override { New(method(), port_); }

  void Handle() override {
    constexpr size_t kLoggedBytes = 256;
    constexpr std::array kNeeds = {config::Permission::kWrite};
    const Caller caller = port_.CallerOf(context());
    const std::string& prefix = request().prefix();
    const std::string& backup = request().backup();
    const security::AccessRequest wanted{
        .what = backup.empty() ? "delete" : "restore", .needs = kNeeds, .key = prefix};
    const auto refusal = port_.gateway.Admit(caller, wanted);
    const char* restore = request().deletes() ? "restore --exact" : "restore --overwrite";
    LogLine line = gateway::AuditLine(OriginOf(caller, context().peer()),
                                      backup.empty() ? "del --prefix" : restore);
    if (!backup.empty()) line.fields.emplace_back("backup", backup.substr(0, kLoggedBytes));
    if (!prefix.empty()) {
      line.fields.push_back(LogField::StoredKey("prefix", prefix.substr(0, kLoggedBytes)));
    }
    port_.gateway.audit().WriteSparingly(std::move(line),
                                         refusal ? ReasonName(refusal->reason) : "OK");
    Finish(refusal ? ToGrpc(*refusal) : grpc::Status::OK);
  }

  ClientPort& port_;
};

// Handles GetAccess, which shows what the called node enforces.
class GetAccessCall final
    : public UnaryCall<pb::Admin, pb::GetAccessRequest, pb::GetAccessResponse> {
 public:
  static void New(const Method& method, ClientPort& port, const std::string& node) {
    (new GetAccessCall(method, port, node))->Announce();
  }

 private:
  GetAccessCall(const Method& method, ClientPort& port, const std::string& node)
      : UnaryCall(method), port_(port), node_(node) {}

  void AnnounceNext() override { New(method(), port_, node_); }

  void Handle() override {
    const Caller caller = port_.CallerOf(context());
    if (!caller) return Finish(ToGrpc(node::AccessNeedsMutualTls()));
    constexpr std::array kAdmin = {config::Permission::kAdmin};
    if (const auto refusal = port_.gateway.Admit(caller, {"manage access", kAdmin})) {
      return Finish(ToGrpc(*refusal));
    }
    ToProto(*port_.gateway.rules(), response());
    response().set_node(node_);
    Finish(grpc::Status::OK);
  }

  ClientPort& port_;
  const std::string& node_;
};

}  // namespace

void AdminService::Start() {
  AdminCall<pb::ChangeRequest, pb::PlanResponse>::New(
      {service_, service_.IndexOf("PlanChange"), loop_}, &PlanFromProto, port_);
  AdminCall<pb::ChangeRequest, pb::JobResponse>::New(
      {service_, service_.IndexOf("StartChange"), loop_}, &StartFromProto, port_);
  AdminCall<pb::AbortJobRequest, pb::JobResponse>::New(
      {service_, service_.IndexOf("AbortJob"), loop_}, &FromProto, port_);
  AdminCall<pb::ListJobsRequest, pb::ListJobsResponse>::New(
      {service_, service_.IndexOf("ListJobs"), loop_}, &FromProto, port_);
  AdminCall<pb::ListGroupsRequest, pb::ListGroupsResponse>::New(
      {service_, service_.IndexOf("ListGroups"), loop_}, &FromProto, port_);
  AdminCall<pb::ClaimCopyRequest, pb::ClaimCopyResponse>::New(
      {service_, service_.IndexOf("ClaimCopy"), loop_}, &FromProto, port_);
  AdminCall<pb::ListCopyClaimsRequest, pb::ListCopyClaimsResponse>::New(
      {service_, service_.IndexOf("ListCopyClaims"), loop_}, &FromProto, port_);
  AdminCall<pb::SetStandbyRequest, pb::SetStandbyResponse>::New(
      {service_, service_.IndexOf("SetStandby"), loop_}, &FromProto, port_);
  AdminCall<pb::StandbyProgressRequest, pb::StandbyProgressResponse>::New(
      {service_, service_.IndexOf("StandbyProgress"), loop_}, &FromProto, port_);
  LogLevelCall::New({service_, service_.IndexOf("SetLogLevel"), loop_}, port_, tuning_);
  AnnounceRestoreCall::New({service_, service_.IndexOf("AnnounceRestore"), loop_}, port_);
  ActivityCall::New({service_, service_.IndexOf("GetActivity"), loop_}, port_, tuning_);
  GetAccessCall::New({service_, service_.IndexOf("GetAccess"), loop_}, port_, tuning_.node);
  AdminCall<pb::SetAccessRequest, pb::SetAccessResponse>::New(
      {service_, service_.IndexOf("SetAccess"), loop_}, &FromProto, port_);
  AdminCall<pb::SetMaintenanceRequest, pb::SetMaintenanceResponse>::New(
      {service_, service_.IndexOf("SetMaintenance"), loop_}, &FromProto, port_);
  AdminCall<pb::SetPreferenceRequest, pb::SetPreferenceResponse>::New(
      {service_, service_.IndexOf("SetPreference"), loop_}, &FromProto, port_);
  AdminCall<pb::VerifyPartitionRequest, pb::VerifyPartitionResponse>::New(
      {service_, service_.IndexOf("VerifyPartition"), loop_}, &FromProto, port_);
}

}  // namespace kvd::rpc
