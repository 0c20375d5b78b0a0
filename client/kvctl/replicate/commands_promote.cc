// promote: lets clients write a standby, and bars its copy.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/access/missing_grant.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/health/node_texts.h"
#include "client/kvctl/jobs/rollout.h"
#include "client/kvctl/keys/other_databases.h"
#include "client/kvctl/replicate/commands.h"
#include "client/kvctl/status/render_standby.h"
#include "client/kvctl/term/escape.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "common/standby.h"

namespace kvd::kvctl {
namespace {

// How far a standby is behind, by its copy's last report and the target's clock.
struct StandbyLag {
  UnixMillis complete_at = 0;  // 0: the copy is not complete.
  Duration behind{};
};

Result<Standby> ChooseStandby(const client::ClusterStatus& status,
                              const std::optional<std::string>& prefix) {
  std::vector<Standby> all = status.standbys;
  for (const Standby& standby : all) {
    if (standby.prefix == prefix) return standby;
  }
  if (prefix || !std::ranges::all_of(all, &Standby::is_promoted)) {
    std::erase_if(all, [](const Standby& standby) { return standby.is_promoted; });
  }
  if (!prefix && all.size() == 1) return all.front();
  std::vector<std::string> prefixes;
  prefixes.reserve(all.size());
  for (const Standby& standby : all) prefixes.push_back(ShowKey(standby.prefix));
  const std::string advice =
      all.empty() ? "check the endpoints. A copy with --writable only has to be stopped"
                  : fmt::format("name one of {}", fmt::join(prefixes, ", "));
  if (!prefix && !all.empty())
    return UsageFailure("promote: there are several prefixes; " + advice);
  return NotFoundFailure(fmt::format("promote: the cluster {} has no standby{}; {}", status.cluster,
                                     prefix ? " of the prefix " + ShowKey(*prefix) : "", advice));
}

// This needs a majority of the system group. Without one, nothing is sent that could take effect.
Result<StandbyLag> AskStandbyLag(Session& session, const client::ClusterStatus& status,
                                 const Standby& standby) {
  const auto complete_at =
      client::Admin(session.cluster())
          .StandbyProgress(standby, std::nullopt, {.timeout = session.TimeLeft()});
  if (!complete_at.ok()) {
    const client::Error& error = complete_at.error();
    return WithSuffix(FromError(error), SaysNothingCanChange(error) ? "" : ". Nothing was changed");
  }
  const UnixMillis now = std::max(TimeOfCluster(status).value_or(0), *complete_at);
  return StandbyLag{*complete_at,
                    std::chrono::milliseconds(static_cast<int64_t>(now - *complete_at))};
}

std::string StandbyLagText(const StandbyLag& lag) {
  if (lag.complete_at == 0)
    return "the copy is not complete: it may lack any key, or have deleted ones";
  return fmt::format("the copy has all changes up to {}, {} ago", FormatTimestamp(lag.complete_at),
                     FormatAge(lag.behind));
}

Result<> MayPromote(Session& session, const CommandLine& line, const Standby& standby,
                    const StandbyLag& lag) {
  if (standby.is_promoted) return Ok();
  if (lag.complete_at == 0 && !line.Has("allow-incomplete")) {
    return WithPrefix(
        "promote: nothing was changed: ",
        RefusalFor({"UNSAFE_CHANGE", StandbyLagText(lag) + "; let kvctl replicate finish",
                    "add --allow-incomplete"}));
  }
  if (session.settings().yes || !session.settings().may_ask) return Ok();
  if (!session.Confirm(fmt::format("{}\n{}\nEnd the copy, and let clients write?",
                                   StandbyText(standby), StandbyLagText(lag)))) {
    return Failure{.reason = "DECLINED", .message = "nothing was promoted"};
  }
  session.StartClock();
  return Ok();
}

Result<uint32_t> CommitPromotion(Session& session, Standby standby) {
  standby.is_promoted = true;
  const auto revision =
      client::Admin(session.cluster()).SetStandby(standby, {.timeout = session.TimeLeft()});
  if (revision.ok()) return *revision;
  if (!IsTransient(revision.error())) return revision.error();
  return FromReason(Reason::kOutcomeUnknown,
                    fmt::format("the promotion may still take effect ({}); repeat the command",
                                revision.error().message));
}

Result<> AwaitPromoted(Session& session, uint32_t revision, const StandbyLag& lag) {
  const auto enforces = [revision](const client::NodeStatus& node) {
    return node.load && node.load->standby_revision >= revision;
  };
  const auto status = PollUntilAllNodes(session, enforces);
  const std::string missing = status.ok() ? NodesFailing(*status, enforces) : "any node";
  if (missing.empty()) return Ok();
  Failure failure = NotDoneInTime(
      fmt::format("the promotion is decided, but not confirmed by {}; {}. Repeat the "
                  "command when all nodes are up, or stop kvctl replicate before clients write",
                  missing, StandbyLagText(lag)));
  if (status.ok()) failure.metadata["nodes"] = missing;
  return failure;
}

Result<> PrintPromotion(Session& session, const Standby& standby, const StandbyLag& lag) {
  constexpr std::string_view kTookEffect = "the standby is promoted";
  if (session.json()) {
    nlohmann::ordered_json object = StandbyObject(standby);
    if (lag.complete_at != 0) {
      object["complete_at_ms"] = lag.complete_at;
      object["lag_ms"] = Milliseconds(lag.behind);
    }
    return session.Print(object.dump() + "\n", kTookEffect);
  }
  return session.PrintUnlessQuiet(
      fmt::format(
          "{} {} promoted: all nodes accept writes, and refuse the copy from {}\n{}\n"
          "a copy that lagged is not one moment of its source: it may have a write without\n"
          "an earlier one, or a part of a transaction\n",
          ShowKey(standby.prefix), standby.is_promoted ? "was already" : "is",
          Visible(standby.source_name), StandbyLagText(lag)),
      kTookEffect);
}

Result<> Promote(Session& session, const CommandLine& line) {
  std::optional<std::string> prefix;
  if (!line.arguments.empty() || line.Has("db")) {
    KVD_ASSIGN_OR_RETURN(prefix,
                         PrefixInDatabaseOf(line.arguments.empty() ? "" : line.arguments[0], line));
  }
  KVD_RETURN_IF_ERROR(session.Connect());
  KVD_RETURN_IF_ERROR(session.PinHere(session.TimeLeft()));
  const auto status = session.cluster().GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return status.error();
  KVD_ASSIGN_OR_RETURN(const Standby standby, ChooseStandby(*status, prefix));
  KVD_ASSIGN_OR_RETURN(const StandbyLag lag, AskStandbyLag(session, *status, standby));
  KVD_RETURN_IF_ERROR(MayPromote(session, line, standby, lag));

  const LastWords words(InterruptedText(session, "the promotion may take effect; run it again"));
  KVD_ASSIGN_OR_RETURN(const uint32_t revision, CommitPromotion(session, standby));
  NoteIfNoClientMayUse(session, standby.prefix);
  KVD_RETURN_IF_ERROR(AwaitPromoted(session, revision, lag));
  return PrintPromotion(session, standby, lag);
}

}  // namespace

CommandSpec PromoteCommand() {
  return {.name = "promote",
          .run = Promote,
          .usage = "[PREFIX]",
          .text = "fail over to a standby",
          .more =
              "Lets clients write a prefix that replicate has made read-only, and ends that\n"
              "copy for good. Run it against the target; it needs neither the source nor the\n"
              "copy. PREFIX may be left out if there is only one. It says how far behind the\n"
              "copy was, and is safe to repeat.\n"
              "\n"
              "rc 0 when all nodes have confirmed, else 12. rc 3 if there is no such standby,\n"
              "and 10 if the copy is not complete, also with --yes.",
          .examples = {"kvctl promote config/ -e 10.1.0.1:7400"},
          .min_arguments = 0,
          .max_arguments = 1,
          .choices = "KEY",
          .options = {{"allow-incomplete", 0, "", "", "promote a copy that may lack keys"},
                      kKeyEncoding}};
}

}  // namespace kvd::kvctl
