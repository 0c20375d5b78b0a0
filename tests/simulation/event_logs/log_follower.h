// Follows an event log by the rules of proto/README.md: it watches the counter with `with_events`,
// and reads the events that the watch leaves out. Nothing else wakes it, so a change that the watch
// does not report leaves it behind for good.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "common/random.h"
#include "server/node/core/watch.h"
#include "tests/simulation/event_logs/log_readers.h"

namespace kvd::simulation {

class LogFollower {
 public:
  LogFollower(const Surroundings& around, TransactionCalls::Machines& machines, Random& random,
              LogReaders& readers, std::string log)
      : around_(around),
        machines_(machines),
        random_(random),
        readers_(readers),
        request_{.query = {.key = std::move(log), .is_prefix = false, .with_events = true}} {}

  void Start() { Open(); }
  void Stop();

  [[nodiscard]] bool is_at_end() const { return position_ == LastPositionOf(around_, log()); }
  [[nodiscard]] uint64_t position() const { return position_; }
  [[nodiscard]] const std::string& log() const { return request_.query.key; }

 private:
  void Open();
  void OpenLater();
  void Close();
  void OnUpdate(const std::optional<node::WatchUpdate>& update);
  void TakeEvents(const node::WatchUpdate& update);
  void ReadOn();

  const Surroundings& around_;
  TransactionCalls::Machines& machines_;
  Random& random_;
  LogReaders& readers_;
  node::WatchRequest request_;
  uint64_t position_ = 0;
  uint64_t counter_ = 0;  // The highest that a watch or a page has told.
  bool is_reading_ = false;
  bool stopped_ = false;

  // The present watch. `calls_` counts them, so that a timer can tell that its watch is over.
  uint64_t calls_ = 0;
  Machine* at_ = nullptr;  // Null between watches.
  node::WatchId id_ = {};
};

}  // namespace kvd::simulation
