// Commands that hashes, sets and sorted sets have alike: they count, find, remove, draw and scan
// members.

#include <array>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/scan_options.h"
#include "server/resp/types/elements.h"

namespace kvd::resp {
namespace {

template <CollectionType kType>
Reply HasMember(const Words& words, Workspace& keys) {
  return Reply::Integer(
      LookUpSize(keys.FindCollection(words[1], kType), words[2], keys).has_value());
}

Reply AnswerFor(const Collection& members, std::string_view name, Workspace& keys) {
  const auto value = LookUp(members, name, keys);
  if (members.type() == CollectionType::kSet) return Reply::Integer(value.has_value());
  return value ? ValueReply(members.type(), *value, keys) : Reply::Null();
}

template <CollectionType kType>
Reply GetMember(const Words& words, Workspace& keys) {
  return AnswerFor(keys.FindCollection(words[1], kType), words[2], keys);
}

template <CollectionType kType>
Reply GetMembers(const Words& words, Workspace& keys) {
  (void)keys.FindCollection(words[1], kType);  // A wrong type fails before any slice.
  return SlicedReply(words.size() - 2, 0, keys, [&words](Ranks names, Workspace& in) {
    const Collection members = in.FindCollection(words[1], kType);
    Reply values = Reply::Array();
    for (const std::string& name : std::span(words).subspan(2 + names.begin, names.size())) {
      values.items.push_back(AnswerFor(members, name, in));
    }
    return values;
  });
}

template <CollectionType kType>
Reply RemoveMembers(const Words& words, Workspace& keys) {
  Collection members = keys.FindCollection(words[1], kType);
  const size_t before = members.size();
  for (const std::string& name : std::span(words).subspan(2)) RemoveMember(members, name);
  if (members.size() < before) keys.PutCollection(words[1], members);
  return Reply::Integer(before - members.size());
}

template <CollectionType kType>
Reply RandomMembers(const Words& words, Workspace& keys) {
  constexpr int64_t kMostDraws = int64_t{1} << 40U;
  if (kType == CollectionType::kSet && words.size() > 3) return SyntaxError();
  OptionReader options(words, 2);
  const int64_t count = options.has_more() ? ReadSignedCount(options.Next(), keys) : 1;
  if (count < -kMostDraws) return Reply::Error("ERR value is out of range");
  const bool with_values =
      options.Take(kType == CollectionType::kHash ? "withvalues" : "withscores");
  options.Finish(keys);
  const Collection members = FindMembers(words[1], kType, with_values, keys);
  Reply drawn = MembersReply(kType, DrawMembers(members, count, keys), with_values, keys);
  return words.size() > 2 ? std::move(drawn) : FirstItemOf(std::move(drawn));
}

struct MemberPage {
  std::vector<Member> members = {};
  uint64_t next_cursor = 0;
};

// As in Redis, a small collection comes in one page. Members with equal hashes share a page.
MemberPage ReadMemberPage(const Collection& members, const ScanOptions& options, Workspace& keys) {
  constexpr size_t kSmallCollection = 128;
  const Sequence& all = members.elements;
  const uint64_t most_bytes = keys.around().max_work / 4;  // Whatever COUNT says.
  const bool is_small = members.size() <= kSmallCollection && all.bytes() <= most_bytes;
  if (!IsHashed(members) || (options.cursor == 0 && is_small)) {
    return {ReadMembers(members, AllRanks(members), keys)};
  }
  const auto seek = [&](uint64_t hash) { return all.Seek(collection::NumberKey(hash)); };
  Ranks ranks = PartOf({seek(options.cursor), all.size()}, Side::kFront, options.count);
  while (all.bytes() > most_bytes && ranks.size() > 1 && all.BytesWithin(ranks) > most_bytes) {
    ranks.end -= ranks.size() / 2;
  }
  MemberPage page;
  if (ranks.end < all.size()) {
    page.next_cursor = collection::NumberIn(all.KeyAt(ranks.end - 1)) + 1;
    ranks.end = std::max(ranks.end, seek(page.next_cursor));
  }
  for (const Element& element : ReadElements(all, ranks, keys)) {
    page.members.push_back(MemberIn(members, element));
  }
  return page;
}

template <CollectionType kType>
Reply ScanMembers(const Words& words, Workspace& keys) {
  keys.Spend(Glob::kMaxPlaces * 256);  // For compiling the pattern.
  const auto read = ScanOptions::Read(std::span(words).subspan(2), /*of_hash=*/true);
  if (const auto* error = std::get_if<Reply>(&read)) return *error;
  const auto& options = std::get<ScanOptions>(read);
  if (options.omits_values && kType != CollectionType::kHash) return SyntaxError();
  const Collection members = FindMembers(words[1], kType, !options.omits_values, keys);
  MemberPage page = ReadMemberPage(members, options, keys);
  std::erase_if(page.members, [&](const Member& member) {
    return !MayHandle(member.name.size(), keys) || !options.match.Matches(member.name);
  });
  const bool with_values = kType != CollectionType::kSet && !options.omits_values;
  Reply found = Reply::Array(MembersReply(kType, page.members, with_values, keys).items);
  for (Reply& item : found.items) item.kind = Reply::Kind::kBulk;  // Scores too, even in RESP3.
  return ScanReply(page.next_cursor, std::move(found));
}

}  // namespace

std::span<const Command> MemberCommands() {
  using enum collection::Type;
  static constexpr std::array kCommands = {
      Command{"hlen", 2, kOneKey, kReads, CountElements<kHash>},
      Command{"scard", 2, kOneKey, kReads, CountElements<kSet>},
      Command{"zcard", 2, kOneKey, kReads, CountElements<kSortedSet>},
      Command{"hexists", 3, kOneKey, kReads, HasMember<kHash>},
      Command{"sismember", 3, kOneKey, kReads, HasMember<kSet>},
      Command{"hget", 3, kOneKey, kReads, GetMember<kHash>},
      Command{"zscore", 3, kOneKey, kReads, GetMember<kSortedSet>},
      Command{"hmget", -3, kOneKey, kReads, GetMembers<kHash>},
      Command{"smismember", -3, kOneKey, kReads, GetMembers<kSet>},
      Command{"zmscore", -3, kOneKey, kReads, GetMembers<kSortedSet>},
      Command{"hdel", -3, kOneKey, kRewrites, RemoveMembers<kHash>},
      Command{"srem", -3, kOneKey, kRewrites, RemoveMembers<kSet>},
      Command{"zrem", -3, kOneKey, kRewrites, RemoveMembers<kSortedSet>},
      Command{"hrandfield", -2, kOneKey, kReads, RandomMembers<kHash>},
      Command{"srandmember", -2, kOneKey, kReads, RandomMembers<kSet>},
      Command{"zrandmember", -2, kOneKey, kReads, RandomMembers<kSortedSet>},
      Command{"hscan", -3, kOneKey, kReads, ScanMembers<kHash>},
      Command{"sscan", -3, kOneKey, kReads, ScanMembers<kSet>},
      Command{"zscan", -3, kOneKey, kReads, ScanMembers<kSortedSet>},
  };
  return kCommands;
}

}  // namespace kvd::resp
