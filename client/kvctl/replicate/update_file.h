// Keeps one update of a standby's copy on disk, so that the copy can finish writing it after a
// crash, even if the source is gone. The file is NAME.update, beside the state file NAME. While the
// update is still arriving, it is collected in a draft, which a later start never uses.
//
// The file is a sequence of frames: a u32 size, a u64 checksum, and one entry of that size. An
// entry begins with its format byte. The last entry is the summary.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "absl/functional/function_ref.h"
#include "client/files/file.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/replicate/target_writer.h"
#include "client/parts.h"
#include "common/clock.h"
#include "common/status.h"

namespace kvd::kvctl {

// One page of a large collection. If a key's first page comes again, its earlier pages are void.
struct CollectionPage {
  std::string key{};
  client::PartsPage page{};
};

struct UpdateSummary {
  uint64_t copy_id = 0;
  std::string saved_token{};  // The token that the state file had when the update was stored.
  std::string token{};        // The token behind the update.
  UnixMillis as_of_ms = 0;    // The source's time at `token`.

  // False if the standby may have a large collection of a later state than `token`.
  bool is_one_state = true;

  friend bool operator==(const UpdateSummary&, const UpdateSummary&) = default;
};

// The changes have no parts. A later entry replaces what an earlier one says about a key.
using UpdateEntry = std::variant<KeyChanges, CollectionPage, UpdateSummary>;

class UpdateFile {
 public:
  explicit UpdateFile(const std::string& state_file);
  ~UpdateFile() { DropDraft(); }
  UpdateFile(const UpdateFile&) = delete;
  UpdateFile& operator=(const UpdateFile&) = delete;

  // Appends to the draft. Fails with kResourceExhausted if the draft would take more space than it
  // leaves free, because a node of the target may keep its data on the same disk.
  [[nodiscard]] Status Append(const UpdateEntry& entry);

  // Ends the draft, and makes it the durable update, in place of any earlier one.
  [[nodiscard]] Status Commit(const UpdateSummary& summary);

  // Also removes a draft that a killed process has left behind.
  void DropDraft();

  // Visits the entries of the committed update in their order. Fails if the file is damaged.
  Result<> Read(absl::FunctionRef<Result<>(UpdateEntry&)> visit) const;

  // Checks the whole file, and returns its summary if the copy with this saved state still has to
  // write the update, or to report its end. Returns nullopt if there is no such update.
  Result<std::optional<UpdateSummary>> FindUnfinished(const CopyState& saved) const;

  // Removes the committed update. A file that cannot be removed is ignored by FindUnfinished() as
  // soon as the copy has moved on.
  void Remove() const;

 private:
  const std::string name_;
  const std::string draft_name_;
  std::optional<files::File> draft_;
  uint64_t draft_bytes_ = 0;
};

}  // namespace kvd::kvctl
