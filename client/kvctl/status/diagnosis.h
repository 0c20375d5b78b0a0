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
#include "client/kvctl/health/survey.h"
#include "client/kvctl/status/crowding.h"

namespace kvd::kvctl {

// A survey, and what only doctor collects.
struct Examination : Survey {
  std::vector<Probe> endpoints{};  // The endpoints that were given to kvctl.
  std::vector<Probe> nodes{};      // The nodes that are up, at their listed addresses.
  std::optional<Crowding> crowding{};
  client::Activity activity{};  // Of all nodes. Empty unless the caller is an admin.
  std::map<std::string, client::Activity::Cache> caches{};  // By node. Only for an admin, too.

  // By node, and only for an admin.
  std::map<std::string, client::Activity::ExpiringCertificates> expiring{};
  std::map<std::string, double> accesses{};  // Per second.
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

}  // namespace kvd::kvctl
