#include "client/kvctl/health/health.h"

#include <algorithm>
#include <span>

#include "client/kvctl/health/checks.h"
#include "client/kvctl/health/ownership.h"

namespace kvd::kvctl {
namespace {

using Cause = Finding::Cause;
using Grade = Finding::Grade;

// A node that waits to become a member knows only its own settings, which `status` shows.
bool IsDue(const HealthCheck& check, CheckScope scope, const Health& health) {
  if (!health.Has(Cause::kFounding) && !health.Has(Cause::kNoMember)) return check.scope <= scope;
  return check.scope == CheckScope::kStatus && scope == CheckScope::kStatus;
}

Finding JoinFindings(std::span<const Finding> findings) {
  Finding joined{.grade = Grade::kWrong, .subject = findings.front().subject};
  for (const Finding& finding : findings) {
    for (const auto text : {&Finding::what, &Finding::meaning, &Finding::next}) {
      if (finding.grade == Grade::kFine || (finding.*text).empty()) continue;
      joined.*text += ((joined.*text).empty() ? "" : "; ") + finding.*text;
    }
  }
  return joined;
}

void AddParagraphs(std::span<const Finding> of_subject, std::vector<Finding>& paragraphs) {
  Grade worst = Grade::kFine;
  for (const Finding& finding : of_subject) {
    if (finding.grade == Grade::kWrong) return paragraphs.push_back(JoinFindings(of_subject));
    if (!finding.what.empty()) worst = std::max(worst, finding.grade);
  }
  for (const Finding& finding : of_subject) {
    if (finding.grade == worst && !finding.what.empty()) paragraphs.push_back(finding);
  }
}

}  // namespace

bool Health::Has(Cause cause) const {
  return std::ranges::count(findings, cause, &Finding::cause) > 0;
}

std::vector<std::string> Health::NodesWith(Cause cause) const {
  std::vector<std::string> nodes;
  for (const Finding& finding : findings) {
    if (finding.cause == cause) nodes.push_back(finding.node);
  }
  return nodes;
}

Health::State Health::state() const {
  for (const Finding& finding : findings) {
    if (finding.grade == Grade::kWrong && finding.cause != Cause::kFounding &&
        finding.cause != Cause::kIncident)
      return State::kDegraded;
  }
  if (Has(Cause::kIncident)) return State::kUnstable;
  return Has(Cause::kFounding) ? State::kFounding : State::kHealthy;
}

std::vector<Finding> Health::problems() const {
  std::vector<Finding> wrong;
  for (const Finding& finding : findings) {
    if (finding.grade == Grade::kWrong && !finding.what.empty()) wrong.push_back(finding);
  }
  return wrong;
}

std::vector<std::string> Health::meanings() const {
  std::vector<std::string> lines;
  for (const Finding& finding : findings) {
    if (finding.meaning.empty()) continue;
    const bool has_lead = finding.grade == Grade::kAdvice && !finding.what.empty();
    lines.push_back(has_lead ? finding.what + ": " + finding.meaning : finding.meaning);
  }
  return lines;
}

std::vector<std::string> Health::next_steps() const {
  std::vector<std::string> lines;
  for (const Finding& finding : findings) {
    if (!finding.next.empty()) lines.push_back(finding.next);
  }
  return lines;
}

Health CheckHealth(const Survey& survey, CheckScope scope) {
  Health health;
  health.nodes_up = CountUp(survey.status);
  if (survey.status.waiting_for.empty()) health.partitions_unavailable = CountUnserved(survey);
  for (const auto list : {EndpointChecks, NodeChecks, Explanations, IncidentChecks, AddressChecks,
                          SettingsChecks, TimeChecks, PlacementChecks}) {
    for (const HealthCheck& check : list()) {
      const size_t earlier = health.findings.size();
      if (IsDue(check, scope, health)) check.run(survey, health);
      for (Finding& added : std::span(health.findings).subspan(earlier)) {
        added.subject = check.subject;
      }
    }
  }
  return health;
}

std::vector<Finding> Diagnose(const Survey& survey) {
  const std::vector<Finding> findings = CheckHealth(survey, CheckScope::kDoctor).findings;
  std::vector<Finding> paragraphs;
  for (auto first = findings.begin(); first != findings.end();) {
    const auto end = std::find_if(
        first, findings.end(), [&](const Finding& each) { return each.subject != first->subject; });
    AddParagraphs({first, end}, paragraphs);
    first = end;
  }
  return paragraphs;
}

std::string_view HealthName(Health::State state) {
  if (state == Health::State::kHealthy) return "healthy";
  if (state == Health::State::kUnstable) return "unstable";
  return state == Health::State::kFounding ? "founding" : "degraded";
}

}  // namespace kvd::kvctl
