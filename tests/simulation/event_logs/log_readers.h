// Reads and trims event logs at any node. Pages and trims are judged at once by the committed log:
// a reader gets every event after its position, or HISTORY_LOST for events that are really gone.
// What atomic reads and cuts show goes into the history, see log_history.h.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/simulation/actors/snapshot_readers.h"
#include "tests/simulation/actors/transaction_calls.h"
#include "tests/simulation/event_logs/log_history.h"
#include "tests/simulation/event_logs/log_keys.h"

namespace kvd::simulation {

class LogReaders {
 public:
  using Then = TransactionCalls::Then;

  // Where a reader is after a call: behind the last event that it got, or that is lost.
  struct Progress {
    uint64_t position = 0;
    uint64_t last = 0;  // The log's counter.
  };

  LogReaders(const Surroundings& around, TransactionCalls& calls, Random& random,
             LogHistory& history)
      : around_(around), calls_(calls), random_(random), history_(history) {}

  void Stop() { snapshots_.Stop(); }

  // Each of these draws its arguments.
  void ReadAnyPage(const std::string& log, const Then& then);
  void Trim(const std::string& log, const Then& then);
  void ReadAtomically(const std::string& log, const Then& then);
  void BrowseSnapshot(const std::string& log, const Then& then);
  void ReadCut(const Then& then);

  void ReadPage(const node::EventLogRead& read, const Then& failed,
                const std::function<void(Progress)>& done);

  // Judges an event that a reader has got. Sometimes it then gets a key of the same write.
  void OnEvent(const std::string& log, uint64_t position, const std::string& value);

  // How many events readers have got.
  [[nodiscard]] uint32_t events() const { return events_; }

 private:
  void TrimOn(const node::EventLogTrim& trim, const Then& then);
  void ReadCutOn(const std::vector<std::string>& tokens, uint32_t partition,
                 const std::string& after, const LogView& view, const Then& then);

  // `first` is the next position that the answer says exists. `arrival` is the last entry that was
  // applied before the call. Returns what is wrong; empty if nothing is.
  [[nodiscard]] std::string JudgeStart(const node::EventLogRead& read, Index arrival,
                                       uint64_t first, uint64_t last) const;
  [[nodiscard]] bool WasSince(Index arrival, const std::string& key,
                              const std::function<bool(const KeyState&)>& fits) const;
  void Fail(const std::string& log, const std::string& what);

  const Surroundings& around_;
  TransactionCalls& calls_;
  Random& random_;
  LogHistory& history_;
  SnapshotReaders snapshots_{around_, calls_, random_, kLogsPrefix};
  uint32_t events_ = 0;
};

}  // namespace kvd::simulation
