// One run of a transaction function: what it has read and written, and how it ends. Transaction is
// the function's view of it.
//
// Threading: confined to the call of Client::Transact().
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/api/time_limit.h"
#include "client/codec/op.h"
#include "client/transaction.h"
#include "client/transactions/commit_items.h"
#include "client/transactions/reservation.h"
#include "client/transactions/scanned_ranges.h"

namespace kvd::client {

struct UnsettledCommit {
  v1::TransactRequest request;
  RequestId id;
};

class TransactionRun {
 public:
  using Keys = std::vector<std::string>;

  // What the previous run has read, and this one is likely to read again.
  struct Expected {
    Keys keys{};
    KeyRanges ranges{};
  };

  TransactionRun(Core& core, TimeLimit limit, Reservation& reservation)
      : core_(core), limit_(limit), reservation_(reservation) {}

  // Reserves the expected ranges, reads the expected keys at one moment, calls `function`, and
  // commits. A conflict is reported as a failed condition. Rethrows the function's exception unless
  // its reads were torn. Call it once.
  Result<TransactAnswer> Execute(const std::function<void(Transaction&)>& function,
                                 const Expected& expected);

  // Ends the reservation, which a commit with a conflict keeps for the next run. If that fails, it
  // lapses. Further calls do nothing.
  void Release();

  // The keys that the function has read.
  [[nodiscard]] Keys ReadKeys() const;

  // The ranges that the function has asked to scan.
  [[nodiscard]] const KeyRanges& scanned_ranges() const { return asked_ranges_; }

  [[nodiscard]] bool has_sent_commit() const { return has_sent_commit_; }

 private:
  friend class Transaction;

  // ReadKeys(), and then as many unused keys as fit into one read.
  [[nodiscard]] Keys FetchedKeys() const;

  // What the run has seen of a key, by a get or a scan. Null: nothing.
  [[nodiscard]] const std::optional<Entry>* Seen(const std::string& key) const;

  // As Transaction::Scan(). Fails if it finds more than `most` keys to delete.
  Result<std::vector<ScanEntry>> Scan(const KeyRange& range, const TransactionScanOptions& options,
                                      uint64_t most);
  Result<StampedPages> FetchPages(const KeyRange& range, const TransactionScanOptions& options);

  // Adds those of `keys` to `read_` that the run has not seen.
  [[nodiscard]] std::optional<Error> Read(const Keys& keys);
  [[nodiscard]] std::optional<Error> Fetch(const Keys& keys, const KeyRanges& ranges,
                                           KeyReads& into);

  // Keeps the first error, with which the run ends.
  void Fail(Error error);

  Result<TransactAnswer> EndWithError(const Error& error);
  Result<TransactAnswer> EndWithoutWrites();
  Result<TransactAnswer> Commit();
  Result<TransactAnswer> ConfirmAndRelease();
  Result<TransactAnswer> ConfirmByRead(bool omit_values);
  Result<TransactAnswer> ConfirmByChecks();

  // Without `writes`, the operation only checks what the run has read.
  [[nodiscard]] Result<Op> CommitOp(bool writes) const;
  [[nodiscard]] Result<Op> CommitOp(bool writes, const KeyReads& unused) const;
  [[nodiscard]] bool IsLostLock(const std::string& failed_key) const;

  Core& core_;
  const TimeLimit limit_;
  Reservation& reservation_;
  KeyReads read_;
  KeyReads prefetched_;  // The function has not asked for these yet.
  ScannedRanges scanned_;
  KeyRanges asked_ranges_;
  KeyRanges checked_ranges_;  // Those of `asked_ranges_` whose stamps begin at their start.
  RunEffects effects_;
  int moments_ = 0;  // How many calls have read keys.
  std::optional<Error> error_;
  bool has_sent_commit_ = false;
  bool has_released_ = false;
};

[[nodiscard]] Error LockLost(const std::string& key);

}  // namespace kvd::client
