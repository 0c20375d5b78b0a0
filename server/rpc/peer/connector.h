// Connects this node with one peer whenever there is no link. Only one node of a pair opens the
// link, but both try plain TCP connections to the peer's addresses first: two refusals in a row are
// evidence that the peer's process is gone, and the node is told.
//
// Owns: a thread, which sleeps while the link is up. gRPC's channels are created and destroyed on
// it.
//
// Threading: IsOver() on any thread. All private methods run on the connector's own thread, and so
// need no lock.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "common/clock.h"
#include "common/log.h"
#include "common/uuid.h"
#include "server/rpc/peer/directory.h"
#include "server/rpc/peer/peer_link.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/event_loop.h"

namespace kvd::rpc {

class Connector {
 public:
  struct Options {
    const Credentials& credentials;
    Uuid self;
    Duration connect_timeout;

    // How long the first TCP connection to an address may take. Each further one may take twice as
    // long, up to `connect_timeout`: a peer that moved may be at its other address.
    Duration first_look = std::chrono::milliseconds(500);

    // The pause after the first attempt. Each further pause is twice as long, up to the second
    // value, or the third if somebody listens but there is no link.
    Duration retry_soon = std::chrono::milliseconds(2);
    Duration retry_every = std::chrono::milliseconds(50);
    Duration redial_every = std::chrono::milliseconds(500);
  };

  // Begins at once. `loop` and `logger` must outlive the connector.
  Connector(const Options& options, const Uuid& cluster_id, std::shared_ptr<PeerLink> peer,
            EventLoop& loop, Logger& logger);

  // Waits for the thread. REQUIRES: the peer is retired.
  ~Connector();

  // The peer is retired and its last link has ended: the destructor does not wait any more.
  [[nodiscard]] bool IsOver() const { return over_; }

 private:
  void Run();
  [[nodiscard]] std::optional<std::string> FindAnyone();
  void Dial(const std::string& grpc_target);
  void AwaitSettledOr(Duration timeout, Link* dialled = nullptr) const;
  void NoteRefusal(const grpc::Status& status);

  const Options options_;
  const Uuid cluster_id_;
  const std::shared_ptr<PeerLink> peer_;
  EventLoop& loop_;
  Logger& logger_;
  Directory directory_;
  size_t looks_ = 0;
  Duration timeout_;            // For the next look.
  std::string refusal_;         // What the peer said when it was dialled; logged once
  uint64_t refused_after_ = 0;  // for so many links.
  std::atomic<bool> over_ = false;
  std::thread thread_;  // The last one: it uses all the others.
};

}  // namespace kvd::rpc
