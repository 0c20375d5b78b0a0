#include "client/kvctl/backup/restore_source.h"

#include <fmt/format.h>

#include <deque>
#include <vector>

#include "client/backup/order.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/keys/bulk.h"
#include "client/kvctl/keys/other_databases.h"
#include "common/reserved_keys.h"
#include "common/text.h"

namespace kvd::kvctl {

Status RestoreSource::Open() {
  if (line_.arguments[0] == "-") return OkStatus();
  KVD_RETURN_IF_ERROR(folder_.emplace(line_.arguments[0]).Open(backup::Folder::Access::kRead));
  if (request_.before) {
    KVD_ASSIGN_OR_RETURN(chosen_, backup::ChooseBackupBefore(*folder_, *request_.before));
    session_.Note(fmt::format("chose {}, which ended at {} with {}", chosen_.id.name,
                              FormatTimestamp(manifest().finished_at),
                              Plural(manifest().keys(), "key")));
    return OkStatus();
  }
  const auto name = line_.Has("backup") ? std::optional(*line_.Value("backup")) : std::nullopt;
  KVD_ASSIGN_OR_RETURN(chosen_, backup::ChooseBackup(*folder_, name));
  return OkStatus();
}

Status RestoreSource::Read(const backup::Visitor& visit, const backup::HeadVisitor& on_head) {
  const backup::RestoreScope& scope = request_.scope;
  const auto filter = [&](const backup::Position& at, const std::vector<backup::Record>& records) {
    for (const backup::Record& record : records) {
      if (!left_out_ && IsInOtherDatabase(record.key, scope.prefix)) left_out_.emplace(record.key);
    }
    std::deque<std::string> names;
    return visit(at, scope.Select(records, names));
  };
  if (folder_) return backup::ReadBackup(*folder_, chosen_, scope.prefix, filter);
  const auto keep_head = [&](const backup::Manifest& head) {
    chosen_.manifest = head;
    return on_head ? on_head(head) : OkStatus();
  };
  KVD_ASSIGN_OR_RETURN(chosen_.manifest, StreamOfInput(session_).ReadAll(filter, keep_head));
  return OkStatus();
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
  if (found.keys == 0 && folder_) WarnOfOlderBackup(now);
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

void RestoreSource::WarnOfOlderBackup(UnixMillis now) {
  const backup::RestoreScope& scope = request_.scope;
  const auto is_wanted = [&](const backup::ListedKey& key) {
    return scope.Has(key.key) && (key.expires_at == 0 || key.expires_at > now);
  };
  backup::KeySearch search(*folder_, is_wanted, [&] { return !session_.IsOutOfTime(); });
  const auto older = search.FindOlderBackup(chosen_);
  if (!older) return;
  session_.Warn("KEYS_IN_OLDER_BACKUP",
                fmt::format("only an older backup has keys{}; to restore them, {} --backup {}",
                            scope.prefix.empty() ? "" : " that begin with " + ShowKey(scope.prefix),
                            request_.before ? "replace --before by" : "add", *older));
}

}  // namespace kvd::kvctl
