// backup: prune, pin and unpin.

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "client/backup/order.h"
#include "client/backup/prune.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/backup/render_backup.h"
#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/term/interrupt.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// Where the number that ends at `unit` begins.
size_t StartOfNumberBefore(std::string_view text, size_t unit) {
  return text.substr(0, unit).find_last_not_of("0123456789.") + 1;
}

// Other backup tools read "6m" and "1y6m" as months. Returns that age for up to 24m, or else zero.
std::chrono::milliseconds AgeIfMonthsAreMeant(const std::string& text) {
  const size_t unit = text.find('m');
  if (unit == std::string::npos || text.find_first_of("wdh") < unit) return {};
  if (text.find_first_of("ios") != std::string::npos) return {};  // min, mo, ms or seconds.
  const size_t start = StartOfNumberBefore(text, unit);
  int months = 0;
  if (!absl::SimpleAtoi(text.substr(start, unit - start), &months) || months > 24) return {};
  return ParseAge(std::string(text).insert(unit + 1, "o")).value_or(std::chrono::milliseconds());
}

Result<backup::Retention> RetentionOf(const CommandLine& line) {
  const auto is_given = [&](const OptionSpec& option) {
    return option.name.starts_with("keep") && line.Has(option.name);
  };
  if (std::ranges::none_of(line.command->options, is_given)) {
    return UsageFailure(
        "backup prune: say which backups stay, as in --keep 7 or --keep-within 30d");
  }
  KVD_ASSIGN_OR_RETURN(const uint64_t count, PositiveNumberOf(line, "keep", 1));
  backup::Retention keep{.count = count, .now = WallClockNow()};
  if (const std::string* text = line.Value("keep-within")) {
    KVD_ASSIGN_OR_RETURN(keep.within, FromOption("keep-within", ParseAge(*text)));
    keep.perhaps_within = AgeIfMonthsAreMeant(*text);
  }
  for (const auto& [option, periods] :
       {std::pair("keep-hourly", &keep.hourly), std::pair("keep-daily", &keep.daily),
        std::pair("keep-weekly", &keep.weekly)}) {
    if (!line.Has(option)) continue;
    KVD_ASSIGN_OR_RETURN(*periods, PositiveNumberOf(line, option, 1));
  }
  return keep;
}

Impact ImpactOfPrune(const CommandLine& line, const backup::Retention& keep,
                     const backup::Pruned& plan) {
  Impact impact{.command = "backup prune", .folder = line.arguments[1], .deletes = plan.removed};
  if (plan.removed > 0) impact.example = plan.removed_names.front();
  if (keep.perhaps_within.count() > 0) {
    impact.surprises.push_back(
        {"AMBIGUOUS_UNIT",
         "in --keep-within, m is minutes, but other tools read it as months, so backups older than "
         "a day stay as for months; write min or mo"});
  }
  if (plan.doubts_clock) {
    impact.surprises.push_back(
        {"CLOCK_IN_DOUBT",
         "the latest backup's time is far ahead of the one before it or of the cluster's, so "
         "--keep-within counts from the earlier time; check the clocks"});
  }
  return impact;
}

Result<> ShowPrunePlan(Session& session, const Impact& impact, const backup::Pruned& plan) {
  std::string lines;
  for (const std::string& name : plan.removed_names) lines += "delete     " + name + "\n";
  lines += fmt::format("keep       {}, {} pinned\n", Plural(plan.kept, "backup"), plan.pinned);
  return PrintDryRun(
      session, impact, lines,
      {{"kept", plan.kept}, {"pinned", plan.pinned}, {"would_remove", plan.removed_names}});
}

// Pins or unpins the backup that `line` selects, and returns the backup's name.
StatusOr<std::string> SetPin(const CommandLine& line, bool pinned) {
  backup::Folder folder(line.arguments[1]);
  KVD_RETURN_IF_ERROR(folder.Open(backup::Folder::Access::kPrune));
  const auto name = line.Has("backup") ? std::optional(*line.Value("backup")) : std::nullopt;
  KVD_ASSIGN_OR_RETURN(const backup::Backup chosen, backup::ChooseBackup(folder, name));
  if (!chosen.id.is_renamed()) {
    KVD_RETURN_IF_ERROR(folder.SetPinned(chosen.id, pinned));
  } else if (!pinned) {
    return MakeStatus(
        StatusCode::kInvalidArgument,
        folder.PathOf(chosen.id) + " is kept for its name; delete that file, and prune");
  }
  return chosen.id.name;
}

}  // namespace

StatusOr<std::chrono::milliseconds> ParseAge(const std::string& text) {
  std::string ttl = absl::StrReplaceAll(text, {{"mins", "m"}, {"min", "m"}});  // Never "ms".
  const size_t unit = ttl.find("mo");
  const size_t start = StartOfNumberBefore(ttl, unit);
  if (double months = 0;
      unit != std::string::npos && absl::SimpleAtod(ttl.substr(start, unit - start), &months)) {
    ttl.replace(start, unit + 2 - start, fmt::format("{:f}d", 31 * months));
  }
  if (auto age = ParseTtl(ttl); age.ok()) return age;
  return config::Refused(text, "is not an age up to 100y (examples: 90min, 2h, 30d, 2w, 6mo, 1y)");
}

Result<> PruneBackups(Session& session, const CommandLine& line) {
  using enum backup::Folder::Access;
  KVD_ASSIGN_OR_RETURN(const backup::Retention keep, RetentionOf(line));
  backup::Folder folder(line.arguments[1]);
  const Status opened = folder.Open(line.Has("dry-run") ? kRead : kPrune);
  if (!opened.ok()) return BackupFailure(opened);
  const LastWords words(InterruptedText(session, "the backups that stay are unharmed"));
  BulkProgress shown(session, "pruning");
  Result<> announced = Ok();
  const auto approves = [&](const backup::Pruned& plan) {
    shown.Erase();
    const Impact impact = ImpactOfPrune(line, keep, plan);
    announced = line.Has("dry-run") ? ShowPrunePlan(session, impact, plan)
                                    : AnnounceImpact(session, impact, Consent::kGiven);
    return announced.ok() && !line.Has("dry-run");
  };
  const auto pruned = backup::Prune(folder, keep, ShownBy(session, shown), approves);
  shown.Erase();
  if (!pruned.ok()) return BackupFailure(pruned.status());
  if (!announced.ok() || line.Has("dry-run")) return announced;
  return PrintSummary(session, RenderPruned(*pruned, session.json()));
}

Result<> PinOrUnpin(Session& session, const CommandLine& line) {
  const bool pinned = line.arguments[0] == "pin";
  if (!pinned && !line.Has("backup")) {
    return UsageFailure("backup unpin: name the backup with --backup NAME");
  }
  const auto name = SetPin(line, pinned);
  if (!name.ok()) return BackupFailure(name.status());
  return PrintSummary(session, RenderPin(*name, pinned, session.json()));
}

}  // namespace kvd::kvctl
