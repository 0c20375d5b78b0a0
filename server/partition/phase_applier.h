// What the entries of transactions do to a partition, and which writes their locks keep out.
//
// Pure but for reading the store. Threading: confined to the thread that applies.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <variant>
#include <vector>

#include "common/status.h"
#include "common/types.h"
#include "server/partition/key_space.h"
#include "server/partition/outcome.h"
#include "server/partition/phase.h"
#include "server/partition/transactions.h"
#include "server/storage/store.h"

namespace kvd::partition {

class PhaseApplier {
 public:
  // The arguments must outlive this object. `applied` is the record that is being advanced.
  PhaseApplier(PartitionId partition, storage::AppliedRecord& applied, Transactions& open,
               KeySpace& keys)
      : partition_(partition), applied_(applied), open_(open), keys_(keys) {}

  // Moves the items out of `items`, if it makes an intent of them. Appends become puts, because
  // the lock on their counter settles their positions.
  [[nodiscard]] StatusOr<Outcome::What> Apply(const Prepare& prepare, Mutation& items, Index index);

  // Performs a mutation that may append, unless a lock is in its way. `own` is the intent of the
  // same transaction, if it has one here. A mismatch names its item as Mutate() does.
  [[nodiscard]] StatusOr<std::variant<Blocked, Decision>> Write(Mutation& items, Index index,
                                                                const Intent* own = nullptr);

  // `commits`: whether the attempt is the one that decides its request, and writes.
  [[nodiscard]] Status Apply(const Decide& decide, bool commits, Index index);
  [[nodiscard]] Status Apply(const Finish& finish, Index index);
  void Apply(std::span<const Attempt> forget);

  // Returns whether there were any changes.
  bool MoveChangesTo(storage::StoreBatch& batch);

 private:
  // Returns the lock that `mutation` has to wait for, if any. Takes locked keys out of a mutation
  // that deletes expired keys, which never waits.
  [[nodiscard]] StatusOr<std::optional<Blocked>> FindLock(Mutation& mutation) const;

  [[nodiscard]] StatusOr<bool> EraseExpired(std::span<const KeyWrite> items);
  void Store(Index index, std::optional<std::string> state);

  const PartitionId partition_;
  storage::AppliedRecord& applied_;
  Transactions& open_;
  KeySpace& keys_;
  std::vector<storage::StoreBatch::SetTransaction> changes_;

  // The intents that were made since the last MoveChangesTo(), and are still open. A follower
  // usually applies a Prepare together with its Finish, and then never encodes or stores the
  // intent.
  std::vector<std::shared_ptr<Intent>> unstored_;
  bool has_changes_ = false;
};

}  // namespace kvd::partition
