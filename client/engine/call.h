// One call of the engine: what its caller says about it, and how far it has come.
//
// Pure. Threading: confined to the engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>

#include "client/engine/attempts.h"
#include "client/engine/events.h"

namespace kvd::client {

struct CallTraits {
  // True: the attempts travel on the streams. False: they are unary calls on the caller's thread.
  bool is_streamed = false;
  PoolIndex pool = kCallPool;

  bool writes = false;
  bool persistent = true;  // Retry until the deadline, and not only once at each node.
  Duration timeout{};      // Zero means no limit.

  // An attempt may be silent for this multiple of the usual time. See Retry::kPageTimeFactor.
  int time_factor = 1;

  // It chooses the owner, and the base of a write. It must stay valid until the call has ended.
  std::string_view key{};
  size_t bytes = 0;                       // The size of the request.
  std::optional<RequestId> request_id{};  // The caller's own id for a write.

  bool is_stale = false;           // A node that is cut off from its cluster answers this too.
  bool prefers_near_node = false;  // A streamed read may go through a node that is much nearer.
  bool is_traced = false;          // The caller wants an action::Trace for each failed attempt.
};

struct Call {
  enum class State : uint8_t {
    kAwaitsConnection,  // It is new, or waits for a connection that is being opened.
    kAwaitsRound,       // All nodes have failed. It pauses, unless a connection opens earlier.
    kAwaitsWindow,      // It waits in the send window of `window_of`.
    kAwaitsBase,        // It waits for a Ping on `connection`.
    kAwaitsRing,        // Its base was refused, and the ring will have a newer one.
    kPaused,            // It pauses after a failed attempt.
    kInFlight,          // It has an attempt on `connection`, which may still be in the queue.
    kFailed,            // It is a unary call, and the next Poll() returns its error.
  };

  Call(CallId number, const CallTraits& given, const Retry::Options& options, WriteNames& names,
       Instant now)
      : id(number), traits(given), attempts(options, given.request_id, names, now) {}

  const CallId id;
  const CallTraits traits;
  Attempts attempts;
  State state = State::kAwaitsConnection;
  Instant due_at{};  // When the wait ends, or when the attempt may have timed out.

  // A round tries each node once. This is NodeTable::dial_count() at its beginning.
  uint64_t round_began = 0;
  bool is_first_round = true;
  bool has_met_old_node = false;
  std::set<NodeIndex> broken_once;  // The nodes at which a connection has broken.

  NodeIndex window_of = kNoNode;  // The node in whose send window a large write waits or counts.
  bool is_admitted = false;       // That window has admitted the write.
  bool skips_base = false;        // The node has issued no base, so the write goes without one.

  // These describe the current or the last attempt.
  ConnectionId connection;
  uint64_t position = 0;  // Its position in the SendQueue.
  Instant sent_at{};
  Duration window_delay{};  // SendWindow::delay() at `sent_at`.
};

}  // namespace kvd::client
