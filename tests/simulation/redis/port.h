// The Redis port of one simulated process. It stands in for resp::Port, and passes bytes between
// sockets in memory and the product's sessions.
//
// Threading: one world, one thread.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/resp/session/session.h"
#include "tests/simulation/redis/backend.h"

namespace kvd::simulation {

struct PortSocket {
  // The client sets these, and then calls RedisPort::Wake().
  std::string input = {};
  bool has_hung_up = false;  // It has closed its direction, and the port can still write.
  bool is_reset = false;
  Duration full_until = {};  // The port cannot write before then.

  // The port sets these.
  Duration read_at = {};  // Of the latest input.
  std::optional<Duration> hang_up_seen_at = {};
  bool is_closed = false;

  std::function<void(std::string_view)> on_output = {};
  std::function<void()> on_closed = {};
};

class RedisPort {
 public:
  // `notes` are those of the machine's previous port, and must outlive this one.
  RedisPort(const Surroundings& around, Machine& machine, resp::NoteMemory& notes,
            PortBackend::OnLog on_log);

  // `socket` must live until it is closed. REQUIRES: is_alive().
  void Accept(PortSocket& socket);

  // Serves the sockets soon. A no-op if the process has ended.
  void Wake();

  // Closes the sockets of a process that has ended.
  void OnProcessEnded();

  [[nodiscard]] bool is_alive() const { return backend_.is_alive(); }

  // If so, no popped element is only in the memory of this port.
  [[nodiscard]] bool IsIdle() const;

 private:
  struct Connection {
    PortSocket& socket;
    std::shared_ptr<resp::Session> session;
  };

  void Tick();
  void ServeAll();
  [[nodiscard]] bool Serve(PortSocket& socket, resp::Session& session) const;

  World& world_;
  PortBackend backend_;
  resp::Commons commons_{backend_};
  std::list<Connection> connections_;
  // Its rounds stop waiting for commits early, as those of a node that is cut off do.
  const bool answers_unknown_early_ = world_.random().Below(3) == 0;
  bool will_serve_ = false;
};

}  // namespace kvd::simulation
