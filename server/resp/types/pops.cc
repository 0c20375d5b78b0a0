// Commands that take elements from an end of a list or a sorted set, and their blocking forms.

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/types/elements.h"

namespace kvd::resp {
namespace {

struct PopRequest {
  CollectionType type;
  Side side;
  size_t count = 1;
  std::optional<Duration> timeout = {};  // Set if it blocks.
};

Side ReadSide(std::string_view word, CollectionType type, Workspace& keys) {
  const bool is_front = type == CollectionType::kList ? ReadChoice(word, "left", "right", keys)
                                                      : ReadChoice(word, "min", "max", keys);
  return is_front ? Side::kFront : Side::kBack;
}

// Read backwards, a list's elements regain their order, and each score precedes its member.
Words UndoOfPop(const std::string& key, const PopRequest& pop, const Reply& popped) {
  Words undo = {pop.side == Side::kFront ? "lpush" : "rpush", key};
  if (pop.type == CollectionType::kSortedSet) undo = {"zadd", key, "nx"};
  for (size_t at = popped.items.size(); at-- > 0;) undo.push_back(popped.items[at].text);
  return undo;
}

// An array of a list's elements, or pairs of members and scores.
Reply PopFrom(const std::string& key, const PopRequest& pop, Workspace& keys) {
  Collection queue = keys.FindCollection(key, pop.type);
  const Ranks ranks = PartOf(AllRanks(queue), pop.side, pop.count);
  Reply popped = Reply::Array();
  if (ranks.size() == 0) return popped;
  if (pop.type == CollectionType::kList) {
    for (const Element& element : ReadElements(queue.elements, ranks, keys, pop.side)) {
      popped.items.push_back(Copied(element.value, keys));
    }
    queue.elements.Erase(ranks);
  } else {
    const std::vector<Member> members = ReadMembers(queue, ranks, keys, pop.side);
    popped = MembersReply(pop.type, members, /*with_values=*/true, keys);
    if (!keys.has_failed()) RemoveRanked(queue, ranks);
  }
  keys.PutCollection(key, std::move(queue));
  if (!keys.has_failed()) keys.IfUndelivered(UndoOfPop(key, pop, popped));
  return popped;
}

// Pops from the first of `names` that exists, and answers with that name and what PopFrom() gave.
std::optional<std::pair<Reply, Reply>> PopFromAny(std::span<const std::string> names,
                                                  const PopRequest& pop, Workspace& keys) {
  for (const std::string& key : names) {
    Reply popped = PopFrom(key, pop, keys);
    if (keys.has_failed()) return std::nullopt;
    if (popped.items.empty()) continue;
    return std::pair(Copied(key, keys), std::move(popped));
  }
  if (pop.timeout) keys.Await(names, *pop.timeout);
  return std::nullopt;
}

template <Side kSide>
Reply PopFromList(const Words& words, Workspace& keys) {
  if (words.size() > 3) return WrongArity(kSide == Side::kFront ? "lpop" : "rpop");
  PopRequest pop{CollectionType::kList, kSide};
  if (words.size() == 2) return FirstItemOf(PopFrom(words[1], pop, keys));
  pop.count = ReadCount(words[2], keys);
  return keys.Exists(words[1]) ? PopFrom(words[1], pop, keys) : Reply::NullArray();
}

template <Side kSide>
Reply PopByScore(const Words& words, Workspace& keys) {
  if (words.size() > 3) return SyntaxError();
  PopRequest pop{CollectionType::kSortedSet, kSide};
  if (words.size() == 2) return Reply::Array(PopFrom(words[1], pop, keys).items);
  pop.count = ReadCount(words[2], keys);
  return PopFrom(words[1], pop, keys);
}

template <CollectionType kType, Side kSide>
Reply BlockingPop(const Words& words, Workspace& keys) {
  const PopRequest pop{kType, kSide, 1, ReadSeconds(words.back(), keys)};
  auto found = PopFromAny(std::span(words).subspan(1, words.size() - 2), pop, keys);
  if (!found) return Reply::NullArray();
  auto& [key, popped] = *found;
  popped.items.insert(popped.items.begin(), std::move(key));
  return Reply::Array(std::move(popped.items));
}

// ZMPOP has an array for each pair in RESP2 too.
Reply NestPairs(Reply popped) {
  if (popped.kind != Reply::Kind::kPairs) return popped;
  Reply nested = Reply::Array();
  for (auto at = popped.items.begin(); at != popped.items.end(); at += 2) {
    nested.items.push_back(Reply::Tuple(std::move(at[0]), std::move(at[1])));
  }
  return nested;
}

template <CollectionType kType, bool kIsBlocking>
Reply MultiPop(const Words& words, Workspace& keys) {
  constexpr size_t kFirstKey = kIsBlocking ? 3 : 2;
  const size_t key_count = ReadKeyCount(words[kFirstKey - 1], keys);
  if (key_count == 0 || kFirstKey + key_count >= words.size()) return SyntaxError();
  OptionReader options(words, kFirstKey + key_count);
  PopRequest pop{kType, ReadSide(options.Next(), kType, keys)};
  if (options.Take("count", 1)) {
    pop.count = ReadCount(options.Next(), keys, "ERR count should be greater than 0", 1);
  }
  options.Finish(keys);
  if (kIsBlocking) pop.timeout = ReadSeconds(words[1], keys);
  auto found = PopFromAny(std::span(words).subspan(kFirstKey, key_count), pop, keys);
  if (!found) return Reply::NullArray();
  return Reply::Tuple(std::move(found->first), NestPairs(std::move(found->second)));
}

// A moved element is not put back if the reply is lost, because its new list keeps it.
template <bool kNamesSides, bool kIsBlocking>
Reply MoveElement(const Words& words, Workspace& keys) {
  const Side from = kNamesSides ? ReadSide(words[3], CollectionType::kList, keys) : Side::kBack;
  const Side to = kNamesSides ? ReadSide(words[4], CollectionType::kList, keys) : Side::kFront;
  const Duration timeout = kIsBlocking ? ReadSeconds(words.back(), keys) : Duration();
  Collection source = keys.FindCollection(words[1], CollectionType::kList);
  if (source.is_void()) {
    if (kIsBlocking && !keys.has_failed()) keys.Await(std::span(words).subspan(1, 1), timeout);
    return Reply::Null();
  }
  const Ranks taken = PartOf(AllRanks(source), from, 1);
  const Element element = source.elements.At(taken.begin);
  source.elements.Erase(taken);
  const bool rotates = words[1] == words[2];
  Collection destination = rotates ? source : keys.FindCollection(words[2], CollectionType::kList);
  destination.elements.Insert(to == Side::kFront ? 0 : destination.size(), element);
  if (!rotates) keys.PutCollection(words[1], source);
  keys.PutCollection(words[2], std::move(destination));
  keys.task().has_moved = true;
  return Copied(element.value, keys);
}

}  // namespace

std::span<const Command> PopCommands() {
  using enum collection::Type;
  using enum Side;
  constexpr Flags kBlocking = kRewrites | kBlocks;
  constexpr KeyPlaces kBeforeTimeout = {1, -2};
  static constexpr std::array kCommands = {
      Command{"lpop", -2, kOneKey, kRewrites | kPops, PopFromList<kFront>},
      Command{"rpop", -2, kOneKey, kRewrites | kPops, PopFromList<kBack>},
      Command{"zpopmin", -2, kOneKey, kRewrites | kPops, PopByScore<kFront>},
      Command{"zpopmax", -2, kOneKey, kRewrites | kPops, PopByScore<kBack>},
      Command{"blpop", -3, kBeforeTimeout, kBlocking, BlockingPop<kList, kFront>},
      Command{"brpop", -3, kBeforeTimeout, kBlocking, BlockingPop<kList, kBack>},
      Command{"bzpopmin", -3, kBeforeTimeout, kBlocking, BlockingPop<kSortedSet, kFront>},
      Command{"bzpopmax", -3, kBeforeTimeout, kBlocking, BlockingPop<kSortedSet, kBack>},
      Command{"lmpop", -4, kNoKey, kRewrites | kPops, MultiPop<kList, false>, nullptr,
              CountedKeys<1>},
      Command{"zmpop", -4, kNoKey, kRewrites | kPops, MultiPop<kSortedSet, false>, nullptr,
              CountedKeys<1>},
      Command{"blmpop", -5, kNoKey, kBlocking, MultiPop<kList, true>, nullptr, CountedKeys<2>},
      Command{"bzmpop", -5, kNoKey, kBlocking, MultiPop<kSortedSet, true>, nullptr, CountedKeys<2>},
      Command{"lmove", 5, kTwoKeys, kRewrites | kPops, MoveElement<true, false>},
      Command{"blmove", 6, kTwoKeys, kBlocking, MoveElement<true, true>},
      Command{"rpoplpush", 3, kTwoKeys, kRewrites | kPops, MoveElement<false, false>},
      Command{"brpoplpush", 4, kTwoKeys, kBlocking, MoveElement<false, true>},
  };
  return kCommands;
}

}  // namespace kvd::resp
