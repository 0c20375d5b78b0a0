#include "server/rpc/transport/lingering_close.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace kvd::rpc {
namespace {

// The sockets of all LingeringClose objects, each with a descriptor while it lingers, or else -1.
struct Registry {
  absl::Mutex mu;
  std::map<ino_t, int> kept ABSL_GUARDED_BY(mu);
};

Registry& TheRegistry() {
  static auto* const registry = new Registry;  // gRPC's threads may outlive main().
  return *registry;
}

// Lets the socket of `fd` linger if it is registered. Returns whether it lingers.
// It then stays in gRPC's epoll set, which is made to tolerate events of closed descriptors.
bool Keep(int fd) {
  const ino_t socket = InodeOf(fd);
  Registry& registry = TheRegistry();
  const absl::MutexLock lock(&registry.mu);
  const auto found = registry.kept.find(socket);
  if (found == registry.kept.end()) return false;
  if (found->second < 0) found->second = fcntl(fd, F_DUPFD_CLOEXEC, 0);
  return found->second >= 0;
}

// Discards up to 4 MiB of input. Returns whether more may come.
bool Discard(int fd) {
  std::array<char, 16384> ignored{};
  for (int reads = 0; reads < 256; ++reads) {
    const ssize_t bytes = recv(fd, ignored.data(), ignored.size(), MSG_DONTWAIT);
    if (bytes <= 0) return bytes < 0 && errno == EAGAIN;
  }
  return true;
}

}  // namespace

ino_t InodeOf(int fd) {
  struct stat info {};
  return fstat(fd, &info) == 0 ? info.st_ino : 0;
}

LingeringClose::LingeringClose(std::vector<ino_t> sockets) : sockets_(std::move(sockets)) {
  Registry& registry = TheRegistry();
  const absl::MutexLock lock(&registry.mu);
  for (const ino_t socket : sockets_) registry.kept.emplace(socket, -1);
}

LingeringClose::~LingeringClose() {
  (void)Drain();  // Closing with unread input resets the connection.
  Registry& registry = TheRegistry();
  const absl::MutexLock lock(&registry.mu);
  for (const ino_t socket : sockets_) {
    const auto entry = registry.kept.extract(socket);
    if (entry && entry.mapped() >= 0) close(entry.mapped());
  }
}

std::vector<int> LingeringClose::Drain() {
  Registry& registry = TheRegistry();
  const absl::MutexLock lock(&registry.mu);
  std::vector<int> open;
  for (const ino_t socket : sockets_) {
    int& fd = registry.kept.at(socket);
    if (fd >= 0 && !Discard(fd)) close(std::exchange(fd, -1));
    if (fd >= 0) open.push_back(fd);
  }
  return open;
}

}  // namespace kvd::rpc

// A second descriptor alone would not do: a socket that is shut down both ways resets too.
extern "C" int shutdown(int fd, int how) noexcept {
  if (how == SHUT_RDWR && kvd::rpc::Keep(fd)) how = SHUT_WR;
  return static_cast<int>(syscall(SYS_shutdown, fd, how));
}
