// Who a connection is and how it wants its replies, and the commands that ask or change that, or
// ask about the server. Libraries send these first, and give up at answers that they do not expect.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/resp/scripts/script_cache.h"
#include "server/resp/session/backend.h"

namespace kvd::resp {

struct Client {
  // The rights that it has; nullopt inside means all. Not set if it has to authenticate first.
  [[nodiscard]] std::optional<gateway::Caller> CallerUnder(const Settings& settings) const;

  uint64_t id = 0;
  std::string address = {};
  std::optional<security::Identity> certified = {};  // By its certificate.
  bool needs_identity = false;                       // The cluster asks for certificates.

  std::optional<config::RespUser> user = {};  // By its password, as the cluster file had it then.
  uint32_t wrong_passwords = 0;
  Protocol protocol = Protocol::kResp2;
  std::string name = {};
};

struct ServerContext {
  Client& client;
  Backend& backend;
  ScriptCache& scripts;
};

}  // namespace kvd::resp
