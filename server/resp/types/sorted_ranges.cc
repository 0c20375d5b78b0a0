// Commands on a range of a sorted set, which is given by ranks, scores or names.

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/types/elements.h"

namespace kvd::resp {
namespace {

enum class RangeBy : uint8_t { kRank, kScore, kName };

// A range begins or ends just before or just behind all members with some score or name.
struct ScoreBound {
  ScoreBound(std::string_view word, bool is_upper, Workspace& keys) {
    const bool is_exclusive = word.starts_with('(');
    const auto score = ToLenientDouble(word.substr(is_exclusive ? 1 : 0));
    if (!score) keys.Fail("ERR min or max is not a float");
    key = collection::ScoreKey(score.value_or(0));
    if (is_exclusive != is_upper) key = collection::NumberKey(collection::NumberIn(key) + 1);
  }

  [[nodiscard]] size_t RankIn(const Sequence& by_score) const { return by_score.Seek(key); }

  std::string key;
};

struct NameBound {
  NameBound(std::string_view word, bool is_upper, Workspace& keys) : is_behind_all(word == "+") {
    if (word.starts_with('(') || word.starts_with('[')) {
      name = word.substr(1);
      if (word.starts_with('(') != is_upper) name += '\0';
    } else if (word != "-" && word != "+") {
      keys.Fail("ERR min or max not valid string range item");
    }
  }

  // Redis also finds names that ascend along with different scores. That reads more pages.
  [[nodiscard]] size_t RankIn(const Sequence& by_score) const {
    Ranks open{0, by_score.size()};
    if (is_behind_all || open.size() == 0) return open.end;
    const std::string_view score = RankedMember(by_score.At(0)).value;
    if (score == RankedMember(by_score.At(open.end - 1)).value) {
      return by_score.Seek(RankingKey({name, score}));
    }
    while (open.size() > 0) {
      const size_t middle = open.begin + open.size() / 2;
      const bool is_below = RankedMember(by_score.At(middle)).name < name;
      open = is_below ? Ranks{middle + 1, open.end} : Ranks{open.begin, middle};
    }
    return open.begin;
  }

  bool is_behind_all;
  std::string name;
};

struct SortedRange {
  Collection set;
  Ranks ranks;
};

template <typename Bound>
SortedRange FindBetweenBounds(std::span<const std::string> words, Side from, Workspace& keys) {
  const Bound lower(words[from == Side::kFront ? 1 : 2], /*is_upper=*/false, keys);
  const Bound upper(words[from == Side::kFront ? 2 : 1], /*is_upper=*/true, keys);
  const Collection set = keys.FindCollection(words[0], CollectionType::kSortedSet);
  const size_t begin = lower.RankIn(set.by_score);
  return {set, {begin, std::max(begin, upper.RankIn(set.by_score))}};
}

// `words` begins with the key and the two ends of the range.
SortedRange FindSortedRange(std::span<const std::string> words, RangeBy by, Side from,
                            Workspace& keys) {
  if (by == RangeBy::kScore) return FindBetweenBounds<ScoreBound>(words, from, keys);
  if (by == RangeBy::kName) return FindBetweenBounds<NameBound>(words, from, keys);
  const int64_t start = ReadInteger(words[1], keys);
  const int64_t stop = ReadInteger(words[2], keys);
  const Collection set = keys.FindCollection(words[0], CollectionType::kSortedSet);
  const Ranks counted = RanksBetween(start, stop, set.size());
  return {set, PartOf(AllRanks(set), from, counted.size(), counted.begin)};
}

// Options can choose only what the command's name leaves open.
struct RangeQuery {
  std::optional<RangeBy> by = {};
  std::optional<Side> from = {};
  bool stores = false;
  bool with_scores = false;
  size_t offset = 0;  // A negative offset or count wraps around, and then acts as in Redis.
  size_t count = kAllElements;
};

RangeQuery ReadRangeQuery(OptionReader options, RangeQuery query, Workspace& keys) {
  while (options.has_more()) {
    if (!query.stores && options.Take("withscores")) {
      query.with_scores = true;
    } else if (options.Take("limit", 2)) {
      query.offset = ReadInteger(options.Next(), keys);
      query.count = ReadInteger(options.Next(), keys);
    } else if (!query.from && options.Take("rev")) {
      query.from = Side::kBack;
    } else if (!query.by && options.Take("byscore")) {
      query.by = RangeBy::kScore;
    } else if (!query.by && options.Take("bylex")) {
      query.by = RangeBy::kName;
    } else {
      options.Finish(keys);
    }
  }
  if (!query.by) query.by = RangeBy::kRank;
  if (!query.from) query.from = Side::kFront;
  if (query.by == RangeBy::kRank && query.count != kAllElements) {
    keys.Fail(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (query.by == RangeBy::kName && query.with_scores) {
    keys.Fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  return query;
}

Reply RunRangeQuery(const Words& words, const RangeQuery& named, Workspace& keys) {
  const size_t source = named.stores ? 2 : 1;
  const RangeQuery query = ReadRangeQuery({words, source + 3}, named, keys);
  auto [set, ranks] =
      FindSortedRange(std::span(words).subspan(source), *query.by, *query.from, keys);
  if (query.by != RangeBy::kRank) ranks = PartOf(ranks, *query.from, query.count, query.offset);
  if (!query.stores) {
    const auto read = [&words, query](Ranks part, Workspace& in) {
      const Collection same = in.FindCollection(words[1], CollectionType::kSortedSet);
      return MembersReply(same.type(), ReadMembers(same, part, in, *query.from), query.with_scores,
                          in);
    };
    return RangeReply(set.by_score, ranks, *query.from, keys, read);
  }
  const std::vector<Member> members = ReadMembers(set, ranks, keys, *query.from);
  Collection result(set.type(), keys.around().seed);
  for (const Member& member : members) {
    if (PutMember(result, member) && result.work() > keys.around().max_work) break;
  }
  keys.Spend(result.work());
  return StoreResult(words[1], result, keys);
}

template <bool kStores>
Reply ZRange(const Words& words, Workspace& keys) {
  return RunRangeQuery(words, {.stores = kStores}, keys);
}

template <RangeBy kBy, Side kFrom>
Reply ZRangeBy(const Words& words, Workspace& keys) {
  return RunRangeQuery(words, {kBy, kFrom}, keys);
}

template <RangeBy kBy>
Reply ZCount(const Words& words, Workspace& keys) {
  const SortedRange range = FindSortedRange(std::span(words).subspan(1), kBy, Side::kFront, keys);
  return Reply::Integer(range.ranks.size());
}

// Each removed member changes a page of its own, so a new tree of the others may be less to read
// and to write.
bool IsBetterRebuilt(const Collection& set, Ranks removed, const Workspace& keys) {
  constexpr size_t kWorkOfMember = 192;
  const size_t kept = set.size() - removed.size();
  if (kept == 0) return true;
  const size_t many = std::clamp<size_t>(kept, 20'000, 60'000);
  return removed.size() >= many && set.is_paged() && keys.around().paging.gives_pages() &&
         kept * (kWorkOfMember + set.bytes() / set.size()) < Workspace::kMaxWork;
}

Collection WithoutRanks(const Collection& set, Ranks removed, Workspace& keys) {
  Collection rest(set.type(), collection::NumberIn(set.attributes));  // Cursors stay valid.
  const std::array sides = {ReadMembers(set, {0, removed.begin}, keys),
                            ReadMembers(set, {removed.end, set.size()}, keys)};
  if (sides[0].size() + sides[1].size() + removed.size() < set.size()) return set;  // A guess.
  for (const std::vector<Member>& side : sides) {
    for (const Member& member : side) PutMember(rest, member);
  }
  return rest;
}

template <RangeBy kBy>
Reply ZRemRange(const Words& words, Workspace& keys) {
  constexpr size_t kMoreThanACommitRemoves = 200'000;
  auto [set, ranks] = FindSortedRange(std::span(words).subspan(1), kBy, Side::kFront, keys);
  if (ranks.size() == 0) return Reply::Integer(0);
  if (IsBetterRebuilt(set, ranks, keys)) {
    set = WithoutRanks(set, ranks, keys);
  } else if (ranks.size() > kMoreThanACommitRemoves) {
    return Reply::Error("ERR this would change too many pages of " + Cited(words[1]) +
                        "; nothing was written: remove the range in parts");
  } else if (MayHandle(ranks.size() * kWorkOfSeek, keys) && MayRead(set.by_score, ranks, keys)) {
    RemoveRanked(set, ranks);
  }
  keys.PutCollection(words[1], set);
  return Reply::Integer(ranks.size());
}

constexpr std::array kSortedRangeCommands = {
    Command{"zrange", -4, kOneKey, kReads, ZRange<false>},
    Command{"zrangestore", -5, kTwoKeys, kRewrites, ZRange<true>},
    Command{"zrevrange", -4, kOneKey, kReads, ZRangeBy<RangeBy::kRank, Side::kBack>},
    Command{"zrangebyscore", -4, kOneKey, kReads, ZRangeBy<RangeBy::kScore, Side::kFront>},
    Command{"zrevrangebyscore", -4, kOneKey, kReads, ZRangeBy<RangeBy::kScore, Side::kBack>},
    Command{"zrangebylex", -4, kOneKey, kReads, ZRangeBy<RangeBy::kName, Side::kFront>},
    Command{"zrevrangebylex", -4, kOneKey, kReads, ZRangeBy<RangeBy::kName, Side::kBack>},
    Command{"zcount", 4, kOneKey, kReads, ZCount<RangeBy::kScore>},
    Command{"zlexcount", 4, kOneKey, kReads, ZCount<RangeBy::kName>},
    Command{"zremrangebyrank", 4, kOneKey, kRewrites, ZRemRange<RangeBy::kRank>},
    Command{"zremrangebyscore", 4, kOneKey, kRewrites, ZRemRange<RangeBy::kScore>},
    Command{"zremrangebylex", 4, kOneKey, kRewrites, ZRemRange<RangeBy::kName>},
};

}  // namespace

std::span<const Command> SortedRangeCommands() {
  return kSortedRangeCommands;
}

}  // namespace kvd::resp
