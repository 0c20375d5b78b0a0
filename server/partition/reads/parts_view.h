// The parts of one key in a snapshot. In a cut, the edit of a committed intent counts as applied.
//
// Pure but for reading the store. Threading: confined to one thread, which may wait for the disk.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/parts.h"
#include "common/status.h"
#include "server/partition/edit.h"
#include "server/partition/operation.h"
#include "server/partition/parts/part_table.h"
#include "server/storage/store.h"

namespace kvd::partition {

class PartsView {
 public:
  // `committed`: the item of such an intent, or null. It must outlive the view, like `snapshot`.
  // REQUIRES: the item is an edit, or keeps the parts.
  [[nodiscard]] static StatusOr<PartsView> Open(const storage::PartitionSnapshot& snapshot,
                                                const std::string& key, const KeyWrite* committed);

  [[nodiscard]] StatusOr<storage::PartsSize> Size() const;

  // Without the committed edit.
  [[nodiscard]] StatusOr<std::optional<std::string>> Stored(PartNumber number) const {
    return Read({id_, number});
  }

  // Visits the parts from `from` on in ascending order, until `visit` returns false.
  [[nodiscard]] Status Visit(PartNumber from, const std::function<bool(Part)>& visit) const;

 private:
  explicit PartsView(const storage::PartitionSnapshot& snapshot) : snapshot_(&snapshot) {}

  [[nodiscard]] StatusOr<std::optional<std::string>> Read(const PartAddress& address) const;
  [[nodiscard]] StatusOr<std::optional<std::string>> After(
      const PartChange& change, const std::optional<std::string>& before) const;

  const storage::PartitionSnapshot* snapshot_;
  PartsId id_ = 0;
  PartsId staged_ = 0;  // The set of the draft that has the staged parts.
  std::vector<PartChange> changes_;
};

}  // namespace kvd::partition
