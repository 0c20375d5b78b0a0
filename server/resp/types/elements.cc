#include "server/resp/types/elements.h"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/numeric/int128.h"
#include "common/random.h"

namespace kvd::resp {

Ranks PartOf(Ranks ranks, Side side, size_t count, size_t skipped) {
  skipped = std::min(skipped, ranks.size());
  count = std::min(count, ranks.size() - skipped);
  const size_t begin = side == Side::kFront ? ranks.begin + skipped : ranks.end - skipped - count;
  return {begin, begin + count};
}

Ranks RanksBetween(int64_t start, int64_t stop, size_t size) {
  const auto length = static_cast<int64_t>(size);
  const int64_t first = std::max<int64_t>(start < 0 ? start + length : start, 0);
  const int64_t last = std::min(stop < 0 ? stop + length : stop, length - 1);
  if (first > last) return {};
  return {static_cast<size_t>(first), static_cast<size_t>(last) + 1};
}

bool MayHandle(size_t bytes, Workspace& keys) {
  keys.Spend(sizeof(Element) + bytes);
  return !keys.has_failed();
}

bool IsOverfull(const Collection& grown, Workspace& keys) {
  if (!grown.is_paged() && !keys.around().paging.gives_pages()) {
    return grown.elements.bytes() + grown.by_score.bytes() > keys.around().max_value_bytes;
  }
  return grown.work() > keys.around().max_work && !MayHandle(grown.work(), keys);
}

bool MayRead(const Sequence& sequence, Ranks ranks, Workspace& keys) {
  const bool may_exceed =
      sequence.bytes() > keys.around().max_work && !sequence.omits_large_values();
  const size_t bytes = may_exceed ? sequence.BytesWithin(ranks) : 0;
  if (!MayHandle(bytes > keys.around().max_work ? bytes : ranks.size() * sizeof(Element), keys))
    return false;
  keys.Expect(ranks.size());
  return !keys.has_failed();
}

// It stops at a missing page, or a search would ask for all pages behind that one.
void VisitElements(const Sequence& sequence, Ranks ranks, Side from, Workspace& keys,
                   absl::FunctionRef<bool(const Element&)> visit) {
  constexpr size_t kMostAtOnce = 65'536;
  for (size_t done = 0; done < ranks.size();) {
    const Ranks part = PartOf(ranks, from, std::min(done + 1, kMostAtOnce), done);
    const std::vector<Element> elements = ReadElements(sequence, part, keys, from);
    if (elements.size() < part.size() || !std::ranges::all_of(elements, visit)) return;
    done += part.size();
  }
}

std::vector<Element> ReadElements(const Sequence& sequence, Ranks ranks, Workspace& keys,
                                  Side from) {
  if (!MayRead(sequence, ranks, keys)) return {};
  std::vector<Element> elements = sequence.Read(ranks);
  if (from == Side::kBack) std::ranges::reverse(elements);
  return elements;
}

std::vector<Member> ReadMembers(const Collection& members, Ranks ranks, Workspace& keys,
                                Side from) {
  const bool is_sorted = members.type() == CollectionType::kSortedSet;
  const Sequence& sequence = is_sorted ? members.by_score : members.elements;
  std::vector<Member> read;
  for (const Element& element : ReadElements(sequence, ranks, keys, from)) {
    read.push_back(is_sorted ? RankedMember(element) : MemberIn(members, element));
  }
  return read;
}

std::optional<std::string_view> LookUp(const Collection& members, std::string_view name,
                                       Workspace& keys) {
  return MayHandle(kWorkOfSeek + name.size(), keys) ? FindMember(members, name) : std::nullopt;
}

std::optional<size_t> LookUpSize(const Collection& members, std::string_view name,
                                 Workspace& keys) {
  return MayHandle(kWorkOfSeek + name.size(), keys) ? SizeOfMember(members, name) : std::nullopt;
}

Collection FindMembers(std::string_view key, CollectionType type, bool with_values,
                       Workspace& keys) {
  Collection members = keys.FindCollection(key, type);
  if (type == CollectionType::kHash && !with_values)
    members.elements = members.elements.WithoutLargeValues();
  return members;
}

std::vector<Member> DrawMembers(const Collection& members, int64_t count, Workspace& keys) {
  size_t pool = members.size();
  if (pool == 0 || std::cmp_greater_equal(count, pool)) {
    return ReadMembers(members, AllRanks(members), keys);
  }
  const size_t draws = std::min<size_t>(std::abs(count), Workspace::kMaxWork);
  // A reply that cannot fit is refused before any member is drawn.
  const size_t with_reply = draws * (sizeof(Member) + sizeof(Reply));
  keys.Spend(with_reply > keys.around().max_work ? with_reply : draws * sizeof(Member));
  keys.Expect(draws);
  if (keys.has_failed()) return {};
  Random random(Random(keys.NextDrawSeed()).Next());

  // The shuffle of Fisher and Yates, which notes only the places that it has changed.
  absl::flat_hash_map<size_t, size_t> moved;
  const auto rank_at = [&](size_t place) { return moved.contains(place) ? moved[place] : place; };
  std::vector<Member> drawn(draws);
  for (Member& member : drawn) {
    // A pass that has guessed the size a little wrong still asks for the right page.
    const size_t place = absl::Uint128High64(absl::uint128(random.Next()) * pool);
    member = MemberIn(members, members.elements.At(rank_at(place)));
    if (count > 0) moved.insert_or_assign(place, rank_at(--pool));
  }
  return drawn;
}

Reply Copied(std::string_view bytes, Workspace& keys) {
  keys.Spend(sizeof(Reply));
  keys.SpendOnCopy(bytes.size());
  return keys.has_failed() ? Reply() : Reply::Bulk(std::string(bytes));
}

Reply ValueReply(CollectionType type, std::string_view value, Workspace& keys) {
  if (type != CollectionType::kSortedSet) return Copied(value, keys);
  return MayHandle(sizeof(Reply), keys) ? Reply::Double(collection::ScoreIn(value)) : Reply();
}

Reply MembersReply(CollectionType type, const std::vector<Member>& members, bool with_values,
                   Workspace& keys) {
  Reply reply = with_values ? Reply::Pairs() : Reply::Array();
  for (const Member& member : members) {
    if (keys.has_failed()) break;
    reply.items.push_back(Copied(member.name, keys));
    if (with_values) reply.items.push_back(ValueReply(type, member.value, keys));
  }
  return reply;
}

// Redis gives a small set of integers in ascending order, and programs have come to rely on it.
Reply SetReply(const Collection& set, Ranks ranks, Workspace& keys) {
  constexpr size_t kSmallSet = 512;
  std::vector<Member> members = ReadMembers(set, ranks, keys);
  const auto number = [](const Member& member) { return ToInteger(member.name.substr(0, 21)); };
  const auto is_number = [&](const Member& member) { return number(member).has_value(); };
  if (set.size() <= kSmallSet && std::ranges::all_of(members, is_number)) {
    std::ranges::sort(members, {}, number);
  }
  return Reply::Set(MembersReply(set.type(), members, /*with_values=*/false, keys).items);
}

uint64_t ReplyBytesOf(const Sequence& sequence, Ranks ranks, Workspace& keys) {
  const uint64_t overhead = ranks.size() * (sizeof(Element) + sizeof(Reply));
  if (!keys.task().may_stream || sequence.bytes() + overhead <= LongReplyBytes(keys)) return 0;
  return overhead + (sequence.omits_large_values() ? 0 : sequence.BytesWithin(ranks));
}

Reply FirstItemOf(Reply array) {
  return array.items.empty() ? Reply::Null() : std::move(array.items.front());
}

Reply StoreResult(std::string_view key, const Collection& result, Workspace& keys) {
  keys.PutCollection(key, result, Expiry());
  return Reply::Integer(result.size());
}

}  // namespace kvd::resp
