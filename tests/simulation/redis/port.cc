#include "tests/simulation/redis/port.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/hash.h"

namespace kvd::simulation {
namespace {

void WriteOutput(resp::Session& session, const PortSocket& socket) {
  while (!session.unsent().empty()) {
    const std::string_view bytes = session.BeginSend();
    socket.on_output(bytes);
    session.OnSent(bytes.size());
  }
}

void CloseSocket(PortSocket& socket) {
  socket.is_closed = true;
  socket.on_closed();
}

}  // namespace

RedisPort::RedisPort(const Surroundings& around, Machine& machine, resp::NoteMemory& notes,
                     PortBackend::OnLog on_log)
    : world_(around.world), backend_(around, machine, std::move(on_log)) {
  commons_.server.roster.SetNodes(machine.name(), {});
  const uint64_t cluster = Hash64(machine.node().topology()->cluster_id.ToBytes());
  backend_.After({}, [this, &notes, cluster, salt = machine.run()] {
    commons_.scheduler.settler().Resume(notes, cluster, salt);
    Tick();
  });
}

void RedisPort::Tick() {
  backend_.After(std::chrono::milliseconds(250), [this] { Tick(); });
  commons_.scheduler.settler().SetBase(backend_.process().View().base);
  if (answers_unknown_early_) commons_.scheduler.settler().StopWaiting();
  commons_.server.broker.Tick();
  commons_.server.roster.Update();
}

void RedisPort::Accept(PortSocket& socket) {
  connections_.push_back(
      {socket, std::make_shared<resp::Session>(resp::Client(), commons_, [this] { Wake(); })});
}

void RedisPort::Wake() {
  if (is_alive() && !std::exchange(will_serve_, true)) backend_.After({}, [this] { ServeAll(); });
}

void RedisPort::ServeAll() {
  will_serve_ = false;
  connections_.remove_if([this](const Connection& connection) {
    if (Serve(connection.socket, *connection.session)) return false;
    connection.session->Close();
    CloseSocket(connection.socket);
    return true;
  });
}

// Returns whether the connection stays open.
bool RedisPort::Serve(PortSocket& socket, resp::Session& session) const {
  if (socket.is_reset || !session.why_dropped().empty()) return false;
  if (session.wants_input() && !socket.input.empty()) {
    socket.read_at = world_.now();
    session.OnInput(std::exchange(socket.input, {}));
  }
  if (socket.has_hung_up) {
    WriteOutput(session, socket);
    if (!socket.hang_up_seen_at) socket.hang_up_seen_at = world_.now();
    session.OnClientLeft();
  }
  session.Advance();
  if (world_.now() >= socket.full_until) WriteOutput(session, socket);
  return !session.is_over();
}

void RedisPort::OnProcessEnded() {
  for (const Connection& connection : std::exchange(connections_, {}))
    CloseSocket(connection.socket);
}

bool RedisPort::IsIdle() const {
  const auto has_output = [](const Connection& one) { return one.session->unsent_bytes() > 0; };
  return !will_serve_ && commons_.running_bytes == 0 && !commons_.scheduler.has_open_pops() &&
         std::ranges::none_of(connections_, has_output);
}

}  // namespace kvd::simulation
