#include "client/kvctl/keys/commands_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <variant>

#include "client/formats/encoding.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/keys/bulk.h"

namespace kvd::kvctl {
namespace {

const std::string* PrefixArgument(const CommandLine& line) {
  return line.arguments.empty() ? nullptr : &line.arguments.front();
}

void NoteToken(Session& session, const std::string& token) {
  if (session.json()) {
    return session.console().WriteErr(
        fmt::format("{{\"next\":\"{}\"}}\n", formats::ToBase64(token)));
  }
  session.Note("more keys may follow; to continue: --after " + formats::ToBase64(token));
}

// `token` is behind what this run has printed; empty: nothing was printed.
ExitCode FailScan(Session& session, Failure failure, const std::string& token) {
  if (!token.empty()) {
    failure.metadata["next"] = formats::ToBase64(token);
    failure.message += ". To continue: --after " + formats::ToBase64(token);
  }
  return session.Fail(failure);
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

ExitCode PrintEntries(Session& session, const client::ScanPage& page, const ScanStyle& style) {
  std::string out;
  for (const client::ScanEntry& entry : page.entries) {
    const std::string line = ScanLine(entry, style);
    if (style.end == '\0' && line.find('\0') + 1 < line.size()) {
      session.Print(out);
      return session.Fail({.reason = "NOT_TEXT",
                           .message = fmt::format("key {} has a NUL byte, and would pass for two "
                                                  "keys; add -o hex",
                                                  ShowKey(entry.key))});
    }
    out += line;
  }
  return session.Print(out);
}

// No page is larger than what is left of `limit`, so that the last token skips no key.
ExitCode PrintRange(Session& session, RangeQuery query, uint64_t limit, const ScanStyle& style) {
  std::string token;
  for (uint64_t keys = 0; keys < limit;) {
    if (session.IsOutOfTime()) return FailScan(session, NotDoneInTime(), token);
    query.options.timeout = token.empty() ? session.TimeLeft() : BulkTimeout(session);
    query.options.limit =
        static_cast<uint32_t>(std::min<uint64_t>(limit - keys, client::kMaxPageEntries));
    const auto page = session.Cluster()->Scan(query.range, query.options);
    if (!page.ok()) return FailScan(session, BulkFailure(session, page.error()), token);
    keys += page->entries.size();
    if (token.empty() && !page->next.empty() && keys < limit) LookAround(session);
    const ExitCode printed = PrintEntries(session, *page, style);
    if (keys == 0 && page->next.empty()) NoteIfPattern(session, query.range);
    if (printed != ExitCode::kDone || page->next.empty()) return printed;
    query.options.after = token = page->next;
  }
  NoteToken(session, token);
  return ExitCode::kDone;
}

}  // namespace

ExitCode Scan(Session& session, const CommandLine& line) {
  if (line.Has("null") && session.json()) {
    return session.Fail(UsageFailure("keys: -0 does not go with -o json; give one of them"));
  }
  const ScanStyle style = ScanStyleOf(session, line);
  const auto query = RangeQueryOf(
      line, style.keys_only ? client::Want::kKeys : client::Want::kValues, PrefixArgument(line));
  if (const auto* failure = std::get_if<Failure>(&query)) return session.Fail(*failure);
  const auto limit = PositiveNumberOf(line, "limit", std::numeric_limits<uint64_t>::max());
  if (const auto* failure = std::get_if<Failure>(&limit)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  session.LiftDefaultTimeout();
  return PrintRange(session, std::get<RangeQuery>(query), std::get<uint64_t>(limit), style);
}

ExitCode CountKeys(Session& session, const CommandLine& line) {
  const auto query = RangeQueryOf(line, client::Want::kCount, PrefixArgument(line));
  if (const auto* failure = std::get_if<Failure>(&query)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  session.LiftDefaultTimeout();
  const auto counted = CountRange(session, std::get<RangeQuery>(query));
  if (const auto* failure = std::get_if<Failure>(&counted)) return session.Fail(*failure);
  const uint64_t count = std::get<uint64_t>(counted);
  if (count == 0) NoteIfPattern(session, std::get<RangeQuery>(query).range);
  return session.Print(session.json() ? fmt::format("{{\"count\":{}}}\n", count)
                                      : fmt::format("{}\n", count));
}

}  // namespace kvd::kvctl
