// Clients that use the engine of the C++ library, through an EngineTransport each. They start
// bursts of gets, puts, deletes and increments, streamed and unary, with short and long timeouts.
//
// Their history must be linearizable, and a write that has failed with anything but an unknown
// outcome must never be applied.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/random.h"
#include "tests/simulation/actors/engine_transport.h"
#include "tests/simulation/rules/history.h"

namespace kvd::simulation {

class EngineClients {
 public:
  EngineClients(const Surroundings& around, EngineTransport::Machines& machines, uint64_t seed);

  // They start up to Swarm::engine_operations calls, until Stop().
  void Start();
  void Stop() { stopped_ = true; }

  // Fails the run if the history is wrong. REQUIRES: the cluster has recovered.
  void Judge();

  [[nodiscard]] bool is_waiting() const { return waiting_ > 0; }
  [[nodiscard]] uint32_t answered() const { return answered_; }
  [[nodiscard]] uint32_t too_hard() const { return too_hard_; }

 private:
  void StartBurstLater(EngineTransport& transport);
  void StartCall(EngineTransport& transport, client::CallTraits traits);
  [[nodiscard]] node::Operation DrawOperation();
  [[nodiscard]] Duration DrawTimeout();
  void NoteOutcome(Op& op, const EngineTransport::Outcome& outcome);

  const Surroundings& around_;
  EngineTransport::Machines& machines_;
  Random random_;
  std::vector<std::unique_ptr<EngineTransport>> transports_;
  std::vector<Op> history_;
  std::set<std::string> counters_;
  std::map<std::string, Version> versions_;  // The last that a client has seen, for conditions.
  uint32_t waiting_ = 0;
  uint32_t answered_ = 0;
  uint32_t too_hard_ = 0;
  bool stopped_ = false;
};

}  // namespace kvd::simulation
