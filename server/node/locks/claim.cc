#include "server/node/locks/claim.h"

#include <algorithm>

namespace kvd::node {
namespace {

bool PreparesIn(const Claim& claim, const KeyRange& range) {
  const auto writes_in_range = [&](const Claim::Key& one) {
    return one.writes && range.Contains(one.key);
  };
  return claim.kind == Claim::Kind::kPrepare && std::ranges::any_of(claim.keys, writes_in_range);
}

}  // namespace

Claim Claim::Of(Kind kind, std::span<const KeyWrite> items) {
  Claim claim{.kind = kind};
  claim.keys.reserve(items.size());
  for (const KeyWrite& item : items) {
    claim.keys.push_back({item.key, item.writes() || claim.reserves()});
    claim.bytes += item.bytes();
    if (item.action == KeyWrite::Action::kDraft) claim.is_draft = true;
  }
  std::ranges::sort(claim.keys, {}, &Key::key);
  return claim;
}

bool Claim::ConflictsWith(const Claim& other) const {
  if ((only_reads() && !other.proposes()) || (other.only_reads() && !proposes())) return false;
  if ((is_draft && other.reserves()) || (other.is_draft && reserves())) return false;
  if (kind == Kind::kScan) return PreparesIn(other, range);
  if (other.kind == Kind::kScan) return PreparesIn(*this, other.range);
  const bool is_smaller = keys.size() <= other.keys.size();
  const std::vector<Key>& many = is_smaller ? other.keys : keys;
  return std::ranges::any_of(is_smaller ? keys : other.keys, [&](const Key& one) {
    const auto same = std::ranges::lower_bound(many, one.key, {}, &Key::key);
    return same != many.end() && same->key == one.key && (one.writes || same->writes);
  });
}

}  // namespace kvd::node
