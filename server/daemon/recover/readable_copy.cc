#include "server/daemon/recover/readable_copy.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <system_error>

#include "server/storage/files.h"

namespace kvd::daemon {
namespace {

std::string CopyOf(const std::string& data) {
  return data + ".new";
}

bool IsThere(const std::string& path) {
  return access(path.c_str(), F_OK) == 0;
}

Status RenameFolder(const std::string& from, const std::string& to) {
  if (std::rename(from.c_str(), to.c_str()) != 0) return storage::ErrnoStatus("rename " + from);
  return storage::SyncFolder(std::filesystem::path(to).parent_path());
}

}  // namespace

ReadableCopy::~ReadableCopy() {
  std::error_code ignored;
  if (IsThere(data_)) std::filesystem::remove_all(CopyOf(data_), ignored);
}

StatusOr<ReadableCopy::Losses> ReadableCopy::Fill(
    const storage::StoreOnDisk& from, const partition::StateMachines& machines,
    std::span<const node::RecoveredReplica> replicas) const {
  std::error_code error;
  std::filesystem::remove_all(CopyOf(data_), error);
  if (error) return storage::ErrnoStatus("delete " + CopyOf(data_));
  KVD_ASSIGN_OR_RETURN(const auto to,
                       storage::OpenRocksStore(CopyOf(data_), {.on_fatal = [](const Status&) {}}));
  std::map<PartitionId, partition::Rescue> rescues;
  Losses losses;
  for (const node::RecoveredReplica& replica : replicas) {
    const PartitionId id = replica.partition;
    const partition::StateMachines::Halt* halt = machines.halt(id);
    rescues.try_emplace(id, id, halt != nullptr ? halt->applied : machines.applied(id), from, *to);
    if (halt != nullptr || !machines.Digest(id).ok()) losses.try_emplace(id);
  }
  const auto offer = [&](const storage::IndexEntry& name) {
    const auto rescue = rescues.find(name.partition);
    return rescue == rescues.end() ? OkStatus() : rescue->second.Offer(name.generation, name.key);
  };
  KVD_ASSIGN_OR_RETURN(const bool is_index_whole, from.VisitNames(offer));
  for (const node::RecoveredReplica& replica : replicas) {
    KVD_ASSIGN_OR_RETURN(partition::Loss loss,
                         std::move(rescues.at(replica.partition)).Finish(replica.restored));
    if (losses.contains(replica.partition) || !loss.keys.empty() || loss.may_lack_names) {
      const bool has_exact_count =
          machines.applied(replica.partition).size_estimate.all.has_value();
      loss.may_lack_names = loss.may_lack_names || (!is_index_whole && !has_exact_count);
      losses[replica.partition] = std::move(loss);
    }
  }
  KVD_RETURN_IF_ERROR(to->Flush());
  return losses;
}

StatusOr<std::string> ReadableCopy::TakePlace(const std::string& report) const {
  KVD_RETURN_IF_ERROR(storage::ReplaceFile(data_ + "/LOST_KEYS", report));
  std::string kept = data_ + ".damaged";
  for (int n = 2; IsThere(kept); ++n) kept = fmt::format("{}.damaged-{}", data_, n);
  KVD_RETURN_IF_ERROR(RenameFolder(data_, kept));
  KVD_RETURN_IF_ERROR(Resume(data_));
  return kept;
}

Status ReadableCopy::Resume(const std::string& data) {
  return IsThere(data) || !IsThere(CopyOf(data)) ? OkStatus() : RenameFolder(CopyOf(data), data);
}

}  // namespace kvd::daemon
