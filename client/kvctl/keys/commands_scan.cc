// keys, scan, count: the keys of a range, as they were at one moment.

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "client/formats/encoding.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/large_string.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/keys/commands.h"
#include "client/scan.h"
#include "common/collection_format.h"

namespace kvd::kvctl {
namespace {

constexpr OptionSpec kKeyLimit{.name = "limit", .value = "N", .text = "stop after N keys"};
constexpr OptionSpec kAfterToken{
    .name = "after", .value = "TOKEN", .text = "continue an earlier listing of the same range"};
constexpr OptionSpec kReverseOrder{.name = "reverse", .text = "list the keys in descending order"};

struct ScanStyle {
  Format format = Format::kText;
  bool keys_only = false;
  bool on_terminal = false;
  char end = '\n';
  bool is_one_moment = true;
};

std::string ScanLine(const client::ScanEntry& entry, const ScanStyle& style) {
  const auto& [format, keys_only, on_terminal, end, is_one_moment] = style;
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
                  .end = line.Has("null") ? '\0' : '\n',
                  .is_one_moment = !line.Has("no-atomic")};
  if (line.Has("null") && style.format == Format::kText) style.format = Format::kRaw;
  if (style.on_terminal && style.format == Format::kRaw) style.format = Format::kText;
  return style;
}

// Prints a key with parts in a format of exact bytes, where a summary would pass for its value.
Result<> PrintLargeValue(Session& session, client::ScanEntry entry, const ScanStyle& style) {
  if (!collection::LengthOfLargeString(entry.root)) return MoreThanOneValue(entry.key, entry.root);
  WholeKeyReader reader = BulkKeyReader(session);
  KVD_ASSIGN_OR_RETURN(
      client::KeyRoot whole,
      ReadListedString(reader, entry.key,
                       style.is_one_moment ? std::optional(entry.version) : std::nullopt));
  entry.value = std::move(whole.value);
  entry.has_parts = false;
  return session.Print(ScanLine(entry, style));
}

Result<> PrintEntries(Session& session, const client::ScanPage& page, const ScanStyle& style) {
  const bool is_exact = style.format == Format::kRaw || style.format == Format::kHex ||
                        style.format == Format::kBase64;
  std::string out;
  for (const client::ScanEntry& entry : page.entries) {
    if (entry.has_parts && is_exact && !style.keys_only) {
      KVD_RETURN_IF_ERROR(session.Print(std::exchange(out, {})));
      KVD_RETURN_IF_ERROR(PrintLargeValue(session, entry, style));
      continue;
    }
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

// Prints up to `limit` keys. With --atomic it gives no token for --after, because another run would
// continue at another moment.
Result<> PrintRange(Session& session, RangeQuery query, uint64_t limit, const ScanStyle& style) {
  if (const auto id = DiscoverNodes(session).cluster_id) session.Pin(*id);
  query.options.timeout = PageTimeout(session);
  query.options.limit = client::kMaxPageEntries;
  client::ScanIterator scan(session.cluster(), query.range, query.options, limit);
  const auto next_page = [&] { return scan.NextPage(); };
  Retrier retrier = BulkRetrier(session);
  const auto first_page = [&]() -> Result<std::optional<client::ScanPage>> {
    auto page = next_page();
    if (page.ok()) return *std::move(page);
    if (!WaitsForFirstPage(session, page.error())) return BulkFailure(session, page.error());
    KVD_RETURN_IF_ERROR(retrier.PauseAfter(page.error()));
    return retrier.Run(next_page);
  };
  std::string token;
  uint64_t keys = 0;
  for (auto page = first_page();; page = retrier.Run(next_page)) {
    if (!page.ok()) return WithToken(page.status(), token);
    if (!*page) break;
    const client::ScanPage& got = **page;
    keys += got.entries.size();
    KVD_RETURN_IF_ERROR(PrintEntries(session, got, style));
    if (keys == 0 && got.next.empty()) NoteIfPattern(session, query.range);
    if (got.next.empty()) return Ok();
    if (query.options.atomic != true) token = got.next;
    if (keys < limit && session.IsOutOfTime()) return WithToken(NotDoneInTime(), token);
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
      const RangeQuery query,
      RangeQueryOf(line, style.keys_only ? client::Want::kKeys : client::Want::kValues,
                   PrefixArgument(line)));
  if (line.Has("after") && query.options.atomic == true) {
    return UsageFailure("--after would continue at another moment than --atomic; give one of them");
  }
  KVD_ASSIGN_OR_RETURN(const uint64_t limit,
                       PositiveNumberOf(line, "limit", std::numeric_limits<uint64_t>::max()));
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  return PrintRange(session, query, limit, style);
}

Result<> CountKeys(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const RangeQuery query,
                       RangeQueryOf(line, client::Want::kCount, PrefixArgument(line)));
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  KVD_ASSIGN_OR_RETURN(const uint64_t count, CountRange(session, query));
  if (count == 0) NoteIfPattern(session, query.range);
  return session.Print(session.json() ? nlohmann::ordered_json{{"count", count}}.dump() + "\n"
                                      : fmt::format("{}\n", count));
}

constexpr std::string_view kScanHelpText =
    "Prints one line for each key that begins with PREFIX, with a tab between the\n"
    "key and the value. Control characters and binary data are escaped. To get the\n"
    "exact bytes, use -o json, hex, base64 or raw.\n"
    "\n"
    "For pagination, use --limit. When the limit or an error stops the scan, kvctl\n"
    "prints a token on standard error, except with --atomic. Pass that token to\n"
    "--after to continue. There is no time limit by default. If you set --timeout\n"
    "and it expires, the exit code is 12.\n"
    "\n"
    "One run shows all keys as they were at a single moment. A long scan keeps a\n"
    "snapshot for this purpose, and exits with code 3 if the snapshot is lost, for\n"
    "example after a minute on a full disk. With --no-atomic, the scan needs no\n"
    "snapshot, and a key that exists during the whole scan is listed exactly once.";

}  // namespace

std::vector<CommandSpec> ScanCommands() {
  return {
      {.name = "keys",
       .run = Scan,
       .alias = "ls",
       .usage = "[PREFIX] [--from KEY] [--to KEY] [--limit N]",
       .text = "list keys in sorted order",
       .more = "Lists the keys that begin with PREFIX, without their values. It is the same as\n"
               "kvctl scan --keys-only. PREFIX is matched literally, and is not a pattern.",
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
                   {"null", '0', "", "", "print raw keys ending in NUL, for xargs -0"},
                   kAtomicRead,
                   kNoAtomicRead,
                   kConsistency,
                   kKeyEncoding}},
      {.name = "scan",
       .run = Scan,
       .usage = "[PREFIX] [--from KEY] [--to KEY] [--limit N] [--keys-only]",
       .text = "list keys and their values in sorted order",
       .more = kScanHelpText,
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
                   {"keys-only", 0, "", "", "print only the keys"},
                   kAtomicRead,
                   kNoAtomicRead,
                   kConsistency,
                   kKeyEncoding}},
      {.name = "count",
       .run = CountKeys,
       .usage = "[PREFIX] [--from KEY] [--to KEY]",
       .text = "count the keys in a prefix or range",
       .more = "Prints the number of keys, as it was at a single moment. There is no time limit\n"
               "by default. If you set --timeout and it expires, the exit code is 12.",
       .examples = {"kvctl count user:"},
       .max_arguments = 1,
       .choices = "KEY",
       .options = {kKeyPrefix, kFromKey, kToKey, kAtomicRead, kNoAtomicRead, kConsistency,
                   kKeyEncoding}},
  };
}

}  // namespace kvd::kvctl
