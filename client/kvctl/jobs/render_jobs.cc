#include "client/kvctl/jobs/render_jobs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

using client::Job;
using client::JobState;
using nlohmann::ordered_json;

// "0:45", "1:02:03".
std::string FormatClock(Duration left) {
  const auto s = std::chrono::ceil<std::chrono::seconds>(left).count();
  if (s < 3600) return fmt::format("{}:{:02}", s / 60, s % 60);
  return fmt::format("{}:{:02}:{:02}", s / 3600, s / 60 % 60, s % 60);
}

// "0.9/1.6 GiB": both in the unit that suits the total.
std::string FormatBytesOf(uint64_t part, uint64_t total) {
  constexpr std::array kUnits = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  if (total < 1024) return fmt::format("{}/{} bytes", part, total);
  size_t unit = 0;
  double scale = 1024;
  while (unit + 1 < kUnits.size() && static_cast<double>(total) / scale >= 1024) {
    scale *= 1024;
    ++unit;
  }
  return fmt::format("{:.1f}/{:.1f} {}", static_cast<double>(part) / scale,
                     static_cast<double>(total) / scale, kUnits.at(unit));
}

std::string CopiesOf(const Job& job) {
  return fmt::format("{}/{}", job.copies_done(), job.copies);
}

std::string RateOf(const Job& job) {
  if (job.has_ended() || job.bytes_per_second == 0) return {};
  return FormatBytes(job.bytes_per_second) + "/s";
}

std::string LeftOf(const Job& job) {
  return job.has_ended() || !job.left ? std::string() : FormatClock(*job.left);
}

// Of a job that has ended, how long it ran.
std::string AgeOf(const Job& job) {
  if (job.started_at != 0 && job.ended_at >= job.started_at) {
    constexpr UnixMillis kCentury = UnixMillis{100} * 365 * 24 * 3600 * 1000;
    return FormatAge(std::chrono::milliseconds(std::min(job.ended_at - job.started_at, kCentury)));
  }
  return job.age > Duration::zero() ? FormatAge(job.age) : "";
}

std::string AskerOf(const Job& job) {
  const bool is_automatic = job.kind == client::JobKind::kRemove && job.asked_by == "remove_after";
  return is_automatic ? "topology.remove_after" : job.asked_by;
}

std::string ShownJobReason(const Job& job) {
  if (job.reason.empty() && AwaitsRenewedNode(job)) return "the damaged node restarts empty";
  return job.reason;
}

// Undoing a rise of replicas copies nothing, so its counters look complete from the start.
bool AbortsWithoutCopying(const Job& job) {
  return job.kind == client::JobKind::kReplicas && job.state == JobState::kAborting &&
         job.copies_left == 0;
}

std::string JobStateWithReason(const Job& job) {
  std::string out(client::JobStateName(job.state));
  if (!job.reason.empty()) out += ": " + Visible(job.reason);
  return out;
}

// The text after a job's title: its progress, plus its state and reason unless it is running. An
// aborted job shows no progress, because its counters describe the rollback.
std::string Figures(const Job& job) {
  if (job.state == JobState::kAborted) return " aborted";
  if (AbortsWithoutCopying(job)) return fmt::format(" {}", JobStateWithReason(job));
  if (AwaitsRenewedNode(job)) return fmt::format(" {}", Visible(ShownJobReason(job)));
  std::string out = fmt::format("{:>3}%  {} replicas", PercentDone(job), CopiesOf(job));
  if (job.bytes_total() > 0) out += "  " + FormatBytesOf(job.bytes_done, job.bytes_total());
  if (job.state == JobState::kRunning) {
    if (const std::string rate = RateOf(job); !rate.empty()) out += "  " + rate;
    if (const std::string left = LeftOf(job); !left.empty()) out += "  " + left + " left";
    return out;
  }
  return fmt::format("{}  {}", out, JobStateWithReason(job));
}

Tint JobTint(JobState state) {
  switch (state) {
    case JobState::kDone:
      return Tint::kGreen;
    case JobState::kRunning:
      return Tint::kNone;
    case JobState::kAborted:
      return Tint::kRed;
    default:
      return Tint::kYellow;
  }
}

std::vector<Table::Cell> RowOf(const Job& job) {
  // The counters of an aborted job describe its rollback, so they are not shown.
  const bool counts = job.id != 0 && job.state != JobState::kAborted && !AwaitsRenewedNode(job) &&
                      !AbortsWithoutCopying(job);
  std::string remark = ShownJobReason(job);
  if (remark.empty() && !job.has_ended() && job.bytes_total() > 0) {
    remark = FormatBytesOf(job.bytes_done, job.bytes_total()) + " copied";
  }
  return {{job.id == 0 ? "" : std::to_string(job.id)},
          {std::string(client::JobKindName(job.kind))},
          {fmt::format("{}", fmt::join(job.nodes, ","))},
          {std::string(client::JobStateName(job.state)), JobTint(job.state)},
          {counts ? CopiesOf(job) : ""},
          {RateOf(job)},
          {LeftOf(job)},
          {AgeOf(job)},
          {std::move(remark)},
          {job.started_at != 0 ? FormatTimestamp(job.started_at) : ""},
          {AskerOf(job)}};
}

}  // namespace

std::string JobTitle(const Job& job) {
  std::string title = job.id == 0 ? "" : fmt::format("job {} ", job.id);
  title += client::JobKindName(job.kind);
  if (job.replicas != 0) title += fmt::format(" {}", job.replicas);
  for (const std::string& node : job.nodes) title += " " + Visible(node);
  return title;
}

uint64_t PercentDone(const Job& job) {
  if (AwaitsRenewedNode(job) || AbortsWithoutCopying(job)) return 0;
  if (job.copies == 0) return 100;
  const auto percent = [](uint64_t part, uint64_t total) {
    return static_cast<uint64_t>(100.0 * static_cast<double>(part) / static_cast<double>(total));
  };
  // Only the bytes advance within a large partition. They are complete before its replica votes.
  const uint64_t of_bytes = job.bytes_total() > 0 ? percent(job.bytes_done, job.bytes_total()) : 0;
  return std::max(percent(job.copies_done(), job.copies), std::min<uint64_t>(of_bytes, 99));
}

std::string JobLine(const Job& job) {
  return fmt::format("{}  {}", JobTitle(job), Figures(job));
}

std::string ProgressBar(const Job& job, size_t columns) {
  return BarLine(JobTitle(job) + "   ", PercentDone(job), Figures(job), columns);
}

std::string JobsTable(const std::vector<Job>& jobs, bool colour) {
  if (jobs.empty()) return "no jobs\n";
  Table table;
  table.AddColumns(
      {"ID", "KIND", "NODE", "STATE", "DONE", "RATE", "LEFT", "AGE", "REASON", "STARTED", "BY"});
  for (const Job& job : jobs) table.AddRow(RowOf(job));
  return table.Render(colour);
}

std::string JobJson(const Job& job) {
  ordered_json object;
  object["job"] = job.id;
  object["kind"] = client::JobKindName(job.kind);
  object["node"] = job.nodes.empty() ? "" : Visible(job.nodes.front());
  object["nodes"] = ordered_json::array();
  for (const std::string& node : job.nodes) object["nodes"].push_back(Visible(node));
  object["state"] = client::JobStateName(job.state);
  object["done"] = job.copies_done();
  object["total"] = job.copies;
  object["bytes_done"] = job.bytes_done;
  object["bytes_total"] = job.bytes_total();
  object["bytes_per_second"] = job.bytes_per_second;
  object["age_ms"] = Milliseconds(job.age);
  object["left_ms"] = job.left ? ordered_json(Milliseconds(*job.left)) : ordered_json(nullptr);
  object["reason"] = Visible(job.reason);
  object["asked_by"] = Visible(job.asked_by);
  if (job.replicas != 0) object["replicas"] = job.replicas;
  if (job.started_at != 0) object["started_at_ms"] = job.started_at;
  if (job.ended_at != 0) object["ended_at_ms"] = job.ended_at;
  return object.dump() + "\n";
}

std::string JobsJson(const std::vector<Job>& jobs) {
  std::string out;
  for (const Job& job : jobs) out += JobJson(job);
  return out;
}

bool AwaitsRenewedNode(const Job& job) {
  return job.kind == client::JobKind::kReplace && job.nodes.size() == 1 &&
         job.state == JobState::kRunning;
}

}  // namespace kvd::kvctl
