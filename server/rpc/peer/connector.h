// Connects this node to one peer whenever there is no link. Only one node of a pair opens the link,
// but both first probe the peer's addresses with plain TCP connections. Two refusals in a row
// indicate that the peer's process is gone, and are reported to the node. The PeerLink keeps why
// the latest attempt failed. If a link stays down, the log says so too.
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
#include "server/rpc/peer/handshake_timeout.h"
#include "server/rpc/peer/peer_link.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/event_loop.h"
#include "server/runtime/steady_clock.h"

namespace kvd::rpc {

class Connector {
 public:
  struct Options {
    const Credentials& credentials;
    Uuid self;
    Duration connect_timeout;  // Of the first attempt; see HandshakeTimeout.

    // The timeout of the first probe. It doubles with each further probe, up to `connect_timeout`.
    // It is short so that, for a peer that has moved, the second address is tried soon.
    Duration first_look = std::chrono::milliseconds(500);

    // The pause between attempts starts at `retry_soon` and doubles up to `retry_every`, or up to
    // `redial_every` if the address accepts connections but no link results.
    Duration retry_soon = std::chrono::milliseconds(2);
    Duration retry_every = std::chrono::milliseconds(50);
    Duration redial_every = std::chrono::milliseconds(500);
  };

  // Starts connecting at once. `loop` and `logger` must outlive the connector.
  Connector(const Options& options, const Uuid& cluster_id, std::shared_ptr<PeerLink> peer,
            EventLoop& loop, Logger& logger);

  // Waits for the thread. REQUIRES: the peer is retired.
  ~Connector();

  // True once the peer is retired and its last link has ended, so the destructor will not block.
  [[nodiscard]] bool IsOver() const { return over_; }

 private:
  void Run();
  [[nodiscard]] std::optional<std::string> FindAnyone();
  void Dial(const std::string& grpc_target);
  void AwaitSettledOr(Duration timeout, Link* dialled = nullptr) const;
  void NoteRefusal(const grpc::Status& status);
  void Explain(const std::string& why);

  const Options options_;
  const Uuid cluster_id_;
  const std::shared_ptr<PeerLink> peer_;
  EventLoop& loop_;
  Logger& logger_;
  Directory directory_;
  size_t looks_ = 0;
  Duration timeout_;            // The timeout of the next probe.
  std::string refusal_;         // The peer's latest refusal message, kept to avoid logging repeats.
  uint64_t refused_after_ = 0;  // How many links had been opened when `refusal_` arrived.
  const runtime::SteadyClock clock_;
  HandshakeTimeout handshake_{options_.connect_timeout};
  std::optional<Instant> failing_since_;  // Begins anew when the peer starts or stops listening.
  std::string explained_;                 // The reason that was logged last.
  Instant explained_at_ = Instant::min();
  std::atomic<bool> over_ = false;
  std::thread thread_;  // Declared last, because it uses all other members.
};

}  // namespace kvd::rpc
