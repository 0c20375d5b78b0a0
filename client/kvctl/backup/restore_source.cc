#include "client/kvctl/backup/restore_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "client/backup/key_loss.h"
#include "client/backup/order.h"
#include "client/backup/stream.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/keys/other_databases.h"
#include "client/kvctl/term/escape.h"
#include "common/reserved_keys.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kNamedDamagedFiles = 10;
constexpr uint64_t kFewLostKeys = 5;

// Whether the keys fell before the backup at `at`, and went on to fall by half. Of the latest
// backup only the first is known, so it must have lost a tenth within an hour.
bool IsWithinDeletion(backup::KeyHistory all, size_t at) {
  const backup::KeyCount& start = backup::StartOfFall(all.first(at + 1));
  if (&start == &all[at]) return false;
  size_t end = at;
  while (end + 1 < all.size() && all[end + 1].keys < all[end].keys) ++end;
  if (at + 1 < all.size()) return end > at && HasFarFewerKeys(all[end].keys, start.keys);
  return start.keys >= backup::kKeysWorthAPin && all[at].keys < start.keys - start.keys / 10 &&
         all[at].started_at < start.started_at + backup::kMillisPerHour;
}

}  // namespace

Status RestoreSource::Open() {
  if (line_.arguments[0] == "-") return OkStatus();
  KVD_RETURN_IF_ERROR(folder_.emplace(line_.arguments[0]).Open(backup::Folder::Access::kRead));
  if (request_.before) {
    UnixMillis before = *request_.before;
    if (const auto named = backup::ChooseBackup(*folder_, *line_.Value("before")); named.ok()) {
      before = named->manifest.started_at;  // The name has only its whole seconds.
    }
    KVD_ASSIGN_OR_RETURN(chosen_, backup::ChooseBackupBefore(*folder_, before));
    session_.Note(fmt::format("chose {}, which ended at {} with {}", chosen_.id.name,
                              FormatTimestamp(manifest().finished_at),
                              Plural(manifest().keys(), "key")));
    return OkStatus();
  }
  const auto name = line_.Has("backup") ? std::optional(*line_.Value("backup")) : std::nullopt;
  KVD_ASSIGN_OR_RETURN(chosen_, backup::ChooseBackup(*folder_, name));
  return OkStatus();
}

Status RestoreSource::Read(const backup::Visitor& visit) {
  const backup::RestoreScope& scope = request_.scope;
  const auto filter = [&](const backup::Position& at, const std::vector<backup::Record>& records) {
    for (const backup::Record& record : records) {
      if (!left_out_ && IsInOtherDatabase(record.key, scope.prefix)) left_out_.emplace(record.key);
    }
    std::deque<std::string> names;
    return visit(at, scope.Select(records, names));
  };
  if (request_.skips_damaged && !losses_) {
    KVD_ASSIGN_OR_RETURN(losses_, backup::FindLosses(*folder_, manifest(), scope, visit));
  }
  if (losses_) return backup::ReadBackup(*folder_, chosen_, scope.prefix, filter, *losses_);
  if (folder_) return backup::ReadBackup(*folder_, chosen_, scope.prefix, filter);
  const auto keep_head = [&](const backup::Manifest& head) {
    chosen_.manifest = head;
    return OkStatus();
  };
  backup::StreamReader stream("standard input", [this] { return ReadPipe(); });
  KVD_ASSIGN_OR_RETURN(chosen_.manifest, stream.ReadAll(filter, keep_head));
  return OkStatus();
}

StatusOr<std::string> RestoreSource::ReadPipe() {
  StatusOr<std::string> bytes = unread_ ? unread_->ReadSome() : std::string();
  if (bytes.ok() && bytes->empty()) {
    unread_.reset();
    bytes = session_.console().ReadSome();
  }
  if (bytes.ok() && peeked_) KVD_RETURN_IF_ERROR(peeked_->Append(*bytes));
  return bytes;
}

Status RestoreSource::Peek(const Peeker& visit) {
  peeked_ = std::make_unique<backup::Spool>();
  bool has_stopped = false;
  const Status read = Read([&](const backup::Position& at, const auto& records) {
    has_stopped = !visit(at, records);
    return has_stopped ? MakeStatus(StatusCode::kCancelled, "seen enough")
                       : CheckTimeLeft(session_);
  });
  if (!has_stopped) KVD_RETURN_IF_ERROR(read);
  if (unread_) {
    KVD_RETURN_IF_ERROR(
        unread_->Drain([this](std::string_view bytes) { return peeked_->Append(bytes); }));
  }
  unread_ = std::move(peeked_);
  return OkStatus();
}

Result<> RestoreSource::ReportDamage() {
  if (!losses_ || (losses_->keys == 0 && losses_->key_lists.empty())) return Ok();
  size_t files = 0;
  for (const std::string& error : losses_->errors) {
    if (++files <= kNamedDamagedFiles) session_.Warn("DATA_DAMAGED", error);
  }
  for (const std::string& key : losses_->examples) {
    session_.Warn("KEY_SKIPPED", ShowKey(key) + " is left out, because its value is damaged");
  }
  const size_t lists = losses_->key_lists.size();
  return Failure{
      ExitCode::kDamaged, "DATA_DAMAGED",
      fmt::format("damage in {} leaves out {}{}; an older backup may have them",
                  Plural(files, "file"), Plural(losses_->keys, "key"),
                  lists == 0 ? "" : ", and those of " + Plural(lists, "unreadable key list"))};
}

std::vector<Surprise> RestoreSource::Surprises() const {
  std::vector<Surprise> surprises;
  for (std::optional<Surprise> found : {older_backup_, FindMassDeletion()}) {
    if (!found) continue;
    if (!line_.Has("backup")) found->how_to_override = HowToTake(chosen_.id.name);
    surprises.push_back(*std::move(found));
  }
  return surprises;
}

std::string RestoreSource::HowToTake(const std::string& name) const {
  const char* verb = line_.Has("backup") ? "give" : request_.before ? "replace --before by" : "add";
  return fmt::format("{} --backup {}", verb, Visible(name));
}

std::optional<Surprise> RestoreSource::FindMassDeletion() const {
  if (!folder_ || chosen_.id.is_renamed()) return {};
  std::vector<backup::KeyCount> counts;
  size_t at = 0;
  for (const backup::ManifestId& id : folder_->backups()) {
    const bool is_chosen = id.name == chosen_.id.name;
    const auto found = is_chosen ? manifest() : folder_->ReadManifest(id);
    if (!found.ok() || found->series != manifest().series || id.is_renamed()) continue;
    if (is_chosen) at = counts.size();
    counts.push_back({id, found->keys(), found->started_at});
  }
  const backup::KeyHistory all = counts;
  if (IsWithinDeletion(all, at)) {
    const KeyLoss loss = CountLossSince(backup::StartOfFall(all.first(at + 1)));
    // A prefix that loses a few keys meanwhile is no part of the deletion.
    if (loss.keys + std::max(loss.earlier_keys / 100, kFewLostKeys) < loss.earlier_keys ||
        !loss.is_of_scope) {
      return Surprise{"BACKUP_DURING_DELETION",
                      DescribeLoss("was probably made during a mass deletion", loss)};
    }
  }
  for (size_t earlier = at; earlier-- > 0;) {
    if (!HasFarFewerKeys(all[at].keys, all[earlier].keys)) continue;
    const KeyLoss loss = CountLossSince(backup::StartOfFall(all.first(earlier + 1)));
    if (!HasFarFewerKeys(loss.keys, loss.earlier_keys)) break;
    return Surprise{"FAR_FEWER_KEYS",
                    DescribeLoss("has far fewer keys than an earlier backup", loss)};
  }
  return {};
}

// Only the keys to restore matter. If they cannot be counted, the totals stand in for them.
RestoreSource::KeyLoss RestoreSource::CountLossSince(const backup::KeyCount& earlier) const {
  KeyLoss totals{earlier.id.name, earlier.keys, manifest().keys()};
  const backup::RestoreScope& scope = request_.scope;
  if (manifest().series.prefix.starts_with(scope.prefix) && !scope.only_database_zero)
    return totals;
  const backup::KeySearch search(
      *folder_, [&](const backup::ListedKey& key) { return scope.Has(key.key); },
      [&] { return !session_.IsOutOfTime(); });
  const auto of_earlier = folder_->ReadManifest(earlier.id);
  const auto before = of_earlier.ok() ? search.CountKeys(*of_earlier) : std::nullopt;
  const auto after = search.CountKeys(manifest());
  return before && after ? KeyLoss{earlier.id.name, *before, *after, /*is_of_scope=*/true} : totals;
}

// A restore that overwrites nothing cannot harm, and the earlier backup lacks the newest keys.
std::string RestoreSource::DescribeLoss(std::string_view fact, const KeyLoss& loss) const {
  const std::string advice =
      request_.overwrites || line_.Has("backup")
          ? "to take that one, " + HowToTake(loss.earlier)
          : fmt::format(
                "restore this one first ({}), and then, if keys were deleted by mistake, "
                "that one ({})",
                HowToTake(chosen_.id.name), HowToTake(loss.earlier));
  return fmt::format("{} {}: it has {}{}, and {} has {}; {}", chosen_.id.name, fact,
                     Plural(loss.keys, "key"), loss.is_of_scope ? " to restore" : "", loss.earlier,
                     loss.earlier_keys, advice);
}

backup::RestoreScope RestoreSource::CoveredScope() const {
  backup::RestoreScope scope = request_.scope;
  if (manifest().series.prefix.starts_with(scope.prefix)) scope.prefix = manifest().series.prefix;
  return scope;
}

void RestoreSource::NoteWhatIsAbsent(const backup::RestorePlan& found, UnixMillis now) {
  const std::string& prefix = request_.scope.prefix;
  const std::string& covered = manifest().series.prefix;
  if (!prefix.starts_with(covered)) {
    session_.Note("the backup has only the keys that begin with " + ShowKey(covered));
  } else if (found.keys + found.expired == 0 && !prefix.empty()) {
    session_.Note("no key of the backup begins with " + ShowKey(prefix));
    NoteIfPattern(session_, {.prefix = prefix});
  }
  if (LeavesOutDatabases(line_, prefix)) WarnOfOtherDatabase();
  if (found.keys == 0 && folder_) FindOlderBackup(now);
}

void RestoreSource::WarnOfOtherDatabase() {
  const std::string& prefix = request_.scope.prefix;
  if (!left_out_ && folder_) {  // Of a folder, Read() skips the pieces that it does not need.
    backup::KeySearch search(
        *folder_, [&](const backup::ListedKey& key) { return IsInOtherDatabase(key.key, prefix); },
        [&] { return !session_.IsOutOfTime(); });
    left_out_ = search.FindKey(manifest());
  }
  if (left_out_) WarnOfLeftOutDatabase(session_, prefix, DatabaseHolding(*left_out_));
}

void RestoreSource::FindOlderBackup(UnixMillis now) {
  const backup::RestoreScope& scope = request_.scope;
  const auto is_wanted = [&](const backup::ListedKey& key) {
    return scope.Has(key.key) && (key.expires_at == 0 || key.expires_at > now);
  };
  backup::KeySearch search(*folder_, is_wanted, [&] { return !session_.IsOutOfTime(); });
  const auto older = search.FindOlderBackup(chosen_);
  if (!older) return;
  older_backup_ =
      Surprise{"KEYS_IN_OLDER_BACKUP",
               fmt::format("only an older backup has keys{}; to restore them, {}",
                           scope.prefix.empty() ? "" : " that begin with " + ShowKey(scope.prefix),
                           HowToTake(*older))};
}

}  // namespace kvd::kvctl
