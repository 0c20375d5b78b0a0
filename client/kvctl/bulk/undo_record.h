// The undo records in a folder. A record is a subfolder NAME.undo, which only its owner may read:
//
//   head           one frame (undo_journal.h) with an UndoRecord; it is replaced atomically
//   keys           the journal. The process that writes or takes back the record locks it
//   keys.partial   the journal of a command that went on without saving, such as a copy that
//                  was continued with --no-undo
//
// NAME is a number, which orders the records whatever the clock says, and the time of the start.
//
// A *mark* is a partial record without keys. It stands for a command that has saved nothing in this
// folder, so that `kvctl undo` does not take back an earlier one in its place.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/bulk/undo_journal.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"
#include "common/clock.h"
#include "common/status.h"

namespace kvd::kvctl {

inline constexpr std::chrono::days kUndoRecordLifetime{7};

// A run of a command. One that repeats the latest run has equal fields.
struct RecordedRun {
  std::string command{};  // As in "restore --exact of 000007-20300131T020000Z".
  NamedCluster cluster{};
  std::string prefix{};
  Uuid source{};             // The cluster of the backup, or the one that a copy reads.
  std::string state_file{};  // Only of a copy.
  std::string undoes{};      // Only of an undo: the name of the record that it takes back.

  friend bool operator==(const RecordedRun&, const RecordedRun&) = default;
};

// The standby that a copy has set up.
struct RecordedStandby {
  uint64_t copy_id = 0;  // 0: there is none.

  // If the target had been promoted from the same source: when that copy was last complete, or 0.
  std::optional<UnixMillis> promoted_at{};
};

struct UndoRecord {
  std::string folder{};
  std::string name{};
  uint64_t number = 0;
  UnixMillis began_at = 0;
  bool is_partial = false;
  Status damage{};  // Why the head cannot be read. The fields below are then unset.

  RecordedRun run{};
  RecordedStandby standby{};
  uint64_t journal_bytes = 0;  // The journal has at least so many.
  bool is_finished = false;    // The command has succeeded.
  bool is_undone = false;

  [[nodiscard]] std::string path() const;
  [[nodiscard]] std::string journal() const;

  // Whether its command has changed nothing so far, as one that was interrupted at its question.
  [[nodiscard]] bool is_empty() const;
  [[nodiscard]] bool is_mark() const;

  // A record that is newer than all of `earlier`. It has no files yet.
  [[nodiscard]] static UndoRecord Next(const std::string& folder,
                                       const std::vector<UndoRecord>& earlier, UnixMillis now);

  // Makes its files, under a later name if another process has taken this one.
  [[nodiscard]] Status Create(JournalWriter& writer);

  [[nodiscard]] Status WriteHead() const;
  void Remove() const;

  // If this fails, the record looks like that of a command that was killed.
  void MarkPartial();
};

// The folder of records in kvctl's state folder. Empty if HOME is not set.
[[nodiscard]] std::string DefaultUndoFolder(const Session& session);

// The folder of --undo-dir, or else the default.
[[nodiscard]] std::string UndoFolderOf(const Session& session, const CommandLine& line);

// Replaces the earlier marks of the run's cluster, so that frequent commands fill no folder.
[[nodiscard]] Status LeaveUndoMark(const std::string& folder, const RecordedRun& run);

// Oldest first. A folder that does not exist has none.
[[nodiscard]] StatusOr<std::vector<UndoRecord>> ListUndoRecords(const std::string& folder);

// As ListUndoRecords(), but first removes those whose lifetime is over, unless they are in use.
// Both this machine's clock and `cluster_time` must say so, because one of them may be far ahead.
[[nodiscard]] StatusOr<std::vector<UndoRecord>> ListLiveUndoRecords(const std::string& folder,
                                                                    UnixMillis cluster_time);

}  // namespace kvd::kvctl
