// Unions, intersections and differences of sets and sorted sets.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/types/elements.h"

namespace kvd::resp {
namespace {

enum class SetOperator : uint8_t { kUnion, kInter, kDiff };
enum class SetOutput : uint8_t { kReply, kStore, kCount };
enum class Aggregate : uint8_t { kSum, kMin, kMax };

struct SetOperand {
  [[nodiscard]] double Weigh(std::string_view value) const {
    return set.type() == CollectionType::kSet ? weight : weight * collection::ScoreIn(value);
  }

  Collection set;
  double weight = 1;
};

struct SetQuery {
  CollectionType type;
  SetOperator op;
  SetOutput output;
  std::vector<SetOperand> operands = {};
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
  size_t limit = 0;  // 0: none.
};

using ScoredNames = std::vector<std::pair<std::string_view, double>>;

double ZeroIfNan(double score) {
  return std::isnan(score) ? 0 : score;
}

double Aggregated(Aggregate how, double so_far, double next) {
  if (how == Aggregate::kSum) return ZeroIfNan(so_far + next);
  return how == Aggregate::kMin ? std::fmin(so_far, next) : std::fmax(so_far, next);
}

ScoredNames UniteOperands(const SetQuery& query, Workspace& keys) {
  absl::flat_hash_map<std::string_view, size_t> places;
  ScoredNames all;
  for (const SetOperand& operand : query.operands) {
    for (const auto& [name, value] : ReadMembers(operand.set, AllRanks(operand.set), keys)) {
      if (!MayHandle(name.size(), keys)) return {};
      const double score = ZeroIfNan(operand.Weigh(value));
      if (const auto [place, is_new] = places.try_emplace(name, all.size()); is_new) {
        all.emplace_back(name, score);
      } else {
        double& so_far = all[place->second].second;
        so_far = Aggregated(query.aggregate, so_far, score);
      }
    }
  }
  return all;
}

// The score in an intersection or difference, if that has this member of the first operand.
std::optional<double> ScoreIfKept(const Member& member, const SetQuery& query, Workspace& keys) {
  double score = ZeroIfNan(query.operands.front().Weigh(member.value));
  for (const SetOperand& other : std::span(query.operands).subspan(1)) {
    const auto value = LookUp(other.set, member.name, keys);
    if (value.has_value() != (query.op == SetOperator::kInter)) return std::nullopt;
    if (value) score = Aggregated(query.aggregate, score, other.Weigh(*value));
  }
  return score;
}

ScoredNames FilterFirstOperand(const SetQuery& query, Workspace& keys) {
  const Collection& first = query.operands.front().set;
  ScoredNames kept;
  VisitElements(first.elements, AllRanks(first), Side::kFront, keys, [&](const Element& element) {
    const Member member = MemberIn(first, element);
    const auto score = ScoreIfKept(member, query, keys);
    if (score) kept.emplace_back(member.name, *score);
    return !score || kept.size() != query.limit;
  });
  return kept;
}

// Looking up each member in many small operands would take longer than reading those once.
ScoredNames SubtractOperands(SetQuery query, Workspace& keys) {
  Collection& first = query.operands.front().set;
  const auto is_large = [&](const SetOperand& other) { return other.set.size() >= first.size(); };
  const auto small = std::partition(query.operands.begin() + 1, query.operands.end(), is_large);
  for (const SetOperand& other : std::span(small, query.operands.end())) {
    for (const Member& member : ReadMembers(other.set, AllRanks(other.set), keys)) {
      if (LookUp(first, member.name, keys)) RemoveMember(first, member.name);
    }
  }
  query.operands.erase(small, query.operands.end());
  return FilterFirstOperand(query, keys);
}

// Redis also begins with the smallest operand, so sums are rounded alike.
ScoredNames EvaluateSetQuery(SetQuery& query, Workspace& keys) {
  if (query.op == SetOperator::kDiff) return SubtractOperands(query, keys);
  std::ranges::stable_sort(query.operands, {}, [](const auto& one) { return one.set.size(); });
  return query.op == SetOperator::kUnion ? UniteOperands(query, keys)
                                         : FilterFirstOperand(query, keys);
}

Reply RunSetQuery(const Words& words, SetQuery& query, Workspace& keys) {
  if (keys.has_failed()) return {};
  const ScoredNames found = EvaluateSetQuery(query, keys);
  if (query.output == SetOutput::kCount) return Reply::Integer(found.size());
  const bool is_sorted = query.type == CollectionType::kSortedSet;
  Collection result(query.type, keys.around().seed);
  for (const auto& [name, score] : found) {
    const size_t before = result.work();
    PutMember(result, {name, is_sorted ? collection::ScoreKey(score) : ""});
    if (!MayHandle(result.work() - before, keys)) return {};
  }
  if (query.output == SetOutput::kStore) return StoreResult(words[1], result, keys);
  if (!is_sorted) return SetReply(result, AllRanks(result), keys);
  return MembersReply(query.type, ReadMembers(result, AllRanks(result), keys), query.with_scores,
                      keys);
}

// A command on sorted sets also takes sets.
void FindOperands(std::span<const std::string> names, SetQuery& query, Workspace& keys) {
  constexpr size_t kWorkOfOperand = 1024;
  for (const std::string& key : names) {
    if (!MayHandle(kWorkOfOperand, keys)) return;
    const bool is_set = keys.TypeNameOf(key) == "set";
    query.operands.push_back(
        {keys.FindCollection(key, is_set ? CollectionType::kSet : query.type)});
  }
}

Aggregate ReadAggregate(std::string_view word, Workspace& keys) {
  if (Is(word, "sum")) return Aggregate::kSum;
  return ReadChoice(word, "min", "max", keys) ? Aggregate::kMin : Aggregate::kMax;
}

void ReadSetQueryOptions(OptionReader options, SetQuery& query, Workspace& keys) {
  const bool weighs = query.op != SetOperator::kDiff && query.output != SetOutput::kCount;
  while (options.has_more()) {
    if (weighs && options.Take("weights", query.operands.size())) {
      for (SetOperand& operand : query.operands) {
        const auto weight = ToDouble(options.Next());
        if (!weight) return keys.Fail("ERR weight value is not a float");
        operand.weight = *weight;
      }
    } else if (weighs && options.Take("aggregate", 1)) {
      query.aggregate = ReadAggregate(options.Next(), keys);
    } else if (query.output == SetOutput::kReply && options.Take("withscores")) {
      query.with_scores = true;
    } else if (query.output == SetOutput::kCount && options.Take("limit", 1)) {
      query.limit = ReadCount(options.Next(), keys, "ERR LIMIT can't be negative");
    } else {
      options.Finish(keys);
    }
  }
}

template <SetOperator kOp, SetOutput kOutput>
Reply CombineSets(const Words& words, Workspace& keys) {
  SetQuery query{CollectionType::kSet, kOp, kOutput};
  FindOperands(std::span(words).subspan(kOutput == SetOutput::kStore ? 2 : 1), query, keys);
  return RunSetQuery(words, query, keys);
}

Reply SInterCard(const Words& words, Workspace& keys) {
  const size_t count = ReadKeyCount(words[1], keys);
  if (count > words.size() - 2) {
    return Reply::Error("ERR Number of keys can't be greater than number of args");
  }
  SetQuery query{CollectionType::kSet, SetOperator::kInter, SetOutput::kCount};
  ReadSetQueryOptions({words, 2 + count}, query, keys);
  FindOperands(std::span(words).subspan(2, count), query, keys);
  return RunSetQuery(words, query, keys);
}

template <SetOperator kOp, SetOutput kOutput>
Reply CombineSortedSets(const Words& words, Workspace& keys) {
  constexpr size_t kFirstKey = kOutput == SetOutput::kStore ? 3 : 2;
  const int64_t count = ReadInteger(words[kFirstKey - 1], keys);
  if (count < 1) {
    return Reply::Error(fmt::format("ERR at least 1 input key is needed for '{}' command",
                                    absl::AsciiStrToLower(words[0])));
  }
  if (kFirstKey + count > words.size()) return SyntaxError();
  SetQuery query{CollectionType::kSortedSet, kOp, kOutput};
  FindOperands(std::span(words).subspan(kFirstKey, count), query, keys);
  ReadSetQueryOptions({words, kFirstKey + count}, query, keys);
  return RunSetQuery(words, query, keys);
}

template <SetOperator kOp, SetOutput kOutput>
constexpr Command SortedAlgebraRow(std::string_view name) {
  const Command::OnKeys run = CombineSortedSets<kOp, kOutput>;
  if (kOutput != SetOutput::kStore) return {name, -3, kNoKey, kReads, run, nullptr, CountedKeys<1>};
  return {name, -4, kOneKey, kRewrites, run, nullptr, CountedKeys<2, true>};
}

}  // namespace

std::span<const Command> SetAlgebraCommands() {
  using enum SetOperator;
  using enum SetOutput;
  static constexpr std::array kCommands = {
      Command{"sunion", -2, kAllKeys, kReads, CombineSets<kUnion, kReply>},
      Command{"sinter", -2, kAllKeys, kReads, CombineSets<kInter, kReply>},
      Command{"sdiff", -2, kAllKeys, kReads, CombineSets<kDiff, kReply>},
      Command{"sunionstore", -3, kAllKeys, kRewrites, CombineSets<kUnion, kStore>},
      Command{"sinterstore", -3, kAllKeys, kRewrites, CombineSets<kInter, kStore>},
      Command{"sdiffstore", -3, kAllKeys, kRewrites, CombineSets<kDiff, kStore>},
      Command{"sintercard", -3, kNoKey, kReads, SInterCard, nullptr, CountedKeys<1>},
      SortedAlgebraRow<kUnion, kReply>("zunion"),
      SortedAlgebraRow<kInter, kReply>("zinter"),
      SortedAlgebraRow<kDiff, kReply>("zdiff"),
      SortedAlgebraRow<kUnion, kStore>("zunionstore"),
      SortedAlgebraRow<kInter, kStore>("zinterstore"),
      SortedAlgebraRow<kDiff, kStore>("zdiffstore"),
      SortedAlgebraRow<kInter, kCount>("zintercard"),
  };
  return kCommands;
}

}  // namespace kvd::resp
