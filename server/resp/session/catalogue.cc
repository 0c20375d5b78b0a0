#include "server/resp/session/catalogue.h"

#include <algorithm>
#include <string>
#include <vector>

#include "server/resp/commands/command.h"
#include "server/resp/session/client.h"
#include "server/resp/session/dialogue.h"
#include "server/resp/session/walks.h"

namespace kvd::resp {
namespace {

std::vector<Command> Catalogue() {
  std::vector<Command> all(AllCommands().begin(), AllCommands().end());
  const auto add = [&](const auto& commands) {
    for (const auto& one : commands) all.push_back({one.name, one.arity, kNoKey, {}});
  };
  add(WalkCommands());
  add(ServerCommands());
  add(Dialogue::Commands());
  return all;
}

Reply Describe(const Command& command) {
  const KeyPlaces keys = command.keys.are_counted ? kNoKey : command.keys;
  Reply flags = Reply::Array();
  if (keys.first != 0)
    flags.items.push_back(Reply::Status(command.use.writes ? "write" : "readonly"));
  return Reply::Array({Reply::Bulk(std::string(command.name)), Reply::Integer(command.arity), flags,
                       Reply::Integer(keys.first), Reply::Integer(keys.last),
                       Reply::Integer(keys.first != 0 ? keys.step : 0), Reply::Array(),
                       Reply::Array(), Reply::Array(), Reply::Array()});
}

}  // namespace

std::optional<Reply> DescribeCommands(const Words& words) {
  const std::vector<Command> all = Catalogue();
  const std::string_view what = words.size() == 1 ? std::string_view("info") : words[1];
  if (Is(what, "count")) return Reply::Integer(all.size());
  if (Is(what, "docs")) return Reply::Map();
  const bool lists = Is(what, "list") && words.size() == 2;
  if (!lists && (!Is(what, "info") || words.size() > 2 + all.size())) return std::nullopt;
  Reply reply = Reply::Array();
  for (const Command& command : words.size() <= 2 ? all : std::span<const Command>()) {
    reply.items.push_back(lists ? Reply::Bulk(std::string(command.name)) : Describe(command));
  }
  for (size_t at = 2; at < words.size(); ++at) {
    const auto found =
        std::ranges::find_if(all, [&](const Command& one) { return Is(words[at], one.name); });
    reply.items.push_back(found != all.end() ? Describe(*found) : Reply::Null());
  }
  return reply;
}

}  // namespace kvd::resp
