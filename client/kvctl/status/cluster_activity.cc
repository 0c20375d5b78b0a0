#include "client/kvctl/status/cluster_activity.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

using client::Activity;
using ActivityRows = std::vector<Activity::Row>;

void AddRates(Activity::Rates& sum, const Activity::Rates& more) {
  sum.reads += more.reads;
  sum.writes += more.writes;
  sum.bytes += more.bytes;
  sum.refused += more.refused;
}

double MeasureOf(const Activity::Rates& rates, const ActivityView& view) {
  return view.by_bytes ? rates.bytes : rates.accesses();
}

ActivityRows Ranked(ActivityRows rows, const ActivityView& view) {
  std::ranges::stable_sort(rows, std::greater(),
                           [&](const Activity::Row& row) { return MeasureOf(row.rates, view); });
  rows.resize(std::min(rows.size(), view.rows));
  return rows;
}

ActivityRows SumOfRows(std::span<const Activity> nodes, ActivityRows Activity::*table) {
  ActivityRows rows;
  std::map<std::string_view, size_t> places;
  std::map<std::pair<size_t, std::string_view>, double> sources;
  for (const Activity& node : nodes) {
    for (const Activity::Row& row : node.*table) {
      const size_t place = places.try_emplace(row.name, rows.size()).first->second;
      if (place == rows.size()) rows.push_back({.name = row.name});
      Activity::Row& sum = rows[place];
      AddRates(sum.rates, row.rates);
      const double of_source = sources[{place, row.source}] += row.source_accesses;
      if (of_source <= sum.source_accesses) continue;
      sum.source = row.source;
      sum.source_accesses = of_source;
    }
  }
  return Ranked(std::move(rows), {.rows = places.size()});
}

// Rounds up, so that a single access is not shown as none.
uint64_t WholeRate(double rate) {
  return static_cast<uint64_t>(std::llround(std::ceil(rate)));
}

double ShareOfTotal(const Activity::Row& row, const Activity& sum, const ActivityView& view) {
  const double total = MeasureOf(sum.total, view);
  return total > 0 ? MeasureOf(row.rates, view) / total : 0;
}

// The name is last, because it may be long.
std::string ActivityTable(const Activity& sum, bool of_keys, const ActivityView& view, bool colour,
                          size_t columns) {
  Table table;
  table.AddColumns({"SHARE", "READS/S", "WRITES/S", "BYTES/S", "REFUSED/S"}, Table::Align::kRight);
  table.AddColumns({of_keys ? "MOST BY" : "MOST FROM", of_keys ? "KEY" : "CLIENT"});
  for (const Activity::Row& row : Ranked(of_keys ? sum.keys : sum.clients, view)) {
    table.AddRow({{fmt::format("{:.1f}%", 100 * ShareOfTotal(row, sum, view))},
                  {FormatCount(WholeRate(row.rates.reads))},
                  {FormatCount(WholeRate(row.rates.writes))},
                  {FormatBytes(WholeRate(row.rates.bytes))},
                  {row.rates.refused > 0 ? FormatCount(WholeRate(row.rates.refused)) : ""},
                  {KeyOnTerminal(row.source)},
                  {KeyOnTerminal(row.name)}});
  }
  table.Fit(columns, {"REFUSED/S", view.by_bytes ? "SHARE" : "BYTES/S"});
  return "\n" + table.Render(colour);
}

nlohmann::ordered_json RatesObject(const Activity::Rates& rates) {
  return {{"reads_per_second", WholeRate(rates.reads)},
          {"writes_per_second", WholeRate(rates.writes)},
          {"bytes_per_second", WholeRate(rates.bytes)},
          {"refused_per_second", WholeRate(rates.refused)}};
}

nlohmann::ordered_json ActivityArray(const Activity& sum, bool of_keys, const ActivityView& view) {
  auto array = nlohmann::ordered_json::array();
  for (const Activity::Row& row : Ranked(of_keys ? sum.keys : sum.clients, view)) {
    auto object = of_keys ? KeyObject(row.name) : nlohmann::ordered_json::object();
    object["client"] = EscapedKey(of_keys ? row.source : row.name);
    if (!of_keys) object["address"] = EscapedKey(row.source);
    object["share"] = std::round(1000 * ShareOfTotal(row, sum, view)) / 1000;
    object.update(RatesObject(row.rates));
    array.push_back(std::move(object));
  }
  return array;
}

}  // namespace

Activity SumOfActivities(std::span<const Activity> nodes) {
  Activity sum{.keys = SumOfRows(nodes, &Activity::keys),
               .clients = SumOfRows(nodes, &Activity::clients)};
  for (const Activity& node : nodes) {
    AddRates(sum.total, node.total);
    sum.hidden_accesses += node.hidden_accesses;
  }
  return sum;
}

std::string RenderActivity(const ClusterActivity& activity, const ActivityView& view, bool colour,
                           size_t columns) {
  const Activity& sum = activity.sum;
  std::string out =
      fmt::format("{} reads/s   {} writes/s   {}/s   from a sample of the last seconds\n",
                  FormatCount(WholeRate(sum.total.reads)), FormatCount(WholeRate(sum.total.writes)),
                  FormatBytes(WholeRate(sum.total.bytes)));
  for (const auto& [node, why] : activity.missing) {
    out += Paint(Visible(fmt::format("without {}: {}", node, why)), Tint::kYellow, colour) + "\n";
  }
  if (view.keys && !sum.keys.empty()) out += ActivityTable(sum, true, view, colour, columns);
  if (view.keys && sum.hidden_accesses > 0) {
    out += fmt::format("keys that you may not read get at least {}/s\n",
                       FormatCount(WholeRate(sum.hidden_accesses)));
  }
  if (view.clients && !sum.clients.empty()) out += ActivityTable(sum, false, view, colour, columns);
  return out;
}

std::string ActivityJson(const ClusterActivity& activity, const ActivityView& view) {
  auto object = RatesObject(activity.sum.total);
  if (view.keys) {
    object["keys"] = ActivityArray(activity.sum, true, view);
    object["hidden_per_second"] = WholeRate(activity.sum.hidden_accesses);
  }
  if (view.clients) object["clients"] = ActivityArray(activity.sum, false, view);
  object["missing"] = nlohmann::ordered_json::array();
  for (const auto& [node, why] : activity.missing) {
    object["missing"].push_back({{"node", Visible(node)}, {"message", Visible(why)}});
  }
  return object.dump() + "\n";
}

}  // namespace kvd::kvctl
