#include "server/resp/port/note_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <ctime>
#include <fstream>
#include <mutex>
#include <system_error>
#include <utility>

#include "common/check.h"
#include "common/hash.h"
#include "common/machine/owner.h"

namespace kvd::resp {
namespace {

// SIGBUS is handled on the thread that has caused it. This is the file that the thread last used.
thread_local NoteFile* accessed_note_file = nullptr;
struct sigaction earlier_bus_action = {};

UnixMillis MillisOfTimespec(const timespec& time) {
  return static_cast<UnixMillis>(time.tv_sec * 1000 + time.tv_nsec / 1'000'000);
}

// A container has the boot id of its host.
uint64_t HashOfBootId() {
  std::string id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> id;
  return id.empty() ? 0 : Hash64(id);
}

}  // namespace

NoteFile::NoteFile(std::string path, uint64_t starts) : path_(std::move(path)) {
  static std::once_flag once;
  std::call_once(once, [] {
    struct sigaction action = {};
    action.sa_sigaction = OnBusError;
    action.sa_flags = SA_SIGINFO;
    sigaction(SIGBUS, &action, &earlier_bus_action);
  });
  status_ = Map();
  origin_.starts = starts;
}

NoteFile::~NoteFile() {
  if (accessed_note_file == this) accessed_note_file = nullptr;
  if (mapped_ != nullptr) munmap(mapped_, kMaxBytes);
  if (fd_ >= 0) close(fd_);
}

Status NoteFile::Map() {
  fd_ = open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, S_IRUSR | S_IWUSR);
  struct stat info = {};
  if (fd_ < 0 || fstat(fd_, &info) != 0) return ErrorOf(errno);
  machine::LeaveToOwner(path_);
  void* const mapped = mmap(nullptr, kMaxBytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd_, 0);
  if (mapped == MAP_FAILED) return ErrorOf(errno);
  mapped_ = static_cast<char*>(mapped);
  size_ = std::min(static_cast<size_t>(info.st_size), kMaxBytes);
  // No program can set the time of the last status change, so a restored file never has the old
  // one.
  origin_ = {.boot = HashOfBootId(),
             .file = Hash64(fmt::format("{} {}", info.st_dev, info.st_ino)),
             .changed_at = MillisOfTimespec(info.st_ctim)};
  return OkStatus();
}

Status NoteFile::Lock() {
  KVD_RETURN_IF_ERROR(status_);
  if (flock(fd_, LOCK_EX | LOCK_NB) == 0) return OkStatus();
  if (errno != EWOULDBLOCK) return ErrorOf(errno);
  return MakeStatus(StatusCode::kInternal, path_ + " is in use by another process");
}

void NoteFile::RemoveUnlessItHasNotes() {
  if (status_.ok() && !NoteStore::HasNotes(*this)) unlink(path_.c_str());
}

std::string_view NoteFile::bytes() {
  accessed_note_file = this;
  return {mapped_, has_faulted_ ? 0 : size_};
}

void NoteFile::Write(size_t offset, std::string_view bytes) {
  KVD_CHECK_OP(<=, offset + bytes.size(), size_);
  accessed_note_file = this;
  std::atomic_signal_fence(std::memory_order_seq_cst);
  // With a constant size, the state of a note is written by one instruction.
  if (bytes.size() == sizeof(uint64_t)) {
    std::memcpy(mapped_ + offset, bytes.data(), sizeof(uint64_t));
  } else {
    std::ranges::copy(bytes, mapped_ + offset);
  }
  std::atomic_signal_fence(std::memory_order_seq_cst);
}

Status NoteFile::Resize(size_t size) {
  KVD_RETURN_IF_ERROR(status_);
  if (has_faulted_) {
    return MakeStatus(StatusCode::kInternal,
                      path_ + ": an access has failed; the file is not used until a restart");
  }
  if (size > kMaxBytes) return ErrorOf(EFBIG);
  if (size < size_) {
    if (ftruncate(fd_, static_cast<off_t>(size)) != 0) return ErrorOf(errno);
  } else {
    // The log needs the last free space more than the notes do.
    constexpr uint64_t kFreeBytesPerByte = 8;
    struct statvfs volume = {};
    if (fstatvfs(fd_, &volume) != 0) return ErrorOf(errno);
    if (volume.f_bavail * volume.f_frsize < kFreeBytesPerByte * size) return ErrorOf(ENOSPC);
    const auto more = static_cast<off_t>(size - size_);
    const int error = posix_fallocate(fd_, static_cast<off_t>(size_), more);
    if (error != 0) return ErrorOf(error);
  }
  size_ = size;
  return OkStatus();
}

// File systems date their files by this clock.
UnixMillis NoteFile::Now() {
  timespec time{};
  clock_gettime(CLOCK_REALTIME_COARSE, &time);
  return MillisOfTimespec(time);
}

Status NoteFile::ErrorOf(int error) const {
  return MakeStatus(StatusCode::kInternal,
                    fmt::format("{}: {}", path_, std::generic_category().message(error)));
}

// The file misses all further marks, so its notes must go. If they cannot be removed, the process
// has to die before it sends another reply. Returning repeats the access that has failed.
void NoteFile::OnBusError(int signal, siginfo_t* info, void* /*context*/) {
  const int saved_errno = errno;
  NoteFile* const file = accessed_note_file;
  const auto address = reinterpret_cast<uintptr_t>(info->si_addr);
  const bool is_ours = info->si_code > 0 && file != nullptr && file->mapped_ != nullptr &&
                       address - reinterpret_cast<uintptr_t>(file->mapped_) < kMaxBytes;
  if (is_ours && ftruncate(file->fd_, 0) == 0 &&
      mmap(file->mapped_, kMaxBytes, PROT_READ | PROT_WRITE,
           MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE, -1, 0) != MAP_FAILED) {
    file->has_faulted_ = true;
  } else {
    sigaction(SIGBUS, &earlier_bus_action, nullptr);
    if (info->si_code <= 0) (void)raise(signal);  // It was sent by a process, and does not recur.
  }
  errno = saved_errno;
}

}  // namespace kvd::resp
