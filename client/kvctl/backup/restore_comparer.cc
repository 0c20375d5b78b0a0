#include "client/kvctl/backup/restore_comparer.h"

#include <optional>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/whole_key.h"
#include "common/reserved_keys.h"

namespace kvd::kvctl {
namespace {

// A partition's time may be a little ahead of the ClusterClock, so a key may be gone this early.
constexpr UnixMillis kRestoreExpirySlackMillis = 5000;

}  // namespace

RestoreComparer::RestoreComparer(Session& session, const ClusterClock& clock,
                                 backup::RestoreScope scope)
    : session_(session), clock_(clock), scope_(std::move(scope)) {
  if (scope_.into.empty()) prefixes_.insert(scope_.prefix);
}

void RestoreComparer::Add(const backup::Record& record) {
  index_.Add(record);
  if (!scope_.into.empty())
    prefixes_.insert(KeyInDatabase(DatabaseHolding(record.key), scope_.into));
}

Result<RestoreDifference> RestoreComparer::Compare(BulkWriter* deleter) {
  index_.BeginComparison();
  found_ = {};
  std::optional<ScanDeleter> of_pages;
  if (deleter != nullptr) of_pages.emplace(*deleter);
  const auto visit = [&](const client::ScanPage& page, const client::PartitionWalk&) {
    return ComparePage(page, of_pages ? &*of_pages : nullptr);
  };
  for (const std::string& prefix : prefixes_) {
    const RangeQuery query{.range = {.prefix = prefix}, .options = {.atomic = false}};
    KVD_RETURN_IF_ERROR(WalkRange(session_, query, "comparing", visit));
  }
  if (deleter != nullptr) {
    KVD_RETURN_IF_ERROR(of_pages->Finish());
    KVD_RETURN_IF_ERROR(deleter->AwaitAll());
    found_.added.count = deleter->totals().deleted;
    found_.different.count += deleter->totals().kept;
  }
  found_.missing.count = index_.CountMissing(clock_.Now() + kRestoreExpirySlackMillis);
  return found_;
}

Result<> RestoreComparer::ComparePage(const client::ScanPage& page, ScanDeleter* deleter) {
  const UnixMillis now = clock_.Now();
  std::vector<const client::ScanEntry*> added;
  for (const client::ScanEntry& entry : page.entries) {
    if (scope_.into.empty() && !scope_.Has(entry.key)) continue;
    if (entry.expires && entry.expires->at <= now) continue;
    if (!index_.Has(entry.key, now)) {
      added.push_back(&entry);
      continue;
    }
    KVD_ASSIGN_OR_RETURN(const uint64_t fingerprint, ReadFingerprint(entry));
    if (index_.Compare(entry.key, fingerprint) == backup::KeyState::kEqual) {
      ++found_.equal;
    } else {
      found_.different.Add(entry.key);
    }
  }
  if (deleter != nullptr) return deleter->DeletePage(added);
  for (const client::ScanEntry* entry : added) found_.added.Add(entry->key);
  return Ok();
}

Result<uint64_t> RestoreComparer::ReadFingerprint(const client::ScanEntry& entry) {
  if (!entry.has_parts) {
    return backup::FingerprintOf(
        {.value = entry.value, .expires_at = entry.expires ? entry.expires->at : UnixMillis{0}});
  }
  uint64_t sum = 0;
  const auto add = [&](const client::PartsPage& page) {
    if (page.is_first) sum = 0;
    for (const Part& part : page.parts) {
      sum += backup::FingerprintOf({.value = *part.value, .part = part.number});
    }
    return true;
  };
  KVD_ASSIGN_OR_RETURN(const client::KeyRoot root,
                       BulkKeyReader(session_).Read(entry.key, /*since=*/0, add));
  return sum + backup::FingerprintOf({.value = root.value, .expires_at = root.expires_at});
}

}  // namespace kvd::kvctl
