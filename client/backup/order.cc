#include "client/backup/order.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "common/bytes.h"

namespace kvd::backup {
namespace {

Status NameOne(const Folder& folder, std::string_view why) {
  return MakeStatus(StatusCode::kInvalidArgument,
                    fmt::format("{0} {1}; choose one with --backup NAME, see kvctl backup list {0}",
                                folder.path(), why));
}

// Guesses from the names alone whether `other`, whose manifest is unreadable, is the later backup.
bool MayBeLaterByName(const ManifestId& other, const ManifestId& latest) {
  const auto time_in = [](const ManifestId& id) { return id.name.substr(id.name.find('-') + 1); };
  return other.is_renamed() || latest.is_renamed() || time_in(other) > time_in(latest);
}

Status CheckIsLatest(const Folder& folder, const std::vector<ManifestId>& ids,
                     const Backup& latest) {
  // The user has removed the suffix from the manifest's file name. That may be meant to keep the
  // backup or to exclude it, so the user has to choose a backup explicitly.
  if (!latest.id.has_suffix) {
    return NameOne(folder, "has its latest backup under the name " + Quoted(latest.id.name));
  }
  for (const ManifestId& id : ids) {
    auto manifest = folder.ReadManifest(id);
    if (!manifest.ok() && MayBeLaterByName(id, latest.id)) return manifest.status();
    if (!manifest.ok() || id.is_renamed()) continue;
    if (manifest->series != latest.manifest.series) {
      return NameOne(folder, "has backups of several clusters or prefixes");
    }
    if (!MayBeLater({id, *std::move(manifest)}, latest)) continue;
    return NameOne(folder, fmt::format("has {}, which began later than {} but has lower versions",
                                       id.name, Quoted(latest.id.name)));
  }
  return OkStatus();
}

}  // namespace

Status SortBackups(const Folder& folder, std::vector<ManifestId>& ids) {
  struct Member {
    absl::uint128 progress;
    ManifestId id;
  };
  struct Members {
    std::vector<size_t> places;
    std::vector<Member> members;
  };
  std::ranges::stable_sort(ids, {}, &ManifestId::number);
  std::map<Series, Members> all;
  Status read;
  for (size_t place = 0; place < ids.size(); ++place) {
    const auto manifest = folder.ReadManifest(ids[place]);
    read.Update(manifest.status());
    if (!manifest.ok()) continue;
    Members& series = all[manifest->series];
    series.places.push_back(place);
    series.members.push_back({manifest->progress(), ids[place]});
  }
  for (auto& [series, each] : all) {
    std::ranges::stable_sort(each.members, {}, &Member::progress);
    for (size_t i = 0; i < each.places.size(); ++i) ids[each.places[i]] = each.members[i].id;
  }
  return read;
}

bool MayBeLater(const Backup& other, const Backup& latest) {
  return other.id.number() > latest.id.number() &&
         other.manifest.started_at > latest.manifest.started_at;
}

StatusOr<Backup> ChooseBackup(const Folder& folder, const std::optional<std::string>& name) {
  KVD_ASSIGN_OR_RETURN(ManifestId id,
                       name ? folder.Find(*name) : StatusOr<ManifestId>(folder.backups().back()));
  KVD_ASSIGN_OR_RETURN(Manifest manifest, folder.ReadManifest(id));
  Backup chosen{std::move(id), std::move(manifest)};
  if (!name) KVD_RETURN_IF_ERROR(CheckIsLatest(folder, folder.backups(), chosen));
  return chosen;
}

StatusOr<Backup> ChooseBackupBefore(const Folder& folder, UnixMillis time) {
  std::vector<ManifestId> ids = folder.backups();
  std::erase_if(ids, [&](const ManifestId& id) {
    const auto found = folder.ReadManifest(id);
    if (found.ok()) return found->finished_at >= time;
    return !id.is_renamed() && MayBeLaterByName(id, folder.NextId(time));
  });
  if (ids.empty()) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("{0} has no backup that ended before that time, and its first is "
                                  "{1}; see kvctl backup list {0}",
                                  folder.path(), Quoted(folder.backups().front().name)));
  }
  KVD_ASSIGN_OR_RETURN(Manifest manifest, folder.ReadManifest(ids.back()));
  Backup chosen{ids.back(), std::move(manifest)};
  KVD_RETURN_IF_ERROR(CheckIsLatest(folder, ids, chosen));
  return chosen;
}

}  // namespace kvd::backup
