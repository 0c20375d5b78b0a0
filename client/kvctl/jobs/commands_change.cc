// join, leave, remove, replace, rebalance, replicas: changes of the cluster. On a terminal, each
// shows its plan, asks for confirmation, and follows the job.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/commands.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/jobs/render_plan.h"
#include "client/kvctl/jobs/rollout.h"
#include "client/kvctl/term/interrupt.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr const char* kChanges =
    "The cluster makes this change in a background job. On a terminal, kvctl shows\n"
    "the plan, asks for confirmation, and shows the job's progress until it ends.\n"
    "Ctrl-C stops only kvctl, and the job continues. In a script, you must give\n"
    "--yes, and kvctl prints the job without waiting for it unless you add --wait.\n"
    "\n"
    "The exit code is 10 if the change is refused as unsafe, and 12 if the job was\n"
    "aborted.";

constexpr OptionSpec kPlan{.name = "plan", .text = "only show the plan, and change nothing"};
constexpr OptionSpec kWait{.name = "wait", .text = "wait until the job has ended"};
constexpr OptionSpec kZone{
    .name = "zone", .value = "Z", .text = "the new node's zone, used only for the plan"};
constexpr OptionSpec kAddress{
    .name = "address", .value = "HOST:PORT", .text = "its address, used only in the start hint"};
constexpr OptionSpec kFewerReplicas{.name = "accept-fewer-replicas",
                                    .text = "proceed even if too few nodes remain"};

using client::Change;
using client::Job;

constexpr Duration kAskAgainEvery = std::chrono::milliseconds(500);

// How many addresses the suggested --join option lists: several, in case one node stops.
constexpr size_t kNodesToJoin = 3;

std::string TextOf(const CommandLine& line, std::string_view option) {
  const std::string* value = line.Value(option);
  return value == nullptr ? "" : *value;
}

// Advice on how to start the new node. `address`: where it should run; may be empty.
std::string HowToStart(const std::string& node, const std::string& address,
                       const client::ClusterStatus& status) {
  std::vector<std::string> peers;
  for (const client::NodeStatus& member : status.nodes) {
    if (member.state != client::NodeState::kUp || member.peer_address.empty()) continue;
    if (peers.size() < kNodesToJoin) peers.push_back(member.peer_address);
  }
  return fmt::format("start it{} with  kvd --config FILE --node {} --join {}",
                     address.empty() ? "" : " at " + address, node,
                     peers.empty() ? "HOST:PORT" : fmt::format("{}", fmt::join(peers, ",")));
}

// Whether `job` is carrying out `change`. Several joining nodes may share a job.
bool Makes(const Job& job, const AnyChange& change) {
  if (job.id == 0 || job.has_ended()) return false;
  if (const auto* set = std::get_if<client::SetReplicas>(&change)) {
    return job.replicas == set->replicas && job.state != client::JobState::kAborting;
  }
  const auto& of_nodes = std::get<Change>(change);
  if (job.kind != client::KindOf(of_nodes)) return false;
  return std::ranges::all_of(client::NodesOf(of_nodes), [&](const std::string& node) {
    return std::ranges::find(job.nodes, node) != job.nodes.end();
  });
}

// Runs one command that changes the cluster: shows the plan, asks for consent, and starts the job.
class Changer {
 public:
  Changer(Session& session, const CommandLine& line, AnyChange change)
      : session_(session),
        line_(line),
        change_(std::move(change)),
        follows_(line.Has("wait") || session.settings().on_terminal) {}

  // REQUIRES: the session is connected.
  Result<> Run() {
    WarnIfNewReplicasMustWait();
    WarnIfPreferenceShrinks();
    if (line_.Has("plan")) return ShowPlan();
    KVD_RETURN_IF_ERROR(CheckConsent());
    if (HasNothingToDo()) {
      session_.Note("nothing to do: the replicas are spread as evenly as the zones permit");
      return Ok();
    }
    if (HasReplicasAlready()) return ReportSameReplicas();
    session_.LiftDefaultTimeout();
    if (ShowsPlan()) {
      if (const auto job = FindRunningJob()) {
        session_.Note(fmt::format("under way already: {}", JobTitle(*job)));
        return Attend(*job);
      }
      KVD_RETURN_IF_ERROR(ShowPlan());
      if (!consented() && !session_.Confirm("Proceed?")) return Declined();
    }
    return Start();
  }

 private:
  [[nodiscard]] client::Admin admin() { return client::Admin(session_.cluster()); }

  // nullptr if the number of replicas changes.
  [[nodiscard]] const Change* of_nodes() const { return std::get_if<Change>(&change_); }

  // Whether the user has already consented: by --yes, or for `remove` by --confirm NODE.
  [[nodiscard]] bool consented() const {
    return session_.settings().yes || std::get_if<client::Remove>(of_nodes()) != nullptr;
  }

  [[nodiscard]] bool ShowsPlan() const {
    const Settings& settings = session_.settings();
    const bool is_read = settings.on_terminal && !session_.json() && !settings.quiet;
    return is_read || !consented();
  }

  Result<> CheckConsent() const {
    const std::string_view command = line_.command->name;
    if (const auto* remove = std::get_if<client::Remove>(of_nodes())) {
      const std::string* confirmed = line_.Value("confirm");
      if (confirmed == nullptr) {
        return UsageFailure(fmt::format(
            "remove: what only {0} holds is lost; to go on, confirm its name: --confirm {0}",
            config::InQuotes(remove->node)));
      }
      if (*confirmed == remove->node) return Ok();
      return UsageFailure(fmt::format("remove: --confirm says {}, and the node is {}",
                                      config::InQuotes(*confirmed),
                                      config::InQuotes(remove->node)));
    }
    if (consented() || session_.settings().may_ask) return Ok();
    return UsageFailure(
        fmt::format("{}: cannot ask for confirmation without a terminal; add --yes to begin, or "
                    "--plan to see what it would do",
                    command));
  }

  // Whether a rebalance would move nothing. An error is left for the later calls to report.
  [[nodiscard]] bool HasNothingToDo() {
    if (std::get_if<client::Rebalance>(of_nodes()) == nullptr) return false;
    const auto plan = AskForPlan(PollTimeout(session_));
    return plan.ok() && plan->copies == 0;
  }

  // The cluster itself refuses a lower number while a node is down.
  void WarnIfNewReplicasMustWait() {
    const auto* set = std::get_if<client::SetReplicas>(&change_);
    if (set == nullptr) return;
    const auto status = session_.cluster().GetStatus({.timeout = PollTimeout(session_)});
    if (!status.ok() || set->replicas <= status->replication) return;
    const std::string down = NamesOfNodesDown(*status);
    if (down.empty()) return;
    session_.Warn("NODE_DOWN", "the job would wait for nodes that are down; start " + down);
  }

  void WarnIfPreferenceShrinks() {
    if (std::get_if<client::Join>(of_nodes()) == nullptr) return;
    const auto status = session_.cluster().GetStatus({.timeout = PollTimeout(session_)});
    if (!status.ok() || !status->preference.is_set()) return;
    const auto plan = AskForPlan(PollTimeout(session_));
    if (!plan.ok()) return;
    const OwnerPreference& preferred = status->preference;
    uint32_t replicas = 0;
    for (const client::Plan::Share& share : plan->after.shares) {
      if (preferred.Matches(client::RingNode{share.node, "", share.zone})) {
        replicas += share.replicas;
      }
    }
    if (replicas >= status->partitions) return;
    session_.Warn("PASSED_OVER",
                  fmt::format("the preferred {} will own at most {} of {} partitions",
                              preferred.ToString(), replicas, status->partitions));
  }

  // There is no plan while a job still creates the replicas.
  [[nodiscard]] bool HasReplicasAlready() {
    const auto* set = std::get_if<client::SetReplicas>(&change_);
    if (set == nullptr) return false;
    const auto status = session_.cluster().GetStatus({.timeout = PollTimeout(session_)});
    if (!status.ok() || status->replication_wished != set->replicas) return false;
    const auto plan = AskForPlan(PollTimeout(session_));
    return plan.ok() && plan->before.replication == set->replicas;
  }

  Result<> ReportSameReplicas() {
    session_.Note("nothing to do: each key has that many replicas");
    if (!session_.json()) return Ok();
    Job job;
    job.kind = client::JobKind::kReplicas;
    job.state = client::JobState::kDone;
    job.replicas = std::get<client::SetReplicas>(change_).replicas;
    return session_.Print(JobJson(job));
  }

  // Finds a job that already carries out this change, such as one that the user detached from.
  std::optional<Job> FindRunningJob() {
    const auto jobs = admin().ListJobs(std::nullopt, {.timeout = PollTimeout(session_)});
    if (!jobs.ok()) return std::nullopt;  // ShowPlan() reports the error.
    const auto it =
        std::ranges::find_if(*jobs, [&](const Job& job) { return Makes(job, change_); });
    if (it == jobs->end()) return std::nullopt;
    return *it;
  }

  Result<> ShowPlan() {
    const auto plan = AskForPlan(session_.TimeLeft());
    if (!plan.ok()) return plan.error();
    if (session_.json()) return session_.Print(PlanJson(change_, *plan));
    const auto ping = session_.cluster().Ping({.timeout = PollTimeout(session_)});
    return session_.Print(RenderPlan(change_, *plan, ping.ok() ? ping->cluster : ""));
  }

  static Failure Declined() {
    return {.exit_code = ExitCode::kError, .reason = "DECLINED", .message = "not started"};
  }

  Result<> Start() {
    const auto job = [&] {
      const LastWords words("kvctl: interrupted; it may have begun: kvctl jobs\n");
      return Ask(session_.TimeLeft());
    }();
    if (!job.ok()) return job.error();
    if (job->id != 0) return Attend(*job);
    const client::ClusterStatus status = DiscoverNodes(session_);
    std::vector<std::string> nodes;
    if (const Change* change = of_nodes()) nodes = client::NodesOf(*change);
    const std::string node = nodes.empty() ? "" : nodes.back();
    const std::string how = HowToStart(node, TextOf(line_, "address"), status);
    if (!follows_) return NotCalledIn(*job, how);
    session_.Note(fmt::format("waiting for {} to call in: {}", node, how));
    if (session_.json()) KVD_RETURN_IF_ERROR(session_.Print(JobJson(*job)));
    return AwaitCallIn(*job, how);
  }

  client::Result<Job> Ask(std::optional<Duration> timeout) {
    const client::ChangeOptions options{.timeout = timeout,
                                        .asked_by = session_.settings().asked_by};
    if (const Change* change = of_nodes()) return admin().StartChange(*change, options);
    return admin().StartReplicas(std::get<client::SetReplicas>(change_), options);
  }

  client::Result<client::Plan> AskForPlan(std::optional<Duration> timeout) {
    if (const Change* change = of_nodes()) return admin().PlanChange(*change, {.timeout = timeout});
    return admin().PlanReplicas(std::get<client::SetReplicas>(change_), {.timeout = timeout});
  }

  // Repeats the request for the change until the new node has contacted the cluster.
  Result<> AwaitCallIn(Job job, const std::string& how) {
    const LastWords words(fmt::format("{}kvctl: interrupted; it has not begun\n",
                                      session_.settings().animated ? "\n" : ""));
    Retrier retrier = JobRetrier(session_, kAskAgainEvery);
    bool is_first = true;  // The caller has just asked.
    const Result<> begun = retrier.Await([&](Duration timeout) -> PollResult {
      if (!std::exchange(is_first, false)) {
        auto again = Ask(timeout);
        if (!again.ok()) return again.error();
        job = *std::move(again);
      }
      return job.id != 0 ? PollResult::Done() : PollResult::NotYet(NotCalledIn(job, how));
    });
    if (!begun.ok()) return retrier.ran_out_of_time() ? NotCalledIn(job, how) : begun;
    return Attend(job);
  }

  static Failure NotCalledIn(const Job& job, const std::string& how) {
    return {.exit_code = ExitCode::kRefused,
            .reason = "NOT_CALLED_IN",
            .message =
                fmt::format("not begun: {}; {}",
                            job.reason.empty() ? "its node has not called in" : job.reason, how)};
  }

  Result<> Attend(const Job& job) {
    if (follows_) return FollowJob(session_, job);
    if (session_.json()) return session_.Print(JobJson(job));
    return session_.PrintUnlessQuiet(JobLine(job) + "\n");
  }

  Session& session_;
  const CommandLine& line_;
  const AnyChange change_;
  const bool follows_;
};

Result<> ChangeCluster(Session& session, const CommandLine& line, AnyChange change) {
  KVD_RETURN_IF_ERROR(session.Connect());
  return Changer(session, line, std::move(change)).Run();
}

Result<> Join(Session& session, const CommandLine& line) {
  return ChangeCluster(session, line,
                       client::Join{.node = line.arguments[0], .zone = TextOf(line, "zone")});
}

Result<> Leave(Session& session, const CommandLine& line) {
  return ChangeCluster(session, line,
                       client::Leave{.node = line.arguments[0],
                                     .accept_fewer_copies = line.Has("accept-fewer-replicas")});
}

Result<> Remove(Session& session, const CommandLine& line) {
  return ChangeCluster(session, line,
                       client::Remove{.node = line.arguments[0],
                                      .accept_fewer_copies = line.Has("accept-fewer-replicas")});
}

Result<> Replace(Session& session, const CommandLine& line) {
  return ChangeCluster(
      session, line,
      client::Replace{
          .node = line.arguments[0], .by = line.arguments[1], .zone = TextOf(line, "zone")});
}

Result<> Rebalance(Session& session, const CommandLine& line) {
  return ChangeCluster(session, line, client::Rebalance{});
}

Result<> ChangeReplicas(Session& session, const CommandLine& line) {
  const auto count = config::ParseNumber(line.arguments[0]);
  if (!count.ok() || *count < 1 || *count > kMaxReplication) {
    return UsageFailure(fmt::format("replicas: {} is no number from 1 to {}",
                                    config::InQuotes(line.arguments[0]), kMaxReplication));
  }
  // The plan shows the risk that the user is asked to accept.
  const bool accepts_fewer = line.Has("accept-fewer-replicas") || line.Has("plan");
  return ChangeCluster(session, line,
                       client::SetReplicas{.replicas = static_cast<uint32_t>(*count),
                                           .accept_fewer_copies = accepts_fewer});
}

}  // namespace

std::vector<CommandSpec> ChangeCommands() {
  return {
      {.name = "join",
       .run = Join,
       .usage = "NAME [--zone Z] [--address HOST:PORT]",
       .text = "add a node to the cluster",
       .more = kChanges,
       .examples = {"kvctl join n4 --zone rack-d", "kvctl join n4 --plan"},
       .min_arguments = 1,
       .max_arguments = 1,
       .options = {kZone, kAddress, kPlan, kWait}},
      {.name = "leave",
       .run = Leave,
       .alias = "decommission",
       .usage = "NODE [--accept-fewer-replicas]",
       .text = "move a node's replicas to other nodes, and then stop it",
       .more = kChanges,
       .examples = {"kvctl leave n2", "kvctl leave n2 --yes --wait"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "NODE",
       .options = {kFewerReplicas, kPlan, kWait}},
      {.name = "remove",
       .run = Remove,
       .usage = "NODE --confirm NODE [--accept-fewer-replicas]",
       .text = "remove a node that is permanently lost",
       .more = "The cluster starts a background job that rebuilds the node's replicas from the\n"
               "copies on other nodes. On a terminal, kvctl shows the plan and then the job's\n"
               "progress until it ends. Ctrl-C stops only kvctl, and the job continues.\n"
               "\n"
               "The exit code is 10 if the removal is refused as unsafe, and 12 if the job was\n"
               "aborted.",
       .examples = {"kvctl remove n3 --confirm n3", "kvctl remove n3 --plan"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "NODE",
       .options = {{"confirm", 0, "NODE", "", "repeat the node's name to confirm"},
                   kFewerReplicas,
                   kPlan,
                   kWait}},
      {.name = "replace",
       .run = Replace,
       .usage = "OLD NEW [--zone Z] [--address HOST:PORT]",
       .text = "replace a node with a new one",
       .more = kChanges,
       .examples = {"kvctl replace n3 n4"},
       .min_arguments = 2,
       .max_arguments = 2,
       .choices = "NODE",
       .options = {kZone, kAddress, kPlan, kWait}},
      {.name = "rebalance",
       .run = Rebalance,
       .text = "spread the replicas as evenly as zones permit",
       .more = kChanges,
       .examples = {"kvctl rebalance --plan"},
       .options = {kPlan, kWait}},
      {.name = "replicas",
       .run = ChangeReplicas,
       .usage = "N [--accept-fewer-replicas]",
       .text = "change the number of replicas of each key",
       .more = kChanges,
       .examples = {"kvctl replicas 3 --plan", "kvctl replicas 3 --yes --wait"},
       .min_arguments = 1,
       .max_arguments = 1,
       .options = {{"accept-fewer-replicas", 0, "", "",
                    "allow the number of replicas to be lowered"},
                   kPlan,
                   kWait}},
  };
}

}  // namespace kvd::kvctl
