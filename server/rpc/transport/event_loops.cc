#include "server/rpc/transport/event_loops.h"

#include "common/check.h"

namespace kvd::rpc {

EventLoops::EventLoops(Counts counts, runtime::RoundRunner& rounds) {
  KVD_CHECK(counts.clients > 0, "clients have a loop");
  for (uint32_t i = 0; i < counts.clients; ++i) for_clients_.push_back(&all_.emplace_back(rounds));
  const uint32_t spare = counts.links > 1 ? 1 : 0;
  for (uint32_t i = 0; i < counts.links + spare; ++i) {
    for_links_.push_back(&all_.emplace_back(rounds, EventLoop::Role::kLinks));
  }
  if (for_links_.empty()) for_links_.push_back(&first());
}

std::unique_ptr<grpc::Server> EventLoops::ServeClients(grpc::ServerBuilder& builder) {
  return Serve(builder, for_clients_);
}

std::unique_ptr<grpc::Server> EventLoops::ServePeers(grpc::ServerBuilder& builder) {
  return Serve(builder, for_links_);
}

std::unique_ptr<grpc::Server> EventLoops::Serve(grpc::ServerBuilder& builder,
                                                std::span<EventLoop* const> loops) {
  for (EventLoop* loop : loops) {
    if (loop != &first()) loop->Join(builder);
  }
  return first().Serve(builder);
}

void EventLoops::Start() {
  for (EventLoop& loop : all_) loop.Start();
}

void EventLoops::AwaitReported() {
  for (EventLoop& loop : all_) loop.AwaitReported();
}

void EventLoops::Stop() {
  for (EventLoop& loop : all_) loop.Stop();
}

}  // namespace kvd::rpc
