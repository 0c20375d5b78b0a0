// Clients that use transactions through all faults, mixed with gets, puts, scans and backups:
//
//   accounts  transfers between them keep their sum at 0 in every atomic read and every backup
//   lists     appends and reads, whose history must be strictly serializable (append_history.h)
//   twins     blind writes give them one value, some on condition of a key that expires
//
// Some reads reserve their keys, and some of those clients die before they write.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/simulation/actors/transaction_calls.h"

namespace kvd::simulation {

class Transactors {
 public:
  Transactors(const Surroundings& around, TransactionCalls::Machines& machines, uint64_t seed);

  // No-op unless Swarm::transacts is set. They ask until Stop().
  void Start();
  void Stop() { stopped_ = true; }

  // Lets sixteen clients contend for the same keys, some against endless writers, reads everything,
  // and judges the history. Returns whether anything was written. REQUIRES: the cluster is whole.
  [[nodiscard]] bool Finish();

  [[nodiscard]] bool is_waiting() const { return calls_.is_waiting(); }
  [[nodiscard]] uint32_t done() const { return done_; }

 private:
  using Keys = std::vector<std::string>;
  using State = std::map<std::string, node::Found>;  // An absent key has version 0.
  using Then = TransactionCalls::Then;
  struct Backup;

  // Some seeds ask only for two kinds of operations, which then meet far more often.
  enum class Focus : uint8_t { kAll, kTwins, kOneKey };

  void ThinkAndAsk();
  void AskSomething(const Then& then);
  void Transfer(bool reserves, const Then& then, node::Age earlier = {});
  void TransferBlindly(const Then& then);
  void KeepAccountsBusy();
  void Append(const Then& then);
  void WriteTwins(const Then& then);
  void TouchTwin(const Then& then);
  void WriteExpiring(const Then& then);
  void Read(const node::AtomicRead& asked, const Then& failed,
            std::function<void(const State&, node::Age reservation)> use);
  void Look(const Keys& keys, bool reserves, const Then& then);
  void Get(const std::string& key, const Then& then);
  void ScanLists(const std::string& beside, const Then& then);  // Those of its partition.
  void BackUp(const Then& then);
  void ReadOn(const std::shared_ptr<Backup>& backup);
  void Write(std::vector<node::KeyWrite> items, const Then& then, node::Age reservation = {});

  // Judges keys that were read at one moment between `began` and `ended`.
  void Observe(const State& state, Duration began, Duration ended);
  [[nodiscard]] Keys DrawSome(const Keys& keys, size_t count);
  [[nodiscard]] Keys AllKeys() const;

  const Surroundings& around_;
  Random random_;
  TransactionCalls calls_;
  Keys accounts_;
  Keys lists_;
  Keys twins_;
  const Focus focus_;
  std::vector<testing::AppendTransaction> history_;
  uint64_t last_number_ = 0;
  uint32_t asked_ = 0;
  uint32_t done_ = 0;
  uint32_t unfinished_transfers_ = 0;
  bool stopped_ = false;
};

}  // namespace kvd::simulation
