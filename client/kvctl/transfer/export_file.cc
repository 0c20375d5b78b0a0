#include "client/kvctl/transfer/export_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <sstream>

#include "client/kvctl/term/console.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kCheckpointFormat = "kvctl-export-1";
constexpr size_t kMaxCheckpointBytes = size_t{1} << 20U;

}  // namespace

Status ExportFile::Resume() {
  const auto refuse = [](const std::string& why) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("cannot resume: {}; export without --resume", why));
  };
  const auto text = ReadFile(checkpoint_name(), kMaxCheckpointBytes);
  if (!text.ok()) return refuse(Message(text.status()));
  std::istringstream words(*text);
  std::string format;
  std::string cluster_id;
  if (!(words >> format >> cluster_id >> bytes_ >> keys_ >> position_) ||
      format != kCheckpointFormat) {
    return refuse(checkpoint_name() + " is damaged");
  }
  std::string format_of_lines;
  words >> format_of_lines;
  if (format_of_lines != format_) return refuse(partial_name() + " has another format");
  if (cluster_id != cluster_id_) {
    return refuse(fmt::format("{} is from another cluster ({}, not {})", partial_name(), cluster_id,
                              cluster_id_));
  }
  if (files::SizeOfFile(partial_name()) < bytes_)
    return refuse(partial_name() + " is missing or cut short");
  return OkStatus();
}

Status ExportFile::Append(std::string_view lines, uint64_t keys, std::string position) {
  KVD_RETURN_IF_ERROR(Stage(lines));
  bytes_ += std::exchange(staged_bytes_, 0);
  keys_ += keys;
  position_ = std::move(position);
  return std::chrono::steady_clock::now() < next_checkpoint_at_ ? OkStatus() : Checkpoint();
}

Status ExportFile::Stage(std::string_view lines) {
  KVD_RETURN_IF_ERROR(OpenPartial());
  staged_bytes_ += lines.size();
  return partial_.Write(lines);
}

Status ExportFile::Unstage(uint64_t bytes) {
  if (std::exchange(staged_bytes_, bytes) == bytes) return OkStatus();
  return partial_.Truncate(bytes_ + bytes);
}

Status ExportFile::Checkpoint() {
  KVD_RETURN_IF_ERROR(partial_.Sync());
  const std::string line = fmt::format("{} {} {} {} {} {}\n", kCheckpointFormat, cluster_id_,
                                       bytes_, keys_, position_, format_);
  KVD_RETURN_IF_ERROR(files::ReplaceFile(checkpoint_name(), line, files::Readers::kOwner, ".new"));
  is_begun_ = true;
  next_checkpoint_at_ = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  return OkStatus();
}

Status ExportFile::Finish() {
  KVD_RETURN_IF_ERROR(OpenPartial());
  KVD_RETURN_IF_ERROR(partial_.CommitAs(name_));
  unlink(checkpoint_name().c_str());
  return files::SyncFolderOf(name_);
}

Status ExportFile::OpenPartial() {
  if (partial_.is_open()) return OkStatus();
  KVD_RETURN_IF_ERROR(partial_.Open(partial_name(), O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW));
  KVD_RETURN_IF_ERROR(partial_.Lock());
  // When starting from the beginning, remove any checkpoint that an earlier export left behind.
  if (position_.empty()) unlink(checkpoint_name().c_str());
  return partial_.Truncate(bytes_);
}

}  // namespace kvd::kvctl
