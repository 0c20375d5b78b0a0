// events repair: sets the counter of a log to its last event. A counter can never be lowered again,
// and one that is too low lets positions be used twice, so a doubt about the last position is a
// refusal.

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/events/commands.h"
#include "client/kvctl/keys/commands.h"
#include "client/scan.h"
#include "common/event_log.h"
#include "common/key_placement.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

class CounterRepair {
 public:
  // `position` is that of --position.
  CounterRepair(Session& session, std::string log, std::optional<uint64_t> position)
      : session_(session), log_(std::move(log)), position_(position) {}

  // An attempt fails only if somebody else writes the counter meanwhile.
  Result<> Run() {
    constexpr int kMostAttempts = 5;
    for (int attempt = 1;; ++attempt) {
      KVD_RETURN_IF_ERROR(Examine());
      KVD_ASSIGN_OR_RETURN(const uint64_t position, ChoosePosition());
      if (counter_ == position) return Report(position, /*is_repaired=*/false);
      const client::WriteOptions write{.timeout = BulkTimeout(session_), .if_version = version_};
      const auto put =
          SendWrite([&] { return session_.cluster().Put(log_, std::to_string(position), write); });
      if (!put.ok()) return BulkFailure(session_, put.error());
      if (put->written()) return Report(position, /*is_repaired=*/true);
      if (attempt == kMostAttempts) {
        return WithSuffix(NotWritten("repaired", log_, write, *put->actual_version),
                          "; stop the program that keeps writing it, and run this again");
      }
    }
  }

 private:
  // The last event is read before the counter, so that appends cannot make a sound counter look
  // behind. If it does look wrong, the last event is read again, because appends may have preceded
  // the damage.
  Result<> Examine() {
    KVD_ASSIGN_OR_RETURN(last_, FindLastEvent());
    const auto got = session_.cluster().Get(log_, {.timeout = BulkTimeout(session_)});
    if (!got.ok()) return BulkFailure(session_, got.error());
    version_ = got->entry ? got->entry->version : 0;
    counter_ = got->entry ? ParseEventCounter(got->entry->value) : 0;
    if (counter_ && *counter_ >= last_) return Ok();
    KVD_ASSIGN_OR_RETURN(last_, FindLastEvent());
    return Ok();
  }

  // Calls `visit` with the positions of the events in `range`, until it returns false.
  template <typename Visit>
  Result<> VisitEvents(const KeyRange& range, client::ScanOptions options, const Visit& visit) {
    options.timeout = PageTimeout(session_);
    options.want = client::Want::kKeys;
    options.atomic = false;
    client::ScanIterator scan(session_.cluster(),
                              {.prefix = log_ + "/", .start = range.start, .end = range.end},
                              options);
    while (true) {
      KVD_ASSIGN_OR_RETURN(const auto page,
                           BulkRetrier(session_).Run([&] { return scan.NextPage(); }));
      if (!page) return Ok();
      for (const client::ScanEntry& entry : page->entries) {
        const auto position = EventPositionOf(entry.key, log_);
        if (position && !visit(*position)) return Ok();
      }
    }
  }

  // Returns 0 if the log has no event.
  Result<uint64_t> FindLastEvent() {
    uint64_t last = 0;
    const auto take = [&](uint64_t position) {
      last = position;
      return false;
    };
    KVD_RETURN_IF_ERROR(VisitEvents(EventRange(log_), {.limit = 16, .reverse = true}, take));
    return last;
  }

  // Returns the first position behind the counter that has no event.
  Result<uint64_t> FindFirstMissing() {
    uint64_t missing = *counter_ + 1;
    const auto pass = [&](uint64_t position) {
      if (position != missing) return false;
      ++missing;
      return true;
    };
    KVD_RETURN_IF_ERROR(
        VisitEvents(EventRange(log_, missing, last_), {.limit = client::kMaxPageEntries}, pass));
    return missing;
  }

  Result<uint64_t> ChoosePosition() {
    const uint64_t reached = std::max(counter_.value_or(0), last_);
    if (position_) {
      if (*position_ >= reached) return *position_;
      return UsageFailure(fmt::format(
          "--position: the log {} has reached position {}, and a repair never takes it back; "
          "name that position or a higher one",
          ShowKey(log_), reached));
    }
    if (version_ == 0 && last_ == 0) {
      return NotFoundFailure(fmt::format(
          "the log {} has neither a counter nor events; check its name", ShowKey(log_)));
    }
    if (!counter_ && last_ == 0) {
      return Doubt(
          "its counter is not a number, and no event tells its last position. If that key is no "
          "log, use another name. Otherwise add --position with the highest position that a "
          "reader has seen");
    }
    if (!counter_ || *counter_ >= last_) return reached;
    KVD_ASSIGN_OR_RETURN(const uint64_t missing, FindFirstMissing());
    if (missing > last_) return last_;
    return Doubt(fmt::format(
        "its counter is {} and its last event is {}, but event {} does not exist. If the events "
        "between them were trimmed or have expired, add --position {}. If the later keys are no "
        "events of this log, delete them",
        version_ == 0 ? "absent" : std::to_string(*counter_), last_, missing, last_));
  }

  [[nodiscard]] Failure Doubt(const std::string& why) const {
    return {.exit_code = ExitCode::kUnsafe,
            .reason = "POSITION_UNCERTAIN",
            .message = fmt::format("the log {} was not changed: {}", ShowKey(log_), why),
            .metadata = {{"last_position", std::to_string(last_)}}};
  }

  Result<> Report(uint64_t position, bool is_repaired) {
    const std::string before = version_ == 0 ? "absent"
                               : counter_    ? std::to_string(*counter_)
                                             : "not a number";
    const std::string done =
        is_repaired ? fmt::format("the counter was {}, and is now {}", before, position)
                    : fmt::format("the counter is {}, and needs no repair", position);
    if (!session_.json()) return session_.PrintUnlessQuiet(done + "\n", done);
    nlohmann::ordered_json object = EventLogObject(log_);
    object["repaired"] = is_repaired;
    object["position"] = position;
    return session_.Print(object.dump() + "\n", done);
  }

  Session& session_;
  const std::string log_;
  const std::optional<uint64_t> position_;
  uint64_t last_ = 0;                // The position of the last event, or 0 if there is none.
  Version version_ = 0;              // The counter's version, or 0 if it is absent.
  std::optional<uint64_t> counter_;  // It is 0 if the key is absent, and unset if it is no number.
};

}  // namespace

Result<> RepairEventLog(Session& session, const CommandLine& line, const std::string& log) {
  std::optional<uint64_t> position;
  KVD_RETURN_IF_ERROR(TakeOption(line, "position", config::ParseNumber, position));
  if (position.value_or(0) >= kMaxEventPosition) {
    return UsageFailure(fmt::format("--position: give a number below {}", kMaxEventPosition));
  }
  // A repair is an ordinary put, so no node would refuse a key that cannot be a log.
  if (!KeyTagOf(log)) {
    return UsageFailure(
        fmt::format("events repair: {} has no tag in braces, so it is no event log; give the whole "
                    "name, such as {{orders}}/events",
                    ShowKey(log)));
  }
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  KVD_RETURN_IF_ERROR(session.PinHere(PageTimeout(session)));
  return CounterRepair(session, log, position).Run();
}

}  // namespace kvd::kvctl
