#include "client/kvctl/status/readiness.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/health/paths.h"
#include "client/kvctl/health/verdicts.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/status/probing.h"

namespace kvd::kvctl {
namespace {

// The leader of the system group takes 100 ms to list the groups, so this is asked only if needed.
void AddPlacement(const Session& session, Survey& survey) {
  const client::Admin admin(session.cluster());
  const client::CallOptions call{.timeout = PollTimeout(session)};
  auto jobs = std::async(std::launch::async, [&] { return admin.ListJobs(std::nullopt, call); });
  survey.moving = IfAnswered(admin.ListGroups(std::nullopt, call));
  survey.jobs = IfAnswered(jobs.get());
}

}  // namespace

Readiness::Readiness(Session& session) : session_(session), paths_(session, kPollLimit) {}

Readiness::Answer Readiness::CanStop(const std::string& node) {
  auto status = session_.cluster().GetStatus({.timeout = PollTimeout(session_)});
  if (!status.ok()) return status.error();
  Survey survey{.status = *std::move(status)};
  if (survey.status.waiting_for.empty()) {
    auto ring = session_.cluster().GetRing({.timeout = PollTimeout(session_)});
    if (!ring.ok()) return ring.error();
    survey.ring = *std::move(ring);
  }
  std::optional<Obstacle> obstacle = WhyNotSpare(survey, node);
  if (obstacle && obstacle->kind == Obstacle::Kind::kUnknownPlacement) {
    AddPlacement(session_, survey);
    obstacle = WhyNotSpare(survey, node);
  }
  if (!obstacle && !CanReadAgain(session_.settings().client.tls)) {
    obstacle = {.kind = Obstacle::Kind::kUntestable,
                .what = "kvctl must connect to every node, but can read a pipe only once",
                .next = "give --cacert, --cert and --key as regular files"};
  }
  if (!obstacle) {
    survey.paths = paths_.Test(survey.status);
    obstacle = WhyNotStop(survey, node);
  }
  return Remember(std::move(obstacle));
}

Readiness::Answer Readiness::IsReady(uint64_t nodes) {
  auto status = session_.cluster().GetStatus({.timeout = PollTimeout(session_)});
  if (!status.ok()) return status.error();
  if (auto obstacle = WhyNotWhole(*status, nodes)) return Remember(std::move(obstacle));
  const Survey survey{.status = *status, .paths = paths_.Test(*status)};
  if (auto obstacle = WhyNotReady(survey, nodes)) return Remember(std::move(obstacle));
  const auto untested = FindUnprovenPaths(survey.status, *survey.paths);
  if (!untested.empty() && status->checks_paths) {
    session_.Note(fmt::format("large messages were not tested {}: kvctl reaches neither end",
                              PathListText(untested)));
  }
  return Remember(std::nullopt);
}

// A look that the command's timeout has cut short knows less than the one before it.
std::optional<Obstacle> Readiness::Remember(std::optional<Obstacle> obstacle) {
  if (!obstacle || !last_ || !session_.IsOutOfTime()) last_ = std::move(obstacle);
  return last_;
}

Failure FromObstacle(const Obstacle& obstacle) {
  if (obstacle.kind == Obstacle::Kind::kUnknownNode) return NotFoundFailure(obstacle.text());
  if (obstacle.kind == Obstacle::Kind::kUntestable) return UsageFailure(obstacle.text());
  if (obstacle.kind == Obstacle::Kind::kNoSpare) {
    return {.exit_code = ExitCode::kUnsafe, .reason = "NODE_NEEDED", .message = obstacle.text()};
  }
  return {.exit_code = ExitCode::kDegraded, .reason = "NOT_READY", .message = obstacle.text()};
}

}  // namespace kvd::kvctl
