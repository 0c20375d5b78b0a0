#include "client/kvctl/status/commands_doctor.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/status/diagnosis.h"

namespace kvd::kvctl {
namespace {

// Of one address alone; which one it is, stands before.
std::string WithoutAddress(const std::string& message, const std::string& address) {
  const size_t at = message.find(address + " ");
  return at == std::string::npos ? message : message.substr(at + address.size() + 1);
}

void Ask(client::Options options, Duration limit, Probe& probe) {
  options.endpoints = {probe.address};
  const auto at = client::Client::Open(options);
  if (!at.ok()) {
    probe.error = at.error().message;
    return;
  }
  auto answer = at->Ping({.timeout = limit});
  if (answer.ok()) {
    probe.answer = *std::move(answer);
  } else {
    probe.error = WithoutAddress(answer.error().message, probe.address);
  }
}

// Many at the same time: connecting to each may take seconds, and whoever is silent must not use up
// the time for the others.
void AskAll(const Session& session, std::vector<Probe>& probes) {
  constexpr size_t kAtOnce = 64;  // A process may have few files open.
  for (size_t first = 0; first < probes.size(); first += kAtOnce) {
    std::vector<std::future<void>> asked;  // Their end waits for the answers.
    for (size_t i = first; i < std::min(first + kAtOnce, probes.size()); ++i) {
      asked.push_back(std::async(std::launch::async, Ask, session.settings().client,
                                 LookTime(session), std::ref(probes[i])));
    }
  }
}

Examination Examine(Session& session, client::ClusterStatus status) {
  const client::Client& cluster = *session.Cluster();
  const client::Admin admin(cluster);
  const client::CallOptions call{.timeout = LookTime(session)};
  auto ring = std::async(std::launch::async, [&] { return cluster.GetRing(call); });
  auto jobs = std::async(std::launch::async, [&] { return admin.ListJobs(std::nullopt, call); });
  auto moving =
      std::async(std::launch::async, [&] { return admin.ListGroups(std::nullopt, call); });

  std::vector<Probe> probes;
  for (const std::string& endpoint : session.settings().client.endpoints) {
    probes.push_back({.address = endpoint});
  }
  const auto endpoints = static_cast<std::ptrdiff_t>(probes.size());
  for (const client::NodeStatus& node : status.nodes) {
    if (node.state != client::NodeState::kUp || node.address.empty()) continue;
    probes.push_back({.address = node.address, .node = node.name});
  }
  AskAll(session, probes);

  Examination found{.endpoints = {probes.begin(), probes.begin() + endpoints},
                    .nodes = {probes.begin() + endpoints, probes.end()},
                    .status = std::move(status)};
  if (auto answer = ring.get(); answer.ok()) found.ring = *std::move(answer);
  if (auto answer = jobs.get(); answer.ok()) found.jobs = *std::move(answer);
  if (auto answer = moving.get(); answer.ok()) found.moving = *std::move(answer);
  found.crowding = FindCrowding(found.status);
  if (found.crowding) found.crowding->tag = SampleTag(cluster, *found.crowding, LookTime(session));
  return found;
}

}  // namespace

ExitCode Doctor(Session& session, const CommandLine& /*line*/) {
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  auto status = session.Cluster()->GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return session.Fail(status.error());
  const auto findings = Diagnose(Examine(session, *std::move(status)));
  const ExitCode printed =
      session.PrintPage(session.json() ? FindingsJson(findings)
                                       : RenderFindings(findings, session.settings().out_colour));
  if (printed != ExitCode::kDone) return printed;
  const bool wrong = std::ranges::any_of(
      findings, [](const Finding& finding) { return finding.grade == Finding::Grade::kWrong; });
  return wrong ? ExitCode::kDegraded : ExitCode::kDone;
}

}  // namespace kvd::kvctl
