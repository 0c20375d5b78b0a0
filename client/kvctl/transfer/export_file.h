// The file of an export, which appears under its name only when it is complete.
//
// Lines go to NAME.partial. About once a second that file is synced, and a checkpoint is saved in
// NAME.resume: the cluster's id, the size of the file, the position of the scan and the format. A
// resumed export truncates the file to that size, so no key appears twice.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "client/files/file.h"
#include "common/status.h"

namespace kvd::kvctl {

class ExportFile {
 public:
  // `format` is stored in NAME.resume, so that a resumed export keeps it: "csv.gz", or empty.
  ExportFile(std::string name, std::string cluster_id, std::string format = {})
      : name_(std::move(name)), cluster_id_(std::move(cluster_id)), format_(std::move(format)) {}

  // Reads the checkpoint of an earlier run on the same cluster. Without this call the export begins
  // anew.
  [[nodiscard]] Status Resume();

  // Appends `lines`, which hold `keys` keys. `position` is where the scan resumes after them. No
  // file is created or changed before the first lines.
  [[nodiscard]] Status Append(std::string_view lines, uint64_t keys, std::string position);

  // Writes lines that belong to the next Append(). Until then no checkpoint covers them.
  [[nodiscard]] Status Stage(std::string_view lines);

  // Takes back all but the first `bytes` of the staged lines.
  [[nodiscard]] Status Unstage(uint64_t bytes);
  [[nodiscard]] uint64_t staged_bytes() const { return staged_bytes_; }

  // Saves a checkpoint after the last successful Append(). REQUIRES: is_begun().
  [[nodiscard]] Status Checkpoint();

  // Renames NAME.partial to NAME, and removes the checkpoint.
  [[nodiscard]] Status Finish();

  [[nodiscard]] const std::string& name() const { return name_; }

  // Whether this run has saved a checkpoint.
  [[nodiscard]] bool is_begun() const { return is_begun_; }

  // The number of keys exported so far, including those of earlier runs.
  [[nodiscard]] uint64_t keys() const { return keys_; }
  [[nodiscard]] const std::string& position() const { return position_; }

 private:
  [[nodiscard]] std::string partial_name() const { return name_ + ".partial"; }
  [[nodiscard]] std::string checkpoint_name() const { return name_ + ".resume"; }
  [[nodiscard]] Status OpenPartial();

  const std::string name_;
  const std::string cluster_id_;
  const std::string format_;
  files::File partial_;
  uint64_t bytes_ = 0;
  uint64_t staged_bytes_ = 0;
  uint64_t keys_ = 0;
  std::string position_;
  bool is_begun_ = false;
  std::chrono::steady_clock::time_point next_checkpoint_at_;
};

}  // namespace kvd::kvctl
