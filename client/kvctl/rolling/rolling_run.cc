#include "client/kvctl/rolling/rolling_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "client/api/boot_time.h"
#include "client/kvctl/health/survey.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/lock/supervised_command.h"
#include "client/kvctl/status/readiness.h"
#include "client/kvctl/term/escape.h"
#include "client/kvctl/term/layout.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr RetryPolicy kRollingPolicy{.call_timeout = kPollLimit,
                                     .min_call_timeout = std::chrono::seconds(1),
                                     .pause = std::chrono::milliseconds(200)};

// A command may restart the node and then schedule a reboot, which the node reports this much
// later.
constexpr Duration kNewsOfShutdownTakes = std::chrono::seconds(1);

std::string WhyNotBack(const std::string& node, RestartWatch::Phase phase) {
  switch (phase) {
    case RestartWatch::Phase::kOldProcess:
      return node + " has not stopped yet";
    case RestartWatch::Phase::kAwaitsShutdown:
      return fmt::format(
          "the host of {} has scheduled a reboot; wait for it with a longer --node-timeout, or "
          "cancel it there with shutdown -c",
          node);
    case RestartWatch::Phase::kAway:
      return node + " is down; if it does not start by itself, start it";
    case RestartWatch::Phase::kRestarted:
      break;
  }
  return node + " has only just started";
}

Failure RollingNotReady(std::string message) {
  return {.exit_code = ExitCode::kDegraded, .reason = "NOT_READY", .message = std::move(message)};
}

Failure RollingNotRestarted(const std::string& node) {
  return {.exit_code = ExitCode::kDegraded,
          .reason = "NOT_RESTARTED",
          .message = fmt::format("the command has ended, but {} has not restarted; check that "
                                 "the command restarts the node that {{node}} and {{host}} name",
                                 node)};
}

PollResult PollResultOfCheck(const Readiness::Answer& answer) {
  if (!answer.ok()) return answer.error();
  const std::optional<Obstacle>& obstacle = *answer;
  if (!obstacle) return PollResult::Done();
  const Failure failure = FromObstacle(*obstacle);
  return obstacle->is_permanent() ? PollResult::Fail(failure) : PollResult::NotYet(failure);
}

Result<> ResultOfNodeCommand(const std::string& node, const std::string& program,
                             const CommandEnd& end) {
  using enum CommandEnd::Kind;
  Result<> result = ResultOfEnd(program, end);
  if (result.ok() || end.kind == kNotStarted) return result;
  if (end.kind == kEnded) {
    return NotDoneInTime(fmt::format(
        "the command for {} was ended, because --node-timeout or --timeout was over", node));
  }
  return Failure{.exit_code = result.exit_code(),
                 .reason = "COMMAND_FAILED",
                 .message = fmt::format("the command for {} has {} {}", node,
                                        end.kind == kKilled ? "died of signal" : "failed with code",
                                        end.number)};
}

template <typename Names>
std::string NamesOrNone(const Names& names) {
  return names.empty() ? "none" : fmt::format("{}", fmt::join(names, ", "));
}

}  // namespace

RollingRun::RollingRun(Session& session, const RollingRequest& request, RollingStore& store,
                       const Interruption& interruption, client::ClusterStatus status)
    : session_(session),
      request_(request),
      store_(store),
      interruption_(interruption),
      status_(std::move(status)),
      progress_{.fingerprint = request.Fingerprint()} {}

Result<> RollingRun::Resume() {
  KVD_ASSIGN_OR_RETURN(const std::optional<RollingProgress> stored,
                       Waiting("the progress is not read").Run([&](Duration timeout) {
                         return store_.Load(timeout);
                       }));
  if (!stored || (stored->done.empty() && !stored->returning)) {
    session_.Note("no unfinished run has restarted a node, so this one skips none");
    return Ok();
  }
  if (stored->fingerprint != progress_.fingerprint) {
    session_.Note(
        fmt::format("an unfinished run (done: {}) had another command or other nodes, so "
                    "this one skips no node",
                    NamesOrNone(stored->done)));
    return Ok();
  }
  progress_ = *stored;
  has_begun_ = true;
  session_.Note("continuing an unfinished run; done: " + NamesOrNone(progress_.done));
  return Ok();
}

Result<> RollingRun::Run() {
  const Result<> rolled = RollAll();
  return rolled.ok() ? CheckOneRelease() : WithStanding(rolled.status());
}

int RollingRun::signal() const {
  return forwarded_signal_ != 0 ? forwarded_signal_ : interruption_.signal();
}

Result<> RollingRun::RollAll() {
  // The list is made anew each time, because nodes may join or leave meanwhile.
  for (auto left = NodesLeftToRoll(request_, progress_, status_); !left.empty();
       left = NodesLeftToRoll(request_, progress_, status_)) {
    current_ = left.front();
    KVD_RETURN_IF_ERROR(Roll(current_));
  }
  // The last step has deleted the progress, unless the nodes that were left have gone since.
  return current_.empty() ? Save() : Ok();
}

Result<> RollingRun::Roll(const std::string& node) {
  const Stopwatch turn;
  KVD_ASSIGN_OR_RETURN(const bool needs_command, NeedsCommand(node));
  const std::string former_release = needs_command ? ReleaseOf(node) : "";
  KVD_RETURN_IF_ERROR(needs_command ? Restart(node) : BeginMaintenance(node));
  KVD_RETURN_IF_ERROR(AwaitReturn(progress_.returning.value_or(RollingProgress::Returning{})));
  KVD_RETURN_IF_ERROR(AwaitSettled(node, former_release));
  EndMaintenance(node);
  progress_.returning.reset();
  progress_.done.insert(node);
  KVD_RETURN_IF_ERROR(Save());
  return PrintDone(node, turn.Elapsed());
}

// The command of an earlier run need not be repeated if it has succeeded and stopped the node.
Result<bool> RollingRun::NeedsCommand(const std::string& node) {
  if (!progress_.returning || progress_.returning->node != node) return true;
  const Duration began_at = progress_.returning->command_began_at;
  KVD_RETURN_IF_ERROR(
      Waiting("the cluster does not answer").Run([&](Duration timeout) { return Look(timeout); }));
  RestartWatch watch(node, began_at, request_.node_timeout, asked_at_);
  return watch.Observe(status_, asked_at_) == RestartWatch::Phase::kOldProcess;
}

Result<> RollingRun::Restart(const std::string& node) {
  progress_.returning.reset();
  KVD_RETURN_IF_ERROR(AwaitCanStop(node));
  KVD_RETURN_IF_ERROR(CheckMayGoOn());
  KVD_RETURN_IF_ERROR(Save());  // This replaces the progress of any other request.
  KVD_RETURN_IF_ERROR(BeginMaintenance(node));
  const Result<NodeCommand> command = AwaitTurn(node);
  if (!command.ok()) {
    // A maintenance would keep the cluster from repairing itself if this untouched node failed.
    EndMaintenance(node);
    return command.status();
  }
  KVD_RETURN_IF_ERROR(RunCommand(node, *command));
  return Save();
}

Result<NodeCommand> RollingRun::AwaitTurn(const std::string& node) {
  // The calls since the first check may have waited through an outage, so it is repeated.
  KVD_RETURN_IF_ERROR(AwaitCanStop(node));
  KVD_RETURN_IF_ERROR(CheckMayGoOn());
  const client::NodeStatus* member = FindMemberToRoll(status_, node);
  if (member == nullptr) return NotFoundFailure(node + " is no member any more");
  return CommandForNode(request_.command, *member);
}

Result<> RollingRun::AwaitCanStop(const std::string& node) {
  Readiness readiness(session_);
  return Waiting(node + " may not stop").Await([&](Duration timeout) -> PollResult {
    if (const auto looked = Look(timeout); !looked.ok()) return looked.error();
    if (const Result<> kept = CheckNoRelapse(); !kept.ok()) return PollResult::Fail(kept.status());
    const Readiness::Answer answer = readiness.CanStop(node);
    if (!answer.ok() || *answer || !HasJustStarted(status_, node)) return PollResultOfCheck(answer);
    return PollResult::NotYet(RollingNotReady("it has only just started"));
  });
}

Result<> RollingRun::RunCommand(const std::string& node, const NodeCommand& command) {
  constexpr Duration kGrace = std::chrono::seconds(5);
  Say(fmt::format("running {}", fmt::join(command.words, " ")));

  // The loss of the lock does not end the command. Its usual cause is a second failure, and the
  // cluster then needs the command to start this node again.
  const Duration began_at = client::TimeSinceBoot();
  const auto time_to_run = [&] {
    if (session_.IsOutOfTime() || interruption_.asked()) return Duration::zero();
    return std::min<Duration>(request_.node_timeout - (client::TimeSinceBoot() - began_at),
                              std::chrono::hours(1));
  };
  // The command gets no input, because ssh would swallow the rest of a calling script.
  const SupervisedEnd ran = RunSupervised({.words = command.words,
                                           .variables = command.variables,
                                           .grace = kGrace,
                                           .prints_to_stderr = session_.json()},
                                          time_to_run);
  forwarded_signal_ = ran.is_interrupted ? SIGINT : ran.forwarded_signal;
  if (ran.end.kind == CommandEnd::Kind::kNotStarted) {
    EndMaintenance(node);
  } else {
    has_begun_ = true;
  }
  if (signal() != 0) return CheckMayGoOn();
  Result<> result = ResultOfNodeCommand(node, command.words.front(), ran.end);
  // ssh exits with this code if it cannot connect, but also if a reboot ends its connection.
  constexpr auto kSshFailed = static_cast<ExitCode>(255);
  const bool has_rebooted = result.exit_code() == kSshFailed && StopsSoon(node, began_at);
  if (!result.ok() && !has_rebooted) return result;
  progress_.returning = {node, began_at};
  return Ok();
}

// If the node was down or about to reboot before its command, nothing shows what that has done.
bool RollingRun::StopsSoon(const std::string& node, Duration command_began_at) {
  constexpr Duration kLongestWait = std::chrono::seconds(15);
  const client::NodeStatus* member = FindMemberToRoll(status_, node);
  if (member == nullptr || !Reports(*member) || member->load->shutdown_scheduled) return false;
  RestartWatch watch(node, command_began_at, std::min(request_.node_timeout, kLongestWait),
                     client::TimeSinceBoot());
  Retrier retrier = Waiting("the command may have rebooted the host of " + node,
                            [&](Duration now) { return watch.IsOverdue(now); });
  const Result<> stopped = retrier.Await([&](Duration timeout) -> PollResult {
    if (const auto looked = Look(timeout); !looked.ok()) return looked.error();
    if (watch.Observe(status_, asked_at_) != RestartWatch::Phase::kOldProcess) {
      return PollResult::Done();
    }
    return PollResult::NotYet(RollingNotReady(node + " still runs"));
  });
  return stopped.ok();
}

Result<> RollingRun::AwaitReturn(const RollingProgress::Returning& returning) {
  using enum RestartWatch::Phase;
  const std::string& node = returning.node;
  const Stopwatch since_command;
  RestartWatch watch(node, returning.command_began_at, request_.node_timeout,
                     client::TimeSinceBoot());
  std::optional<Readiness> readiness;  // Exists only while the new process is seen.
  Retrier retrier = Waiting(fmt::format("the restart of {} is not finished", node),
                            [&](Duration now) { return watch.IsOverdue(now); });
  Result<> returned = retrier.Await([&](Duration timeout) -> PollResult {
    const bool may_lack_news = since_command.Elapsed() < kNewsOfShutdownTakes;
    if (const auto looked = Look(timeout); !looked.ok()) return looked.error();
    if (watch.Observe(status_, asked_at_) != kRestarted || may_lack_news) {
      readiness.reset();
      return PollResult::NotYet(RollingNotReady(WhyNotBack(node, watch.phase())));
    }
    if (!readiness) readiness.emplace(session_);
    Readiness::Answer answer = readiness->IsReady();
    if (answer.ok() && *answer) {
      (*answer)->what.insert(0, node + " runs again, but the cluster is not ready: ");
    }
    return PollResultOfCheck(answer);
  });
  if (returned.ok() || watch.phase() != kOldProcess || !watch.IsOverdue(client::TimeSinceBoot())) {
    return returned;
  }
  EndMaintenance(node);
  return RollingNotRestarted(node);
}

Result<> RollingRun::AwaitSettled(const std::string& node, const std::string& former_release) {
  const Duration settle = TimeToSettle(request_, former_release, ReleaseOf(node), status_);
  relapses_.Add(node, status_, client::TimeSinceBoot());
  if (settle == Duration::zero()) return CheckNoRelapse();
  const Duration give_up_at = client::TimeSinceBoot() + settle + request_.node_timeout;
  Retrier retrier =
      Waiting(node + " has not settled", [=](Duration now) { return now >= give_up_at; });
  return retrier.Await([&](Duration timeout) -> PollResult {
    if (const auto looked = Look(timeout); !looked.ok()) return looked.error();
    if (const Result<> kept = CheckNoRelapse(); !kept.ok()) return PollResult::Fail(kept.status());
    const client::NodeStatus* member = FindMemberToRoll(status_, node);
    if (member == nullptr || !Reports(*member)) {
      return PollResult::NotYet(RollingNotReady("it has gone down again; see its log"));
    }
    if (member->load->uptime >= settle) return PollResult::Done();
    return PollResult::NotYet(RollingNotReady(fmt::format(
        "it must stay up for {}; --settle changes that", config::FormatDuration(settle))));
  });
}

Result<> RollingRun::CheckNoRelapse() {
  // The nodes that an earlier run has finished are watched from now on.
  for (const std::string& node : progress_.done) {
    relapses_.Add(node, status_, client::TimeSinceBoot());
  }
  const std::optional<std::string> node = relapses_.FindRelapse(status_, asked_at_);
  if (!node) return Ok();
  return Failure{.exit_code = ExitCode::kDegraded,
                 .reason = "RESTARTED_AGAIN",
                 .message = fmt::format("{} has restarted again since its turn; find the cause in "
                                        "its log before you restart further nodes",
                                        *node),
                 .metadata = {{"node", *node}}};
}

Result<> RollingRun::CheckOneRelease() const {
  std::vector<std::string> parts;
  for (const auto& [release, nodes] : NodesByRelease(request_, status_)) {
    parts.push_back(fmt::format("{} on {}", Visible(release), Visible(NamesOrNone(nodes))));
  }
  if (parts.size() <= 1) return Ok();
  return Failure{.exit_code = ExitCode::kDegraded,
                 .reason = "MIXED_RELEASES",
                 .message = fmt::format("all nodes have restarted, but their releases differ: {}. "
                                        "Install the same release on their hosts, and run kvctl "
                                        "rolling for the nodes that get another one",
                                        fmt::join(parts, "; "))};
}

std::string RollingRun::ReleaseOf(const std::string& node) const {
  const client::NodeStatus* member = FindMemberToRoll(status_, node);
  return member != nullptr && member->load ? member->load->version : "";
}

// It covers the command, and the waits until the node has returned and settled.
Duration RollingRun::MaintenanceTime() const {
  constexpr Duration kLongestRollingWait = std::chrono::hours(24 * 30);
  constexpr Duration kShortest = std::chrono::minutes(10);
  const Duration waits = 2 * std::min(request_.node_timeout, kLongestRollingWait) +
                         std::min(request_.settle.value_or(Duration::zero()), kLongestRollingWait);
  return std::clamp(waits, kShortest, kLongestRollingWait);
}

Result<> RollingRun::BeginMaintenance(const std::string& node) {
  const client::NodeStatus* member = FindMemberToRoll(status_, node);
  // A longer maintenance is the operator's own, and stays as it is.
  if (member != nullptr && member->maintenance_left > MaintenanceTime()) return Ok();
  KVD_RETURN_IF_ERROR(Waiting("the maintenance has not begun").Run([&](Duration timeout) {
    return client::Admin(session_.cluster())
        .SetMaintenance(node, MaintenanceTime(), {.timeout = timeout});
  }));
  in_maintenance_ = true;
  return Ok();
}

void RollingRun::EndMaintenance(const std::string& node) {
  if (!std::exchange(in_maintenance_, false)) return;
  const auto ended = client::Admin(session_.cluster()).SetMaintenance(node, Duration::zero());
  if (ended.ok()) return;
  session_.Note(fmt::format("{} stays in maintenance for up to {}: {}", node,
                            config::FormatDuration(MaintenanceTime()), ended.error().message));
}

// A finished run leaves no progress behind, so the same command then begins a new one.
Result<> RollingRun::Save() {
  const bool is_finished = NodesLeftToRoll(request_, progress_, status_).empty();
  KVD_ASSIGN_OR_RETURN(const bool saved,
                       Waiting("the progress is not saved").Run([&](Duration timeout) {
                         return store_.Save(is_finished ? nullptr : &progress_, timeout);
                       }));
  return saved ? Ok() : RollingStore::LockLost();
}

Result<> RollingRun::PrintDone(const std::string& node, Duration took) {
  const std::string version = ReleaseOf(node);
  const size_t done = progress_.done.size();
  const size_t total = done + NodesLeftToRoll(request_, progress_, status_).size();
  if (session_.json()) {
    const nlohmann::ordered_json object{{"node", Visible(node)},
                                        {"version", Visible(version)},
                                        {"took_ms", Milliseconds(took)},
                                        {"done", done},
                                        {"total", total}};
    return session_.Print(object.dump() + "\n");
  }
  return session_.PrintUnlessQuiet(
      fmt::format("{} has restarted with {} and caught up, in {} ({} of {})\n", Visible(node),
                  Visible(version), FormatAge(took), done, total));
}

client::Result<std::monostate> RollingRun::Look(Duration timeout) {
  const Duration asked_at = client::TimeSinceBoot();
  auto status = session_.cluster().GetStatus({.timeout = timeout});
  if (!status.ok()) return status.error();
  // A node that has come back with an empty disk lists only the nodes of its cluster file.
  if (status->cluster_id != status_.cluster_id || !status->waiting_for.empty()) {
    return client::Error{.kind = client::ErrorKind::kUnreachable,
                         .message = status->answered_by + " has not joined the cluster yet"};
  }
  status_ = *std::move(status);
  asked_at_ = asked_at;
  return std::monostate();
}

Retrier RollingRun::Waiting(std::string what, std::function<bool(Duration now)> is_overdue) {
  constexpr Duration kFirstNote = std::chrono::seconds(4);
  static constexpr Duration kNoteEvery = std::chrono::seconds(10);
  auto on_wait = [this, subject = std::move(what), overdue = std::move(is_overdue),
                  due = kFirstNote, said = std::string()](std::string_view cause,
                                                          Duration waited) mutable -> Result<> {
    const auto why = [&] {
      return fmt::format("{} after {}: {}", subject, FormatAge(waited), cause);
    };
    if (const Result<> may = CheckMayGoOn(); !may.ok()) {
      return WithSuffix(may.status(), "; " + why());
    }
    if (overdue ? overdue(client::TimeSinceBoot()) : waited >= request_.node_timeout) {
      return RollingNotReady(why());
    }
    if (waited >= due && cause != said) {
      Say(fmt::format("waiting, because {}: {}", subject, cause));
      said = cause;
      due = waited + kNoteEvery;
    }
    return Ok();
  };
  return {session_, kRollingPolicy, {.on_wait = std::move(on_wait)}};
}

Result<> RollingRun::CheckMayGoOn() const {
  if (signal() == 0) return store_.CheckLock();
  return Failure{.exit_code = static_cast<ExitCode>(128 + signal()),
                 .reason = "INTERRUPTED",
                 .message = "interrupted"};
}

void RollingRun::Say(std::string_view text) {
  const size_t done = progress_.done.size();
  const size_t left = NodesLeftToRoll(request_, progress_, status_).size();
  session_.Note(fmt::format("[{}/{}] {}", std::min(done + 1, done + left), done + left, text));
}

Failure RollingRun::WithStanding(Failure failure) const {
  const std::vector<std::string> left = NodesLeftToRoll(request_, progress_, status_);
  failure.metadata.try_emplace("node", current_);
  failure.metadata["nodes_done"] = fmt::format("{}", fmt::join(progress_.done, ","));
  failure.metadata["nodes_left"] = fmt::format("{}", fmt::join(left, ","));
  if (failure.reason == "NOT_READY" && session_.IsOutOfTime()) {
    failure.message = fmt::format("--timeout was over at {}: {}", current_, failure.message);
  }
  if (in_maintenance_) {
    failure.message += fmt::format(". {} stays in maintenance for up to {}", current_,
                                   config::FormatDuration(MaintenanceTime()));
  }
  if (!has_begun_) return WithSuffix(std::move(failure), ". No command was run");
  const std::string next = store_.keeps_progress()
                               ? "repeat it as kvctl rolling --continue ... -- COMMAND"
                               : "name the nodes that are left";
  return WithSuffix(std::move(failure),
                    fmt::format(". Done: {}. Left: {}. To continue, {}",
                                NamesOrNone(progress_.done), NamesOrNone(left), next));
}

}  // namespace kvd::kvctl
