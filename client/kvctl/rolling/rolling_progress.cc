#include "client/kvctl/rolling/rolling_progress.h"

#include <fmt/format.h>

#include <map>
#include <span>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "client/kvctl/health/survey.h"
#include "common/hash.h"
#include "common/names.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kProgressFormat = "kvctl-rolling 1";

// Adds one line of the stored text to `progress`. Returns false if the line is malformed.
bool TakeProgressLine(const std::string& line, Duration written_at, RollingProgress& progress) {
  const std::vector<std::string> words = absl::StrSplit(line, ' ');
  if (words.size() == 2 && words[0] == "request") {
    return absl::SimpleAtoi(words[1], &progress.fingerprint);
  }
  if (words.size() < 2 || !IsNodeName(words[1])) return false;
  if (words.size() == 2 && words[0] == "done") return progress.done.insert(words[1]).second;
  uint32_t age_ms = 0;
  if (words.size() != 3 || words[0] != "returning" || !absl::SimpleAtoi(words[2], &age_ms)) {
    return false;
  }
  progress.returning = {words[1], written_at - std::chrono::milliseconds(age_ms)};
  return true;
}

}  // namespace

uint64_t RollingRequest::Fingerprint() const {
  std::string text = fmt::format("{}", fmt::join(nodes, ","));
  for (const std::string& word : command) text.append(1, '\0').append(word);
  return Hash64(text);
}

std::string EncodeRollingProgress(const RollingProgress& progress, Duration now) {
  std::string text = fmt::format("{}\nrequest {}", kProgressFormat, progress.fingerprint);
  for (const std::string& node : progress.done) text += "\ndone " + node;
  if (const auto& returning = progress.returning) {
    text += fmt::format("\nreturning {} {}", returning->node,
                        Milliseconds(now - returning->command_began_at));
  }
  return text;
}

std::optional<RollingProgress> DecodeRollingProgress(std::string_view text, Duration written_at) {
  const std::vector<std::string> lines = absl::StrSplit(std::string(text), '\n');
  if (lines.size() < 2 || lines[0] != kProgressFormat) return std::nullopt;
  RollingProgress progress;
  for (const std::string& line : std::span(lines).subspan(1)) {
    if (!TakeProgressLine(line, written_at, progress)) return std::nullopt;
  }
  return progress;
}

std::vector<std::string> NodesLeftToRoll(const RollingRequest& request,
                                         const RollingProgress& progress,
                                         const client::ClusterStatus& status) {
  enum class Urgency : uint8_t { kReturning, kAbsent, kIncomplete, kComplete };
  // A node and its replacement have the same name for a while.
  std::map<std::string, Urgency> urgencies;
  for (const client::NodeStatus& node : status.nodes) {
    const bool is_requested = request.nodes.empty() || request.nodes.contains(node.name);
    if (!is_requested || progress.done.contains(node.name)) continue;
    Urgency& urgency = urgencies[node.name];
    urgency = WhyIncomplete(node).empty() ? Urgency::kComplete : Urgency::kIncomplete;
    if (node.state != client::NodeState::kUp) urgency = Urgency::kAbsent;
    if (progress.returning && progress.returning->node == node.name) urgency = Urgency::kReturning;
  }
  std::vector<std::string> left;
  for (const Urgency wanted :
       {Urgency::kReturning, Urgency::kAbsent, Urgency::kIncomplete, Urgency::kComplete}) {
    for (const auto& [name, urgency] : urgencies) {
      if (urgency == wanted) left.push_back(name);
    }
  }
  return left;
}

std::map<std::string, std::vector<std::string>> NodesByRelease(
    const RollingRequest& request, const client::ClusterStatus& status) {
  std::map<std::string, std::vector<std::string>> releases;
  for (const client::NodeStatus& node : status.nodes) {
    const bool is_requested = request.nodes.empty() || request.nodes.contains(node.name);
    if (is_requested && node.load) releases[node.load->version].push_back(node.name);
  }
  return releases;
}

Duration TimeToSettle(const RollingRequest& request, std::string_view former_release,
                      std::string_view release, const client::ClusterStatus& status) {
  const bool is_new =
      former_release.empty() ? NodesByRelease({}, status).size() > 1 : release != former_release;
  return request.settle.value_or(is_new ? RollingRequest::kSettleOfNewRelease : Duration::zero());
}

}  // namespace kvd::kvctl
