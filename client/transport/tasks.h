// The actions of the engine that take time: a dial, and a request for a base or a ring. One thread
// can advance a task for a while, and then leave the rest to another.
//
// Threading: a task is confined to one thread at a time.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <vector>

#include "client/engine/engine.h"
#include "client/net/connection.h"
#include "client/net/credentials.h"
#include "client/net/resolve.h"

namespace kvd::client {

// What dials have found. The lock of the engine guards it.
struct Connections {
  std::map<ConnectionId, std::shared_ptr<Connection>> open;

  // What the name of each node has last resolved to. It serves while the lookup is down.
  std::map<NodeIndex, std::vector<machine::SocketAddress>> addresses;
};

class Task {
 public:
  // A thread advances a task for this long before it looks for other events.
  static constexpr Duration kSlice = std::chrono::milliseconds(20);

  virtual ~Task() = default;

  // Works until `until` at most, without the lock of the engine. Returns true once it has ended.
  [[nodiscard]] virtual bool Advance(Deadline until) = 0;

  // Whether the next Advance() may go on beyond `until`.
  [[nodiscard]] virtual bool may_block() const { return false; }

  // Tells the engine the progress or the result. Call it after each Advance(), with the lock.
  virtual void Report(Engine& engine, Connections& connections, Instant now) = 0;
};

// These make no call yet, so the lock of the engine may be held.
[[nodiscard]] std::unique_ptr<Task> ConnectTask(const action::Connect& connect,
                                                std::shared_ptr<Credentials> credentials,
                                                Connections& connections);
[[nodiscard]] std::unique_ptr<Task> BaseTask(const action::FetchBase& fetch,
                                             std::shared_ptr<Connection> at);
[[nodiscard]] std::unique_ptr<Task> RingTask(const action::FetchRing& fetch,
                                             std::shared_ptr<Connection> at);

}  // namespace kvd::client
