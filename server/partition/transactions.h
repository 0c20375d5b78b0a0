// The open transactions of one partition: its intents, which lock keys, and its records of the
// attempts that it has committed as their home. They are part of the partition's state like its
// values. The applier changes them, and the node keeps a copy that follows.
//
// Pure. Threading: confined to one thread. Intents and records are immutable, and shared.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/key_range.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/operation.h"
#include "server/partition/phase.h"
#include "server/storage/range_reader.h"
#include "server/storage/store.h"

namespace kvd::partition {

// An attempt's items in this partition. It locks the keys that it writes against everybody, and
// those that it checks against writers. A locked key does not expire.
struct Intent {
  Attempt attempt;
  Age age;
  Index vote = 0;
  std::vector<KeyWrite> items;
  bool locks_expiring = false;  // One of the keys has an expiry time.

  // The written keys, without values, as a Decide or Finish names them for watchers.
  [[nodiscard]] Mutation Names() const;
};

// A committed attempt. It is kept until all its partitions have finished.
struct Record {
  Attempt attempt;
  Index index = 0;  // Of its Decide entry.
  std::vector<Vote> votes;

  // 0 if the partition has not prepared.
  [[nodiscard]] Index VoteOf(PartitionId partition) const;
};

struct TransactionList {
  std::map<Index, std::shared_ptr<const Intent>> intents = {};  // By vote.
  std::map<Attempt, std::shared_ptr<const Record>> records = {};
};

// Null means that the partition has never taken part in a transaction, or that nothing changed.
using SharedTransactions = std::shared_ptr<const TransactionList>;

class Transactions {
 public:
  // Loads the transactions that `applied` counts. DATA_LOSS if any is damaged or missing.
  [[nodiscard]] static StatusOr<Transactions> Load(const storage::RangeReader& reader,
                                                   const storage::AppliedRecord& applied);

  // Adds what EncodeIntent() or EncodeRecord() made. DATA_LOSS if it is malformed.
  [[nodiscard]] Status Restore(const storage::StoredTransaction& stored);

  void Add(std::shared_ptr<const Intent> intent);
  void Add(std::shared_ptr<const Record> record);
  std::shared_ptr<const Intent> RemoveIntent(Index vote);
  void RemoveRecord(const Attempt& attempt) { list_.records.erase(attempt); }

  // Makes this equal to `list`, a later state of the same partition.
  void Follow(const TransactionList& list);

  [[nodiscard]] const TransactionList& list() const { return list_; }
  [[nodiscard]] storage::TransactionCounts counts() const;
  [[nodiscard]] bool has_locks() const { return !list_.intents.empty(); }
  [[nodiscard]] uint64_t intent_bytes() const { return intent_bytes_; }

  // These return nullptr if there is none.
  [[nodiscard]] const Intent* IntentOf(const Attempt& attempt) const;
  [[nodiscard]] const Record* RecordOf(const Attempt& attempt) const;
  [[nodiscard]] const Intent* LockOn(std::string_view key) const;
  [[nodiscard]] const Intent* WriterOf(std::string_view key) const;

  // Calls `visit(intent)` for each lock that conflicts with a write of `key`, or with a read.
  template <typename Visit>
  void ForEachInTheWay(std::string_view key, bool writes, const Visit& visit) const {
    for (auto [at, end] = locks_.equal_range(key); at != end; ++at) {
      if (at->second.writes || writes) visit(*at->second.intent);
    }
  }

  // Calls `visit(key, intent)` for each key of `range` that an intent writes, in order. With
  // `or_expiring` also for those that an intent may keep from expiring.
  template <typename Visit>
  void ForEachWriterIn(const KeyRange& range, const Visit& visit, bool or_expiring = false) const {
    for (auto at = locks_.lower_bound(range.start); at != locks_.end(); ++at) {
      if (!range.Contains(at->first)) return;
      const auto& [intent, writes] = at->second;
      if (writes || (or_expiring && intent->locks_expiring)) visit(at->first, *intent);
    }
  }

 private:
  struct Lock {
    const Intent* intent = nullptr;
    bool writes = false;
  };

  TransactionList list_;
  std::multimap<std::string_view, Lock> locks_;  // The keys point into the intents.
  uint64_t intent_bytes_ = 0;
};

// The `state` of a StoredTransaction: format u8 | flag u8 | a Prepare or Decide as in the log.
[[nodiscard]] std::string EncodeIntent(Intent& intent);  // Borrows its items.
[[nodiscard]] std::string EncodeRecord(const Record& record);

}  // namespace kvd::partition
