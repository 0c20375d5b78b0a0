#include "client/backup/key_index.h"

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "common/hash.h"

namespace kvd::backup {

uint64_t FingerprintOf(const Record& record) {
  ByteWriter out;
  out.U8(record.part ? 1 : 0);
  out.U64(record.part.value_or(record.expires_at)).U64(Checksum64(record.value));
  return Hash64(out.bytes());
}

void KeyIndex::Add(const Record& record) {
  Append({.key_hash = Hash64(record.key),
          .fingerprint = FingerprintOf(record),
          .expires_at = record.expires_at});
}

void KeyIndex::Append(const Entry& entry) {
  if (!entries_.empty() && entries_.back().key_hash == entry.key_hash) {
    entries_.back().fingerprint += entry.fingerprint;
  } else {
    entries_.push_back(entry);
  }
}

void KeyIndex::BeginComparison() {
  std::deque<Entry> added = std::exchange(entries_, {});
  std::ranges::sort(added, {}, &Entry::key_hash);
  for (; !added.empty(); added.pop_front()) {
    added.front().state = KeyState::kMissing;
    Append(added.front());
  }
}

std::optional<size_t> KeyIndex::Find(std::string_view key) const {
  const uint64_t hash = Hash64(key);
  const auto found = std::ranges::lower_bound(entries_, hash, {}, &Entry::key_hash);
  if (found == entries_.end() || found->key_hash != hash) return std::nullopt;
  return static_cast<size_t>(found - entries_.begin());
}

bool KeyIndex::Has(std::string_view key, UnixMillis now) const {
  const auto place = Find(key);
  return place && entries_[*place].IsAlive(now);
}

KeyState KeyIndex::Compare(std::string_view key, uint64_t fingerprint) {
  const auto place = Find(key);
  KVD_CHECK(place.has_value(), "a key is compared that the backup lacks");
  Entry& entry = entries_[*place];
  entry.state = entry.fingerprint == fingerprint ? KeyState::kEqual : KeyState::kDifferent;
  return entry.state;
}

KeyState KeyIndex::StateOf(std::string_view key) const {
  const auto place = Find(key);
  return place ? entries_[*place].state : KeyState::kNew;
}

uint64_t KeyIndex::CountMissing(UnixMillis now) const {
  return static_cast<uint64_t>(std::ranges::count_if(entries_, [now](const Entry& entry) {
    return entry.state == KeyState::kMissing && entry.IsAlive(now);
  }));
}

}  // namespace kvd::backup
