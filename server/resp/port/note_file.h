// The file of the pop notes, mapped into memory. The kernel keeps what a process has written there
// when that process dies.
//
// Space is allocated before it is used. An access can still raise SIGBUS: after an I/O error, on a
// full disk that copies on write, or if another program truncates the file. The file is then
// emptied, and the node goes on without notes until its next start.
//
// On a disk, the first write to a page that the kernel has written back waits while the file system
// hangs. See note_folder.h for where the file is kept.
//
// Threading: confined to one thread at a time.
#pragma once

#include <atomic>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "common/status.h"
#include "server/resp/notes/note_store.h"

namespace kvd::resp {

class NoteFile final : public NoteMemory {
 public:
  static constexpr size_t kMaxBytes = size_t{1} << 30U;

  // Creates the file if it is missing. If it cannot be used, this memory is empty, and Resize()
  // reports why. `starts` is as in Origin.
  explicit NoteFile(std::string path, uint64_t starts = 0);
  ~NoteFile() override;
  NoteFile(const NoteFile&) = delete;
  NoteFile& operator=(const NoteFile&) = delete;

  // Keeps other processes from locking the file while this object lives. Fails if one has locked
  // it, or if the file cannot be used.
  [[nodiscard]] Status Lock();

  // This object must not be written to afterwards.
  void RemoveUnlessItHasNotes();

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] Origin origin() const override { return origin_; }
  [[nodiscard]] std::string_view bytes() override;
  void Write(size_t offset, std::string_view bytes) override;
  [[nodiscard]] Status Resize(size_t size) override;
  [[nodiscard]] UnixMillis Now() override;

 private:
  [[nodiscard]] Status Map();
  [[nodiscard]] Status ErrorOf(int error) const;
  static void OnBusError(int signal, siginfo_t* info, void* context);

  const std::string path_;
  int fd_ = -1;
  char* mapped_ = nullptr;  // It spans kMaxBytes, so it never moves when the file grows.
  size_t size_ = 0;
  Origin origin_;
  Status status_;
  std::atomic<bool> has_faulted_ = false;
};

}  // namespace kvd::resp
