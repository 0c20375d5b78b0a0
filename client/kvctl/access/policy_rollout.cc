#include "client/kvctl/access/policy_rollout.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "client/kvctl/jobs/rollout.h"

namespace kvd::kvctl {
namespace {

Failure NotAdopted(const std::string& why) {
  return FromReason(
      Reason::kUnsafeChange,
      "access not changed, because the cluster cannot adopt the files' rules: " + why);
}

}  // namespace

Result<client::NodeAccess> FetchAccess(Session& session) {
  KVD_RETURN_IF_ERROR(session.Connect());
  KVD_RETURN_IF_ERROR(session.PinHere(session.TimeLeft()));
  auto access = client::Admin(session.cluster()).GetAccess({.timeout = session.TimeLeft()});
  if (!access.ok()) return access.error();
  return *std::move(access);
}

Result<> CheckFilesAgree(Session& session, const client::NodeAccess& access) {
  const auto reports = [](const auto& node) { return node.load && node.load->rules_variant != 0; };
  KVD_ASSIGN_OR_RETURN(auto status, PollUntilAllNodes(session, reports));
  std::string silent = NodesFailing(status, reports);
  std::erase_if(status.nodes, std::not_fn(reports));
  const auto asked = std::ranges::find(status.nodes, access.node, &client::NodeStatus::name);
  if (asked == status.nodes.end()) silent = access.node;
  if (!silent.empty())
    return NotAdopted(fmt::format("those of {} are not known; start all nodes", silent));

  const client::NodeLoad& own = *asked->load;
  const std::string differing = NodesFailing(status, [&](const client::NodeStatus& node) {
    const uint32_t users = node.load->users_variant;
    return node.load->rules_variant == own.rules_variant &&
           (users == 0 || own.users_variant == 0 || users == own.users_variant);
  });
  if (!differing.empty()) {
    return NotAdopted(fmt::format(
        "those of {} differ from those of {}; give all nodes the same file, and reload it",
        differing, access.node));
  }
  const std::string with_users =
      NodesFailing(status, [](const auto& node) { return node.load->users_variant == 0; });
  if (own.users_variant != 0 || with_users.empty()) return Ok();
  return NotAdopted(
      fmt::format("{} has no Redis port, so it may lack users; ask one of {} with --endpoints",
                  access.node, with_users));
}

Result<uint32_t> CommitPolicy(Session& session, const config::AccessPolicy& policy,
                              uint32_t if_revision) {
  const client::Admin admin(session.cluster());
  // Without a leader of the system group, nothing is sent whose outcome could be unknown.
  if (const auto jobs = admin.ListJobs(std::nullopt, {.timeout = session.TimeLeft()}); !jobs.ok()) {
    return WithSuffix(
        FromError(jobs.error()),
        ". Access was not changed; auth.revoked in the cluster file works without a majority");
  }
  const auto revision = admin.SetAccess(policy, if_revision, {.timeout = session.TimeLeft()});
  if (revision.ok()) return *revision;
  if (!IsTransient(revision.error())) return revision.error();
  return FromReason(Reason::kOutcomeUnknown,
                    "the connection or the system group's majority was lost, and the change may "
                    "still take effect; see kvctl status, and repeat the command. auth.revoked in "
                    "the cluster file works without a majority");
}

Result<> AwaitEnforced(Session& session, uint32_t revision) {
  const auto enforces = [revision](const client::NodeStatus& node) {
    return node.load && node.load->access_revision >= revision;
  };
  const auto status = PollUntilAllNodes(session, enforces);
  Failure failure =
      NotDoneInTime(fmt::format("revision {} of the access is decided, but ", revision));
  if (!status.ok())
    return WithSuffix(failure, "who enforces it is not known: " + status.status().message);
  const std::string missing = NodesFailing(*status, enforces);
  if (missing.empty()) return Ok();
  failure.metadata["nodes"] = missing;
  return WithSuffix(
      failure, fmt::format("not confirmed by {}. A node gets it when it returns, and enforces it "
                           "with tls.mode: mutual. See kvctl status, then kvctl access wait",
                           missing));
}

}  // namespace kvd::kvctl
