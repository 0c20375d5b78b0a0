#include "server/resp/session/client_list.h"

#include <fmt/format.h>

#include <chrono>
#include <set>
#include <span>
#include <vector>

#include "server/resp/commands/errors.h"
#include "server/resp/session/session.h"

namespace kvd::resp {
namespace {

std::string UserNameOf(const Client& client) {
  if (client.user) return client.user->name;
  return client.certified ? client.certified->name : "default";
}

// Which connections a subcommand is for.
struct ClientFilter {
  // Returns false if `words` are not such pairs as "TYPE pubsub". ID may have several numbers.
  [[nodiscard]] bool Read(std::span<const std::string> words) {
    for (size_t at = 0; at < words.size();) {
      const std::string& name = words[at++];
      if (at == words.size() || !Set(name, words[at++])) return false;
      while (Is(name, "id") && at < words.size() && Set(name, words[at])) ++at;
    }
    return true;
  }

  [[nodiscard]] bool Set(std::string_view name, std::string_view value) {
    if (Is(name, "id") && ToInteger(value) > 0) {
      ids.insert(*ToInteger(value));
    } else if (Is(name, "skipme") && (Is(value, "yes") || Is(value, "no"))) {
      skips_self = Is(value, "yes");
    } else if (Is(name, "type")) {
      type = value;
    } else if (Is(name, "addr")) {
      address = value;
    } else if (Is(name, "user")) {
      user = value;
    } else {
      return false;
    }
    return true;
  }

  [[nodiscard]] bool Matches(const Client& client) const {
    return (ids.empty() || ids.contains(client.id)) &&
           (!type || Is(*type, client.subscriptions.empty() ? "normal" : "pubsub")) &&
           (!address || *address == client.address.ToString()) &&
           (!user || *user == UserNameOf(client));
  }

  [[nodiscard]] std::vector<Session*> Find(const ServerContext& context) const {
    const Settings& settings = context.backend.settings();
    const auto own = context.client.CallerUnder(settings);
    std::vector<Session*> found;
    for (const auto& [id, session] : context.server.sessions) {
      const Client& client = session->dialogue().client();
      if (skips_self && id == context.client.id) continue;
      if (Matches(client) && client.CallerUnder(settings) == own) found.push_back(session);
    }
    return found;
  }

  std::set<uint64_t> ids = {};
  std::optional<std::string_view> type = {};
  std::optional<std::string_view> address = {};
  std::optional<std::string_view> user = {};
  bool skips_self = false;
};

// Libraries expect every field of Redis 7.0, so those of buffers that kvd lacks are 0.
std::string DescribeSession(const Session& session, Instant now) {
  const Client& client = session.dialogue().client();
  const auto& topics = client.subscriptions.names;
  const auto queued = session.dialogue().queued();
  std::string flags;
  if (!client.subscriptions.empty()) flags += 'P';
  if (queued) flags += 'x';
  if (session.is_blocked()) flags += 'b';
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} qbuf={} qbuf-free=0 argv-mem={} multi-mem={} rbs=0 rbp=0 obl=0 oll=0 omem={} "
      "tot-mem={} events={} cmd={} user={} redir=-1 resp={} lib-name={} lib-ver={}\n",
      client.id, client.address.ToString(), client.node_address.ToString(), client.fd, client.name,
      (now - client.connected_at) / std::chrono::seconds(1),
      (now - client.heard_at) / std::chrono::seconds(1), flags.empty() ? "N" : flags,
      client.database, topics[TopicKind::kChannel].size(), topics[TopicKind::kPattern].size(),
      topics[TopicKind::kShardChannel].size(), queued ? std::to_string(*queued) : "-1",
      session.input_bytes(), session.queued_bytes(), session.dialogue().multi_bytes(),
      session.unsent_bytes(), session.bytes(), session.unsent_bytes() > 0 ? "rw" : "r",
      client.last_command, UserNameOf(client), static_cast<int>(client.protocol), client.library,
      client.library_version);
}

}  // namespace

Reply ClientInfo(const ServerContext& context) {
  return Reply::Bulk(
      DescribeSession(*context.server.FindSession(context.client.id), context.backend.Now()));
}

Reply ClientList(const Words& words, const ServerContext& context) {
  ClientFilter filter;
  if (!filter.Read(std::span(words).subspan(2))) return SyntaxError();
  std::string lines;
  for (const Session* session : filter.Find(context))
    lines += DescribeSession(*session, context.backend.Now());
  return Reply::Bulk(std::move(lines));
}

Reply ClientKill(const Words& words, const ServerContext& context) {
  const bool has_only_address = words.size() == 3;
  ClientFilter filter{.skips_self = !has_only_address};
  if (has_only_address) {
    filter.address = words[2];
  } else if (words.size() == 2 || !filter.Read(std::span(words).subspan(2))) {
    return SyntaxError();
  }
  const std::vector<Session*> found = filter.Find(context);
  for (Session* session : found) {
    const bool is_own = session->dialogue().client().id == context.client.id;
    is_own ? session->EndInput() : session->Drop("another client has sent CLIENT KILL");
  }
  if (!has_only_address) return Reply::Integer(found.size());
  return found.empty() ? Reply::Error("ERR No such client") : Reply::Ok();
}

Reply ClientUnblock(const Words& words, const ServerContext& context) {
  if (words.size() < 3 || words.size() > 4) return UnknownSubcommand(words);
  const bool fails = words.size() == 4 && Is(words[3], "error");
  if (words.size() == 4 && !fails && !Is(words[3], "timeout")) {
    return Reply::Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const auto id = ToInteger(words[2]);
  if (!id) return NotAnInteger();
  const auto found = ClientFilter{.ids = {static_cast<uint64_t>(*id)}}.Find(context);
  const Reply reply =
      fails ? Reply::Error("UNBLOCKED client unblocked via CLIENT UNBLOCK") : Reply::NullArray();
  return Reply::Integer(!found.empty() && found.front()->Unblock(reply));
}

}  // namespace kvd::resp
