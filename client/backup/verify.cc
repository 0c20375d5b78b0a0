#include "client/backup/verify.h"

#include <filesystem>
#include <set>
#include <system_error>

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
  void CheckPartition(const ManifestId& id, const Series& series, const PartitionRecord& record) {
    PartitionCheck check(series, record);
    bool has_all_keys = true;
    for (const Digest& digest : record.key_lists) {
      const auto list = folder_.ReadKeyList(digest);
      const std::string path = folder_.PathOf(digest);
      // Behind a damaged list, a sound one may seem to lack parts.
      const Status status =
          list.ok() && has_all_keys ? Annotate(check.Add(*list), path) : list.status();
      Note(path, status);
      has_all_keys = has_all_keys && status.ok();
      if (status.ok()) CheckValues(*list);
    }
    if (has_all_keys) Note(folder_.PathOf(id), Annotate(check.Finish(), folder_.PathOf(id)));
    result_.keys += record.keys;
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
    Fault& fault = result_.faults[path];
    fault.status.Update(status);
    if (current_.empty() || (!fault.backups.empty() && fault.backups.back() == current_)) return;
    fault.backups.push_back(current_);
  }

  const Folder& folder_;
  const Progress& progress_;
  std::string current_;
  std::set<std::string> seen_;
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
