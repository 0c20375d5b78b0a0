// du: the largest prefixes and keys. It fetches no values but the roots of large collections.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/keys/commands.h"
#include "client/kvctl/keys/space_tally.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/collection_format.h"

namespace kvd::kvctl {
namespace {

Result<SpaceTally::Options> TallyOptionsOf(const CommandLine& line, const client::KeyRange& range) {
  SpaceTally::Options options{.common_bytes = range.prefix.size()};
  KVD_ASSIGN_OR_RETURN(options.depth, PositiveNumberOf(line, "depth", options.depth));
  KVD_ASSIGN_OR_RETURN(options.limit, PositiveNumberOf(line, "limit", options.limit));
  if (const std::string* separators = line.Value("separators")) options.separators = *separators;
  return options;
}

Result<> TallyEntries(Session& session, std::span<const client::ScanEntry> entries,
                      client::Consistency consistency, SpaceTally& tally) {
  std::vector<std::string> large;
  for (const client::ScanEntry& entry : entries) {
    if (entry.has_parts) large.push_back(entry.key);
  }
  std::vector<client::Result<client::GetAnswer>> roots;
  if (!large.empty())
    roots = session.cluster().GetMany(large, {BulkTimeout(session), consistency, /*atomic=*/false});
  size_t taken = 0;
  for (const client::ScanEntry& entry : entries) {
    uint64_t bytes = entry.value_bytes;
    if (entry.has_parts) {
      const auto& answer = roots.at(taken++);
      if (!answer.ok()) return BulkFailure(session, answer.error());
      const auto& found = answer->entry;
      if (!found) continue;  // It was deleted after the scan.
      bytes = found->has_parts ? collection::SizeWithPages(found->root) : found->value.size();
    }
    tally.Add(entry.key, entry.key.size() + bytes);
  }
  return Ok();
}

Result<> TallyRange(Session& session, RangeQuery query, uint64_t keys_per_second,
                    SpaceTally& tally) {
  constexpr size_t kRootsAtOnce = 256;
  query.options.limit =
      static_cast<uint32_t>(std::min<uint64_t>(keys_per_second, client::kMaxPageEntries));
  query.options.atomic = false;
  BulkProgress progress(session, session.settings().animated ? "measuring" : "");
  while (!session.IsOutOfTime()) {
    const Stopwatch on_page;
    query.options.timeout = BulkTimeout(session);
    const auto page = session.cluster().Scan(query.range, query.options);
    if (!page.ok()) return BulkFailure(session, page.error());
    const std::span<const client::ScanEntry> entries = page->entries;
    for (size_t at = 0; at < entries.size(); at += kRootsAtOnce) {
      const auto some = entries.subspan(at, std::min(kRootsAtOnce, entries.size() - at));
      KVD_RETURN_IF_ERROR(TallyEntries(session, some, query.options.consistency, tally));
    }
    if (page->next.empty()) return Ok();
    query.options.after = page->next;
    progress.Show(tally.total().keys, 0, 0);
    const std::chrono::microseconds due(
        static_cast<int64_t>(entries.size() * 1'000'000 / keys_per_second));
    Rest(session, due - on_page.Elapsed());
  }
  return NotDoneInTime();
}

nlohmann::ordered_json SpaceRankingJson(const SpaceReport::Ranking& ranking) {
  auto rows = nlohmann::ordered_json::array();
  for (const SpaceUse& use : ranking) {
    nlohmann::ordered_json row = KeyObject(use.name);
    row["bytes"] = use.bytes;
    row["count"] = use.keys;
    rows.push_back(std::move(row));
  }
  return rows;
}

std::string SpaceJson(const SpaceReport& report) {
  nlohmann::ordered_json object;
  object["bytes"] = report.total.bytes;
  object["count"] = report.total.keys;
  object["prefixes"] = SpaceRankingJson(report.prefixes);
  object["keys"] = SpaceRankingJson(report.keys);
  return object.dump() + "\n";
}

std::string SpaceTable(const SpaceReport::Ranking& ranking, bool of_prefixes, bool colour) {
  if (ranking.empty()) return {};
  Table table;
  table.AddColumns({"SIZE"}, Table::Align::kRight);
  if (of_prefixes) table.AddColumns({"KEYS"}, Table::Align::kRight);
  table.AddColumns({of_prefixes ? "PREFIX" : "KEY"});
  for (const SpaceUse& use : ranking) {
    std::vector<Table::Cell> row;
    row.push_back({FormatBytes(use.bytes)});
    if (of_prefixes) row.push_back({FormatCount(use.keys)});
    row.push_back({KeyOnTerminal(use.name)});
    table.AddRow(std::move(row));
  }
  return "\n" + table.Render(colour);
}

std::string SpaceText(const SpaceReport& report, bool colour) {
  return fmt::format("{} in {}\n{}{}", FormatBytes(report.total.bytes),
                     Plural(report.total.keys, "key"),
                     SpaceTable(report.prefixes, /*of_prefixes=*/true, colour),
                     SpaceTable(report.keys, /*of_prefixes=*/false, colour));
}

Result<> MeasureSpace(Session& session, const CommandLine& line) {
  constexpr uint64_t kKeysPerSecond = 50'000;
  const std::string* prefix = line.arguments.empty() ? nullptr : &line.arguments.front();
  KVD_ASSIGN_OR_RETURN(const RangeQuery query, RangeQueryOf(line, client::Want::kHeads, prefix));
  KVD_ASSIGN_OR_RETURN(const SpaceTally::Options options, TallyOptionsOf(line, query.range));
  KVD_ASSIGN_OR_RETURN(const uint64_t rate, PositiveNumberOf(line, "rate", kKeysPerSecond));
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  if (const auto id = DiscoverNodes(session).cluster_id) session.Pin(*id);
  KVD_RETURN_IF_ERROR(session.PinHere(session.TimeLeft()));
  SpaceTally tally(options);
  KVD_RETURN_IF_ERROR(TallyRange(session, query, rate, tally));
  const SpaceReport report = tally.Finish();
  if (report.total.keys == 0) NoteIfPattern(session, query.range);
  return session.Print(session.json() ? SpaceJson(report)
                                      : SpaceText(report, session.settings().out_colour));
}

}  // namespace

CommandSpec DuCommand() {
  return {.name = "du",
          .run = MeasureSpace,
          .usage = "[PREFIX] [--depth N] [--limit N]",
          .text = "show the largest prefixes and keys",
          .more =
              "Shows which prefixes and keys take up the most space. The size of a key\n"
              "includes its name and its value, with all elements of a large Redis collection.\n"
              "Sizes are for one replica, before compression.\n"
              "\n"
              "There is no time limit by default. If you set --timeout and it expires, the\n"
              "exit code is 12.",
          .examples = {"kvctl du", "kvctl du user: --depth 1 --limit 20"},
          .max_arguments = 1,
          .choices = "KEY",
          .options = {kKeyPrefix,
                      {"depth", 0, "N", "", "prefix levels to show below PREFIX (default 2)"},
                      {"separators", 0, "TEXT", "", "characters that end a prefix (default :/)"},
                      {"limit", 0, "N", "", "number of rows in each table (default 10)"},
                      {"rate", 0, "N", "", "maximum keys read per second (default 50000)"},
                      kConsistency,
                      kKeyEncoding}};
}

}  // namespace kvd::kvctl
