// top: what the nodes are doing, live.

#include <algorithm>
#include <chrono>
#include <future>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/refresh.h"
#include "client/kvctl/status/activity_poller.h"
#include "client/kvctl/status/commands.h"
#include "client/kvctl/status/render_top.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kShortest = std::chrono::milliseconds(100);

// Rates need two samples. The second one comes early, so that the first page appears soon.
constexpr Duration kFirstPage = std::chrono::milliseconds(300);

// The timeout for polling one node, to which two round trips are added. A node that does not answer
// is not polled again for kSkipped.
constexpr Duration kAskLimit = std::chrono::seconds(1);
constexpr Duration kSkipped = std::chrono::seconds(10);

// Takes samples of the whole cluster. Each node counts only the requests of its own clients, and
// knows the log index only of its own replicas. So all nodes are asked, in parallel.
class Sampler {
 public:
  explicit Sampler(Session& session) : session_(session) {}

  client::Result<Sample> Take() {
    const Duration began = stopwatch_.Elapsed();
    auto status = session_.cluster().GetStatus({.timeout = PollTimeout(session_)});
    if (!status.ok()) return status.error();
    const Duration status_at = stopwatch_.Elapsed();
    auto ring = session_.cluster().GetRing({.timeout = PollTimeout(session_)});
    if (!ring.ok()) return ring.error();
    Sample sample{
        .status = *std::move(status), .ring = *std::move(ring), .at = stopwatch_.Elapsed()};
    if (sample.status.traffic) {
      sample.traffic[sample.status.answered_by] = {*sample.status.traffic, status_at};
    }
    // The GetStatus() call may have included connecting, so its duration shows how long it may
    // take to connect to another node and ask it.
    AskOthers(sample, std::min(PollTimeout(session_), kAskLimit + 2 * (status_at - began)));
    if (CheckHealth({.status = sample.status}).Has(Finding::Cause::kCatchingUp)) {
      const auto jobs = client::Admin(session_.cluster()).ListJobs({}, {.timeout = kAskLimit});
      if (jobs.ok()) sample.jobs = *jobs;
    }
    sample.crowding = FindCrowding(sample.status);
    if (sample.crowding) sample.crowding->tag = TagOf(*sample.crowding);
    return sample;
  }

 private:
  struct NodeReport {
    std::optional<client::ClusterStatus> status;  // nullopt if the node did not answer.
    Duration at{};
    std::optional<client::Ring> ring{};  // The node's view of the ring, if it was requested.
  };

  static bool IsComplete(const client::Ring& ring) {
    return std::ranges::none_of(ring.partitions,
                                [](const auto& partition) { return partition.base == 0; });
  }

  void ForgetDeparted(const std::vector<client::NodeStatus>& nodes) {
    std::erase_if(clients_, [&](const auto& each) {
      return std::ranges::count(nodes, each.first, &client::NodeStatus::address) == 0;
    });
    std::erase_if(silent_since_, [&](const auto& each) {
      return std::ranges::count(nodes, each.first, &client::NodeStatus::name) == 0;
    });
  }

  void AskOthers(Sample& sample, Duration limit) {
    ForgetDeparted(sample.status.nodes);
    const bool with_ring = !IsComplete(sample.ring);
    std::map<std::string, std::future<NodeReport>> asked;
    for (const client::NodeStatus& node : sample.status.nodes) {
      if (node.state != client::NodeState::kUp || node.name == sample.status.answered_by) continue;
      const auto silent = silent_since_.find(node.name);
      if (silent != silent_since_.end() && sample.at - silent->second < kSkipped) continue;
      const auto opened =
          clients_[node.address].Open(session_.AccessTo(node.address, sample.status.cluster_id));
      if (!opened.ok()) continue;
      asked[node.name] = std::async(
          std::launch::async, [=, this] { return Ask(**opened, with_ring, {.timeout = limit}); });
    }
    for (auto& [node, answer] : asked) {
      const NodeReport report = answer.get();
      if (!report.status) silent_since_[node] = sample.at;
      if (report.status && report.status->traffic) {
        sample.traffic[node] = {*report.status->traffic, report.at};
      }
      if (report.ring) Complete(sample.ring, *report.ring);
    }
  }

  [[nodiscard]] NodeReport Ask(const client::Client& node, bool with_ring,
                               const client::CallOptions& options) const {
    auto status = node.GetStatus(options);
    if (!status.ok()) return {};
    NodeReport report{.status = *std::move(status), .at = stopwatch_.Elapsed()};
    if (!with_ring) return report;
    auto ring = node.GetRing(options);
    if (ring.ok()) report.ring = *std::move(ring);
    return report;
  }

  static void Complete(client::Ring& ring, const client::Ring& theirs) {
    if (theirs.partitions.size() != ring.partitions.size()) return;
    for (size_t p = 0; p < ring.partitions.size(); ++p) {
      ring.partitions[p].base = std::max(ring.partitions[p].base, theirs.partitions[p].base);
    }
  }

  // The key tag that fills a crowded partition. Cached, so that top scans each partition only once.
  std::optional<std::string> TagOf(const Crowding& crowding) {
    const auto [known, is_new] = tags_.try_emplace(crowding.partition);
    if (is_new) known->second = SampleTag(session_.cluster(), crowding, PollTimeout(session_));
    return known->second;
  }

  Session& session_;
  std::map<std::string, Kept<client::Client>> clients_;  // By address.
  std::map<std::string, Duration> silent_since_;         // By node: when it last failed to answer.
  std::map<PartitionId, std::optional<std::string>> tags_;
  Stopwatch stopwatch_;
};

Result<ActivityView> ActivityViewOf(const CommandLine& line) {
  constexpr uint64_t kMostRows = 100;
  ActivityView view{line.Has("keys"), line.Has("clients"), line.Has("by-bytes")};
  if (!view.keys && !view.clients && (view.by_bytes || line.Has("limit"))) {
    return UsageFailure("top: --by-bytes and --limit go with --keys or --clients");
  }
  KVD_RETURN_IF_ERROR(TakeOption(line, "limit", config::ParseNumber, view.rows));
  if (view.rows == 0 || view.rows > kMostRows) return UsageFailure("--limit: from 1 to 100");
  return view;
}

Result<> TopActivity(Session& session, const ActivityView& view, Duration interval,
                     uint64_t count) {
  ActivityPoller poller(session);
  uint64_t pages = 0;
  return RefreshUntilDone(session, interval, [&]() -> Frame {
    const auto status = session.cluster().GetStatus({.timeout = PollTimeout(session)});
    if (!status.ok()) return {.error = status.error()};
    const auto activity = poller.Poll(*status);
    if (!activity.ok()) return {.error = activity.error()};
    ++pages;
    return {.page = session.json() ? ActivityJson(*activity, view)
                                   : RenderActivity(*activity, view, session.settings().out_colour,
                                                    session.columns()),
            .state = std::to_string(pages),
            .is_last = pages == count};
  });
}

Result<> Top(Session& session, const CommandLine& line) {
  Duration interval = std::chrono::seconds(1);
  KVD_RETURN_IF_ERROR(TakeOption(line, "interval", config::ParseDuration, interval));
  if (interval < kShortest) return UsageFailure("--interval: 100ms at least");
  uint64_t count = std::numeric_limits<uint64_t>::max();
  KVD_RETURN_IF_ERROR(TakeOption(line, "count", config::ParseNumber, count));
  if (count == 0) return UsageFailure("--count: 1 at least");
  KVD_ASSIGN_OR_RETURN(const ActivityView view, ActivityViewOf(line));
  KVD_RETURN_IF_ERROR(session.Connect());
  if (view.keys || view.clients) return TopActivity(session, view, interval, count);

  Sampler sampler(session);
  auto first = sampler.Take();
  if (!first.ok()) return first.error();
  Sample before = *std::move(first);
  Rest(session, std::min(interval, kFirstPage));
  uint64_t pages = 0;
  return RefreshUntilDone(session, interval, [&]() -> Frame {
    auto now = sampler.Take();
    if (!now.ok()) return {.error = now.error()};
    const Sample earlier = std::exchange(before, *std::move(now));
    ++pages;
    return {.page = session.json() ? TopJson(earlier, before)
                                   : RenderTop(earlier, before, session.settings().out_colour,
                                               session.columns()),
            .state = std::to_string(pages),
            .is_last = pages == count};
  });
}

}  // namespace

CommandSpec TopCommand() {
  return {.name = "top",
          .run = Top,
          .usage = "[--keys] [--clients] [--interval DUR] [--count N]",
          .text = "show the live activity of the nodes",
          .more =
              "Shows the reads and writes per second of each node, with their approximate\n"
              "median and 99th percentile latencies. A read counts for the node that received\n"
              "it, and a write counts for the node that owns its partition. The screen also\n"
              "shows how much data each node holds, how fast that data grows, and which\n"
              "partitions get the most writes. Press q to quit.\n"
              "\n"
              "--keys and --clients show the busiest keys and clients instead. The figures\n"
              "come from a sample of the gRPC and Redis requests of the last 3 to 4 seconds.\n"
              "These options require the admin right, and show only keys that you may read.",
          .examples = {"kvctl top", "kvctl top --interval 5s --count 12 -o json",
                       "kvctl top --keys --clients --count 1"},
          .options = {{"keys", 0, "", "", "show the busiest keys"},
                      {"clients", 0, "", "", "show the busiest clients"},
                      {"by-bytes", 0, "", "", "rank by bytes instead of by reads and writes"},
                      {"limit", 0, "N", "", "show N keys or clients (default 10)"},
                      {"interval", 0, "DUR", "", "time between updates (default 1s)"},
                      {"count", 0, "N", "", "exit after N updates"}}};
}

}  // namespace kvd::kvctl
