#include "client/kvctl/status/render_findings.h"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>
#include <string_view>

#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {
namespace {

std::string_view GradeName(Finding::Grade grade) {
  switch (grade) {
    case Finding::Grade::kFine:
      return "fine";
    case Finding::Grade::kAdvice:
      return "advice";
    case Finding::Grade::kWrong:
      return "WRONG";
  }
  return "WRONG";
}

}  // namespace

std::string RenderFindings(const std::vector<Finding>& findings, bool colour) {
  std::string out;
  for (const Finding& finding : findings) {
    const Tint tint = finding.grade == Finding::Grade::kFine     ? Tint::kGreen
                      : finding.grade == Finding::Grade::kAdvice ? Tint::kYellow
                                                                 : Tint::kRed;
    const std::string grade = fmt::format("{:<6}", GradeName(finding.grade));
    out += fmt::format("{}  {:<9}  {}\n", Paint(grade, tint, colour), finding.subject,
                       Visible(finding.what));
    if (!finding.meaning.empty())
      out += fmt::format("        means: {}\n", Visible(finding.meaning));
    if (!finding.next.empty()) out += fmt::format("        next:  {}\n", Visible(finding.next));
  }
  return out;
}

std::string FindingsJson(const std::vector<Finding>& findings) {
  constexpr std::array kGrades = {"fine", "advice", "wrong"};
  std::string out;
  for (const Finding& finding : findings) {
    nlohmann::ordered_json object;
    object["subject"] = finding.subject;
    object["grade"] = kGrades.at(static_cast<size_t>(finding.grade));
    object["what"] = Visible(finding.what);
    object["meaning"] = Visible(finding.meaning);
    object["next"] = Visible(finding.next);
    out += object.dump() + "\n";
  }
  return out;
}

}  // namespace kvd::kvctl
