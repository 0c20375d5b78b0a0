// Saves what a command displaces, so that `kvctl undo` can put it back. For each key a BulkWriter
//
//   1. calls Save(), which reads the key and makes it durable in the record,
//   2. changes the key on the condition of the version that was saved,
//   3. calls OnAnswer(), and begins again at 1 if the condition has failed.
//
// The process may be killed at any step.
//
// No key is destroyed unless it is saved. If the record cannot be written, the command stops with
// NOT_UNDOABLE, and the record covers all that it has changed. The exception is a command that has
// destroyed nothing so far. It goes on without a record, up to the first key that it would destroy.
//
// Before the first change, the recorder leaves a mark (undo_record.h) wherever `kvctl undo` may
// look for the command's record and would not find it.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/bulk/undo_journal.h"
#include "client/kvctl/bulk/undo_record.h"
#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

inline constexpr OptionSpec kNoUndo{.name = "no-undo",
                                    .text = "overwrite and delete without saving for undo"};
inline constexpr OptionSpec kUndoDir{.name = "undo-dir",
                                     .value = "DIR",
                                     .text = "default: ~/.local/state/kvctl/undo",
                                     .choices = "FILE"};

// A change that is about to be sent.
struct PlannedChange {
  std::string_view key{};
  KeyContent after{};
};

class UndoRecorder {
 public:
  // nullopt: change the key whatever it has.
  using Condition = std::optional<Version>;

  // `session` and `reader` are of the cluster that is changed.
  UndoRecorder(Session& session, const CommandLine& line, WholeKeyReader reader)
      : session_(session), line_(line), reader_(std::move(reader)) {}
  ~UndoRecorder() { Close(); }
  UndoRecorder(const UndoRecorder&) = delete;
  UndoRecorder& operator=(const UndoRecorder&) = delete;

  // Whether Begin() would be unable to create a record. The caller should then count the keys that
  // it overwrites and deletes, because Begin() takes an unknown number for a loss.
  [[nodiscard]] bool LacksFolder() const;

  // Begins a record, or continues the cluster's latest if that is unfinished and of the same run.
  // Saves nothing with --no-undo. If it cannot begin one and `impact` may destroy keys, it adds a
  // doubt to `impact`, so that AnnounceImpact() refuses the command.
  void Begin(const RecordedRun& run, UnixMillis cluster_time, Impact& impact);

  // Instead of Begin(), for a command that is not to save its keys.
  void Forgo(const RecordedRun& run);

  // Continues the record of an earlier start of a copy, unless it is finished.
  Result<> Resume(const std::string& record_path, UnixMillis cluster_time);

  // Call it before the cluster learns of the standby.
  Result<> OnStandby(const RecordedStandby& standby);

  // The absolute path of the record; empty unless it records.
  [[nodiscard]] std::string path() const;

  [[nodiscard]] bool is_recording() const { return journal_ != nullptr; }

  // Whether Save() and Add() need to see the keys. This can be true without a record.
  [[nodiscard]] bool checks_keys() const { return is_recording() || why_unsaved_.has_value(); }

  // Returns the condition of each change.
  Result<std::vector<Condition>> Save(const std::vector<PlannedChange>& changes);

  // As Save(), for keys that the caller has read. Call Sync() before it changes them.
  Result<Condition> Add(std::string_view key, client::KeyRoot before, const KeyContent& after);
  Result<> Sync();

  void OnAnswer(std::string_view key, const client::PutAnswer& answer);

  // Marks the record as finished, and saves no more.
  void Finish();

  // Adds the record's name to a summary, if that is JSON.
  [[nodiscard]] std::string WithName(std::string summary) const;

  // Ends the record with the command's result, and tells the command that takes it back.
  Result<> Conclude(const Result<>& result);

  // That command. Empty if nothing is saved.
  [[nodiscard]] std::string UndoCommand() const;

 private:
  [[nodiscard]] Status Open(UnixMillis cluster_time);
  [[nodiscard]] Status Reopen(const std::string& record_path, UnixMillis cluster_time);
  [[nodiscard]] Status Continue(const UndoRecord& record);
  [[nodiscard]] bool Destroys(const SavedKey& saved) const;
  [[nodiscard]] bool MayDestroy() const;
  [[nodiscard]] Surprise Doubt(std::string_view why, std::string_view remedy) const;
  void LeaveMarks();
  Result<Condition> AddCollection(SavedKey saved);
  Result<> Check(const Status& written);
  Result<> CheckRead(const Result<>& read) const;
  void GoOnWithoutRecord(std::string why);
  void Close();

  Session& session_;
  const CommandLine& line_;
  WholeKeyReader reader_;
  std::optional<UndoRecord> record_;
  std::unique_ptr<JournalWriter> journal_;  // Null unless it records.
  RecordedRun run_;
  bool needs_marks_ = false;                // True until the first change.
  bool needs_record_ = false;               // The run is a copy, or is known to destroy keys.
  bool has_write_error_ = false;            // The journal may end in half a frame.
  std::optional<std::string> why_unsaved_;  // Set while the command goes on without a record.
  uint64_t budget_bytes_ = 0;
  std::map<std::string, int, std::less<>> refusals_;  // By key, since its last change.
  bool has_warned_of_busy_key_ = false;
};

}  // namespace kvd::kvctl
