// One client: the library's client::Engine, and a transport that carries out its actions against
// the simulated nodes in place of gRPC. Streams are sometimes slow to take messages, answers are
// lost or late, and connections break when their process dies.
//
// The run fails if a call outlasts its deadline, ends twice, or breaks the AvoidanceRule.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/engine/engine.h"
#include "common/random.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/rules/avoidance.h"

namespace kvd::simulation {

class EngineTransport {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;
  using Outcome = client::Result<node::Answer>;  // The answer is never a refusal.
  using Done = std::function<void(const Outcome&)>;

  // `seed` decides the endpoints, the options and the faults of this client.
  EngineTransport(const Surroundings& around, Machines& machines, std::string name, uint64_t seed);

  // Starts a call. It fills in the key of `traits`, and whether the call writes.
  // REQUIRES: `traits` has a timeout.
  void Start(node::Operation operation, client::CallTraits traits, Done done);

  [[nodiscard]] const std::string& name() const { return name_; }

 private:
  struct Call {
    node::Operation operation;
    bool is_streamed = false;
    Done done = {};  // Empty once the call has ended.
    client::CallId id = 0;
    bool has_begun = false;  // An attempt has been sent, or has failed in its queue.
    std::optional<Truth::Arrival> arrival = {};

    // A unary call counts its waits and attempts, so that it can ignore the events of earlier ones.
    uint64_t step = 0;
    bool is_waiting = false;

    [[nodiscard]] bool writes() const { return std::holds_alternative<node::Command>(operation); }
  };

  struct Connection {
    client::ConnectionId id;
    Machine* machine = nullptr;
    uint64_t run = 0;  // The Machine::run() of the process that has accepted the connection.

    uint64_t stream = 0;     // The number of its open stream, or 0 if it has none.
    bool is_taking = false;  // The stream is about to take the next message.
    Duration arrives_at{};   // When the stream's last message arrives. The next cannot overtake it.

    // The engine passes over a silent stream, even if its node is no longer avoided. So this is set
    // from the time that the node is avoided until the stream's next answer.
    bool may_be_silent = false;

    // Returns nullptr if the connection is broken.
    [[nodiscard]] Process* process() const {
      return machine->run() == run ? machine->process() : nullptr;
    }
    [[nodiscard]] const std::string& address() const { return machine->card().address; }
  };

  // Gets the node's answer to an attempt, or nullopt if the connection has broken.
  using OnReply = std::function<void(const std::optional<node::Answer>&)>;

  [[nodiscard]] client::Engine::Options DrawOptions();

  // Does what the engine asks for after an event.
  void Pump();
  void CarryOut(const client::action::Connect& connect);
  void CarryOut(const client::action::Close& close);
  void CarryOut(const client::action::FetchBase& fetch);
  void CarryOut(const client::action::FetchRing& fetch);
  void CarryOut(const client::action::Wake& wake);
  void CarryOut(const client::action::Trace& trace);
  void CarryOut(const client::action::Fail& fail);

  // Makes a call that `read` answers from the state of the process. `report` gets its result once.
  template <typename T>
  void Fetch(Connection& connection, Duration timeout, client::Result<T> (*read)(const Process&),
             std::function<void(const client::Result<T>&)> report);

  void Poll(Call& call);
  void AttemptUnary(Call& call, const client::Attempt& attempt);
  void TakeLater(Connection& connection);
  void TakeMessage(Connection& connection);
  void EndStream(Connection& connection, uint64_t stream);

  // Lets the attempt reach its node after `delay`.
  void Send(const client::Attempt& attempt, Duration delay, const OnReply& on_reply);
  void Report(Call& call, const Connection& connection, const node::Answer& answer);
  void End(Call& call, const Outcome& outcome);
  void Fail(const Call& call, const std::string& what);

  // These run `action` as an event of the client, which means that Pump() follows it.
  void After(Duration delay, World::Action action);
  void At(Instant time, World::Action action);

  [[nodiscard]] Instant Now() const;
  [[nodiscard]] bool Strikes(uint32_t ppm);  // Never once the faults have ended.
  [[nodiscard]] Duration UpTo(Duration most);

  const Surroundings& around_;
  Machines& machines_;
  const std::string name_;
  Random random_;
  const uint32_t slow_ppm_;  // Messages that a stream takes late.
  const uint32_t late_ppm_;  // Answers that arrive late.
  client::Engine engine_;
  AvoidanceRule avoidance_;

  // Both keep what has ended, because late events refer to it.
  std::map<client::CallId, std::unique_ptr<Call>> calls_;
  std::map<client::ConnectionId, Connection> connections_;

  client::CallId last_call_ = 0;
  uint64_t last_stream_ = 0;
  Instant tick_at_ = Instant::max();  // The earliest tick that is scheduled.
};

}  // namespace kvd::simulation
