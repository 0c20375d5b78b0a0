// SORT. Its patterns name further keys, which it finds as a script does.

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/string_value.h"
#include "server/resp/types/elements.h"

namespace kvd::resp {
namespace {

struct SortOptions {
  std::optional<std::string_view> by;
  std::vector<std::string_view> gets;
  std::optional<std::string_view> destination;
  Side from = Side::kFront;
  bool is_alphabetic = false;
  bool keeps_order = false;
  size_t offset = 0;
  size_t count = kAllElements;
};

std::variant<SortOptions, Reply> ReadSortOptions(const Words& words, bool may_store) {
  SortOptions read;
  for (OptionReader options(words, 2); options.has_more();) {
    if (options.Take("asc")) {
      read.from = Side::kFront;
    } else if (options.Take("desc")) {
      read.from = Side::kBack;
    } else if (options.Take("alpha")) {
      read.is_alphabetic = true;
    } else if (options.Take("limit", 2)) {
      const auto offset = ToInteger(options.Next());
      const auto count = ToInteger(options.Next());
      if (!offset || !count) return NotAnInteger();
      read.offset = std::max<int64_t>(*offset, 0);
      read.count = *count < 0 ? kAllElements : *count;
    } else if (may_store && options.Take("store", 1)) {
      read.destination = options.Next();
    } else if (options.Take("by", 1)) {
      read.by = options.Next();
      if (read.by->find('*') == std::string_view::npos) read.keeps_order = true;
    } else if (options.Take("get", 1)) {
      read.gets.emplace_back(options.Next());
    } else {
      return SyntaxError();
    }
  }
  if (read.gets.empty()) read.gets = {"#"};
  return read;
}

std::vector<std::string_view> KeysOfSort(const Words& words) {
  const auto read = ReadSortOptions(words, /*may_store=*/true);
  const auto* options = std::get_if<SortOptions>(&read);
  if (options == nullptr || !options->destination) return {words[1]};
  return {words[1], *options->destination};
}

Flags FlagsOfSort(const Words& words) {
  return kFindsKeys | (KeysOfSort(words).size() > 1 ? kRewrites : Flags{kReads});
}

// What "#", "key*" or "key*->field" stands for: a string, or null.
Reply FollowSortPattern(std::string_view pattern, std::string_view name, Workspace& keys) {
  if (pattern == "#") return Copied(name, keys);
  if (!MayHandle(sizeof(Reply) + pattern.size() + name.size(), keys)) return {};
  const size_t star = pattern.find('*');
  if (star == std::string_view::npos) return Reply::Null();
  const size_t arrow = pattern.substr(0, pattern.size() - 1).find("->", star);
  std::string key(pattern.substr(0, arrow));
  key.replace(star, 1, name);
  if (arrow == std::string_view::npos) {
    return keys.TypeNameOf(key) == "string" ? StringReply(key, keys) : Reply::Null();
  }
  if (keys.TypeNameOf(key) != "hash") return Reply::Null();
  const Collection hash = keys.FindCollection(key, CollectionType::kHash);
  const auto value = LookUp(hash, pattern.substr(arrow + 2), keys);
  return value ? Copied(*value, keys) : Reply::Null();
}

Collection FindSortable(std::string_view key, Workspace& keys) {
  for (const CollectionType type : {CollectionType::kSet, CollectionType::kSortedSet}) {
    if (keys.TypeNameOf(key) == collection::NameOf(type)) return keys.FindCollection(key, type);
  }
  return keys.FindCollection(key, CollectionType::kList);
}

std::vector<std::string_view> ReadSortable(const Collection& source, Ranks ranks, Side from,
                                           Workspace& keys) {
  std::vector<std::string_view> names;
  if (source.type() == CollectionType::kList) {
    for (const Element& one : ReadElements(source.elements, ranks, keys, from))
      names.push_back(one.value);
  } else {
    for (const Member& one : ReadMembers(source, ranks, keys, from)) names.push_back(one.name);
  }
  return names;
}

struct WeighedName {
  std::string_view name;
  std::pair<double, std::string> weight;
};

// Equal numbers are ordered by the names. A missing text comes before an empty one.
WeighedName WeighName(std::string_view name, const SortOptions& options, Workspace& keys) {
  constexpr size_t kWorkOfSorting = 128;
  if (!MayHandle(kWorkOfSorting, keys)) return {};
  Reply weight = FollowSortPattern(options.by.value_or("#"), name, keys);
  if (options.is_alphabetic) {
    return {name, {weight.kind == Reply::Kind::kNull ? 0 : 1, std::move(weight.text)}};
  }
  const auto number = ToLenientDouble(weight.text);
  if (!number) keys.Fail("ERR One or more scores can't be converted into double");
  return {name, {number.value_or(0), std::string(name)}};
}

std::vector<std::string_view> SortNames(const Collection& source, const SortOptions& options,
                                        Workspace& keys) {
  const Ranks all = AllRanks(source);
  if (options.keeps_order) {
    return ReadSortable(source, PartOf(all, options.from, options.count, options.offset),
                        options.from, keys);
  }
  std::vector<WeighedName> weighed;
  for (const std::string_view name : ReadSortable(source, all, Side::kFront, keys)) {
    weighed.push_back(WeighName(name, options, keys));
  }
  if (keys.has_failed()) return {};
  std::ranges::stable_sort(weighed, [&](const WeighedName& a, const WeighedName& b) {
    return options.from == Side::kFront ? a.weight < b.weight : b.weight < a.weight;
  });
  const Ranks wanted = PartOf({0, weighed.size()}, Side::kFront, options.count, options.offset);
  std::vector<std::string_view> names;
  for (size_t rank = wanted.begin; rank < wanted.end; ++rank) names.push_back(weighed[rank].name);
  return names;
}

template <bool kMayStore>
Reply SortElements(const Words& words, Workspace& keys) {
  auto read = ReadSortOptions(words, kMayStore);
  if (const auto* error = std::get_if<Reply>(&read)) return *error;
  auto& options = std::get<SortOptions>(read);
  const Collection source = FindSortable(words[1], keys);
  if (options.keeps_order && source.type() == CollectionType::kSet) {  // It has no order to keep.
    options.keeps_order = false;
    options.is_alphabetic = true;
    options.by.reset();
  }
  Reply found = Reply::Array();
  for (const std::string_view name : SortNames(source, options, keys)) {
    if (keys.has_failed()) return {};
    for (const auto get : options.gets) found.items.push_back(FollowSortPattern(get, name, keys));
  }
  if (!options.destination) return found;
  Collection list(CollectionType::kList, keys.around().seed);
  for (const Reply& item : found.items) list.elements.Insert(list.size(), {.value = item.text});
  return StoreResult(*options.destination, list, keys);
}

constexpr std::array kSortCommands = {
    Command{"sort", -2, kOneKey, kRewrites | kFindsKeys, SortElements<true>, FlagsOfSort,
            KeysOfSort},
    Command{"sort_ro", -2, kOneKey, kReads | kFindsKeys, SortElements<false>},
};

}  // namespace

std::span<const Command> SortCommands() {
  return kSortCommands;
}

}  // namespace kvd::resp
