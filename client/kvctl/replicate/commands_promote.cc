// promote: lets clients write a standby, and bars its copy.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/access/missing_grant.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/health/node_texts.h"
#include "client/kvctl/jobs/follow.h"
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

// A pause is renewed while `promote` waits. It must outlast the promotion itself, and it delays the
// copy for this long if `promote` is killed.
constexpr Duration kPauseCopyFor = std::chrono::seconds(15);

// A copy that is alive reports every second, also in the middle of an update.
constexpr Duration kCopyIsGoneAfter = std::chrono::seconds(10);
constexpr Duration kAwaitUpdateFor = std::chrono::minutes(1);
constexpr Duration kLookAtUpdateEvery = std::chrono::milliseconds(50);

// How far a standby is behind, by its copy's last report and the target's clock.
struct StandbyLag {
  StandbyState state{};
  Duration behind{};

  [[nodiscard]] bool is_complete() const { return state.complete_at != 0 && !state.is_mid_update; }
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

StandbyLag LagOfStandby(const StandbyState& state, UnixMillis now) {
  const UnixMillis behind = now - std::min(now, state.complete_at);
  return {state, std::chrono::milliseconds(static_cast<int64_t>(behind))};
}

Failure FailureBeforePromotion(const client::Error& error) {
  return WithSuffix(FromError(error), SaysNothingCanChange(error) ? "" : ". Nothing was changed");
}

std::string StandbyLagText(const StandbyLag& lag) {
  if (lag.state.complete_at == 0)
    return "the copy is not complete: it may lack any key, or have deleted ones";
  const std::string changes =
      fmt::format("has all changes up to {}, {} ago", FormatTimestamp(lag.state.complete_at),
                  FormatAge(lag.behind));
  if (!lag.state.is_mid_update) return "the copy " + changes;
  return fmt::format("the copy is not complete: it {}, and may have a part of a later transaction",
                     changes);
}

Failure RefusalOfIncomplete(const StandbyLag& lag) {
  const std::string_view advice =
      lag.state.is_mid_update
          ? "; let kvctl replicate finish its update, or start it again with its state file, which "
            "does not need the source"
          : "; let kvctl replicate finish";
  return WithPrefix(
      "promote: nothing was changed: ",
      RefusalFor({"UNSAFE_CHANGE", StandbyLagText(lag).append(advice), "add --allow-incomplete"}));
}

// An update that is being written is no reason to refuse yet, because it usually ends soon.
Result<> MayPromote(Session& session, const CommandLine& line, const Standby& standby,
                    StandbyLag lag) {
  const bool is_writing = std::exchange(lag.state.is_mid_update, false);
  if (!lag.is_complete() && !is_writing && !line.Has("allow-incomplete")) {
    return RefusalOfIncomplete(lag);
  }
  if (session.settings().yes || !session.settings().may_ask) return Ok();
  if (!session.Confirm(fmt::format("{}\n{}{}\nEnd the copy, and let clients write?",
                                   StandbyText(standby), StandbyLagText(lag),
                                   is_writing ? "\nit has begun a further update" : ""))) {
    return Failure{.reason = "DECLINED", .message = "nothing was promoted"};
  }
  session.StartClock();
  return Ok();
}

// Keeps the copy from beginning an update, and waits for the end of the current one. It gives up if
// the copy is gone. Half of a timeout that the user has set is left for the promotion.
Result<StandbyState> PauseCopyBetweenUpdates(Session& session, const Standby& standby) {
  const client::Admin admin(session.cluster());
  const bool has_timeout = session.settings().timeout_given;
  const Duration limit =
      has_timeout ? session.TimeLeft().value_or(Duration::max()) / 2 : kAwaitUpdateFor;
  const Stopwatch waiting;
  Stopwatch since_report;
  bool has_said_so = false;
  StandbyState last;
  Retrier retrier(session, {.pause = kLookAtUpdateEvery, .outlasts_timeout = true});
  KVD_RETURN_IF_ERROR(retrier.Await([&](Duration /*timeout*/) {
    if (!has_timeout) session.StartClock();
    auto state = admin.PauseStandbyCopy(standby, kPauseCopyFor, {.timeout = session.TimeLeft()});
    // Somebody else has promoted the standby or taken it over, so it cannot change any more.
    const bool is_barred = !state.ok() && state.error().metadata.contains(kBarredCopy);
    if (is_barred) state = admin.GetStandbyState(standby, {.timeout = session.TimeLeft()});
    if (!state.ok()) return PollResult::Fail(FailureBeforePromotion(state.error()));
    if (std::exchange(last, *state).sequence != state->sequence) since_report = {};
    const bool gives_up = since_report.Elapsed() >= kCopyIsGoneAfter || waiting.Elapsed() >= limit;
    if (!state->is_mid_update || is_barred || gives_up) return PollResult::Done();
    if (waiting.Elapsed() >= std::chrono::seconds(1) && !std::exchange(has_said_so, true)) {
      session.Note("waiting for the copy to finish its update");
    }
    return PollResult::NotYet(NotDoneInTime());
  }));
  return last;
}

// Returns the state in which the standby will be promoted. The first call needs a majority of the
// system group. Without one, nothing is sent that could take effect.
Result<StandbyState> PreparePromotion(Session& session, const CommandLine& line,
                                      const Standby& standby, const ClusterClock& clock) {
  const client::Admin admin(session.cluster());
  const auto first = admin.GetStandbyState(standby, {.timeout = session.TimeLeft()});
  if (!first.ok()) return FailureBeforePromotion(first.error());
  if (standby.is_promoted) return *first;
  KVD_RETURN_IF_ERROR(MayPromote(session, line, standby, LagOfStandby(*first, clock.Now())));
  KVD_ASSIGN_OR_RETURN(const StandbyState state, PauseCopyBetweenUpdates(session, standby));
  const StandbyLag lag = LagOfStandby(state, clock.Now());
  if (lag.is_complete() || line.Has("allow-incomplete")) return state;
  // If this call fails, the pause ends by itself.
  (void)admin.PauseStandbyCopy(standby, Duration::zero(), {.timeout = PollTimeout(session)});
  return RefusalOfIncomplete(lag);
}

// The copy is barred by now, so its last report is final. That differs from the one before the
// promotion if the pause had lapsed, or if the copy has found that it needs a sweep.
Result<StandbyState> StateAfterPromotion(Session& session, const Standby& standby) {
  const auto state =
      client::Admin(session.cluster()).GetStandbyState(standby, {.timeout = session.TimeLeft()});
  if (state.ok()) return *state;
  return NotDoneInTime(fmt::format(
      "the promotion is decided, but it is unknown whether the copy was complete then ({}); repeat "
      "the command",
      state.error().message));
}

// A promotion cannot be taken back, but a script must not go on to move the clients.
Failure FailureOfIncompletePromotion(const Standby& standby, const StandbyLag& lag) {
  return {.exit_code = ExitCode::kUnsafe,
          .reason = "COPY_INCOMPLETE",
          .message = fmt::format("promote: {} is promoted and accepts writes, but {}. Check the "
                                 "keys before clients use them, and add --allow-incomplete to "
                                 "accept them",
                                 ShowKey(standby.prefix), StandbyLagText(lag))};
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
  const bool is_whole = lag.is_complete() && lag.state.sequence != 0;
  const std::string_view caveat =
      lag.is_complete() && !is_whole
          ? "it may have a part of a transaction, because the copy or one of the clusters is\n"
            "too old to keep them whole\n"
          : "";
  if (session.json()) {
    nlohmann::ordered_json object = StandbyObject(standby);
    object["whole_transactions"] = is_whole;
    if (lag.state.complete_at != 0) {
      object["complete_at_ms"] = lag.state.complete_at;
      object["lag_ms"] = Milliseconds(lag.behind);
    }
    return session.Print(object.dump() + "\n", kTookEffect);
  }
  return session.PrintUnlessQuiet(
      fmt::format("{} {} promoted: all nodes accept writes, and refuse the copy from {}\n{}\n{}",
                  ShowKey(standby.prefix), standby.is_promoted ? "was already" : "is",
                  Visible(standby.source_name), StandbyLagText(lag), caveat),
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
  const ClusterClock clock(*status);
  KVD_ASSIGN_OR_RETURN(StandbyState state, PreparePromotion(session, line, standby, clock));

  const LastWords words(InterruptedText(session, "the promotion may take effect; run it again"));
  KVD_ASSIGN_OR_RETURN(const uint32_t revision, CommitPromotion(session, standby));
  if (!standby.is_promoted) {
    KVD_ASSIGN_OR_RETURN(state, StateAfterPromotion(session, standby));
  }
  const StandbyLag lag = LagOfStandby(state, clock.Now());
  NoteIfNoClientMayUse(session, standby.prefix);
  KVD_RETURN_IF_ERROR(AwaitPromoted(session, revision, lag));
  if (!lag.is_complete() && !line.Has("allow-incomplete")) {
    return FailureOfIncompletePromotion(standby, lag);
  }
  return PrintPromotion(session, standby, lag);
}

constexpr std::string_view kPromoteHelpText =
    "Makes a standby writable, and permanently ends the copy that kvctl replicate\n"
    "was making to it. Run this command against the standby cluster. It works even\n"
    "if the source cluster and the copy are down. You can omit PREFIX if the cluster\n"
    "has only one standby prefix. The command reports how far behind the copy was,\n"
    "and is safe to repeat.\n"
    "\n"
    "kvctl first lets a running copy finish its current update, so that the standby\n"
    "has only whole transactions. It waits for up to a minute, or for half of\n"
    "--timeout.\n"
    "\n"
    "The exit code is 0 once all nodes have confirmed the promotion, and 12 if some\n"
    "have not. It is 3 if there is no such standby, and 10 if the copy is\n"
    "incomplete, even with --yes.";

}  // namespace

CommandSpec PromoteCommand() {
  return {.name = "promote",
          .run = Promote,
          .usage = "[PREFIX]",
          .text = "fail over to a standby",
          .more = kPromoteHelpText,
          .examples = {"kvctl promote config/ -e 10.1.0.1:7400"},
          .min_arguments = 0,
          .max_arguments = 1,
          .choices = "KEY",
          .options = {{"allow-incomplete", 0, "", "", "accept missing keys or half a transaction"},
                      kKeyEncoding}};
}

}  // namespace kvd::kvctl
