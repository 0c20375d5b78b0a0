#include "server/node/locks/claim.h"

#include <algorithm>

#include "common/reserved_keys.h"
#include "server/partition/rules.h"

namespace kvd::node {
namespace {

// Whether `writer` changes a key in the ranges of `reader`, a scan or a range hold.
bool WritesIn(const Claim& writer, const Claim& reader) {
  const bool is_scan = reader.kind == Claim::Kind::kScan;
  if (is_scan ? writer.kind != Claim::Kind::kPrepare : writer.is_draft) return false;
  if (!is_scan && partition::IsBroken(partition::RangeRule::kNewKeyPassesHold)) return false;
  return std::ranges::any_of(writer.keys, [&](const Claim::Key& one) {
    const auto has_key = [&](const KeyRange& range) { return range.Contains(one.key); };
    return one.writes && (is_scan || !IsMessageKey(one.key)) &&
           std::ranges::any_of(reader.ranges, has_key);
  });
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
  if (!ranges.empty()) return WritesIn(other, *this);
  if (!other.ranges.empty()) return WritesIn(*this, other);
  const bool is_smaller = keys.size() <= other.keys.size();
  const std::vector<Key>& many = is_smaller ? other.keys : keys;
  return std::ranges::any_of(is_smaller ? keys : other.keys, [&](const Key& one) {
    const auto same = std::ranges::lower_bound(many, one.key, {}, &Key::key);
    return same != many.end() && same->key == one.key && (one.writes || same->writes);
  });
}

}  // namespace kvd::node
