// Who a connection is and how it wants its replies, and the commands that ask or change that, or
// ask about the server. Libraries send these first, and give up at answers that they do not expect.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/resp/codec/words.h"
#include "server/resp/pubsub/audience.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

// Libraries choose their commands by it, and avoid RESP3 below 6.
inline constexpr char kRedisVersion[] = "7.0.0";

struct Client {
  // The rights that it has; nullopt inside means all. Not set if it has to authenticate first.
  [[nodiscard]] std::optional<gateway::Caller> CallerUnder(const Settings& settings) const;

  // Unlike Backend::Authorize(), this logs and counts no refusal.
  [[nodiscard]] bool May(const security::AccessRequest& access, Backend& backend) const;

  uint64_t id = 0;  // Its dialogue sets this.
  config::HostPort address = {};
  config::HostPort node_address = {};                // Where it finds this node's Redis port.
  std::optional<security::Identity> certified = {};  // By its certificate.
  bool needs_identity = false;                       // The cluster asks for certificates.
  std::optional<uint16_t> sentinel_port = {};        // Set if it has come to sentinel_listen.

  std::optional<config::RespUser> user = {};  // By its password, as the settings had it then.
  uint32_t wrong_passwords = 0;
  Protocol protocol = Protocol::kResp2;
  uint32_t database = 0;
  Subscriptions subscriptions = {};
  std::vector<bool> written = {};  // By partition: a replica may lack one of its writes.

  // For CLIENT LIST.
  int fd = -1;
  std::string name = {};
  std::string library = {};
  std::string library_version = {};
  std::string_view last_command = "NULL";
  Instant connected_at = {};
  Instant heard_at = {};
};

struct ServerState;

struct ServerContext {
  // REQUIRES: the client is authenticated.
  [[nodiscard]] gateway::Caller caller() const { return *client.CallerUnder(backend.settings()); }

  Client& client;
  Backend& backend;
  ServerState& server;
};

// The caller as an owner in the ScriptCache.
[[nodiscard]] inline std::string ScriptOwnerOf(const gateway::Caller& caller) {
  return caller ? caller->uri : "";
}

[[nodiscard]] Reply NotAuthenticated();

// REQUIRES: there are at least two words.
[[nodiscard]] Reply UnknownSubcommand(const Words& words);

}  // namespace kvd::resp
