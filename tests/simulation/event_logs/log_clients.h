// Clients of event logs, through all faults. They append alone, in batches, and in transactions
// that write shared keys, reserve them, or check a counter or a range. Meanwhile others read,
// follow and trim the logs. log_history.h has the rules for what they see. In addition, an append
// without a condition never meets a conflict, and only a range check makes it lock its counter.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/simulation/actors/transaction_calls.h"
#include "tests/simulation/event_logs/log_follower.h"
#include "tests/simulation/event_logs/log_history.h"
#include "tests/simulation/event_logs/log_readers.h"
#include "tests/simulation/rules/range_checks.h"

namespace kvd::simulation {

class LogClients {
 public:
  LogClients(const Surroundings& around, TransactionCalls::Machines& machines, uint64_t seed);

  // They ask until Stop(), or until Swarm::log_operations have been answered. Followers go on.
  void Start();
  void Stop();

  // Makes up for the operations that faults have prevented, lets a crowd append to one log, and
  // waits for the followers. Returns whether it may have written. REQUIRES: the cluster is whole.
  [[nodiscard]] bool Finish();

  // REQUIRES: the cluster is whole again after Finish().
  void Judge();

  [[nodiscard]] bool is_waiting() const { return calls_.is_waiting(); }
  [[nodiscard]] uint32_t events() const { return readers_.events(); }

 private:
  using Then = TransactionCalls::Then;
  using Habit = void (LogClients::*)(const Then&);

  // A write that has not been sent yet.
  struct Plan {
    LogWrite write;
    node::Command command;
    std::vector<Moments::Sight> sights = {};  // Of `command.ranges`.
  };

  void ThinkAndAsk();
  void AskSomething(const Then& then);
  void Rush();
  void AwaitFollowers();

  void AppendAlone(const Then& then);
  void AppendWithKeys(const Then& then);
  void AppendAfterRead(const Then& then);
  void AppendAfterScan(const Then& then);
  void LockNextEvent(const Then& then);
  void TouchEvent(const Then& then);
  void ReadPage(const Then& then) { readers_.ReadAnyPage(DrawLog(), then); }
  void Trim(const Then& then) { readers_.Trim(DrawLog(), then); }
  void ReadAtomically(const Then& then) { readers_.ReadAtomically(DrawLog(), then); }
  void BrowseSnapshot(const Then& then) { readers_.BrowseSnapshot(DrawLog(), then); }
  void ReadCut(const Then& then) { readers_.ReadCut(then); }

  // Begins a transaction with an append to `log`, and perhaps one to the other log.
  [[nodiscard]] Plan DrawAppends(const std::string& log);
  void AddAppend(const std::string& log, Plan& plan);
  static void AddPut(const std::string& key, Plan& plan);
  void AddSharedPuts(Plan& plan);
  void MoveHomeAway(Plan& plan) const;
  void Send(Plan plan, const Then& then);
  void OnWritten(const node::Written& written, const partition::Mutation& items, LogWrite& write);

  [[nodiscard]] std::string DrawLog();
  [[nodiscard]] bool TakesAppends() const;
  [[nodiscard]] std::string FindNeedlessLock() const;

  const Surroundings& around_;
  TransactionCalls::Machines& machines_;
  Random random_;
  TransactionCalls calls_;
  LogHistory history_;
  LogReaders readers_{around_, calls_, random_, history_};
  std::deque<LogFollower> followers_;
  std::vector<Habit> habits_;                    // To draw from; each seed has its own.
  std::map<uint64_t, RangeTransaction> ranges_;  // The writes that check ranges, by number.
  uint64_t last_number_ = 0;
  uint32_t answered_ = 0;
  bool stopped_ = false;
};

}  // namespace kvd::simulation
