#include "server/resp/collections/members.h"

namespace kvd::resp {
namespace {

std::string KeyOfMember(const Collection& members, std::string_view name) {
  if (!IsHashed(members)) return std::string(name);
  return collection::MemberKey(name, collection::NumberIn(members.attributes));
}

void Unrank(Collection& members, std::string_view name) {
  if (const auto score = FindMember(members, name)) {
    members.by_score.Remove(RankingKey({name, *score}));
  }
}

}  // namespace

Member MemberIn(const Collection& members, const Element& element) {
  return {element.key.substr(IsHashed(members) ? collection::kNumberBytes : 0), element.value};
}

Member RankedMember(const Element& element) {
  return {element.key.substr(collection::kNumberBytes),
          element.key.substr(0, collection::kNumberBytes)};
}

std::string RankingKey(const Member& member) {
  std::string key(member.value);
  key += member.name;
  return key;
}

std::optional<std::string_view> FindMember(const Collection& members, std::string_view name) {
  return members.elements.Find(KeyOfMember(members, name));
}

std::optional<size_t> SizeOfMember(const Collection& members, std::string_view name) {
  return members.elements.SizeOfValue(KeyOfMember(members, name));
}

bool PutMember(Collection& members, const Member& member) {
  if (members.type() == CollectionType::kSortedSet) {
    Unrank(members, member.name);
    members.by_score.Put({RankingKey(member)});
  }
  return members.elements.Put({KeyOfMember(members, member.name), member.value});
}

bool RemoveMember(Collection& members, std::string_view name) {
  if (members.type() == CollectionType::kSortedSet) Unrank(members, name);
  return members.elements.Remove(KeyOfMember(members, name));
}

void RemoveRanked(Collection& members, Ranks ranks) {
  for (const Element& ranked : members.by_score.Read(ranks)) {
    members.elements.Remove(KeyOfMember(members, RankedMember(ranked).name));
  }
  members.by_score.Erase(ranks);
}

}  // namespace kvd::resp
