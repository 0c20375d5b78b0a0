// Hashes, sets and sorted sets as maps from the name of a member to its value. In a set that value
// is empty, and in a sorted set it is a collection::ScoreKey().
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/resp/collections/collection.h"

namespace kvd::resp {

struct Member {
  std::string_view name;
  std::string_view value;
};

// Whether the members are in the order of their hashes, and not of their names.
[[nodiscard]] inline bool IsHashed(const Collection& members) {
  return !members.attributes.empty();
}

// Reads an element of `members.elements`.
[[nodiscard]] Member MemberIn(const Collection& members, const Element& element);

// Reads an element of Collection::by_score, and makes its key.
[[nodiscard]] Member RankedMember(const Element& element);
[[nodiscard]] std::string RankingKey(const Member& member);

[[nodiscard]] std::optional<std::string_view> FindMember(const Collection& members,
                                                         std::string_view name);

// The size of its value, which need not be read for that.
[[nodiscard]] std::optional<size_t> SizeOfMember(const Collection& members, std::string_view name);

// Returns whether the member is new.
bool PutMember(Collection& members, const Member& member);

// Returns whether the member was there.
bool RemoveMember(Collection& members, std::string_view name);

// Removes the members of a sorted set that have these ranks by score.
void RemoveRanked(Collection& members, Ranks ranks);

}  // namespace kvd::resp
