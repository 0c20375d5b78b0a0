// Copies what can be read of one replica from a damaged store into a new one, and applies the rest
// of its log there. For `kvd recover --unreadable`.
//
// The caller offers the names of keys from wherever they survive. Only a lookup decides about a
// name, because a scan that skipped a block would bring older values back.
//
// Pure but for the stores. Threading: confined to one thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "common/status.h"
#include "server/partition/applier.h"
#include "server/partition/command.h"
#include "server/partition/recovery/part_rescue.h"
#include "server/raft/replica.h"
#include "server/storage/store.h"

namespace kvd::partition {

struct Loss {
  std::set<std::string> keys = {};
  bool may_lack_names = false;  // More keys may be lost than `keys` names.
  bool has_lost_transactions = false;
  uint64_t kept_keys = 0;  // An estimate.
};

class Rescue {
 public:
  // `record`: nullopt if it is unreadable. Both stores must outlive this object.
  Rescue(PartitionId partition, const std::optional<storage::AppliedRecord>& record,
         const storage::Store& from, storage::Store& to);

  // Copies a key with all its parts, or notes it as lost. A name may be offered twice. Without a
  // record, the first copied key says which generation counts.
  [[nodiscard]] Status Offer(storage::Generation generation, std::string_view key);

  // Applies all entries of `log` as if they were committed. An entry that depends on a lost key
  // loses all keys that it writes. A put or delete without a condition heals its key.
  [[nodiscard]] StatusOr<Loss> Finish(const raft::Restored& log) &&;

 private:
  [[nodiscard]] Status OfferKeysOf(std::span<const storage::LogEntry> entries);
  void GuessRecord(const raft::Restored& log);
  [[nodiscard]] StatusOr<Sessions> CopySessions();
  [[nodiscard]] StatusOr<Transactions> CopyTransactions();
  [[nodiscard]] StatusOr<PartLedger> CopyDrafts(const Transactions& open);
  [[nodiscard]] Status Apply(storage::LogEntry entry, Applier& applier);
  [[nodiscard]] bool DependsOnLoss(Index index, const KeyWrite& write) const;
  [[nodiscard]] bool NeedsLostDraft(const PartLedger& ledger, const KeyWrite& write) const;

  const PartitionId partition_;
  const storage::Store& from_;
  storage::Store& to_;
  const std::optional<storage::AppliedRecord> old_;
  storage::AppliedRecord record_;               // Of what is copied.
  storage::KeyCount named_;                     // The copied keys and the lost ones.
  std::map<std::string, Index> last_removals_;  // By the log. Only without a record.
  Version newest_ = 0;
  bool has_lost_sessions_ = false;
  bool has_all_drafts_ = false;
  PartRescue parts_{partition_, from_, to_};
  Loss loss_;
};

}  // namespace kvd::partition
