// Commands that give scores to the members of a sorted set, and tell their ranks. Further ones are
// in any_members.cc, pops.cc, set_algebra.cc and sorted_ranges.cc.

#include <array>
#include <cmath>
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

struct ZAddOptions {
  // The new score of a member; nullopt if the options forbid the change.
  [[nodiscard]] std::optional<double> Decide(std::optional<std::string_view> stored,
                                             double given) const {
    if (stored ? nx : xx) return std::nullopt;
    if (!stored) return given;
    const double old = collection::ScoreIn(*stored);
    const double score = incr ? old + given : given;
    if ((gt && score <= old) || (lt && score >= old)) return std::nullopt;
    return score;
  }

  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
  bool ch = false;
  bool incr = false;
};

ZAddOptions ReadZAddOptions(OptionReader& words, Workspace& keys) {
  ZAddOptions read;
  while (bool* flag = words.Take("nx")     ? &read.nx
                      : words.Take("xx")   ? &read.xx
                      : words.Take("gt")   ? &read.gt
                      : words.Take("lt")   ? &read.lt
                      : words.Take("ch")   ? &read.ch
                      : words.Take("incr") ? &read.incr
                                           : nullptr) {
    *flag = true;
  }
  if (!words.has_more() || words.rest().size() % 2 != 0) keys.Fail(SyntaxError().text);
  if (read.nx && read.xx) keys.Fail("ERR XX and NX options at the same time are not compatible");
  if ((read.gt && read.lt) || (read.nx && (read.gt || read.lt))) {
    keys.Fail("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (read.incr && words.rest().size() > 2) {
    keys.Fail("ERR INCR option supports a single increment-element pair");
  }
  return read;
}

std::vector<std::pair<double, std::string_view>> ReadScoredNames(OptionReader& words,
                                                                 Workspace& keys) {
  std::vector<std::pair<double, std::string_view>> scored;
  while (words.has_more() && !keys.has_failed()) {
    const auto score = ToDouble(words.Next());
    if (!score) keys.Fail(NotAFloat().text);
    scored.emplace_back(score.value_or(0), words.Next());
  }
  return scored;
}

template <bool kIncrements>
Reply ZAdd(const Words& words, Workspace& keys) {
  OptionReader reader(words, 2);
  ZAddOptions options = ReadZAddOptions(reader, keys);
  if (kIncrements) options.incr = true;
  const auto scored = ReadScoredNames(reader, keys);
  Collection set = keys.FindCollection(words[1], CollectionType::kSortedSet);
  const size_t before = set.size();
  size_t changed = 0;
  std::optional<double> score;
  for (const auto& [given, name] : scored) {
    const auto stored = LookUp(set, name, keys);
    score = options.Decide(stored, given);
    if (!score) continue;
    if (std::isnan(*score)) return Reply::Error("ERR resulting score is not a number (NaN)");
    const std::string value = collection::ScoreKey(*score);
    if (stored == value) continue;
    ++changed;
    if (PutMember(set, {name, value}) && IsOverfull(set, keys)) break;
  }
  if (changed > 0) keys.PutCollection(words[1], set);
  if (options.incr) return score ? Reply::Double(*score) : Reply::Null();
  return Reply::Integer(options.ch ? changed : set.size() - before);
}

template <Side kFrom>
Reply ZRank(const Words& words, Workspace& keys) {
  if (words.size() > 4) return WrongArity(kFrom == Side::kFront ? "zrank" : "zrevrank");
  const bool with_score = words.size() == 4;
  if (with_score && !Is(words[3], "withscore")) return SyntaxError();
  const Collection set = keys.FindCollection(words[1], CollectionType::kSortedSet);
  const auto score = LookUp(set, words[2], keys);
  if (!score) return with_score ? Reply::NullArray() : Reply::Null();
  const size_t below = set.by_score.Seek(RankingKey({words[2], *score}));
  const Reply rank = Reply::Integer(kFrom == Side::kFront ? below : set.size() - 1 - below);
  return with_score ? Reply::Tuple(rank, ValueReply(set.type(), *score, keys)) : rank;
}

constexpr std::array kSortedSetCommands = {
    Command{"zadd", -4, kOneKey, kAddsElements | kSpendsPopCredit, ZAdd<false>},
    Command{"zincrby", 4, kOneKey, kAddsElements, ZAdd<true>},
    Command{"zrank", -3, kOneKey, kReads, ZRank<Side::kFront>},
    Command{"zrevrank", -3, kOneKey, kReads, ZRank<Side::kBack>},
};

}  // namespace

std::span<const Command> SortedSetCommands() {
  return kSortedSetCommands;
}

}  // namespace kvd::resp
