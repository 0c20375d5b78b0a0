#include "server/node/requests/refusals.h"

#include <fmt/format.h>

#include <chrono>
#include <string>
#include <variant>
#include "common/bytes.h"

namespace kvd::node {
namespace {

std::string ForPeople(Duration duration) {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
  return ms % 1000 == 0 ? fmt::format("{} s", ms / 1000) : fmt::format("{} ms", ms);
}

bool IsChange(const Operation& operation) {
  const auto* asked = std::get_if<Administer>(&operation);
  return asked != nullptr && (std::holds_alternative<StartChange>(asked->request) ||
                              std::holds_alternative<AbortJob>(asked->request));
}

Refusal BehindOtherScans(const Context& context, const Request& request) {
  Refusal refusal = TooLate(context);
  refusal.message =
      fmt::format("the scan waited {} behind other scans at {}; not read; run fewer at a time",
                  ForPeople(request.budget), context.card.name);
  return refusal;
}

Refusal NoSnapshotInTime(const Context& context, const Request& request) {
  Refusal refusal = TooLate(context);
  refusal.message = fmt::format(
      "the keys from {} on kept changing, and could not be read at one moment within {}; not read; "
      "allow more time or scan without atomic, and if it lasts run kvctl doctor",
      Quoted(std::get<Scan>(request.operation).query.range.start), ForPeople(request.budget));
  return refusal;
}

// Names the log in the command only if a shell passes that name on unchanged.
std::string AdviceToRepair(const std::string& log) {
  const bool is_plain = Quoted(log) == '"' + log + '"' && log.find('\'') == std::string::npos;
  return fmt::format("; if the name is right, fix the counter with kvctl events repair {}",
                     is_plain ? "'" + log + "'" : "NAME");
}

}  // namespace

Refusal RefusalOf(const partition::Impossible& impossible, PartitionId partition, bool is_write) {
  const std::string key = impossible.key.empty() ? "" : "key " + Quoted(impossible.key) + ": ";
  const bool needs_repair = impossible.field == "counter" || impossible.field == "event";
  return RefusalOf(Reason::kBadRequest, partition,
                   fmt::format("{}{}; not {}{}", key, impossible.why, is_write ? "written" : "read",
                               needs_repair ? AdviceToRepair(impossible.key) : ""),
                   {{"field", std::string(impossible.field)}});
}

Refusal TooLate(const Context& context) {
  const std::string& self = context.card.name;
  return {.reason = Reason::kOverloaded,
          .message = fmt::format("its time was up before {} came to it; not done", self),
          .metadata = {{"node", self}},
          .retry_after = std::chrono::milliseconds(50)};
}

Refusal OutcomeUnknown(const Context& context, const Request& request, std::string_view what) {
  Refusal refusal = RefusalOf(Reason::kOutcomeUnknown, request.partition,
                              fmt::format("{}; the write may or may not be applied", what));
  if (request.owner.value != 0) refusal.metadata["owner"] = context.NameOf(request.owner);
  return refusal;
}

Refusal DoesNotFit(const Context& context, const Request& request, NodeId peer) {
  const std::string what = context.NameOf(peer) + " sent an answer that does not fit";
  if (request.is_write()) return OutcomeUnknown(context, request, what);
  return RefusalOf(Reason::kInternal, request.partition, what + "; not read");
}

Refusal Busy(const Request& request) {
  const uint32_t partition = request.partition.value;
  const std::string_view key = KeyOf(request.operation);
  std::string what = fmt::format("keys of partition {} stayed busy with transactions", partition);
  if (request.awaited_home) {
    const bool is_one = !key.empty() && WritesOf(request.operation).size() <= 1;
    what = fmt::format(
        "{} of partition {} is locked by a transaction that partition {} has to decide",
        is_one ? "key " + Quoted(key) : "a key", partition, request.awaited_home->value);
  }
  Refusal refusal = RefusalOf(Reason::kOverloaded, request.partition,
                              fmt::format("{}; not {}; try again, and if it lasts run kvctl doctor",
                                          what, request.would_write() ? "written" : "read"),
                              {{kBusy, fmt::to_string(partition)}});
  if (request.awaited_home) refusal.metadata["home"] = fmt::to_string(request.awaited_home->value);
  refusal.retry_after = std::chrono::milliseconds(50);
  return refusal;
}

Refusal QueueTooLong(const Request& request) {
  Refusal refusal = Busy(request);
  refusal.metadata.erase("home");
  refusal.metadata[kQueue] = refusal.metadata.at(kBusy);
  refusal.message = fmt::format(
      "more transactions want key {}{} than partition {} can serve in time; not {}; send fewer at "
      "once, or allow more time",
      Quoted(KeyOf(request.operation)),
      WritesOf(request.operation).size() > 1 ? " or another one" : "", request.partition.value,
      request.would_write() ? "written" : "read");
  return refusal;
}

Refusal BehindLargeWrite(const Request& request) {
  Refusal refusal = QueueTooLong(request);
  refusal.metadata[kLargeWrite] = refusal.metadata.at(kBusy);
  refusal.message = fmt::format(
      "a large write of a Redis client has reserved key {}{} of partition {}; not {}; try again",
      Quoted(KeyOf(request.operation)),
      WritesOf(request.operation).size() > 1 ? " or another one" : "", request.partition.value,
      request.would_write() ? "written" : "read");
  return refusal;
}

Refusal GaveUp(const Context& context, const RoutingTable& routes, const Request& request) {
  if (request.is_scan() && request.stage == Stage::kQueued)
    return NoSnapshotInTime(context, request);
  if (request.is_scan()) return BehindOtherScans(context, request);
  const bool tried = request.stage == Stage::kForwarded || request.stage == Stage::kLog;
  const bool asked = request.tries > 0 || request.stage == Stage::kReading;
  if (IsChange(request.operation) && asked) {
    return {.reason = Reason::kOutcomeUnknown,
            .message = fmt::format("no answer from the leader of the system group within {}; ask "
                                   "again, nothing is begun twice",
                                   ForPeople(request.budget))};
  }
  if (request.is_write() && (tried || request.maybe_applied)) {
    return OutcomeUnknown(context, request,
                          fmt::format("no answer from {} within {}", context.NameOf(request.owner),
                                      ForPeople(request.budget)));
  }
  if (request.stage == Stage::kQueued || (request.awaited_home && !tried)) return Busy(request);
  return routes.NoMajority(request.partition, request.would_write());
}

Refusal TooEarly(const Context& context) {
  const std::string& self = context.card.name;
  return {.reason = Reason::kNodeJoining,
          .message = fmt::format("{} did not serve yet when the request arrived; try again", self),
          .metadata = {{"node", self}}};
}

}  // namespace kvd::node
