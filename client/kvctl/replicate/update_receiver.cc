#include "client/kvctl/replicate/update_receiver.h"

#include <fmt/format.h>

#include <utility>

#include "common/database_prefix.h"

namespace kvd::kvctl {

UpdateReceiver::UpdateReceiver(CopyMonitor& monitor, CollectionCopier& collections,
                               UpdateFile& file, std::string prefix)
    : monitor_(monitor), collections_(collections), file_(file), prefix_(std::move(prefix)) {}

Result<UpdateReceiver::Outcome> UpdateReceiver::Take(client::WatchUpdate& piece,
                                                     UpdateSummary& summary) {
  if (!piece.continues) Reset();
  Result<Outcome> outcome = Add(piece, summary);
  summary.is_one_state = !has_read_ahead_;
  if (has_file_error_) {
    monitor_.Warn("LOCAL_FILE",
                  fmt::format("an update cannot be kept beside the state file: {}. Copying goes "
                              "on, but the standby is not complete until it has caught up and an "
                              "update fits. Make room there",
                              outcome.status().message));
    outcome = Outcome::kUnusable;
  }
  if (!outcome.ok() || *outcome != Outcome::kOpen) Reset();
  return outcome;
}

Result<UpdateReceiver::Outcome> UpdateReceiver::Add(client::WatchUpdate& piece,
                                                    const UpdateSummary& summary) {
  for (client::WatchEvent& event : piece.events) {
    if (event.kind == client::WatchEvent::Kind::kRestart) return Outcome::kUnusable;
    if (PrefixCovers(prefix_, event.key)) AddEvent(event);
    if (changes_.size() >= kMostGatheredKeys || bytes_ >= kMostGatheredBytes) {
      KVD_RETURN_IF_ERROR(StoreChanges());
    }
  }
  if (piece.more) return Outcome::kOpen;
  if (!has_changes_) return Outcome::kEmpty;
  return Finish(piece.snapshot, summary);
}

// Collections are stored behind all other changes, so only a key's last event may list it as one.
void UpdateReceiver::AddEvent(client::WatchEvent& event) {
  has_changes_ = true;
  if (const auto earlier = changes_.extract(event.key); earlier && earlier.mapped().value) {
    bytes_ -= earlier.mapped().value->size();
  }
  if (event.has_parts) {
    changed_collections_[event.key] = event.version;
    return;
  }
  changed_collections_.erase(event.key);
  KeyChange change = ChangeOfEvent(event);
  if (change.value) bytes_ += change.value->size();
  changes_.emplace(std::move(event.key), std::move(change));
}

Result<UpdateReceiver::Outcome> UpdateReceiver::Finish(const std::string& snapshot,
                                                       UpdateSummary summary) {
  KVD_RETURN_IF_ERROR(StoreChanges());
  // The source has been upgraded if it sends a snapshot.
  if (!snapshot.empty()) has_read_ahead_ = false;
  const auto store = [&](CollectionPage page) {
    has_read_ahead_ |=
        snapshot.empty() && page.page.root.version != changed_collections_.at(page.key);
    return NoteFileError(file_.Append(std::move(page)));
  };
  KVD_ASSIGN_OR_RETURN(const bool has_all,
                       collections_.Fetch(changed_collections_, snapshot, store));
  if (!has_all) return Outcome::kSnapshotLost;
  summary.is_one_state = !has_read_ahead_;
  KVD_RETURN_IF_ERROR(NoteFileError(file_.Commit(summary)));
  return Outcome::kStored;
}

Result<> UpdateReceiver::StoreChanges() {
  if (changes_.empty()) return Ok();
  bytes_ = 0;
  return NoteFileError(file_.Append(std::exchange(changes_, {})));
}

Result<> UpdateReceiver::NoteFileError(const Status& written) {
  has_file_error_ = !written.ok();
  return FromLocal(written);
}

void UpdateReceiver::Reset() {
  if (has_changes_) file_.DropDraft();
  changes_.clear();
  bytes_ = 0;
  changed_collections_.clear();
  has_changes_ = has_file_error_ = false;
}

}  // namespace kvd::kvctl
