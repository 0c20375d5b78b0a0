// Writes pieces into a folder on another thread, so that the next ones are read and packed while
// the disk syncs. Each piece is still synced before it gets its name.
//
// Threading: one call at a time. Until Flush() returns, others may only read files of the folder.
#pragma once

#include <cstdint>
#include <future>
#include <vector>

#include "client/backup/folder.h"
#include "client/backup/piece.h"
#include "common/status.h"

namespace kvd::backup {

class PieceWriter {
 public:
  explicit PieceWriter(Folder& folder) : folder_(folder) {}

  // Fails if the disk lacks space for the piece, or if an earlier one could not be written.
  [[nodiscard]] Status Add(Piece piece);

  // Waits until all pieces are written. Once a write has failed, this always fails.
  [[nodiscard]] Status Flush();

 private:
  [[nodiscard]] Status AwaitWriting();
  [[nodiscard]] Status Write(const std::vector<Piece>& pieces);

  Folder& folder_;
  std::vector<Piece> waiting_;
  uint64_t waiting_bytes_ = 0;
  uint64_t writing_bytes_ = 0;
  Status written_;
  std::future<Status> writing_;  // Last, because its destructor waits for the thread.
};

}  // namespace kvd::backup
