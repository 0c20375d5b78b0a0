// Implements grpc.health.v1.Health, which tells whether clients should use this node. gRPC's
// built-in implementation would add threads that poll beside the event loop.
//
// Threading: all work runs on the event loop's thread; SetServing() and Stop() post to it.
#pragma once

#include <set>
#include <string>

#include "grpc/health/v1/health.grpc.pb.h"
#include "server/rpc/transport/bytes_service.h"
#include "server/rpc/transport/event_loop.h"

namespace kvd::rpc {

class HealthService {
 public:
  explicit HealthService(EventLoop& loop) : loop_(loop) {}

  [[nodiscard]] BytesService<grpc::health::v1::Health>& service() { return service_; }

  // Starts accepting calls. REQUIRES: the gRPC server has started.
  void Start();

  // Sets the status of the server and of every client service. Initially false.
  void SetServing(bool serving);

  // Reports NOT_SERVING to all watchers and ends their streams, including streams that are opened
  // later.
  void Stop();

 private:
  using ServingStatus = grpc::health::v1::HealthCheckResponse::ServingStatus;
  class Watch;

  [[nodiscard]] ServingStatus StatusOf(const std::string& service) const;
  void TellWatches();

  EventLoop& loop_;
  BytesService<grpc::health::v1::Health> service_;
  const int watch_ = service_.IndexOf("Watch");
  bool serving_ = false;
  bool stopping_ = false;
  std::set<Watch*> watches_;
};

}  // namespace kvd::rpc
