// Keeps the key index (index_reader.h) of a database complete, and free of dead entries. Private to
// rocks/.
//
// Entries are written in the batch of their data, or before the switch to a received generation, so
// a crash cannot separate them. Each applied record gets a seal, which says that the partition's
// keys were all indexed when it was written. An earlier release writes neither entries nor seals,
// so whatever it has changed is indexed anew.
//
// Dropping a partition or a generation leaves its entries behind, and a note to purge them. An
// entry is deleted only while no batch is being written, and only if its key does not exist.
//
// Owns: a thread that builds and purges. Threading: thread-safe.
#pragma once

#include <rocksdb/write_batch.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/status.h"
#include "server/storage/index_reader.h"
#include "server/storage/rocks/database.h"

namespace kvd::storage {

class KeyIndex {
 public:
  struct Options {
    Duration purge_after{};  // The time without further drops after which a purge begins.
    std::function<void(uint64_t entries)> on_deleted;  // Called on any thread.
    // Makes the values of a bulk load visible, whose entries are written first (bulk_loader.h).
    std::function<Status(PartitionId, Generation)> publish = {};
  };

  // `db` must outlive this object, and get no key without its entry from Write().
  KeyIndex(Database& db, Options options) : db_(db), options_(std::move(options)) {}
  ~KeyIndex();
  KeyIndex(const KeyIndex&) = delete;
  KeyIndex& operator=(const KeyIndex&) = delete;

  // Finds out which of `partitions`, those with an applied record, have yet to be indexed, and
  // starts the thread. Call it before all else. A partition that cannot be read stays unindexed.
  // Without this call, as when damage hides which partitions exist, the index covers none.
  void Start(std::span<const PartitionId> partitions);

  // Writes `batch`, which holds `changes`, together with what they change in the index.
  [[nodiscard]] Status Write(std::span<const StoreBatch::Change* const> changes,
                             rocksdb::WriteBatch& batch) ABSL_LOCKS_EXCLUDED(write_mu_, mu_);

  [[nodiscard]] std::unique_ptr<IndexReader> Open() const ABSL_LOCKS_EXCLUDED(mu_);

  // The thread writes nothing while the disk lacks space.
  void SetHasSpace(bool has_space) ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] size_t unindexed() const {
    const auto unindexed = Unindexed();
    return unindexed ? unindexed->size() : 0;
  }

 private:
  using Partitions = std::set<PartitionId>;
  using Drops = std::map<PartitionId, uint64_t>;  // The number of each partition's latest drop.

  [[nodiscard]] std::shared_ptr<const Partitions> Unindexed() const ABSL_LOCKS_EXCLUDED(mu_);
  void NoteDrop(PartitionId partition) ABSL_LOCKS_EXCLUDED(mu_);

  void Run() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::optional<Drops> AwaitDrops() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] Status Build(PartitionId partition);
  [[nodiscard]] Status Seal(PartitionId partition) ABSL_LOCKS_EXCLUDED(write_mu_, mu_);
  [[nodiscard]] Status Purge(const Drops& drops) ABSL_LOCKS_EXCLUDED(write_mu_, mu_);
  [[nodiscard]] Status DeleteDead(std::vector<std::string> entries) ABSL_LOCKS_EXCLUDED(write_mu_);
  [[nodiscard]] Status PublishValuesOf(const std::vector<std::string>& entries) const;
  [[nodiscard]] Status KeepDead(std::vector<std::string>& entries) const;

  // Passes the keys of the records in [from, to) to `work`, a few at a time.
  using Work = std::function<Status(std::vector<std::string> keys)>;
  [[nodiscard]] Status InSteps(std::string from, const std::string& to, const Work& work)
      ABSL_LOCKS_EXCLUDED(mu_);

  Database& db_;
  const Options options_;

  absl::Mutex write_mu_;  // Held while a batch of the store is written.
  mutable absl::Mutex mu_ ABSL_ACQUIRED_AFTER(write_mu_);
  std::shared_ptr<const Partitions> unindexed_ ABSL_GUARDED_BY(mu_);  // Null before Start().
  Drops unpurged_ ABSL_GUARDED_BY(mu_);
  uint64_t drops_ ABSL_GUARDED_BY(mu_) = 0;
  bool has_space_ ABSL_GUARDED_BY(mu_) = true;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::thread thread_;
};

}  // namespace kvd::storage
