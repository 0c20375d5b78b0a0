// Keeps a gRPC channel from connecting again. A channel reconnects by itself and sends pending
// calls on the new connection, which may lead to another cluster than the one that was checked.
// Calls on a sealed channel fail instead, so the client connects and checks anew.
//
// Threading: thread-safe. Copies share their state.
#pragma once

#include <grpcpp/support/channel_arguments.h>

#include <atomic>
#include <memory>

namespace kvd::client {

class Seal {
 public:
  // Puts the channel that is created with `arguments` under this seal.
  void AddTo(grpc::ChannelArguments& arguments) const;

  // The channel keeps the connection that it has, and gets no further socket.
  void Close() const { *is_closed_ = true; }

 private:
  std::shared_ptr<std::atomic<bool>> is_closed_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace kvd::client
