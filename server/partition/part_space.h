// A view of one partition's parts and drafts while a run of log entries is applied, as key_space.h
// is of its keys. Keeps the heads of sets, the ledger and the totals consistent with the parts.
//
// Pure except for reading the store. Threading: confined to the applier thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/types.h"
#include "server/partition/edit.h"
#include "server/partition/outcome.h"
#include "server/partition/parts/ledger.h"
#include "server/partition/parts/part_table.h"
#include "server/partition/transactions.h"
#include "server/storage/store.h"

namespace kvd::partition {

class PartSpace {
 public:
  // All reference arguments must outlive this object.
  PartSpace(PartitionId partition, storage::AppliedRecord& applied, PartLedger& ledger,
            const storage::Store& store)
      : partition_(partition), applied_(applied), ledger_(ledger), store_(store) {}

  [[nodiscard]] const PartLedger& ledger() const { return ledger_; }

  // Whether the patches fit the set `own`, and the staged parts exist. REQUIRES, for both: the
  // draft of the edit exists, if it names one.
  [[nodiscard]] StatusOr<bool> ChangesFit(const Edit& edit, PartsId own) const;
  [[nodiscard]] StatusOr<uint64_t> StagedBytes(const Edit& edit) const;

  // Changes the parts of a key that has the set `own`. Returns the set that the key is to have, or
  // 0 for none. REQUIRES: the base and the draft of the edit exist.
  [[nodiscard]] StatusOr<PartsId> Apply(const Edit& edit, PartsId own);

  [[nodiscard]] StatusOr<Decision> WriteDraft(const std::string& key, const Edit& edit);

  // Makes trash of the drafts that have expired, unless an intent may be about to attach them.
  void ExpireDrafts(const Transactions& open);

  // Notes that `key` has the set `after` in place of `before`, which becomes trash. 0: none.
  void Replace(std::string_view key, PartsId before, PartsId after);

  // Makes trash of a set that no key has.
  void Discard(PartsId id);

  [[nodiscard]] Status MoveChangesTo(storage::StoreBatch& batch);

 private:
  [[nodiscard]] StatusOr<std::optional<std::string>> Read(const PartAddress& address) const;
  [[nodiscard]] StatusOr<SetHead> HeadOf(PartsId id) const;
  [[nodiscard]] PartsId SetOfDraft(const Edit& edit) const {
    return ledger_.drafts.at(edit.draft).id;
  }
  void Write(const PartAddress& address, std::optional<std::string> bytes);

  [[nodiscard]] PartsId NewSet();
  [[nodiscard]] PartsId TakeBase(const Edit& edit, PartsId own);
  [[nodiscard]] StatusOr<SetHead> Change(PartsId id, const Edit& edit);
  [[nodiscard]] Status MoveToTrash(PartsId id);

  const PartitionId partition_;
  storage::AppliedRecord& applied_;
  PartLedger& ledger_;
  const storage::Store& store_;
  std::map<std::string, std::optional<std::string>> changed_;
  std::vector<PartsId> discarded_;
  bool has_changed_ledger_ = false;
};

}  // namespace kvd::partition
