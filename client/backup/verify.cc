#include "client/backup/verify.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>
#include <tuple>

#include "client/files/file.h"

namespace kvd::backup {
namespace {

class Verifier {
 public:
  Verifier(const Folder& folder, const Progress& progress) : folder_(folder), progress_(progress) {}

  Status CheckBackups(const std::vector<ManifestId>& ids) {
    for (const ManifestId& id : ids) {
      current_ = id.name;
      const auto manifest = folder_.ReadManifest(id);
      Note(folder_.PathOf(id), manifest.status());
      for (size_t i = 0; manifest.ok() && i < manifest->partitions.size(); ++i) {
        const uint64_t count = manifest->partition_count;
        KVD_RETURN_IF_ERROR(
            progress_(result_.keys, result_.backups * count + i, ids.size() * count));
        CheckPartition(id, manifest->series, manifest->partitions[i]);
      }
      ++result_.backups;
    }
    current_.clear();
    return OkStatus();
  }

  Status CheckOtherFiles() {
    for (const ManifestId& id : folder_.checkpoints()) {
      const Status status = folder_.ReadManifest(id).status();
      std::error_code ignored;  // A backup that ends meanwhile removes its checkpoint.
      if (std::filesystem::exists(folder_.PathOf(id), ignored)) Note(folder_.PathOf(id), status);
    }
    KVD_ASSIGN_OR_RETURN(const std::vector<Digest> pieces, folder_.ListPieces());
    for (const Digest& digest : pieces) {
      if (seen_.contains(folder_.PathOf(digest))) continue;
      KVD_RETURN_IF_ERROR(progress_(result_.keys, 0, 0));
      Note(folder_.PathOf(digest), folder_.CheckPiece(digest));
    }
    return OkStatus();
  }

  [[nodiscard]] const Verified& result() const { return result_; }

 private:
  // What a record claims, except for its index: prefix, key lists, keys, bytes and parts.
  using Claim = std::tuple<std::string, std::vector<Digest>, uint64_t, uint64_t, uint64_t>;

  void CheckPartition(const ManifestId& id, const Series& series, const PartitionRecord& record) {
    result_.keys += record.keys;
    const Claim claim{series.prefix, record.key_lists, record.keys, record.bytes, record.parts};
    const auto known = sound_.find(claim);
    if (known != sound_.end() && known->second <= record.index) return;
    const uint64_t faults_before = faults_met_;
    const Version highest = CheckKeyLists(id, series, record);
    if (faults_met_ == faults_before) sound_[claim] = highest;
  }

  // Returns the highest version in them.
  Version CheckKeyLists(const ManifestId& id, const Series& series, const PartitionRecord& record) {
    PartitionCheck check(series, record);
    bool has_all_keys = true;
    Version highest = 0;
    for (const Digest& digest : record.key_lists) {
      const auto list = folder_.ReadKeyList(digest);
      const std::string path = folder_.PathOf(list.ok() ? digest : CulpritOf(digest));
      // Behind a damaged list, a sound one may seem to lack parts.
      const Status status =
          list.ok() && has_all_keys ? Annotate(check.Add(*list), path) : list.status();
      Note(path, status);
      has_all_keys = has_all_keys && status.ok();
      if (!status.ok()) continue;
      for (const Digest& base : list->bases) Note(folder_.PathOf(base), OkStatus());
      for (const ListedKey& key : list->keys) highest = std::max(highest, key.version);
      CheckValues(*list);
    }
    if (has_all_keys) Note(folder_.PathOf(id), Annotate(check.Finish(), folder_.PathOf(id)));
    return highest;
  }

  // The piece that makes a key list unreadable: its own, or that of a base.
  [[nodiscard]] Digest CulpritOf(Digest list) const {
    while (true) {
      const auto stored = folder_.ReadStoredKeyList(list);
      if (!stored.ok() || stored->generation == 0 || folder_.ReadKeyList(stored->base).ok()) {
        return list;
      }
      list = stored->base;
    }
  }

  void CheckValues(const KeyList& list) {
    for (uint32_t number = 0; number < list.pieces.size(); ++number) {
      const std::string path = folder_.PathOf(list.pieces[number].digest);
      const bool is_done = result_.backups > 0 && seen_.contains(path);
      std::vector<std::string> values;
      Note(path, is_done ? OkStatus() : ReadRecords(folder_, list, number, values).status());
    }
  }

  // Records the result of checking a file. If the file is faulty, keeps its first error and adds
  // the current backup to those that the fault affects.
  void Note(const std::string& path, const Status& status) {
    if (seen_.insert(path).second) {
      ++result_.files;
      result_.bytes += files::SizeOfFile(path);
    }
    if (status.ok() && !result_.faults.contains(path)) return;
    ++faults_met_;
    Fault& fault = result_.faults[path];
    fault.status.Update(status);
    if (current_.empty() || (!fault.backups.empty() && fault.backups.back() == current_)) return;
    fault.backups.push_back(current_);
  }

  const Folder& folder_;
  const Progress& progress_;
  std::string current_;
  std::set<std::string> seen_;
  std::map<Claim, Version> sound_;  // With their highest versions.
  uint64_t faults_met_ = 0;
  Verified result_;
};

}  // namespace

StatusOr<Verified> VerifyBackups(const Folder& folder, const std::vector<ManifestId>& ids,
                                 const Progress& progress) {
  Verifier verifier(folder, progress);
  KVD_RETURN_IF_ERROR(verifier.CheckBackups(ids));
  return verifier.result();
}

StatusOr<Verified> VerifyFolder(const Folder& folder, const Progress& progress) {
  Verifier verifier(folder, progress);
  KVD_RETURN_IF_ERROR(verifier.CheckBackups({folder.backups().rbegin(), folder.backups().rend()}));
  KVD_RETURN_IF_ERROR(verifier.CheckOtherFiles());
  return verifier.result();
}

}  // namespace kvd::backup
