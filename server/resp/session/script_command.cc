#include "server/resp/session/script_command.h"

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "server/gateway/audit.h"
#include "server/resp/commands/key_names.h"
#include "server/resp/scripts/script.h"
#include "server/resp/session/server_state.h"

namespace kvd::resp {
namespace {

// It succeeds also if only this node has the script, so that a program can start during an outage.
void LoadScript(const std::string& source, const ServerContext& context, Respond respond) {
  if (auto error = RefuseScript(source)) return respond(*std::move(error));
  const auto script = std::make_shared<const ScriptText>(ScriptText{Sha1Of(source), source});
  context.server.script_store.Load(
      ScriptOwnerOf(context.caller()), script,
      [script, respond = std::move(respond)](const std::optional<Refusal>&) mutable {
        respond(Reply::Bulk(script->sha1));
      });
}

// Only a client that may write all keys flushes the scripts of others.
void FlushScripts(const ServerContext& context, Respond respond) {
  const std::string identity = ScriptOwnerOf(context.caller());
  auto done = [respond = std::move(respond)](const std::optional<Refusal>& refusal) mutable {
    respond(refusal
                ? Reply::Error("ERR the scripts may still be stored in the cluster; flush again: " +
                               refusal->message)
                : Reply::Ok());
  };
  const KeyRange all_keys;
  if (!context.client.May({.what = "flush", .needs = RightsFor(kWrites), .range = &all_keys},
                          context.backend)) {
    return context.server.script_store.Flush(identity, std::move(done));
  }
  const std::string& host = context.client.address.host;
  context.backend.Log("script flush " + identity + host,
                      gateway::AuditLine({identity, host}, "script flush"));
  context.server.script_store.FlushAll(std::move(done));
}

// A client does not load a script that exists. So this loads those that only this node has.
void ReportScripts(std::span<const std::string> words, const std::string& owner,
                   ServerState& server, Respond respond) {
  ScriptStore& store = server.script_store;
  Reply known = Reply::Array();
  std::set<std::string> loaded;
  for (const std::string& word : words) {
    const std::string sha1 = absl::AsciiStrToLower(word);
    const bool is_stored = store.catalog().Has(sha1);
    const SharedScript cached = server.scripts.Find(sha1);
    known.items.push_back(Reply::Integer(is_stored || cached != nullptr));
    if (!is_stored && cached && loaded.insert(sha1).second) store.Load(owner, cached);
  }
  if (loaded.empty()) return respond(std::move(known));
  store.Refresh([known = std::move(known), respond = std::move(respond)](
                    const std::optional<Refusal>&) mutable { respond(std::move(known)); });
}

}  // namespace

void ScriptCommand(const Words& words, const ServerContext& context, Respond respond) {
  // Its user may have been removed while it waited for its turn.
  if (!context.client.CallerUnder(context.backend.settings())) return respond(NotAuthenticated());
  if (Is(words[1], "load") && words.size() == 3)
    return LoadScript(words[2], context, std::move(respond));
  if (Is(words[1], "flush") && words.size() <= 3) return FlushScripts(context, std::move(respond));
  if (Is(words[1], "kill"))
    return respond(Reply::Error("NOTBUSY No scripts in execution right now."));
  if (!Is(words[1], "exists") || words.size() < 3) return respond(UnknownSubcommand(words));
  context.server.script_store.Refresh(
      [&words, owner = ScriptOwnerOf(context.caller()), &server = context.server,
       respond = std::move(respond)](const std::optional<Refusal>&) mutable {
        ReportScripts(std::span(words).subspan(2), owner, server, std::move(respond));
      });
}

}  // namespace kvd::resp
