#include "client/net/seal.h"

#include <grpc/support/sync.h>

#include <functional>

namespace kvd::client {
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
  std::shared_ptr<std::atomic<bool>> is_closed;
};

constexpr SocketVetoFunctions kSocketVetoFunctions = {
    .allows = [](int /*fd*/, SocketVeto* veto) { return !*veto->is_closed; },
    .compare = [](SocketVeto* a,
                  SocketVeto* b) { return std::less()(a, b) ? -1 : static_cast<int>(a != b); },
    .destroy = [](SocketVeto* veto) { delete veto; },
    .unused = nullptr};

}  // namespace

void Seal::AddTo(grpc::ChannelArguments& arguments) const {
  auto* veto = new SocketVeto{&kSocketVetoFunctions, {}, is_closed_};
  gpr_ref_init(&veto->references, 1);
  arguments.SetSocketMutator(reinterpret_cast<grpc_socket_mutator*>(veto));  // Takes ownership.
}

}  // namespace kvd::client
