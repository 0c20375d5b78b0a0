#include "client/net/seal.h"

#include <fcntl.h>
#include <grpc/support/sync.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <functional>
#include <utility>

#include "absl/synchronization/mutex.h"

namespace kvd::client {

class Seal::State {
 public:
  bool Admit(int socket) {
    const absl::MutexLock lock(&mu_);
    socket_ = socket;
    return !is_closed_ && fstat(socket, &identity_) == 0;
  }

  void Close() {
    const absl::MutexLock lock(&mu_);
    is_closed_ = true;
  }

  bool IsConnected() {
    const absl::MutexLock lock(&mu_);
    sockaddr_storage peer = {};
    socklen_t length = sizeof(peer);
    return IsAdmitted(socket_) &&
           getpeername(socket_, reinterpret_cast<sockaddr*>(&peer), &length) == 0;
  }

  // gRPC may close the socket at any time, and its number may then belong to another file.
  void HangUpUnlessClosed() {
    const absl::MutexLock lock(&mu_);
    if (std::exchange(is_closed_, true) || !IsAdmitted(socket_)) return;
    const int copy = fcntl(socket_, F_DUPFD_CLOEXEC, 0);
    if (copy < 0) return;
    if (IsAdmitted(copy)) shutdown(copy, SHUT_RDWR);
    close(copy);
  }

 private:
  [[nodiscard]] bool IsAdmitted(int fd) const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    struct stat now = {};
    return fstat(fd, &now) == 0 && now.st_dev == identity_.st_dev && now.st_ino == identity_.st_ino;
  }

  absl::Mutex mu_;
  bool is_closed_ ABSL_GUARDED_BY(mu_) = false;
  int socket_ ABSL_GUARDED_BY(mu_) = -1;  // The latest one.
  struct stat identity_ ABSL_GUARDED_BY(mu_) = {};
};

namespace {

// gRPC shows each new socket to the channel's "socket mutator", and does not connect if that
// returns false. SetSocketMutator() is public, but gRPC installs no header for its argument. These
// two structs therefore begin with the members that gRPC expects, in its order.
struct SocketVeto;
struct SocketVetoFunctions {
  bool (*allows)(int fd, SocketVeto* veto);
  int (*compare)(SocketVeto* a, SocketVeto* b);
  void (*destroy)(SocketVeto* veto);
  void (*unused)();  // An optional alternative to `allows`.
};
struct SocketVeto {
  const SocketVetoFunctions* functions;
  gpr_refcount references;
  std::shared_ptr<Seal::State> seal;
};

constexpr SocketVetoFunctions kSocketVetoFunctions = {
    .allows = [](int fd, SocketVeto* veto) { return veto->seal->Admit(fd); },
    .compare = [](SocketVeto* a,
                  SocketVeto* b) { return std::less()(a, b) ? -1 : static_cast<int>(a != b); },
    .destroy = [](SocketVeto* veto) { delete veto; },
    .unused = nullptr};

}  // namespace

Seal::Seal() : state_(std::make_shared<State>()) {}

Seal::~Seal() {
  state_->HangUpUnlessClosed();
}

void Seal::Close() const {
  state_->Close();
}

bool Seal::IsConnected() const {
  return state_->IsConnected();
}

void Seal::AddTo(grpc::ChannelArguments& arguments) const {
  auto* veto = new SocketVeto{&kSocketVetoFunctions, {}, state_};
  gpr_ref_init(&veto->references, 1);
  arguments.SetSocketMutator(reinterpret_cast<grpc_socket_mutator*>(veto));  // Takes ownership.
}

}  // namespace kvd::client
