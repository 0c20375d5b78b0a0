// Judges what the clients of event logs were told, by what happened to the keys:
//
//   gapless  the positions start at 1, no event is overwritten, and the counter is the last one
//   once     a write is applied with all its events and keys or not at all, as its client was told
//   ordered  the events of a log are in the order in which their writes took effect: by the keys
//            that these wrote or had read, and by real time
//   whole    no view has a part of a write without the rest
//   kept     only an event that a client wanted to delete is deleted
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/clock.h"
#include "tests/support/append_history.h"
#include "tests/support/watch_history.h"

namespace kvd::simulation {

// Values by key. An absent key has the empty value.
using LogView = std::map<std::string, std::string>;

// A write that appends. No value is written twice, and only events are ever deleted.
struct LogWrite {
  using Outcome = testing::AppendTransaction::Outcome;

  // The value of each of its keys, and that of the event with this number among those of one log.
  [[nodiscard]] std::string value() const { return std::to_string(number); }
  [[nodiscard]] std::string ValueOfEvent(uint64_t event) const {
    return value() + "." + std::to_string(event);
  }

  uint64_t number = 0;
  std::map<std::string, uint64_t> appends = {};  // How many events it adds to each log.
  std::set<std::string> keys = {};               // The other keys that it puts.
  LogView seen = {};                             // It commits only if these keys are unchanged.
  Duration began{};
  Duration ended = Duration::max();
  Outcome outcome = Outcome::kUnknown;
  std::map<std::string, uint64_t> positions = {};  // Of its last events, as its client was told.
};

struct LogHistory {
  std::map<uint64_t, LogWrite> writes = {};  // By number.

  // What was read at one moment; or an event, and a key that was read after it.
  std::vector<LogView> views = {};
  std::set<std::string> deletable = {};
};

// Returns the first rule that is broken; empty if none is. `truth` has all keys of the history.
// REQUIRES: no transaction is half finished.
[[nodiscard]] std::string JudgeLogs(const testing::TrueKeys& truth, const LogHistory& history);

}  // namespace kvd::simulation
