// events: the table of its verbs, and those that write a log through the library.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/events/commands.h"
#include "client/kvctl/keys/commands.h"
#include "client/kvctl/keys/lock_guard.h"
#include "client/kvctl/term/interrupt.h"
#include "common/text.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// The arguments of `events append` are the verb, the log and the value.
constexpr size_t kEventValueArgument = 2;

// The lock's key may be in another partition, so this append is a transaction.
Result<client::AppendAnswer> AppendUnderLock(Session& session, client::BatchItem append,
                                             const client::WriteOptions& write,
                                             const client::BatchItem& guard) {
  const std::string log = append.key;
  auto answer =
      session.cluster().Transact({std::move(append), guard}, {write.timeout, write.request_id});
  if (!answer.ok()) return answer.error();
  if (!answer->written()) return GuardFailed(guard);
  return client::AppendAnswer{.position = answer->positions[log], .served = answer->served};
}

Result<> AppendToEventLog(Session& session, const CommandLine& line, const std::string& log) {
  KVD_ASSIGN_OR_RETURN(const auto guard, GuardOf(session.settings(), line));
  KVD_ASSIGN_OR_RETURN(const std::string value,
                       ValueArgumentOf(session, line, kEventValueArgument, "events append"));
  session.StartClock();
  KVD_ASSIGN_OR_RETURN(const client::WriteOptions write, PrepareWrite(session, line));
  const auto append = [&]() -> Result<client::AppendAnswer> {
    const LastWords words(
        "kvctl: interrupted; the event may or may not be appended. Read the log to find out\n");
    if (guard) {
      client::BatchItem item = ItemOf(log, write);
      item.action = client::BatchItem::Action::kAppend;
      item.value = value;
      return AppendUnderLock(session, std::move(item), write, *guard);
    }
    auto answer =
        session.cluster().Append(log, value, {write.timeout, write.request_id, write.expiry});
    if (!answer.ok()) return answer.error();
    return *std::move(answer);
  };
  KVD_ASSIGN_OR_RETURN(const client::AppendAnswer answer, append());
  session.Trace("append", answer.served);
  const std::string done = fmt::format("the event was appended at position {}", answer.position);
  if (!session.json()) return session.PrintUnlessQuiet(fmt::format("{}\n", answer.position), done);
  nlohmann::ordered_json object = EventLogObject(log);
  object["position"] = answer.position;
  AddServed(object, answer.served);
  return session.Print(object.dump() + "\n", done);
}

Result<> TrimEventLog(Session& session, const CommandLine& line, const std::string& log) {
  if (!line.Has("through")) {
    return UsageFailure("events trim: name the last position to delete with --through POSITION");
  }
  uint64_t through = 0;
  KVD_RETURN_IF_ERROR(TakeOption(line, "through", config::ParseNumber, through));
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  const LastWords words(InterruptedText(session, "run it again to delete the rest"));
  const auto deleted = session.cluster().Trim(log, through, {.timeout = BulkTimeout(session)});
  if (!deleted.ok()) {
    const Failure failure = BulkFailure(session, deleted.error());
    const bool may_pass =
        IsTransient(deleted.error()) || deleted.error().kind == client::ErrorKind::kOutcomeUnknown;
    return may_pass ? WithSuffix(failure, ". Run it again to delete the rest") : failure;
  }
  const std::string done = "deleted " + Plural(*deleted, "event");
  if (!session.json()) return session.PrintUnlessQuiet(done + "\n", done);
  nlohmann::ordered_json object = EventLogObject(log);
  object["deleted"] = *deleted;
  return session.Print(object.dump() + "\n", done);
}

struct EventsVerb {
  std::string_view name;
  Result<> (*run)(Session&, const CommandLine&, const std::string& log);
  size_t max_arguments;    // Including the verb itself.
  std::string_view usage;  // It names all options that the verb takes, except --key-encoding.
};

constexpr std::array kEventsVerbs = {
    EventsVerb{"append", AppendToEventLog, 3,
               "LOG VALUE | - | --file FILE | --empty [--ttl TTL | --expires-at TIME] "
               "[--if-lock-held] [--request-id ID]"},
    EventsVerb{"read", ReadEventLog, 2, "LOG [--after POSITION] [--limit N] [--follow]"},
    EventsVerb{"trim", TrimEventLog, 2, "LOG --through POSITION"},
    EventsVerb{"repair", RepairEventLog, 2, "LOG [--position POSITION]"},
};

// An ignored option could do harm: `trim --after` would delete the events that were to stay.
bool FitsEventsVerb(const CommandLine& line, const EventsVerb& verb) {
  const auto is_foreign = [&](std::string_view option) {
    return line.Has(option) && option != kKeyEncoding.name &&
           verb.usage.find(fmt::format("--{}", option)) == std::string_view::npos;
  };
  return line.arguments.size() >= 2 && line.arguments.size() <= verb.max_arguments &&
         std::ranges::none_of(line.command->options, is_foreign, &OptionSpec::name);
}

Result<> RunEventsVerb(Session& session, const CommandLine& line) {
  if (TakesValueFromInput(line, kEventValueArgument)) session.TakeInput();
  const std::string& word = line.arguments[0];
  const auto* verb = std::ranges::find(kEventsVerbs, word, &EventsVerb::name);
  if (verb == kEventsVerbs.end()) {
    return UsageFailure(
        fmt::format("events: {} is not one of append, read, trim, repair; see kvctl help events",
                    config::InQuotes(word)));
  }
  if (!FitsEventsVerb(line, *verb)) {
    return UsageFailure(fmt::format("usage: kvctl events {} {}", verb->name, verb->usage));
  }
  KVD_ASSIGN_OR_RETURN(const std::string log, KeyOf(line.arguments[1], line));
  return verb->run(session, line, log);
}

constexpr std::string_view kEventsHelpText =
    "An event log is a sequence of values at the positions 1, 2, 3 and so on. Its\n"
    "name must contain a tag in braces, as in {orders}/events. To append an event\n"
    "atomically with other writes, use kvctl txn.\n"
    "\n"
    "\"append\" adds an event and prints its position. Give the value as for\n"
    "kvctl put. If the exit code is 7, the outcome is unknown, and the error\n"
    "includes a request id. Retry with that id in --request-id to append the event\n"
    "at most once.\n"
    "\n"
    "\"read\" prints one line for each event, with the position, a tab, and the value,\n"
    "escaped as in kvctl scan. It starts at the oldest remaining event, or after the\n"
    "position in --after. It never skips an event, and exits with code 10 if the\n"
    "next event is gone or the log ends before --after. With --follow, it waits for\n"
    "new events, even through outages, until it reaches --limit or --timeout. It\n"
    "then exits with code 0, or with code 12 during an outage.\n"
    "\n"
    "\"trim\" deletes the oldest events, and the others keep their positions. It also\n"
    "works on a full disk. --timeout applies to each step of 2000 events.\n"
    "\n"
    "\"repair\" fixes the log's counter, which is stored in the key LOG. If the\n"
    "counter is too low or is not a number, it is set to the position of the last\n"
    "event. It is never lowered. If kvctl cannot be sure of the last position, it\n"
    "exits with code 10, and you must give that position with --position.";

}  // namespace

CommandSpec EventsCommand() {
  return {
      .name = "events",
      .run = RunEventsVerb,
      .usage = "append LOG VALUE | read LOG | trim LOG | repair LOG",
      .text = "append to an event log, read it, trim it, or repair it",
      .more = kEventsHelpText,
      .examples = {"kvctl events append {orders}/events \"placed 17\"",
                   "kvctl events read {orders}/events --after 0 --limit 100",
                   "kvctl events read {orders}/events --follow -o json",
                   "kvctl events trim {orders}/events --through 1",
                   "kvctl events repair {orders}/events"},
      .min_arguments = 1,
      .max_arguments = 3,
      .prints_bytes = true,
      .choices = "append|read|trim|repair KEY VALUE",
      .options = {{"file", 0, "FILE", "", "append: read the value from FILE"},
                  {"empty", 0, "", "", "append: use an empty value"},
                  {"ttl", 0, "TTL", "", "append: expire after TTL, such as 30s or 7d"},
                  {"expires-at", 0, "TIME", "", "append: expire at TIME (2030-01-31T12:00:00Z)"},
                  kIfLockHeld,
                  kRequestId,
                  {"after", 0, "POSITION", "", "read: start after POSITION; 0 starts at 1"},
                  {"limit", 0, "N", "", "read: stop after N events"},
                  {"follow", 'f', "", "", "read: keep waiting for new events"},
                  {"through", 0, "POSITION", "", "trim: delete up to and including POSITION"},
                  {"position", 0, "POSITION", "", "repair: the last position that was used"},
                  kKeyEncoding}};
}

}  // namespace kvd::kvctl
