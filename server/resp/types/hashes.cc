// Commands on hashes. Further ones are in any_members.cc and commands/numbers.cc.

#include <array>
#include <string_view>

#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/types/elements.h"

namespace kvd::resp {
namespace {

template <bool kCountsFields>
Reply HSet(const Words& words, Workspace& keys) {
  if (words.size() % 2 != 0) return WrongArity(kCountsFields ? "hset" : "hmset");
  Collection hash = keys.FindCollection(words[1], CollectionType::kHash);
  const size_t before = hash.size();
  for (size_t at = 2; at < words.size(); at += 2) PutMember(hash, {words[at], words[at + 1]});
  keys.PutCollection(words[1], hash);
  return kCountsFields ? Reply::Integer(hash.size() - before) : Reply::Ok();
}

Reply HSetNx(const Words& words, Workspace& keys) {
  const Collection hash = keys.FindCollection(words[1], CollectionType::kHash);
  return LookUpSize(hash, words[2], keys) ? Reply::Integer(0) : HSet<true>(words, keys);
}

template <bool kWithFields, bool kWithValues>
Reply FieldsReply(std::string_view key, Ranks ranks, Workspace& keys) {
  const Collection hash = FindMembers(key, CollectionType::kHash, kWithValues, keys);
  Reply all = kWithFields && kWithValues ? Reply::Map() : Reply::Array();
  for (const auto& [field, value] : ReadMembers(hash, ranks, keys)) {
    if (kWithFields) all.items.push_back(Copied(field, keys));
    if (kWithValues) all.items.push_back(Copied(value, keys));
  }
  return all;
}

template <bool kWithFields, bool kWithValues>
Reply HList(const Words& words, Workspace& keys) {
  const Collection hash = FindMembers(words[1], CollectionType::kHash, kWithValues, keys);
  return RangeReply(hash.elements, AllRanks(hash), Side::kFront, keys,
                    [&words](Ranks ranks, Workspace& in) {
                      return FieldsReply<kWithFields, kWithValues>(words[1], ranks, in);
                    });
}

Reply HStrLen(const Words& words, Workspace& keys) {
  const Collection hash = keys.FindCollection(words[1], CollectionType::kHash);
  return Reply::Integer(LookUpSize(hash, words[2], keys).value_or(0));
}

constexpr std::array kHashCommands = {
    Command{"hset", -4, kOneKey, kAddsElements | kSpendsPopCredit, HSet<true>},
    Command{"hmset", -4, kOneKey, kAddsElements | kSpendsPopCredit, HSet<false>},
    Command{"hsetnx", 4, kOneKey, kAddsElements | kSpendsPopCredit, HSetNx},
    Command{"hgetall", 2, kOneKey, kReads, HList<true, true>},
    Command{"hkeys", 2, kOneKey, kReads, HList<true, false>},
    Command{"hvals", 2, kOneKey, kReads, HList<false, true>},
    Command{"hstrlen", 3, kOneKey, kReads, HStrLen},
};

}  // namespace

std::span<const Command> HashCommands() {
  return kHashCommands;
}

}  // namespace kvd::resp
