// All event loops of a node. Each client loop serves operations on keys. The first one also serves
// everything else, and the links too unless they have loops of their own.
//
// Owns: the loops. Threading: one thread builds the servers, and starts and stops the loops. Any
// thread may call the getters.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "server/rpc/transport/event_loop.h"

namespace kvd::rpc {

class EventLoops {
 public:
  struct Counts {
    uint32_t clients = 1;

    // How many links can each have a loop to themselves. Above 1 that takes a spare loop, because
    // gRPC wants the loop of the next incoming link before it is known whose link that replaces.
    uint32_t links = 0;
  };

  // REQUIRES: with several loops, `rounds` has several shards.
  EventLoops(Counts counts, runtime::RoundRunner& rounds);

  // As EventLoop::Serve(). Call each at most once, and in this order.
  [[nodiscard]] std::unique_ptr<grpc::Server> ServeClients(grpc::ServerBuilder& builder);
  [[nodiscard]] std::unique_ptr<grpc::Server> ServePeers(grpc::ServerBuilder& builder);

  // As those of EventLoop, for every loop.
  void Start();
  void AwaitReported();
  void Stop();

  [[nodiscard]] EventLoop& first() { return all_.front(); }
  [[nodiscard]] std::span<EventLoop* const> for_clients() const { return for_clients_; }
  [[nodiscard]] std::span<EventLoop* const> for_links() const { return for_links_; }

 private:
  [[nodiscard]] std::unique_ptr<grpc::Server> Serve(grpc::ServerBuilder& builder,
                                                    std::span<EventLoop* const> loops);

  std::deque<EventLoop> all_;
  std::vector<EventLoop*> for_clients_;
  std::vector<EventLoop*> for_links_;
};

}  // namespace kvd::rpc
