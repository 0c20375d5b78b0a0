#include "server/resp/session/client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <utility>

#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/session/client_list.h"
#include "server/resp/session/script_command.h"
#include "server/resp/session/sentinel.h"
#include "server/resp/session/server_state.h"
#include "server/resp/session/wait.h"

namespace kvd::resp {
namespace {

bool IsPasswordOf(const config::RespUser& user, std::string_view password) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(), digest.data());
  const std::string hex = fmt::format("{:02x}", fmt::join(digest, ""));
  return hex.size() == user.password_sha256.size() &&
         CRYPTO_memcmp(hex.data(), user.password_sha256.data(), hex.size()) == 0;
}

// Without `name`, the user is "default". Some programs always log in under that name, so as in
// Redis it takes any password if none is needed. That gives the client no further rights.
Reply LogIn(std::optional<std::string_view> name, std::string_view password,
            const ServerContext& context) {
  constexpr std::string_view kDefaultUser = "default";
  const Settings& settings = context.backend.settings();
  const auto& users = settings.resp.users;
  if (users.empty()) {
    if (name == kDefaultUser && context.client.CallerUnder(settings)) return Reply::Ok();
    return Reply::Error(
        "ERR AUTH <password> called without any password configured for the default user. Are "
        "you sure your configuration is correct? The cluster file has no resp.users");
  }
  for (const config::RespUser& user : users) {
    if (!IsPasswordOf(user, password) || user.name != name.value_or(kDefaultUser)) continue;
    context.client.user = user;
    return Reply::Ok();
  }
  ++context.client.wrong_passwords;
  return Reply::Error("WRONGPASS invalid username-password pair or user is disabled.");
}

Reply Auth(const Words& words, const ServerContext& context) {
  if (words.size() > 3) return SyntaxError();
  if (words.size() == 2) return LogIn(std::nullopt, words[1], context);
  return LogIn(words[1], words[2], context);
}

Reply SetName(std::string_view name, std::string& field) {
  constexpr size_t kMaxNameBytes = 1024;
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  if (name.size() > kMaxNameBytes || !std::ranges::all_of(name, is_visible)) {
    return Reply::Error("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  field = name;
  return Reply::Ok();
}

Reply Hello(const Words& words, const ServerContext& context) {
  Client& client = context.client;
  if (words.size() > 1 && words[1] != "2" && words[1] != "3") {
    return Reply::Error("NOPROTO unsupported protocol version");
  }
  for (size_t at = 2; at < words.size(); at += 2) {
    Reply reply = SyntaxError();
    if (Is(words[at], "auth") && ++at + 1 < words.size()) {
      reply = LogIn(words[at], words[at + 1], context);
    } else if (at + 1 < words.size() && Is(words[at], "setname")) {
      reply = SetName(words[at + 1], client.name);
    }
    if (reply.is_error()) return reply;
  }
  if (!client.CallerUnder(context.backend.settings())) {
    return Reply::Error(
        "NOAUTH HELLO must be called with the client already authenticated, or with AUTH <user> "
        "<password>");
  }
  if (words.size() > 1) client.protocol = words[1] == "3" ? Protocol::kResp3 : Protocol::kResp2;
  const auto text = Reply::Bulk;
  return Reply::Map({text("server"), text("redis"), text("version"), text(kRedisVersion),
                     text("proto"), Reply::Integer(client.protocol), text("id"),
                     Reply::Integer(client.id), text("mode"), text(ModeFor(client)), text("role"),
                     text(client.sentinel_port ? "sentinel" : "master"), text("modules"),
                     Reply::Array()});
}

// What CLIENT LIST cannot show is ignored.
Reply SetLibrary(const Words& words, Client& client) {
  if (Is(words[2], "lib-name")) (void)SetName(words[3], client.library);
  if (Is(words[2], "lib-ver")) (void)SetName(words[3], client.library_version);
  return Reply::Ok();
}

Reply ClientCommand(const Words& words, const ServerContext& context) {
  Client& client = context.client;
  const auto is = [&](std::string_view name, size_t size) {
    return Is(words[1], name) && words.size() == size;
  };
  if (is("id", 2)) return Reply::Integer(client.id);
  if (is("setname", 3)) return SetName(words[2], client.name);
  if (is("getname", 2)) return client.name.empty() ? Reply::Null() : Reply::Bulk(client.name);
  if (is("setinfo", 4)) return SetLibrary(words, client);
  if (is("no-evict", 3) || is("no-touch", 3)) return Reply::Ok();
  if (is("info", 2)) return ClientInfo(context);
  if (Is(words[1], "list")) return ClientList(words, context);
  if (Is(words[1], "kill")) return ClientKill(words, context);
  return Is(words[1], "unblock") ? ClientUnblock(words, context) : UnknownSubcommand(words);
}

// There are no functions, so there is nothing to flush.
Reply Function(const Words& words, const ServerContext& /*context*/) {
  return Is(words[1], "flush") ? Reply::Ok() : UnknownCommand(words[0]);
}

Reply Describe(const Command& command) {
  const KeyPlaces keys = command.keys.are_counted ? kNoKey : command.keys;
  Reply flags = Reply::Array();
  const Flags reads = command.has(kWrites) ? 0 : kReads | kReadsHeads;
  for (const auto& [flag, name] : {std::pair<Flags, const char*>{kWrites, "write"},
                                   {reads, "readonly"},
                                   {kNoScript, "noscript"},
                                   {kBlocks, "blocking"},
                                   {kNoAuth, "no_auth"},
                                   {kNoMulti, "no_multi"}}) {
    if (command.has(flag)) flags.items.push_back(Reply::Status(name));
  }
  return Reply::Array({Reply::Bulk(std::string(command.name)), Reply::Integer(command.arity), flags,
                       Reply::Integer(keys.first), Reply::Integer(keys.last),
                       Reply::Integer(keys.first != 0 ? keys.step : 0), Reply::Array(),
                       Reply::Array(), Reply::Array(), Reply::Array()});
}

Reply CommandCommand(const Words& words, const ServerContext& /*context*/) {
  const std::span<const Command> all = AllCommands();
  const std::string_view what = words.size() == 1 ? std::string_view("info") : words[1];
  if (Is(what, "count")) return Reply::Integer(all.size());
  if (Is(what, "docs")) return Reply::Map();
  const bool lists = Is(what, "list") && words.size() == 2;
  if (!lists && (!Is(what, "info") || words.size() > 2 + all.size()))
    return UnknownSubcommand(words);
  Reply reply = Reply::Array();
  for (const Command& command : words.size() <= 2 ? all : std::span<const Command>()) {
    reply.items.push_back(lists ? Reply::Bulk(std::string(command.name)) : Describe(command));
  }
  for (size_t at = 2; at < words.size(); ++at) {
    const Command* found = FindCommand(words[at]);
    reply.items.push_back(found != nullptr ? Describe(*found) : Reply::Null());
  }
  return reply;
}

constexpr Flags kAtOnce = kNoMulti | kNoScript;

constexpr std::array kServerCommands = {
    Command{"auth", -2, kNoKey, kAtOnce | kNoAuth | kOfSentinel, Auth},
    Command{"hello", -1, kNoKey, kAtOnce | kNoAuth | kOfSentinel, Hello},
    Command{"client", -2, kNoKey, kAtOnce | kOfSentinel, ClientCommand},
    Command{"command", -1, kNoKey, kAtOnce | kOfSentinel, CommandCommand},
    Command{"script", -2, kNoKey, kRunsInTurn | kScripting, ScriptCommand},
    Command{"function", -2, kNoKey, kAtOnce, Function},
    Command{"role", 1, kNoKey, kAtOnce | kOfSentinel, Role},
    Command{"sentinel", -2, kNoKey, kAtOnce | kOfSentinel, Sentinel},
    Command{"wait", 3, kNoKey, kRunsInTurn, WaitForReplicas},
};

}  // namespace

std::optional<gateway::Caller> Client::CallerUnder(const Settings& settings) const {
  const auto& users = settings.resp.users;
  if (user) {
    if (std::ranges::find(users, *user) == users.end()) return std::nullopt;
    return gateway::Caller(security::IdentityOfUser(*user, settings.uri_prefix));
  }
  if (certified) return certified;
  if (needs_identity || !users.empty()) return std::nullopt;
  return gateway::Caller();
}

bool Client::May(const security::AccessRequest& access, Backend& backend) const {
  const auto caller = CallerUnder(backend.settings());
  return caller && (!*caller || !backend.access_rules()->WhyNot(**caller, access));
}

Reply NotAuthenticated() {
  return Reply::Error("NOAUTH Authentication required.");
}

Reply UnknownSubcommand(const Words& words) {
  return Reply::Error(fmt::format("ERR unknown subcommand {}, or wrong number of arguments for {}",
                                  Cited(words[1]), Cited(words[0])));
}

std::span<const Command> ServerCommands() {
  return kServerCommands;
}

}  // namespace kvd::resp
