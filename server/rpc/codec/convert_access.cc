// Converts the calls that show and change who may do what.

#include <fmt/format.h>

#include <string>
#include <utility>

#include "common/bytes.h"
#include "config/access_message.h"
#include "config/parse.h"
#include "server/rpc/codec/convert.h"
#include "server/security/policy_record.h"

namespace kvd::rpc {
namespace {

Refusal PolicyTooLarge() {
  return BadRequest(
      "policy", fmt::format("access not changed: rules, users and revocations may have {} in all; "
                            "remove some, or cover many clients with one rule that ends in *",
                            FormatBytes(security::kMaxPolicyBytes)));
}

}  // namespace

Asked FromProto(pb::SetAccessRequest& in) {
  // The record is at least a third of the message, so this spares the work for a huge one.
  if (in.ByteSizeLong() > 3 * security::kMaxPolicyBytes) return PolicyTooLarge();
  const auto policy = config::PolicyFromMessage(in.policy());
  if (!policy) return UnknownToNode("policy", "a rule has a right that this node does not know");
  if (const auto why = config::WhyMalformed(*policy)) {
    return BadRequest("policy", "access not changed: " + *why);
  }
  std::string record = security::EncodePolicy(*policy);
  if (record.size() > security::kMaxPolicyBytes) return PolicyTooLarge();
  return node::Administer{node::SetAccess{in.if_revision(), std::move(record)}};
}

void ToProto(node::Answer answer, pb::SetAccessResponse& out) {
  out.set_revision(static_cast<uint32_t>(std::get<node::Written>(answer.result).version));
}

void ToProto(const security::Rules& rules, pb::GetAccessResponse& out) {
  const security::FileAccess& file = rules.file();
  out.set_revision(rules.revision());
  config::PolicyToMessage(rules.policy(), *out.mutable_policy());
  out.set_uri_prefix(file.uri_prefix);
  for (const std::string& name : file.auth.revoked) out.add_revoked_by_file(name);
  out.set_emergency_admin(file.auth.emergency_admin);
  out.set_file_has_access(file.has_rules_or_users());
}

}  // namespace kvd::rpc
