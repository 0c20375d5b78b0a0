// Commands on lists, but for those that pop (pops.cc).

#include <algorithm>
#include <array>
#include <cstdlib>
#include <functional>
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

template <Side kSide, bool kCreates>
Reply PushToList(const Words& words, Workspace& keys) {
  Collection list = keys.FindCollection(words[1], CollectionType::kList);
  if (!kCreates && list.is_void()) return Reply::Integer(0);
  for (const std::string& value : std::span(words).subspan(2)) {
    list.elements.Insert(kSide == Side::kFront ? 0 : list.size(), {.value = value});
    if (IsOverfull(list, keys)) break;
  }
  keys.PutCollection(words[1], list);
  return Reply::Integer(list.size());
}

std::optional<size_t> ReadListIndex(std::string_view word, const Collection& list,
                                    Workspace& keys) {
  const int64_t index = ReadInteger(word, keys);
  const Ranks ranks = RanksBetween(index, index, list.size());
  return ranks.size() == 1 ? std::optional(ranks.begin) : std::nullopt;
}

Reply LIndex(const Words& words, Workspace& keys) {
  const Collection list = keys.FindCollection(words[1], CollectionType::kList);
  if (list.is_void()) return Reply::Null();
  const auto rank = ReadListIndex(words[2], list, keys);
  return rank ? Copied(list.elements.At(*rank).value, keys) : Reply::Null();
}

// A short value equals no large element, so those need not be read. They then look empty.
Sequence ElementsToCompare(const Collection& list, std::string_view value) {
  const bool is_short = !value.empty() && value.size() <= list.piece_bytes();
  return is_short ? list.elements.WithoutLargeValues() : list.elements;
}

Reply LSet(const Words& words, Workspace& keys) {
  Collection list = keys.FindCollection(words[1], CollectionType::kList);
  if (list.is_void()) return NoSuchKey();
  const auto rank = ReadListIndex(words[2], list, keys);
  if (!rank) return Reply::Error("ERR index out of range");
  if (ElementsToCompare(list, words[3]).At(*rank).value == words[3]) return Reply::Ok();
  list.elements.Erase({*rank, *rank + 1});
  list.elements.Insert(*rank, {.value = words[3]});
  keys.PutCollection(words[1], list);
  return Reply::Ok();
}

Reply LRange(const Words& words, Workspace& keys) {
  const int64_t start = ReadInteger(words[2], keys);
  const int64_t stop = ReadInteger(words[3], keys);
  const Collection list = keys.FindCollection(words[1], CollectionType::kList);
  const Ranks ranks = RanksBetween(start, stop, list.size());
  return RangeReply(list.elements, ranks, Side::kFront, keys, [&words](Ranks part, Workspace& in) {
    const Collection same = in.FindCollection(words[1], CollectionType::kList);
    Reply values = Reply::Array();
    for (const Element& element : ReadElements(same.elements, part, in)) {
      values.items.push_back(Copied(element.value, in));
    }
    return values;
  });
}

Reply LTrim(const Words& words, Workspace& keys) {
  const int64_t start = ReadInteger(words[2], keys);
  const int64_t stop = ReadInteger(words[3], keys);
  Collection list = keys.FindCollection(words[1], CollectionType::kList);
  const Ranks kept = RanksBetween(start, stop, list.size());
  if (kept.size() == list.size()) return Reply::Ok();
  list.elements.Erase({kept.end, list.size()});
  list.elements.Erase({0, kept.begin});
  keys.PutCollection(words[1], list);
  return Reply::Ok();
}

// A limit of 0 is none.
struct ListSearch {
  std::string_view value;
  Side from = Side::kFront;
  size_t max_matches = 1;
  size_t skipped_matches = 0;
  size_t max_compared = 0;
};

// The ranks of the matches, in the order of the search.
std::vector<size_t> SearchList(const Collection& list, ListSearch search, Workspace& keys) {
  const Ranks compared = PartOf(AllRanks(list), search.from,
                                search.max_compared == 0 ? kAllElements : search.max_compared);
  std::vector<size_t> ranks;
  size_t steps = 0;
  const Sequence elements = ElementsToCompare(list, search.value);
  VisitElements(elements, compared, search.from, keys, [&](const Element& element) {
    ++steps;
    if (element.value.size() != search.value.size()) return true;
    keys.Spend(element.value.size() / 2);  // Comparing is cheaper than copying.
    if (element.value != search.value) return true;
    if (search.skipped_matches > 0) {
      --search.skipped_matches;
      return true;
    }
    ranks.push_back(search.from == Side::kFront ? steps - 1 : list.size() - steps);
    return ranks.size() != search.max_matches;
  });
  return ranks;
}

Reply LInsert(const Words& words, Workspace& keys) {
  const bool is_after = ReadChoice(words[2], "after", "before", keys);
  Collection list = keys.FindCollection(words[1], CollectionType::kList);
  if (list.is_void()) return Reply::Integer(0);
  const std::vector<size_t> pivot = SearchList(list, {words[3]}, keys);
  if (pivot.empty()) return Reply::Integer(-1);
  list.elements.Insert(pivot.front() + (is_after ? 1 : 0), {.value = words[4]});
  keys.PutCollection(words[1], list);
  return Reply::Integer(list.size());
}

Reply LRem(const Words& words, Workspace& keys) {
  const int64_t count = ReadSignedCount(words[2], keys);
  const ListSearch search{words[3], count < 0 ? Side::kBack : Side::kFront,
                          static_cast<size_t>(std::abs(count))};
  Collection list = keys.FindCollection(words[1], CollectionType::kList);
  std::vector<size_t> ranks = SearchList(list, search, keys);
  std::ranges::sort(ranks, std::greater());
  for (const size_t rank : ranks) list.elements.Erase({rank, rank + 1});
  if (!ranks.empty()) keys.PutCollection(words[1], list);
  return Reply::Integer(ranks.size());
}

Reply LPos(const Words& words, Workspace& keys) {
  ListSearch search{words[2]};
  bool has_count = false;
  for (OptionReader options(words, 3); options.has_more();) {
    if (options.Take("rank", 1)) {
      const int64_t rank = ReadSignedCount(options.Next(), keys);
      if (rank == 0) {
        return Reply::Error(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
      }
      search.from = rank < 0 ? Side::kBack : Side::kFront;
      search.skipped_matches = std::abs(rank) - 1;
    } else if (options.Take("count", 1)) {
      search.max_matches = ReadCount(options.Next(), keys, "ERR COUNT can't be negative");
      has_count = true;
    } else if (options.Take("maxlen", 1)) {
      search.max_compared = ReadCount(options.Next(), keys, "ERR MAXLEN can't be negative");
    } else {
      options.Finish(keys);
    }
  }
  const Collection list = keys.FindCollection(words[1], CollectionType::kList);
  Reply ranks = Reply::Array();
  for (const size_t rank : SearchList(list, search, keys)) {
    if (MayHandle(sizeof(Reply), keys)) ranks.items.push_back(Reply::Integer(rank));
  }
  return has_count ? std::move(ranks) : FirstItemOf(std::move(ranks));
}

constexpr std::array kListCommands = {
    Command{"lpush", -3, kOneKey, kAddsElements, PushToList<Side::kFront, true>},
    Command{"rpush", -3, kOneKey, kAddsElements, PushToList<Side::kBack, true>},
    Command{"lpushx", -3, kOneKey, kAddsElements, PushToList<Side::kFront, false>},
    Command{"rpushx", -3, kOneKey, kAddsElements, PushToList<Side::kBack, false>},
    Command{"llen", 2, kOneKey, kReads, CountElements<CollectionType::kList>},
    Command{"lindex", 3, kOneKey, kReads, LIndex},
    Command{"lset", 4, kOneKey, kAddsElements, LSet},
    Command{"lrange", 4, kOneKey, kReads, LRange},
    Command{"ltrim", 4, kOneKey, kRewrites, LTrim},
    Command{"linsert", 5, kOneKey, kAddsElements, LInsert},
    Command{"lrem", 4, kOneKey, kRewrites, LRem},
    Command{"lpos", -3, kOneKey, kReads, LPos},
};

}  // namespace

std::span<const Command> ListCommands() {
  return kListCommands;
}

}  // namespace kvd::resp
