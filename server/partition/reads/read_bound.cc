#include "server/partition/reads/read_bound.h"

#include "common/reserved_keys.h"
#include "common/sabotage.h"
#include "server/storage/recent_changes.h"
#include "server/storage/store.h"

namespace kvd::partition {

bool ReadBound::IsUnchanged(Version version, UnixMillis expires_at, UnixMillis time) const {
  if (version > index_ && !IsBroken(Rule::kBoundIgnoresVersions)) return false;
  if (!storage::HasExpired(expires_at, time) || IsBroken(Rule::kBoundIgnoresExpiry)) return true;
  return changes_ != nullptr && storage::HasExpired(expires_at, changes_->TimeAt(index_));
}

bool ReadBound::MayHaveRemoved(std::string_view key) const {
  if (IsBroken(Rule::kBoundIgnoresRemovals)) return false;
  const auto is_key = [key](std::string_view removed) { return removed == key; };
  return changes_ == nullptr || changes_->MayHaveRemoved(index_, is_key);
}

// Scans leave out messages, so their removal changes no range.
bool ReadBound::MayHaveRemoved(const KeyRange& range) const {
  if (IsBroken(Rule::kBoundIgnoresRemovals)) return false;
  const auto is_in_range = [&range](std::string_view removed) {
    return range.Contains(removed) && !IsMessageKey(removed);
  };
  return changes_ == nullptr || changes_->MayHaveRemoved(index_, is_in_range);
}

}  // namespace kvd::partition
