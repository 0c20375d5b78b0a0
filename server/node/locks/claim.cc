#include "server/node/locks/claim.h"

#include <algorithm>

#include "common/event_log.h"
#include "common/reserved_keys.h"
#include "common/sabotage.h"

namespace kvd::node {
namespace {

// Whether `writer` changes a key in the ranges of `reader`.
bool WritesIn(const Claim& writer, const Claim& reader) {
  const bool is_scan = reader.kind == Claim::Kind::kScan;
  if (is_scan ? writer.kind != Claim::Kind::kPrepare : writer.is_draft) return false;
  if (!is_scan && IsBroken(Rule::kNewKeyPassesHold)) return false;
  return std::ranges::any_of(writer.keys, [&](const Claim::Key& one) {
    const auto has_key = [&](const KeyRange& range) { return range.Contains(one.key); };
    return one.writes && (is_scan || !IsMessageKey(one.key)) &&
           std::ranges::any_of(reader.ranges, has_key);
  });
}

// Whether `other` uses a key that an event of `writer` may get.
bool MayAppendTo(const Claim& writer, const Claim& other) {
  if (other.kind == Claim::Kind::kScan && writer.kind != Claim::Kind::kPrepare) return false;
  return std::ranges::any_of(writer.logs, [&](const std::string& log) {
    const auto is_event = [&](const Claim::Key& one) {
      return EventPositionOf(one.key, log).has_value();
    };
    const auto has_events = [&](const KeyRange& range) { return range.Overlaps(EventRange(log)); };
    return std::ranges::any_of(other.keys, is_event) ||
           std::ranges::any_of(other.ranges, has_events);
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
    if (item.is_append() && !IsBroken(Rule::kEventsAreNotClaimed)) {
      claim.logs.push_back(item.key);
    }
  }
  std::ranges::sort(claim.keys, {}, &Key::key);
  return claim;
}

bool Claim::ConflictsWith(const Claim& other) const {
  if ((only_reads() && !other.proposes()) || (other.only_reads() && !proposes())) return false;
  if ((is_draft && other.reserves()) || (other.is_draft && reserves())) return false;
  if (MayAppendTo(*this, other) || MayAppendTo(other, *this)) return true;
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
