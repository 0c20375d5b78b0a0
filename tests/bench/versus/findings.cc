#include "tests/bench/versus/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

namespace kvd::bench {
namespace {

nlohmann::json JsonOf(const std::string& figure, const Standing& one) {
  return {{"figure", figure},
          {"contestant", one.name},
          {"per_second", one.typical.per_second},
          {"p50_ms", one.typical.p50_ms},
          {"p99_ms", one.typical.p99_ms},
          {"p999_ms", one.typical.p999_ms},
          {"server_cpu_us_per_operation", one.cpu_us},
          {"load_cpu_us_per_operation", one.load_cpu_us},
          {"failed", one.typical.failed}};
}

Standing StandingOf(const nlohmann::json& json) {
  return {.name = json.at("contestant"),
          .typical = {.per_second = json.at("per_second"),
                      .p50_ms = json.at("p50_ms"),
                      .p99_ms = json.at("p99_ms"),
                      .p999_ms = json.at("p999_ms"),
                      .failed = json.at("failed")},
          .cpu_us = json.at("server_cpu_us_per_operation"),
          .load_cpu_us = json.value("load_cpu_us_per_operation", 0.0)};
}

nlohmann::json JsonOf(const std::vector<Figure>& figures) {
  nlohmann::json all = nlohmann::json::array();
  for (const Figure& figure : figures) {
    for (const Standing& one : figure.standings) all.push_back(JsonOf(figure.name, one));
  }
  return all;
}

std::vector<Figure> FiguresOf(const nlohmann::json& json) {
  std::vector<Figure> figures;
  for (const nlohmann::json& one : json) {
    const std::string name = one.at("figure");
    if (figures.empty() || figures.back().name != name) figures.push_back({name, {}});
    figures.back().standings.push_back(StandingOf(one));
  }
  return figures;
}

bool IsDone(const Figure& figure) {
  return std::ranges::all_of(figure.standings,
                             [](const Standing& one) { return one.typical.failed == 0; });
}

}  // namespace

bool Findings::all_done() const {
  return std::ranges::all_of(figures, IsDone) && std::ranges::all_of(itself, IsDone);
}

std::string ToJson(const Findings& findings) {
  const nlohmann::json all{
      {"seconds", findings.seconds},      {"rounds", findings.rounds},
      {"records", findings.records},      {"ycsb", findings.ycsb},
      {"ratios", findings.ratios},        {"figures", JsonOf(findings.figures)},
      {"itself", JsonOf(findings.itself)}};
  return all.dump(2) + "\n";
}

std::optional<Findings> FromJson(std::string_view json) {
  try {
    const auto all = nlohmann::json::parse(json);
    Findings findings{.seconds = all.at("seconds"), .rounds = all.at("rounds")};
    all.at("ratios").get_to(findings.ratios);
    findings.figures = FiguresOf(all.at("figures"));
    findings.itself = FiguresOf(all.at("itself"));
    // Files of earlier releases lack these.
    findings.ycsb = all.value("ycsb", false);
    findings.records = all.value("records", uint64_t{10'000});
    return findings;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

const std::vector<Series>& AllSeries() {
  static const std::vector<Series> all = {
      {"kvd", "kvd (majority, fsync)"},
      {"threads", "kvd, threads"},
      {"callbacks", "kvd, callbacks"},
      {"preferred, threads", "kvd, preferred node, threads"},
      {"preferred, callbacks", "kvd, preferred node, callbacks"},
      {"etcd", "etcd (majority, fsync)"},
      {"bare gRPC", "bare gRPC (stores nothing)"},
      {"Valkey, WAIT", "Valkey, WAIT 1 (two, fsync)"},
      {"Valkey Cluster, always", "Valkey Cluster, always (one, fsync)"},
      {"Valkey Cluster, everysec", "Valkey Cluster, everysec (one, fsync later)"},
  };
  return all;
}

std::string Short(double number) {
  if (number >= 99'950) return fmt::format("{:.0f} k", number / 1000);
  if (number >= 9'995) return fmt::format("{:.1f} k", number / 1000);
  if (number >= 999.5) return fmt::format("{:.2f} k", number / 1000);
  if (number >= 99.5) return fmt::format("{:.0f}", number);
  return fmt::format("{:.{}f}", number, number >= 9.95 ? 0 : 1);
}

std::string ToTable(const Findings& findings) {
  std::vector<Series> shown = AllSeries();
  std::erase_if(shown, [&](const Series& series) {
    return std::ranges::none_of(findings.figures,
                                [&](const Figure& figure) { return series.In(figure) != nullptr; });
  });
  std::string heads = "| per second, p99";
  std::string rule = "|---";
  for (const Series& series : shown) {
    heads += fmt::format(" | {}", series.title);
    rule += "|---";
  }
  std::string table = heads + " |\n" + rule + "|\n";
  for (const Figure& figure : findings.figures) {
    table += fmt::format("| {}", figure.name);
    for (const Series& series : shown) {
      const Standing* const one = series.In(figure);
      table += one == nullptr ? " |"
                              : fmt::format(" | {}/s, {} ms", Short(one->typical.per_second),
                                            Short(one->typical.p99_ms));
    }
    table += " |\n";
  }
  return table;
}

Figure AddFigure(Findings& findings, Figure figure) {
  findings.itself.push_back(std::move(figure));
  Print(findings.itself.back());
  return findings.itself.back();
}

}  // namespace kvd::bench
