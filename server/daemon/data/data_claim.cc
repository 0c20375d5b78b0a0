#include "server/daemon/data/data_claim.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

#include "common/machine/owner.h"
#include "server/daemon/process/log_lines.h"
#include "server/daemon/process/system_random.h"

namespace kvd::daemon {
namespace {

// Whether this node was removed from its cluster. Its data is then safe to delete, because other
// nodes hold all of it. `kvd recover` drops nodes without that guarantee, but it also changes the
// cluster id, so the result is false for them.
StatusOr<bool> WasRemoved(const storage::DataDir& dir, const Setup& setup) {
  KVD_ASSIGN_OR_RETURN(const auto kept, dir.Read(storage::KeptRecord::kTopology));
  if (!kept || !dir.identity()) return false;
  KVD_ASSIGN_OR_RETURN(const auto topology, topology::DecodeStoredTopology(*kept));
  const storage::NodeIdentity& self = *dir.identity();
  if (!CheckIsOurs(self, setup).ok()) return false;  // Keep the data; Claim() will refuse it.
  return self.cluster_id == topology.cluster_id && topology.FindRemoved(self.node_uuid) != nullptr;
}

// Deletes `folder`, which is the former `data_dir` after a rename. Entries that are not kvd's, such
// as lost+found, are first moved back to `data_dir`.
void DeleteData(const std::filesystem::path& folder, const std::filesystem::path& data_dir) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    const std::filesystem::path name = at->path().filename();
    std::error_code ignored;
    if (machine::IsIgnoredEntry(name.string())) {
      std::filesystem::rename(at->path(), data_dir / name, ignored);
    }
  }
  std::filesystem::remove_all(folder, error);
}

// Empties `path` atomically by renaming it to `doomed`. A half-deleted directory would look
// corrupt.
Status Empty(const std::filesystem::path& path, const std::filesystem::path& doomed) {
  std::error_code error;
  std::filesystem::rename(path, doomed, error);
  if (error) {
    return MakeStatus(StatusCode::kPermissionDenied,
                      fmt::format("cannot rename {}, which is of a removed node: {}; empty it",
                                  path.string(), error.message()));
  }
  // Recreate it, as a symbolic link may point here.
  std::filesystem::create_directory(path, error);
  DeleteData(doomed, path);
  return OkStatus();
}

}  // namespace

Status CheckIsOurs(const storage::NodeIdentity& found, const Setup& setup) {
  KVD_RETURN_IF_ERROR(storage::CheckBelongsTo(found, setup.node.name, setup.file.cluster.name));
  const auto& expected = setup.file.cluster.id;
  if (!expected || found.cluster_id.is_nil() || *expected == found.cluster_id) return OkStatus();
  return MakeStatus(
      StatusCode::kFailedPrecondition,
      fmt::format("{} belongs to cluster {}, but cluster.id in {} is {}; if kvd recover was "
                  "interrupted, run it again; if it made that cluster without {}, move the "
                  "directory away: with an empty one it joins",
                  setup.node.data_dir, found.cluster_id.ToString(), setup.path,
                  expected->ToString(), setup.node.name));
}

StatusOr<std::unique_ptr<storage::DataDir>> OpenDataDir(const Setup& setup, Logger& logger) {
  auto opened = storage::DataDir::Open(setup.node.data_dir);
  if (!opened.ok() || !setup.stays) return opened;
  std::unique_ptr<storage::DataDir> dir = *std::move(opened);

  std::error_code error;
  const std::filesystem::path path = std::filesystem::canonical(dir->path(), error);
  const std::string doomed = path.string() + ".being-deleted";
  DeleteData(doomed, path);  // Left over if an earlier start crashed.
  KVD_ASSIGN_OR_RETURN(const bool was_removed, WasRemoved(*dir, setup));
  if (!was_removed) return dir;
  logger.Write(WarningLine(
      "this node was removed from its cluster, and joins it anew: what it held is deleted",
      {{"data_dir", path.string()}, {"uuid", dir->identity()->node_uuid.ToString()}}));
  dir.reset();
  KVD_RETURN_IF_ERROR(Empty(path, doomed));
  return storage::DataDir::Open(setup.node.data_dir);
}

StatusOr<storage::NodeIdentity> Claim(storage::DataDir& dir, const Setup& setup) {
  Random random = SystemRandom();
  storage::NodeIdentity identity;
  if (const auto& found = dir.identity()) {
    KVD_RETURN_IF_ERROR(CheckIsOurs(*found, setup));
    identity = *found;
  } else {
    identity = {.node_uuid = Uuid::Draw(random),
                .node_name = setup.node.name,
                .cluster_name = setup.file.cluster.name,
                .cluster_id = {},
                .founder_uuid = {},
                .incarnation = {}};
  }
  identity.incarnation = {.counter = identity.incarnation.counter + 1, .nonce = random.Next()};
  KVD_RETURN_IF_ERROR(dir.MarkRunning());
  KVD_RETURN_IF_ERROR(dir.SetIdentity(identity));
  return identity;
}

// Needed because a data directory that kvd did not create can have any permissions.
void CloseToOthers(const storage::DataDir& dir, Logger& logger) {
  struct stat info {};
  const std::string& path = dir.path();
  if (stat(path.c_str(), &info) != 0 || (info.st_mode & (S_IRWXG | S_IRWXO)) == 0) return;
  const bool closed = chmod(path.c_str(), S_IRWXU) == 0;
  logger.Write(
      WarningLine(closed ? "data directory was open to others, its mode is 0700 now"
                         : "data directory is open to others and not ours to close; its owner must "
                           "give it to kvd and chmod 700 it",
                  {{"data_dir", path}, {"mode", fmt::format("{:04o}", info.st_mode & 07777U)}}));
}

Status CheckMembership(const storage::NodeIdentity& identity, const topology::Topology& topology,
                       const storage::DataDir& dir) {
  if (const auto* removed = topology.FindRemoved(identity.node_uuid)) {
    return MakeStatus(
        StatusCode::kFailedPrecondition,
        fmt::format("{} was removed from cluster {} at epoch {}, and {} is what it held: move that "
                    "directory away to join as a new node",
                    removed->name, topology.cluster_name, removed->at.value, dir.path()));
  }
  if (topology.Find(identity.node_uuid) == nullptr) {
    return MakeStatus(
        StatusCode::kDataLoss,
        fmt::format("{}: IDENTITY is of {}, which is no member of the topology beside it",
                    dir.path(), identity.node_uuid.ToString()));
  }
  if (identity.cluster_id == topology.cluster_id) return OkStatus();
  return MakeStatus(StatusCode::kFailedPrecondition,
                    fmt::format("{}: kvd recover was begun here and not finished; run it again, "
                                "with the same directories",
                                dir.path()));
}

}  // namespace kvd::daemon
