// Collects an update of an atomic watch in the update file, together with the parts of its large
// collections. It writes nothing to the target, so an update that breaks off does no harm. It holds
// a few MiB of changes in memory, and the names of the changed collections.
//
// Threading: confined to the main thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/collection_copier.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/target_writer.h"
#include "client/kvctl/replicate/update_file.h"
#include "client/watch.h"

namespace kvd::kvctl {

class UpdateReceiver {
 public:
  enum class Outcome : uint8_t {
    kOpen,          // More pieces follow.
    kEmpty,         // The update has ended, and changes no key of the copy.
    kStored,        // The update file has all of the update.
    kSnapshotLost,  // Its collections can no longer be read. The source must send it again.
    kUnusable,      // It leaves out deletions, or does not fit the disk.
  };

  UpdateReceiver(CopyMonitor& monitor, CollectionCopier& collections, UpdateFile& file,
                 std::string prefix);

  // Takes the next piece of a watch with WatchOptions::in_pieces. `summary` is stored with the
  // update if the piece ends it, and this call sets its `is_one_state`.
  Result<Outcome> Take(client::WatchUpdate& piece, UpdateSummary& summary);

 private:
  Result<Outcome> Add(client::WatchUpdate& piece, const UpdateSummary& summary);
  void AddEvent(client::WatchEvent& event);
  Result<Outcome> Finish(const std::string& snapshot, UpdateSummary summary);
  Result<> StoreChanges();
  Result<> NoteFileError(const Status& written);
  void Reset();

  CopyMonitor& monitor_;
  CollectionCopier& collections_;
  UpdateFile& file_;
  const std::string prefix_;

  KeyChanges changes_;  // Those that are not in the file yet.
  size_t bytes_ = 0;    // Of the values in `changes_`.
  std::map<std::string, Version> changed_collections_;
  bool has_changes_ = false;
  bool has_file_error_ = false;

  // True since a collection was read at a later state than its update, which happens if the source
  // keeps no snapshot. The next updates may still be of earlier states than that collection.
  bool has_read_ahead_ = false;
};

}  // namespace kvd::kvctl
