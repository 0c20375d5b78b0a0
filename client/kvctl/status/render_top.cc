#include "client/kvctl/status/render_top.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <numeric>
#include <utility>

#include "client/kvctl/status/render_status.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/durations.h"

namespace kvd::kvctl {
namespace {

using client::NodeStatus;
using nlohmann::ordered_json;

constexpr size_t kBusiestShown = 5;

struct Busy {
  size_t partition = 0;
  double writes = 0;  // Per second.
};

class Rates {
 public:
  Rates(const Sample& before, const Sample& now)
      : before_(before),
        now_(now),
        seconds_(std::chrono::duration<double>(now.at - before.at).count()) {
    const auto& partitions = now.ring.partitions;
    by_owner_.resize(now.ring.nodes.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      const double writes = WritesOf(p);
      if (writes <= 0) continue;
      total_ += writes;
      by_owner_[partitions[p].owner] += writes;
      busiest_.push_back({p, writes});
    }
    std::ranges::stable_sort(busiest_, std::ranges::greater(), &Busy::writes);
    busiest_.resize(std::min(busiest_.size(), kBusiestShown));
  }

  [[nodiscard]] double total() const { return total_; }
  [[nodiscard]] const std::vector<Busy>& busiest() const { return busiest_; }

  [[nodiscard]] double WritesAt(const std::string& node) const {
    const auto& nodes = now_.ring.nodes;
    const auto it = std::ranges::find(nodes, node, &client::RingNode::name);
    return it == nodes.end() ? 0 : by_owner_[static_cast<size_t>(it - nodes.begin())];
  }

  // The growth per second of one NodeLoad field; nullopt unless both samples have the node's load.
  [[nodiscard]] std::optional<double> GrowthOf(const NodeStatus& node,
                                               uint64_t client::NodeLoad::*figure) const {
    const auto& nodes = before_.status.nodes;
    const auto it = std::ranges::find(nodes, node.name, &NodeStatus::name);
    if (it == nodes.end() || !it->load || !node.load) return std::nullopt;
    const auto grown =
        static_cast<double>((*node.load).*figure) - static_cast<double>((*it->load).*figure);
    return grown / seconds_;
  }

 private:
  // A partition's writes per second. May be negative if the samples are from different replicas.
  [[nodiscard]] double WritesOf(size_t partition) const {
    const auto& earlier = before_.ring.partitions;
    if (partition >= earlier.size() || earlier[partition].base == 0) return 0;
    const auto from = static_cast<double>(earlier[partition].base);
    return (static_cast<double>(now_.ring.partitions[partition].base) - from) / seconds_;
  }

  const Sample& before_;
  const Sample& now_;
  const double seconds_;
  double total_ = 0;
  std::vector<double> by_owner_;
  std::vector<Busy> busiest_;
};

// The requests that one or several nodes received between two samples.
struct Asked {
  Durations reads;
  Durations writes;
  double reads_per_second = 0;

  void Add(const Asked& others) {
    reads.Add(others.reads);
    writes.Add(others.writes);
    reads_per_second += others.reads_per_second;
  }
};

// The histogram of the requests between two samples. A node that restarted counts from 0 again.
Durations Grown(const std::vector<uint64_t>& before, const std::vector<uint64_t>& now) {
  Durations grown;
  const auto count = [](const auto& counts) {
    return std::accumulate(counts.begin(), counts.end(), uint64_t{0});
  };
  const bool restarted = count(now) < count(before);
  for (size_t i = 0; i < std::min(now.size(), grown.counts.size()); ++i) {
    const uint64_t from = restarted || i >= before.size() ? 0 : before[i];
    grown.counts.at(i) = now[i] - std::min(from, now[i]);
  }
  return grown;
}

std::map<std::string, Asked> AskedSince(const Sample& before, const Sample& now) {
  std::map<std::string, Asked> asked;
  for (const auto& [node, reported] : now.traffic) {
    const auto earlier = before.traffic.find(node);
    if (earlier == before.traffic.end()) continue;
    const Sample::TrafficAt& then = earlier->second;
    Asked& of_node = asked[node];
    of_node.reads = Grown(then.traffic.reads, reported.traffic.reads);
    of_node.writes = Grown(then.traffic.writes, reported.traffic.writes);
    of_node.reads_per_second = static_cast<double>(of_node.reads.count()) /
                               std::chrono::duration<double>(reported.at - then.at).count();
  }
  return asked;
}

// Interpolates linearly within a bucket; nullopt if the histogram is empty.
std::optional<Duration> QuantileOf(const Durations& took, double quantile) {
  const double wanted = quantile * static_cast<double>(took.count());
  double below = 0;
  Duration from{};
  for (size_t i = 0; i < Durations::kBounds.size(); ++i) {
    const auto here = static_cast<double>(took.counts.at(i));
    const Duration to = Durations::kBounds.at(i);
    if (here > 0 && below + here >= wanted) {
      return from + Duration(std::llround((wanted - below) / here *
                                          static_cast<double>((to - from).count())));
    }
    below += here;
    from = to;
  }
  return took.count() == 0 ? std::nullopt : std::optional(from);
}

std::string LatencyOf(const Durations& took, double quantile) {
  const auto latency = QuantileOf(took, quantile);
  return latency ? FormatLatency(*latency) : "-";
}

uint64_t Rounded(double rate) {
  return static_cast<uint64_t>(std::llround(std::max(rate, 0.0)));
}

std::string Signed(std::optional<double> rate, std::string (*format)(uint64_t)) {
  if (!rate) return "";
  const auto size = static_cast<uint64_t>(std::llround(std::abs(*rate)));
  if (size == 0) return "0";
  return (*rate < 0 ? "-" : "+") + format(size);
}

std::string LatencyLine(std::string_view what, const Durations& took) {
  return fmt::format("{:<6}  p50 {}   p99 {}\n", what, LatencyOf(took, 0.5), LatencyOf(took, 0.99));
}

void AddLatencies(ordered_json& object, const Asked& asked) {
  for (const auto& [kind, took] : {std::pair{"read", &asked.reads}, {"write", &asked.writes}}) {
    for (const auto& [name, quantile] : {std::pair{"p50", 0.5}, {"p99", 0.99}}) {
      const auto latency = QuantileOf(*took, quantile);
      if (!latency) continue;
      object[fmt::format("{}_{}_us", kind, name)] =
          std::chrono::duration_cast<std::chrono::microseconds>(*latency).count();
    }
  }
}

std::string BusiestLine(const Sample& now, const Rates& rates) {
  if (rates.busiest().empty()) return "nothing is written\n";
  std::string line = "written most: partition";
  for (const Busy& busy : rates.busiest()) {
    const auto& partition = now.ring.partitions[busy.partition];
    line += fmt::format("{} {} ({}) {}/s", &busy == &rates.busiest().front() ? "" : ",",
                        busy.partition, Visible(now.ring.nodes[partition.owner].name),
                        FormatCount(Rounded(busy.writes)));
  }
  return line + "\n";
}

}  // namespace

std::string RenderTop(const Sample& before, const Sample& now, bool colour, size_t columns) {
  const Rates rates(before, now);
  const auto asked = AskedSince(before, now);
  Asked total;
  const Health health = CheckHealth({.status = now.status, .jobs = now.jobs}, CheckScope::kStatus);
  const bool healthy = health.state() == Health::State::kHealthy;
  const std::string state = health.state() == Health::State::kUnstable ? "UNSTABLE" : "DEGRADED";
  Table table;
  table.AddColumns({"NODE", "STATE"});
  table.AddColumns({"OWNS", "READS/S", "WRITES/S", "KEYS", "KEYS/S", "DISK", "DISK/S", "BEHIND"},
                   Table::Align::kRight);
  for (const NodeStatus& node : now.status.nodes) {
    const auto& load = node.load;
    const auto reported = asked.find(node.name);
    if (reported != asked.end()) total.Add(reported->second);
    table.AddRow(
        {{node.name},
         {std::string(client::StateName(node.state)), TintOf(node.state)},
         {std::to_string(node.owned)},
         {reported != asked.end() ? FormatCount(Rounded(reported->second.reads_per_second)) : ""},
         {FormatCount(Rounded(rates.WritesAt(node.name)))},
         {load ? FormatCount(load->keys) : ""},
         {Signed(rates.GrowthOf(node, &client::NodeLoad::keys), FormatCount)},
         {load ? FormatBytes(load->disk_bytes) : ""},
         {Signed(rates.GrowthOf(node, &client::NodeLoad::disk_bytes), FormatBytes)},
         {node.behind ? FormatCount(*node.behind) : ""}});
  }
  table.Fit(columns, {"BEHIND", "DISK/S", "KEYS/S", "DISK", "KEYS"});
  std::string out = fmt::format("cluster {}   {}   {}/{} nodes up   ", Visible(now.status.cluster),
                                Paint(healthy ? "healthy" : state + ", see kvctl status",
                                      healthy ? Tint::kGreen : Tint::kRed, colour),
                                health.nodes_up, now.status.nodes.size());
  if (!asked.empty()) {
    out += fmt::format("{} reads/s   ", FormatCount(Rounded(total.reads_per_second)));
  }
  out += fmt::format("{} writes/s\n", FormatCount(Rounded(rates.total())));
  if (!asked.empty()) {
    out += LatencyLine("reads", total.reads) + LatencyLine("writes", total.writes);
  }
  out += table.Render(colour) + BusiestLine(now, rates);
  if (now.crowding)
    out += Paint("crowded:", Tint::kYellow, colour) + " " + DescribeCrowding(*now.crowding) + "\n";
  return out;
}

std::string TopJson(const Sample& before, const Sample& now) {
  const Rates rates(before, now);
  const auto asked = AskedSince(before, now);
  Asked total;
  ordered_json object;
  object["cluster"] = Visible(now.status.cluster);
  object["state"] = HealthName(
      CheckHealth({.status = now.status, .jobs = now.jobs}, CheckScope::kStatus).state());
  object["writes_per_second"] = Rounded(rates.total());
  object["nodes"] = ordered_json::array();
  for (const NodeStatus& node : now.status.nodes) {
    ordered_json each;
    each["name"] = Visible(node.name);
    each["state"] = client::StateName(node.state);
    each["owned"] = node.owned;
    each["writes_per_second"] = Rounded(rates.WritesAt(node.name));
    if (node.load) {
      each["keys"] = node.load->keys;
      each["disk_bytes"] = node.load->disk_bytes;
    }
    if (node.behind) each["behind"] = *node.behind;
    if (const auto reported = asked.find(node.name); reported != asked.end()) {
      total.Add(reported->second);
      each["reads_per_second"] = Rounded(reported->second.reads_per_second);
      AddLatencies(each, reported->second);
    }
    object["nodes"].push_back(std::move(each));
  }
  object["busiest"] = ordered_json::array();
  for (const Busy& busy : rates.busiest()) {
    const auto& partition = now.ring.partitions[busy.partition];
    object["busiest"].push_back({{"partition", busy.partition},
                                 {"owner", Visible(now.ring.nodes[partition.owner].name)},
                                 {"writes_per_second", Rounded(busy.writes)}});
  }
  if (!asked.empty()) {
    object["reads_per_second"] = Rounded(total.reads_per_second);
    AddLatencies(object, total);
  }
  if (const auto& crowding = now.crowding) {
    object["crowded"] = {{"partition", crowding->partition.value},
                         {"keys", crowding->keys},
                         {"mean_keys", crowding->mean_keys}};
    if (crowding->tag) object["crowded"]["tag"] = Visible(*crowding->tag);
  }
  return object.dump() + "\n";
}

}  // namespace kvd::kvctl
