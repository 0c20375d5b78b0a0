// Keeps a gRPC channel from connecting again. A channel reconnects by itself and sends pending
// calls on the new connection, which may lead to another cluster than the one that was checked.
// Calls on a sealed channel fail instead, so the client connects and checks anew.
//
// Threading: thread-safe.
#pragma once

#include <grpcpp/support/channel_arguments.h>

#include <memory>

namespace kvd::client {

class Seal {
 public:
  class State;

  Seal();
  Seal(const Seal&) = delete;
  Seal& operator=(const Seal&) = delete;

  // Without Close(), the handshake was given up, and this ends its connection. gRPC 1.51 would keep
  // that open for good if the node answered later (grpc/grpc#32071).
  ~Seal();

  // Puts the one channel that is created with `arguments` under this seal.
  void AddTo(grpc::ChannelArguments& arguments) const;

  // The channel keeps the connection that it has, and gets no further socket.
  void Close() const;

  // Whether TCP has connected the channel's latest socket.
  [[nodiscard]] bool IsConnected() const;

 private:
  const std::shared_ptr<State> state_;
};

}  // namespace kvd::client
