// Commands on sets. Further ones are in any_members.cc and set_algebra.cc.

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/types/elements.h"

namespace kvd::resp {
namespace {

Reply SAdd(const Words& words, Workspace& keys) {
  Collection set = keys.FindCollection(words[1], CollectionType::kSet);
  const size_t before = set.size();
  for (const std::string& name : std::span(words).subspan(2)) {
    if (PutMember(set, {name, {}}) && IsOverfull(set, keys)) break;
  }
  if (set.size() > before) keys.PutCollection(words[1], set);
  return Reply::Integer(set.size() - before);
}

Reply SMembers(const Words& words, Workspace& keys) {
  const auto find = [&words](Workspace& in) {
    return in.FindCollection(words[1], CollectionType::kSet);
  };
  const Collection set = find(keys);
  return RangeReply(set.elements, AllRanks(set), Side::kFront, keys,
                    [find](Ranks ranks, Workspace& in) { return SetReply(find(in), ranks, in); });
}

Reply SMove(const Words& words, Workspace& keys) {
  if (!keys.Exists(words[1])) return Reply::Integer(0);
  Collection source = keys.FindCollection(words[1], CollectionType::kSet);
  Collection destination = keys.FindCollection(words[2], CollectionType::kSet);
  if (!RemoveMember(source, words[3])) return Reply::Integer(0);
  if (words[1] != words[2]) keys.PutCollection(words[1], source);
  if (PutMember(destination, {words[3], {}})) keys.PutCollection(words[2], destination);
  return Reply::Integer(1);
}

Reply SPop(const Words& words, Workspace& keys) {
  if (words.size() > 3) return SyntaxError();
  const size_t count = words.size() == 3 ? ReadCount(words[2], keys) : 1;
  Collection set = keys.FindCollection(words[1], CollectionType::kSet);
  const std::vector<Member> drawn = DrawMembers(set, static_cast<int64_t>(count), keys);
  for (const Member& member : drawn) RemoveMember(set, member.name);
  if (!drawn.empty()) keys.PutCollection(words[1], set);
  Reply names = MembersReply(set.type(), drawn, /*with_values=*/false, keys);
  if (!drawn.empty() && !keys.has_failed()) {
    Words undo = {"sadd", words[1]};
    for (const Reply& name : names.items) undo.push_back(name.text);
    keys.IfUndelivered(std::move(undo));
  }
  return words.size() == 3 ? Reply::Set(std::move(names.items)) : FirstItemOf(std::move(names));
}

constexpr std::array kSetCommands = {
    Command{"sadd", -3, kOneKey, kAddsElements, SAdd},
    Command{"smembers", 2, kOneKey, kReads, SMembers},
    Command{"smove", 4, kTwoKeys, kRewrites, SMove},
    Command{"spop", -2, kOneKey, kRewrites | kPops, SPop},
};

}  // namespace

std::span<const Command> SetCommands() {
  return kSetCommands;
}

}  // namespace kvd::resp
