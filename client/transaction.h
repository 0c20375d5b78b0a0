// What the function of Client::Transact() works with: it reads keys, and buffers writes.
//
//   auto done = client.Transact([](kvd::client::Transaction& txn) {
//     const auto order = txn.Get("order:7");
//     if (!order.ok() || !order->has_value()) return;
//     txn.Delete("order:7");
//     txn.Put("shipped:7", **order);
//   });
//
// When the function returns, its writes are committed on the condition that no key that it read has
// changed. Otherwise it runs again after a random pause, so it must have no other effects. It may
// see values of different moments, but such a run never counts, even if it writes nothing.
//
// Transact() fails with the first error of a read, and with OVERLOADED if the conflicts last until
// its timeout. After kOutcomeUnknown the function is not run again. A run reads and writes at most
// kMaxBatchItems keys together.
//
// Threading: confined to the function's thread.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.h"
#include "client/result.h"

namespace kvd::client {

class Transaction {
 public:
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // The value of a key, or nullopt if it is absent. It is the function's own if that has written
  // the key, and the same as before if it has read the key.
  Result<std::optional<std::string>> Get(std::string_view key);

  // As Get(), with one call for all keys.
  Result<std::vector<std::optional<std::string>>> GetMany(const std::vector<std::string>& keys);

  void Put(std::string_view key, std::string_view value, Expiry expiry = {});
  void Delete(std::string_view key);

  // Drops the writes of this run so far.
  void Discard() { written_.clear(); }

 private:
  friend class Client;
  using Deadline = std::chrono::steady_clock::time_point;

  Transaction(const Client& client, Deadline deadline) : client_(client), deadline_(deadline) {}

  [[nodiscard]] std::optional<Error> Fetch(const std::vector<std::string>& keys);
  [[nodiscard]] Result<TransactAnswer> Commit() const;
  [[nodiscard]] Result<TransactAnswer> ConfirmReads() const;
  [[nodiscard]] Duration TimeLeft() const;

  const Client& client_;
  const Deadline deadline_;
  std::map<std::string, std::optional<Entry>, std::less<>> read_;
  std::map<std::string, BatchItem, std::less<>> written_;
  int moments_ = 0;  // How many calls have filled `read_`.
  std::optional<Error> error_;
};

}  // namespace kvd::client
