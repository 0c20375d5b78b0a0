// What the dialogues of all connections share, and commands ask about the server.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "server/observability/process_metrics.h"
#include "server/resp/info/census.h"
#include "server/resp/info/statistics.h"
#include "server/resp/pubsub/broker.h"
#include "server/resp/pubsub/roster.h"
#include "server/resp/scripts/script_cache.h"
#include "server/resp/session/master_election.h"
#include "server/resp/session/script_store.h"
#include "server/resp/session/slow_commands.h"

namespace kvd::resp {

class Session;

// The figures of INFO that only the port knows.
struct PortFigures {
  observability::ProcessUsage process = {};
  uint32_t max_connections = 0;
  uint64_t rejected_connections = 0;
  uint64_t blocked_clients = 0;
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
};

struct ServerState {
  explicit ServerState(Backend& with);

  // nullptr if that client's connection is closed.
  [[nodiscard]] Session* FindSession(uint64_t client) const;

  Backend& backend;
  const Instant started_at = backend.Now();
  uint64_t last_client = 0;
  std::map<uint64_t, Session*> sessions;  // The open ones, by the id of their client.
  ScriptCache scripts;
  ScriptStore script_store{backend, scripts};
  Broker broker;
  Roster roster{backend, broker.audience()};
  Statistics statistics{backend};
  SlowCommands slow_commands{backend};
  Census census{backend};
  MasterElection election;
  std::function<PortFigures()> measure = [] { return PortFigures(); };
};

}  // namespace kvd::resp
