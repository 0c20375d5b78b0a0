// What the function of Client::Transact() works with: it reads keys, and buffers writes.
//
//   auto done = client.Transact([](kvd::client::Transaction& txn) {
//     const auto order = txn.Get("order:7");
//     if (!order.ok() || !order->has_value()) return;
//     txn.Delete("order:7");
//     txn.Put("shipped:7", **order);
//   });
//
// When the function returns, its writes are committed on the condition that no key or range that it
// read has changed. Otherwise it runs again, so it must have no other effects. It may see values of
// different moments, but such a run never counts, even if it writes nothing or throws. The
// exception of any other run passes through Transact(), and nothing is written. The renewal of a
// key that expires and has at most 4 KiB is no change, unless the function gets and writes that
// key.
//
// Transact() fails with the first error of a read, and with OVERLOADED if the conflicts last until
// its timeout. After kOutcomeUnknown the function is not run again: see Client::Settle(). A run
// gets and writes at most kMaxBatchItems keys together. Its scans have at most kMaxCheckedKeys
// further keys, in kMaxRanges pages of kMaxPageBytes.
//
// Threading: confined to the function's thread. The object is destroyed when the function returns.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.h"
#include "client/result.h"

namespace kvd::client {

class Lock;
class TransactionRun;

struct TransactionScanOptions {
  uint64_t limit = UINT64_MAX;  // The commit checks only the part of the range that was read.
  bool reverse = false;
  bool keys_only = false;
};

class Transaction {
 public:
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // The value of a key, or nullopt if it is absent. It is the function's own if that has written
  // the key, and the same as before if it has read the key.
  Result<std::optional<std::string>> Get(std::string_view key);

  // As Get(), with one call for all keys.
  Result<std::vector<std::optional<std::string>>> GetMany(const std::vector<std::string>& keys);

  // The keys of a range, in order, with the function's own writes, whose version is 0. The commit
  // checks that no key has entered the range, left it or changed. It does not check Client::Scan().
  Result<std::vector<ScanEntry>> Scan(const KeyRange& range,
                                      const TransactionScanOptions& options = {});

  // Deletes the keys that Scan() finds, and returns their number. Fails, and so does Transact(), if
  // no field of `range` is set, or if it has more than kMaxBatchItems keys.
  Result<uint64_t> DeleteRange(const KeyRange& range);

  void Put(std::string_view key, std::string_view value, Expiry expiry = {});
  void Delete(std::string_view key);

  // Adds to a number without reading it, so other writes of the key cause no conflict. Transact()
  // is refused with BAD_REQUEST if the value is not a number or the sum overflows.
  void Increment(std::string_view key, int64_t by = 1);

  // Adds an event to a log when the transaction commits, as BatchItem::Action::kAppend does. It
  // causes no conflict, and the function's reads do not see it. TransactAnswer has its position.
  // Transact() fails if the function also puts, deletes or increments the key `log`.
  void Append(std::string_view log, std::string_view value, Expiry expiry = {});

  // Makes Transact() fail unless Lock::guard() holds at the commit. See IsLockLost().
  void Require(const Lock& lock);

  // Drops the writes of this run so far.
  void Discard();

 private:
  friend class TransactionRun;

  explicit Transaction(TransactionRun& run) : run_(run) {}

  // The value with the writes of this run. REQUIRES: the key was read, put or deleted.
  Result<std::optional<std::string>> ValueOf(const std::string& key) const;

  TransactionRun& run_;
};

}  // namespace kvd::client
