// The log of one replica: its entries and configurations, and how far it is durable, committed, and
// handed out to be applied. Entries are handed out in order, once they are committed and durable on
// this replica.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <optional>
#include <vector>

#include "common/types.h"
#include "server/raft/configuration_history.h"
#include "server/raft/durability.h"
#include "server/raft/entry_log.h"
#include "server/raft/replica.h"
#include "server/storage/log.h"

namespace kvd::raft {

class LocalLog {
 public:
  // `options` must outlive the log.
  LocalLog(const Replica::Options& options, const Restored& restored);

  [[nodiscard]] const EntryLog& entries() const { return entries_; }
  [[nodiscard]] Index last() const { return entries_.last(); }
  [[nodiscard]] Index commit() const { return commit_; }

  [[nodiscard]] const Configuration& configuration() const { return configurations_.current(); }
  [[nodiscard]] Index configuration_index() const { return configurations_.index(); }
  [[nodiscard]] bool MayBeVoter(ReplicaId id) const { return configurations_.MayBeVoter(id); }
  [[nodiscard]] bool KnowsConfiguration() const { return configuration_index() >= known_from_; }

  // Other members need the entries after this index, as the latest leader said. After a start that
  // is the whole log. nullopt: they need none, or this log has dropped some that they need.
  [[nodiscard]] std::optional<Index> NeededAfter() const;
  void SetNeededAfter(std::optional<Index> index);

  // Replaces the guess by the real configuration. REQUIRES: !KnowsConfiguration().
  void RestoreConfiguration(Configuration configuration);

  [[nodiscard]] const Durability& durability() const { return durability_; }
  [[nodiscard]] Durability& durability() { return durability_; }

  // REQUIRES: the entry follows the last one.
  void Append(storage::LogEntry entry);

  // Appends the entries that the log lacks, after truncating any conflicting suffix. REQUIRES:
  // `entries` follow an entry of this log at or above the commit index.
  void Take(const std::vector<storage::LogEntry>& entries);

  // Raises the commit index to `index`, if it is lower. REQUIRES: index <= last().
  void CommitTo(Index index);

  // Lets a follower apply the entries committed so far, without waiting for a full batch.
  void ApplySoon();

  // Whether there are entries to apply. Followers batch small ones (Options::applied_together).
  [[nodiscard]] bool HasCommitted(bool is_follower) const;
  // REQUIRES: HasCommitted().
  [[nodiscard]] std::vector<storage::LogEntry> TakeCommitted(bool is_follower);

  // Returns a disk write with all changes since the previous one. REQUIRES: durability().IsDirty().
  [[nodiscard]] Write TakeWrite(const storage::HardState& hard_state);

  // See the methods of the same names in Replica.
  void OnApplied(Index index);
  void OnTruncated(Index through) { entries_.ForgetThrough(through); }

  // Starts to replace the log by a snapshot. The log does not change until OnInstalled() or
  // OnInstallFailed().
  void BeginInstall(const SnapshotPoint& snapshot);
  [[nodiscard]] bool IsInstalling() const { return installing_.has_value(); }
  [[nodiscard]] bool HasInstall() const { return installing_.has_value() && !install_reported_; }
  [[nodiscard]] const SnapshotPoint& TakeInstall();  // REQUIRES: HasInstall().
  void OnInstalled(const SnapshotPoint& snapshot);
  [[nodiscard]] SnapshotPoint OnInstallFailed();  // Returns the snapshot that failed.

 private:
  void TruncateFrom(Index from);
  [[nodiscard]] Index HandOutLimit(bool is_follower) const;

  const Replica::Options& options_;
  EntryLog entries_;
  ConfigurationHistory configurations_;
  Index known_from_;  // A configuration below this index is a guess.
  Durability durability_;
  Index commit_;
  Index handed_out_;
  std::optional<Index> needed_after_;
  Index apply_now_ = 0;  // A follower applies entries up to here without batching.
  std::optional<SnapshotPoint> installing_;
  bool install_reported_ = false;
};

}  // namespace kvd::raft
