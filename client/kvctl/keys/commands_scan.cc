// keys, scan, count: the keys of a range. Each page is printed before the next one is read.

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "client/formats/encoding.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/keys/commands.h"
#include "client/snapshot.h"

namespace kvd::kvctl {
namespace {

constexpr OptionSpec kKeyLimit{.name = "limit", .value = "N", .text = "stop after N keys"};
constexpr OptionSpec kAfterToken{
    .name = "after", .value = "TOKEN", .text = "continue an earlier run over the same range"};
constexpr OptionSpec kReverseOrder{.name = "reverse",
                                   .text = "in descending order, from the end of the range"};

constexpr OptionSpec kOneMoment{.name = "atomic", .text = "the keys as they were at one moment"};

struct ScanStyle {
  Format format = Format::kText;
  bool keys_only = false;
  bool on_terminal = false;
  char end = '\n';
};

std::string ScanLine(const client::ScanEntry& entry, const ScanStyle& style) {
  const auto& [format, keys_only, on_terminal, end] = style;
  if (format != Format::kJson) {
    const std::string key = KeyInLine(entry.key, format, on_terminal);
    if (keys_only) return key + end;
    if (entry.has_parts) return key + "\t" + LargeCollectionInLine(entry.root) + end;
    return key + "\t" + ValueInLine(entry.value, format, on_terminal) + end;
  }
  if (keys_only) return KeyObject(entry.key).dump() + "\n";
  nlohmann::ordered_json object = entry.has_parts ? LargeCollectionObject(entry.key, entry.root)
                                                  : KeyObject(entry.key, entry.value);
  object["version"] = entry.version;
  AddExpires(object, entry.expires);
  return object.dump() + "\n";
}

const std::string* PrefixArgument(const CommandLine& line) {
  return line.arguments.empty() ? nullptr : &line.arguments.front();
}

void NoteToken(Session& session, const std::string& token) {
  if (session.json()) {
    return session.console().WriteErr(
        nlohmann::ordered_json{{"next", formats::ToBase64(token)}}.dump() + "\n");
  }
  session.Note("more keys may follow; to continue: --after " + formats::ToBase64(token));
}

// Adds advice on how to resume at `token`, the position after the last printed key (empty: none).
Failure WithToken(Failure failure, const std::string& token) {
  if (!token.empty()) {
    failure.metadata["next"] = formats::ToBase64(token);
    failure.message += ". To continue: --after " + formats::ToBase64(token);
  }
  return failure;
}

ScanStyle ScanStyleOf(Session& session, const CommandLine& line) {
  ScanStyle style{.format = session.settings().output,
                  .keys_only = line.command->name == "keys" || line.Has("keys-only"),
                  .on_terminal = session.console().out_is_terminal(),
                  .end = line.Has("null") ? '\0' : '\n'};
  if (line.Has("null") && style.format == Format::kText) style.format = Format::kRaw;
  if (style.on_terminal && style.format == Format::kRaw) style.format = Format::kText;
  return style;
}

// With --atomic, takes a snapshot and lets `query` read from it.
Result<std::optional<client::Snapshot>> SnapshotFor(Session& session, const CommandLine& line,
                                                    RangeQuery& query) {
  if (!line.Has("atomic")) return std::optional<client::Snapshot>();
  if (line.Has("after")) {
    return UsageFailure("--after would continue at another moment than --atomic; give one of them");
  }
  if (query.options.consistency == client::Consistency::kStale) {
    return UsageFailure("--atomic does not go with --consistency stale; give one of them");
  }
  auto snapshot = session.cluster().Snapshot({query.range}, {.timeout = session.TimeLeft()});
  if (!snapshot.ok()) return BulkFailure(session, snapshot.error());
  query.options.snapshot = snapshot->token();
  return std::optional(*std::move(snapshot));
}

Result<> PrintEntries(Session& session, const client::ScanPage& page, const ScanStyle& style) {
  std::string out;
  for (const client::ScanEntry& entry : page.entries) {
    const std::string line = ScanLine(entry, style);
    if (style.end == '\0' && line.find('\0') + 1 < line.size()) {
      session.Report(session.Print(out));
      return Failure{.reason = "NOT_TEXT",
                     .message = fmt::format("key {} has a NUL byte, and would pass for two "
                                            "keys; add -o hex",
                                            ShowKey(entry.key))};
    }
    out += line;
  }
  return session.Print(out);
}

// Prints up to `limit` keys. It never requests more keys than it will print, because the token for
// resuming the scan points to the end of a page, and would skip the unprinted keys. The scan of
// a snapshot has no such token, because the snapshot ends with the command.
Result<> PrintRange(Session& session, RangeQuery query, uint64_t limit, const ScanStyle& style) {
  std::string token;
  bool is_first = true;
  for (uint64_t keys = 0; keys < limit; is_first = false) {
    if (session.IsOutOfTime()) return WithToken(NotDoneInTime(), token);
    query.options.timeout = is_first ? session.TimeLeft() : BulkTimeout(session);
    query.options.limit =
        static_cast<uint32_t>(std::min<uint64_t>(limit - keys, client::kMaxPageEntries));
    const auto page = session.cluster().Scan(query.range, query.options);
    if (!page.ok()) return WithToken(BulkFailure(session, page.error()), token);
    keys += page->entries.size();
    if (is_first && !page->next.empty() && keys < limit) {
      if (const auto id = DiscoverNodes(session).cluster_id) session.Pin(*id);
    }
    KVD_RETURN_IF_ERROR(PrintEntries(session, *page, style));
    if (keys == 0 && page->next.empty()) NoteIfPattern(session, query.range);
    if (page->next.empty()) return Ok();
    query.options.after = page->next;
    if (query.options.snapshot.empty()) token = page->next;
  }
  token.empty() ? session.Note("more keys may follow") : NoteToken(session, token);
  return Ok();
}

Result<> Scan(Session& session, const CommandLine& line) {
  if (line.Has("null") && session.json()) {
    return UsageFailure("keys: -0 does not go with -o json; give one of them");
  }
  const ScanStyle style = ScanStyleOf(session, line);
  KVD_ASSIGN_OR_RETURN(
      RangeQuery query,
      RangeQueryOf(line, style.keys_only ? client::Want::kKeys : client::Want::kValues,
                   PrefixArgument(line)));
  KVD_ASSIGN_OR_RETURN(const uint64_t limit,
                       PositiveNumberOf(line, "limit", std::numeric_limits<uint64_t>::max()));
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  KVD_ASSIGN_OR_RETURN(const auto snapshot, SnapshotFor(session, line, query));
  return PrintRange(session, query, limit, style);
}

Result<> CountKeys(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(RangeQuery query,
                       RangeQueryOf(line, client::Want::kCount, PrefixArgument(line)));
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  KVD_ASSIGN_OR_RETURN(const auto snapshot, SnapshotFor(session, line, query));
  KVD_ASSIGN_OR_RETURN(const uint64_t count, CountRange(session, query));
  if (count == 0) NoteIfPattern(session, query.range);
  return session.Print(session.json() ? nlohmann::ordered_json{{"count", count}}.dump() + "\n"
                                      : fmt::format("{}\n", count));
}

}  // namespace

std::vector<CommandSpec> ScanCommands() {
  return {
      {.name = "keys",
       .run = Scan,
       .alias = "ls",
       .usage = "[PREFIX] [--from KEY] [--to KEY] [--limit N]",
       .text = "list keys, in order",
       .more = "The same as scan --keys-only. PREFIX is plain bytes, not a pattern.",
       .examples = {"kvctl keys user:", "kvctl keys --limit 20",
                    "kvctl keys user: -0 | xargs -0 kvctl get --"},
       .max_arguments = 1,
       .prints_bytes = true,
       .choices = "KEY",
       .options = {kKeyPrefix,
                   kFromKey,
                   kToKey,
                   kKeyLimit,
                   kAfterToken,
                   kReverseOrder,
                   {"null", '0', "", "", "exact bytes, each ending in NUL: for xargs -0"},
                   kOneMoment,
                   kConsistency,
                   kKeyEncoding}},
      {.name = "scan",
       .run = Scan,
       .usage = "[PREFIX] [--from KEY] [--to KEY] [--limit N] [--keys-only]",
       .text = "list keys with their values, in order",
       .more = "Prints a line per key: the key, a tab, the value. Control characters and bytes\n"
               "that are not text are escaped; -o json, hex, base64 and raw are exact. A key\n"
               "that exists throughout comes exactly once. If --limit or an error ends the scan,\n"
               "standard error has the token for --after. There is no time limit unless\n"
               "--timeout is given: rc 12 if it is over.\n"
               "\n"
               "--atomic reads a snapshot, and has no token. rc 3 if the snapshot is lost: at a\n"
               "failover, after ten minutes, or if the output is not read for one.",
       .examples = {"kvctl scan user:", "kvctl scan --from log:2030-01 --to log:2030-02 -o json",
                    "kvctl scan log: --reverse --limit 10"},
       .max_arguments = 1,
       .prints_bytes = true,
       .choices = "KEY",
       .options = {kKeyPrefix,
                   kFromKey,
                   kToKey,
                   kKeyLimit,
                   kAfterToken,
                   kReverseOrder,
                   {"keys-only", 0, "", "", "without the values"},
                   kOneMoment,
                   kConsistency,
                   kKeyEncoding}},
      {.name = "count",
       .run = CountKeys,
       .usage = "[PREFIX] [--from KEY] [--to KEY]",
       .text = "count keys",
       .more = "There is no time limit unless --timeout is given: rc 12 if it is over.",
       .examples = {"kvctl count user:"},
       .max_arguments = 1,
       .choices = "KEY",
       .options = {kKeyPrefix, kFromKey, kToKey, kOneMoment, kConsistency, kKeyEncoding}},
  };
}

}  // namespace kvd::kvctl
