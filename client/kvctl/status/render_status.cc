#include "client/kvctl/status/render_status.h"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/preference.h"
#include "client/kvctl/health/slow_node.h"
#include "client/kvctl/status/render_standby.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::NodeState;
using client::NodeStatus;
using nlohmann::ordered_json;

std::string JobsText(JobCount jobs) {
  if (!jobs) return "jobs unknown";
  return *jobs == 0 ? "no jobs" : Plural(*jobs, "job");
}

std::string Summary(const ClusterStatus& status, const Health& health, JobCount jobs, bool colour) {
  if (status.awaits_admission) {
    return fmt::format(
        "cluster {}   exists   {}\n", Visible(status.cluster),
        Paint(Visible(status.answered_by) + " is NO MEMBER yet", Tint::kYellow, colour));
  }
  const bool is_healthy = health.state() == Health::State::kHealthy;
  const bool is_founding = health.state() == Health::State::kFounding;
  std::string name(HealthName(health.state()));
  if (!is_healthy) absl::AsciiStrToUpper(&name);
  const Tint tint = is_healthy ? Tint::kGreen : is_founding ? Tint::kYellow : Tint::kRed;
  const std::string out =
      fmt::format("cluster {}   {}", Visible(status.cluster), Paint(name, tint, colour));
  if (is_founding) {
    return out + fmt::format("   {} in the cluster file\n", Plural(status.nodes.size(), "node"));
  }
  return out + fmt::format("   {}/{} nodes up", health.nodes_up, status.nodes.size()) +
         fmt::format("   epoch {}   {} x {}   {}\n", status.epoch.value,
                     Plural(status.partitions, "partition"), Plural(status.replication, "replica"),
                     JobsText(jobs));
}

// The free share of the whole disk, as df reports it.
Table::Cell FreeOf(const std::optional<client::NodeLoad>& load) {
  const auto percent = load ? load->disk_free_percent() : std::nullopt;
  if (!percent) return {""};
  const Tint tint = load->disk_full ? Tint::kRed : IsDiskLow(*load) ? Tint::kYellow : Tint::kNone;
  return {fmt::format("{}%", *percent), tint};
}

std::string Line(std::string_view lead, const std::string& text) {
  return fmt::format("{}{}\n", lead, Visible(text));
}

ordered_json CatchUpJson(const NodeStatus& node) {
  const auto left = TimeToCatchUp(*node.load);
  return {{"node", Visible(node.name)},
          {"bytes_left", node.load->catch_up_bytes},
          {"bytes_per_second", node.load->catch_up_bytes_per_second},
          {"left_ms", left ? ordered_json(Milliseconds(*left)) : ordered_json(nullptr)}};
}

struct GradeLook {
  std::string_view text;
  std::string_view json;
  Tint tint;
};

const GradeLook& LookOf(Finding::Grade grade) {
  static constexpr std::array kLooks = {GradeLook{"fine  ", "fine", Tint::kGreen},
                                        GradeLook{"advice", "advice", Tint::kYellow},
                                        GradeLook{"WRONG ", "wrong", Tint::kRed}};
  return kLooks.at(static_cast<size_t>(grade));
}

}  // namespace

Tint TintOf(NodeState state) {
  switch (state) {
    case NodeState::kUp:
      return Tint::kGreen;
    case NodeState::kDown:
      return Tint::kRed;
    default:
      return Tint::kYellow;
  }
}

std::string StateText(NodeState state, Duration silent) {
  const std::string name(client::StateName(state));
  return state != NodeState::kUp && silent > Duration::zero() ? name + " " + FormatAge(silent)
                                                              : name;
}

std::string RenderStatus(const ClusterStatus& status, const Health& health, JobCount jobs,
                         bool colour, size_t columns) {
  std::string out = Summary(status, health, jobs, colour);
  if (status.preference.is_set()) out += Line("  ", DescribePreference(status));
  for (const Standby& standby : status.standbys) {
    if (!standby.is_promoted) out += fmt::format("  {}\n", StandbyText(standby));
  }
  for (const Finding& problem : health.problems()) out += Line("  ", problem.what);
  for (const std::string& meaning : health.meanings()) out += Line("  ", meaning);
  for (const std::string& next : health.next_steps()) out += Line("  next: ", next);
  // A node that is no member knows the others only from its cluster file.
  return status.awaits_admission ? out : out + NodesTable(status, colour, columns);
}

std::string StatusJson(const ClusterStatus& status, const Health& health, JobCount jobs) {
  ordered_json object;
  object["cluster"] = Visible(status.cluster);
  object["state"] = HealthName(health.state());
  object["epoch"] = status.epoch.value;
  object["partitions"] = status.partitions;
  object["replication"] = status.replication;
  object["replication_wished"] = status.replication_wished;
  object["nodes_up"] = health.nodes_up;
  object["nodes"] = status.nodes.size();
  object["jobs"] = jobs ? ordered_json(*jobs) : ordered_json(nullptr);
  object["partitions_unavailable"] = health.partitions_unavailable;
  if (status.stalled_partitions > 0) object["partitions_stalled"] = status.stalled_partitions;
  for (const NodeStatus& node : status.nodes) {
    if (IsCatchingUp(node)) object["catching_up"].push_back(CatchUpJson(node));
    if (node.load && node.load->held_feature_level != 0) {
      object["upgrade_held"].push_back(
          {{"node", Visible(node.name)}, {"feature_level", node.load->held_feature_level}});
    }
    if (MayHoldUpgrade(status, node)) {
      object["upgrade_waits_for"].push_back(
          {{"node", Visible(node.name)}, {"feature_level", node.feature_level}});
    }
    if (Reports(node) && node.load->disk_stalled) {
      object["stalled"].push_back(
          {{"node", Visible(node.name)}, {"cause", Visible(node.load->stall_cause)}});
    }
    if (IsSlow(node)) {
      object["slow"].push_back(
          {{"node", Visible(node.name)}, {"part", node.load->slowness->part_name()}});
    }
    if (node.maintenance_left == Duration::zero()) continue;
    object["maintenance"].push_back(
        {{"node", Visible(node.name)}, {"left_ms", Milliseconds(node.maintenance_left)}});
  }
  for (const Standby& standby : status.standbys) {
    if (!standby.is_promoted) object["standbys"].push_back(StandbyObject(standby));
  }
  AddPreference(status.preference, object);
  if (status.awaits_admission) object["awaits_admission"] = true;
  object["answered_by"] = Visible(status.answered_by);
  object["problems"] = ordered_json::array();
  for (const Finding& problem : health.problems()) {
    object["problems"].push_back(
        {{"node", Visible(problem.node)}, {"message", Visible(problem.what)}});
  }
  for (const std::string& meaning : health.meanings())
    object["meaning"].push_back(Visible(meaning));
  for (const std::string& next : health.next_steps()) object["next"].push_back(Visible(next));
  return object.dump() + "\n";
}

std::string RenderFindings(const std::vector<Finding>& findings, bool colour) {
  std::string out;
  for (const Finding& finding : findings) {
    const GradeLook& look = LookOf(finding.grade);
    out += fmt::format("{}  {:<9}  {}\n", Paint(look.text, look.tint, colour), finding.subject,
                       Visible(finding.what));
    if (!finding.meaning.empty()) out += Line("        means: ", finding.meaning);
    if (!finding.next.empty()) out += Line("        next:  ", finding.next);
  }
  return out;
}

std::string FindingsJson(const std::vector<Finding>& findings) {
  std::string out;
  for (const Finding& finding : findings) {
    const ordered_json object = {{"subject", finding.subject},
                                 {"grade", LookOf(finding.grade).json},
                                 {"what", Visible(finding.what)},
                                 {"meaning", Visible(finding.meaning)},
                                 {"next", Visible(finding.next)}};
    out += object.dump() + "\n";
  }
  return out;
}

std::string NodesTable(const ClusterStatus& status, bool colour, size_t columns) {
  Table table;
  table.AddColumns({"NODE", "STATE", "ADDRESS", "ZONE"});
  table.AddColumns({"OWNS", "REPLICAS", "KEYS", "DISK", "FREE", "BEHIND", "UPTIME"},
                   Table::Align::kRight);
  table.AddColumns({"VERSION"});
  for (const NodeStatus& node : status.nodes) {
    const auto& load = node.load;
    table.AddRow({{node.name},
                  {StateText(node.state, node.silent), TintOf(node.state)},
                  {node.address},
                  {node.zone},
                  {std::to_string(node.owned)},
                  {std::to_string(node.replicas)},
                  {load ? FormatCount(load->keys) : ""},
                  {load ? FormatBytes(load->disk_bytes) : ""},
                  FreeOf(load),
                  {node.behind ? FormatCount(*node.behind) : ""},
                  {Reports(node) ? FormatAge(load->uptime) : ""},
                  {load ? load->version : ""}});
  }
  table.Fit(columns,
            {"VERSION", "UPTIME", "REPLICAS", "BEHIND", "ZONE", "FREE", "DISK", "KEYS", "ADDRESS"});
  return table.Render(colour);
}

std::string NodesJson(const ClusterStatus& status) {
  std::string out;
  for (const NodeStatus& node : status.nodes) {
    ordered_json object;
    object["name"] = Visible(node.name);
    object["state"] = client::StateName(node.state);
    object["uuid"] = node.uuid ? node.uuid->ToString() : "";
    object["address"] = Visible(node.address);
    object["peer_address"] = Visible(node.peer_address);
    object["zone"] = Visible(node.zone);
    object["owned"] = node.owned;
    object["replicas"] = node.replicas;
    object["version"] = node.load ? Visible(node.load->version) : "";
    object["silent_ms"] = Milliseconds(node.silent);
    object["silent_reason"] = Visible(node.silent_reason);
    if (node.load) {
      object["keys"] = node.load->keys;
      object["disk_bytes"] = node.load->disk_bytes;
      object["disk_free_bytes"] = node.load->disk_free_bytes;
      object["disk_capacity_bytes"] = node.load->disk_capacity_bytes;
      object["disk_full"] = node.load->disk_full;
      object["disk_stalled"] = node.load->disk_stalled;
      if (node.load->disk_stalled) object["stall_cause"] = Visible(node.load->stall_cause);
      if (!node.load->started_by.empty()) object["started_by"] = Visible(node.load->started_by);
      object["damaged"] = node.load->damaged;
      object["damaged_partitions"] = PartitionListJson(node.load->damaged_partitions);
      object["halted_partitions"] = PartitionListJson(node.load->halted_partitions);
      object["renewal_obstacle"] = Visible(node.load->renewal_obstacle);
      object["memory_needed_bytes"] = node.load->memory_needed_bytes;
      object["memory_limit_bytes"] = node.load->memory_limit_bytes;
      if (node.load->access_revision != 0) object["access_revision"] = node.load->access_revision;
      object["reload_failed"] = node.load->reload_failed;
      if (node.load->shutdown_scheduled) object["shutdown_scheduled"] = true;
      if (node.load->rules_variant != 0) object["rules_variant"] = node.load->rules_variant;
      if (node.load->users_variant != 0) object["users_variant"] = node.load->users_variant;
      if (const client::Locks& locks = node.load->locks; locks.intents > 0) {
        object["locks"] = {{"intents", locks.intents},
                           {"waiters", locks.waiters},
                           {"oldest_ms", Milliseconds(locks.oldest)},
                           {"partition", locks.partition.value},
                           {"home", locks.home.value}};
      }
      object["awaited_snapshots"] = node.load->awaited_snapshots;
      object["uptime_ms"] = Milliseconds(node.load->uptime);
    }
    if (node.behind) object["behind"] = *node.behind;
    out += object.dump() + "\n";
  }
  return out;
}

}  // namespace kvd::kvctl
