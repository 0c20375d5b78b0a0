// Turns the facts that kvctl doctor has collected into findings: what is fine, what could be better
// and what is wrong, each with its consequence and the next step.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/activity.h"
#include "client/answers.h"
#include "client/change.h"
#include "client/kvctl/status/crowding.h"

namespace kvd::kvctl {

// The result of a ping to one address.
struct Probe {
  std::string address;
  std::string node{};                          // The name of the node expected there; empty: any.
  std::optional<client::PingAnswer> answer{};  // nullopt if the ping failed; see `error`.
  std::string error{};
};

struct Examination {
  std::vector<Probe> endpoints;  // The endpoints that were given to kvctl.
  std::vector<Probe> nodes;      // The nodes that are up, at their listed addresses.
  client::ClusterStatus status;
  std::optional<client::Ring> ring{};              // nullopt if it could not be fetched.
  std::optional<std::vector<client::Job>> jobs{};  // nullopt if they could not be fetched.
  // The Raft groups whose actual members differ from those that the ring assigns to them.
  std::optional<std::vector<client::Group>> moving{};
  std::optional<Crowding> crowding{};
  client::Activity activity{};  // Of all nodes. Empty unless the caller is an admin.
  std::map<std::string, client::Activity::Cache> caches{};  // By node. Only for an admin, too.

  // By node, and only for an admin.
  std::map<std::string, client::Activity::ExpiringCertificates> expiring{};
};

struct Finding {
  enum class Grade : uint8_t { kFine, kAdvice, kWrong };

  Grade grade = Grade::kFine;
  std::string_view subject;  // The topic, such as "zones".
  std::string what{};
  std::string meaning{};  // The consequence; empty if the grade is kFine.
  std::string next{};     // What the operator should do; empty if the grade is kFine.
};

[[nodiscard]] std::vector<Finding> Diagnose(const Examination& found);

// A paragraph, or a line of JSON, per finding.
[[nodiscard]] std::string RenderFindings(const std::vector<Finding>& findings, bool colour);
[[nodiscard]] std::string FindingsJson(const std::vector<Finding>& findings);

}  // namespace kvd::kvctl
