// A bank whose accounts open and close, through all faults. The balances sum to 0. No write names
// a version, so only range checks protect them. Beside the accounts are *passes*: keys with the
// balance 0 that come and go by plain writes, and may expire. Some branches have a {tag}.
// A branch may also have a *lease*: a key with the balance 0 and a long TTL, which is often renewed
// and sometimes gets another text. Some clients reserve their ranges, and some of those die.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/simulation/actors/atomic_page_readers.h"
#include "tests/simulation/actors/snapshot_readers.h"
#include "tests/simulation/actors/transaction_calls.h"
#include "tests/simulation/rules/range_checks.h"

namespace kvd::simulation {

class Bankers {
 public:
  static constexpr const char* kPrefix = "b/";

  Bankers(const Surroundings& around, TransactionCalls::Machines& machines, uint64_t seed);

  // They ask until Stop(), or until Swarm::bank_operations have been answered.
  void Start();
  void Stop();

  // Makes up for the operations that faults have prevented. In some seeds sixteen clients then each
  // add a key to one range, and in some a few take turns at a range that others never stop writing.
  // Reads the bank, and judges all decisions. Returns whether it may have written.
  // REQUIRES: the cluster is whole.
  [[nodiscard]] bool Finish();

  [[nodiscard]] bool is_waiting() const { return calls_.is_waiting(); }

  // The range checks, atomic pages and pages of snapshots that were judged.
  [[nodiscard]] uint32_t done() const { return checked_ + snapshots_.pages() + pages_.judged(); }

 private:
  using Then = TransactionCalls::Then;
  using Items = std::vector<node::KeyWrite>;

  // What a client has scanned, page by page.
  struct Books {
    std::vector<node::RangeCheck> checks = {};
    std::vector<Moments::Sight> sights = {};
    std::map<std::string, int64_t> balances = {};
    node::Age reservation = {};  // Of the ranges, if it has one.
  };
  using Use = std::function<void(const Books&)>;

  void ThinkAndAsk();
  void AskSomething(const Then& then);
  void Rebook(const Then& then);
  void RebookWith(const std::string& prefix, const Books& books, const Then& then);
  void RebookInTurn(const Then& then);
  void TakeTurn(const std::string& prefix, const node::AtomicRead& turn, const Then& then);
  void WriteLease(const Then& then);
  void CloseBranch(const Then& then);
  void Report(const Then& then);
  void Audit(const Then& then);
  void OpenIfEmpty(const Then& then);
  void TransferBlindly(const Then& then);
  void WritePass(const Then& then);
  void Browse(const Then& then);
  void ReadAtomicPage(const Then& then);
  void ReadBesideWriters(const Then& then);
  void TakeCut(const Then& then);
  void Enlist(const std::string& branch, int client, const Then& then);
  void Rush();
  void CrowdOneRange();
  void TakeTurnsAmongWriters();
  void KeepBranchBusy(const std::string& branch);
  void LetAPassExpire();

  void Scan(const std::string& prefix, const Then& failed, const Use& use);
  void ScanOn(const node::ScanRequest& request, const Books& books, const Then& failed,
              const Use& use);
  void Commit(const Books& books, Items items, const Then& then);
  void Write(Items items, const Then& then);
  void Judge(const std::string& wrong);

  [[nodiscard]] std::string DrawBranch();
  [[nodiscard]] std::string DrawPrefix();  // A branch, or the whole bank.
  [[nodiscard]] std::string DrawAccount(const std::string& prefix);
  [[nodiscard]] Moments AllMoments() const;

  const Surroundings& around_;
  Random random_;
  TransactionCalls calls_;
  SnapshotReaders snapshots_;
  AtomicPageReaders pages_{around_, calls_, random_};
  std::vector<void (Bankers::*)(const Then&)> habits_;  // To draw from; each seed has its own.
  std::deque<RangeTransaction> transactions_;
  uint32_t answered_ = 0;
  uint32_t checked_ = 0;
  uint32_t awaited_turns_ = 0;        // The clients of TakeTurnsAmongWriters() that have not won.
  uint32_t turns_among_writers_ = 0;  // How often they have tried.
  bool stopped_ = false;
};

}  // namespace kvd::simulation
