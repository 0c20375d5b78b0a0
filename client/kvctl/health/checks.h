// The checks of CheckHealth(), in the order in which they run and are shown. A new check is a
// function, and a line in the list at the end of its file. Keep the checks of a subject together.
//
// Pure. Threading: no shared state.
#pragma once

#include <string_view>
#include <vector>

#include "client/kvctl/health/health.h"

namespace kvd::kvctl {

struct HealthCheck {
  std::string_view subject;
  CheckScope scope;
  void (*run)(const Survey& survey, Health& health);  // Sees the findings of earlier checks.
};
using HealthChecks = std::vector<HealthCheck>;

// Runs each `check(survey, node, health)` for each member.
template <auto... check>
void ForEachMember(const Survey& survey, Health& health) {
  for (const client::NodeStatus& node : survey.status.nodes) (check(survey, node, health), ...);
}

[[nodiscard]] HealthChecks EndpointChecks();   // reach_checks.cc
[[nodiscard]] HealthChecks NodeChecks();       // node_checks.cc
[[nodiscard]] HealthChecks Explanations();     // explanation.cc
[[nodiscard]] HealthChecks IncidentChecks();   // incident_checks.cc
[[nodiscard]] HealthChecks AddressChecks();    // reach_checks.cc
[[nodiscard]] HealthChecks SettingsChecks();   // settings_checks.cc
[[nodiscard]] HealthChecks TimeChecks();       // time_checks.cc
[[nodiscard]] HealthChecks PlacementChecks();  // placement_checks.cc

// The checks that have a file of their own.
void CheckLinks(const Survey& survey, Health& health);           // link_faults.cc
void AdviseOnAbsentNodes(const Survey& survey, Health& health);  // absence.cc
void CheckPreference(const Survey& survey, Health& health);      // preference.cc
void CheckSlowNodes(const Survey& survey, Health& health);       // slow_node.cc

}  // namespace kvd::kvctl
