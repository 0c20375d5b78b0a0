// Puts back the keys of an undo record. Each write is conditional on the version that was judged,
// and is itself recorded, so that it can be undone.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/backup/restore_difference.h"
#include "client/kvctl/bulk/bulk_writer.h"
#include "client/kvctl/bulk/undo_journal.h"
#include "client/kvctl/bulk/undo_record.h"
#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "client/kvctl/undo/undo_plan.h"

namespace kvd::kvctl {

struct ReversalTotals {
  uint64_t added = 0;  // The command had deleted them.
  uint64_t overwritten = 0;
  uint64_t deleted = 0;
  uint64_t unchanged = 0;  // They had what was saved.
  KeySample left{};        // Others have written them since.
};

class Reversal {
 public:
  struct Options {
    bool overwrites = false;     // Also puts back the keys that others have written since.
    bool clears_prefix = false;  // Also deletes the keys of the record's prefix that it lacks.
    std::function<void(std::string_view key)> on_left{};  // May be empty.
    UndoRecorder* recorder = nullptr;                     // Null: it only counts.
  };

  Reversal(Session& session, const UndoRecord& record, const UndoPlan& plan,
           const ClusterClock& clock, Options options);

  // A key that the cluster refuses for its size fails the run only at its end.
  Result<> Run();

  [[nodiscard]] const ReversalTotals& totals() const { return totals_; }

 private:
  Result<> ReverseAll();
  Result<> ReverseJournal();
  Result<> ClearPrefix();
  Result<> Gather(SavedKey saved);
  Result<> Reverse(const std::vector<SavedKey>& keys);
  Result<> ReverseKey(const SavedKey& saved, client::KeyRoot present, UnixMillis now);
  void Leave(const std::string& key);

  Session& session_;
  const UndoRecord& record_;
  const UndoPlan& plan_;
  const ClusterClock& clock_;
  const Options options_;
  WholeKeyReader reader_;
  JournalReader journal_;
  BulkWriter writer_{
      session_, {.keeps_others = true, .skips_too_large = true, .recorder = options_.recorder}};
  std::vector<SavedKey> gathered_;
  size_t gathered_bytes_ = 0;
  ReversalTotals totals_;
};

// Gives all entries of a record to `visit`, and returns the damage that it has passed over.
Result<Status> ReadUndoJournal(const UndoRecord& record,
                               const std::function<void(const JournalEntry&)>& visit);

}  // namespace kvd::kvctl
