#include "server/resp/scripts/script_catalog.h"

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::resp {
namespace {

// The layout is format u8 | flushes u64, and for each entry: owner u64 | bytes u32 | SHA-1.
constexpr uint8_t kCatalogFormat = 1;

constexpr size_t CatalogBytesFor(size_t entries) {
  return 1 + 8 + entries * (8 + 4 + kSha1Digits);
}

}  // namespace

std::optional<ScriptCatalog> ScriptCatalog::Decode(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.U8() != kCatalogFormat) return std::nullopt;
  ScriptCatalog catalog;
  catalog.flushes_ = in.U64().value_or(0);
  while (!in.exhausted()) {
    Entry entry{in.U64().value_or(0), in.U32().value_or(0),
                std::string(in.Raw(kSha1Digits).value_or(""))};
    if (!in.ok() || entry.bytes < kLeastBytes) return std::nullopt;
    catalog.Append(std::move(entry));
  }
  return catalog;
}

std::string ScriptCatalog::Encode() const {
  ByteWriter out;
  out.U8(kCatalogFormat).U64(flushes_);
  for (const Entry& entry : oldest_first_) out.U64(entry.owner).U32(entry.bytes).Raw(entry.sha1);
  return out.Take();
}

void ScriptCatalog::Add(std::string_view owner, const ScriptText& script,
                        uint64_t max_value_bytes) {
  const uint64_t hash = Hash64(owner);
  const auto known = std::ranges::find_if(oldest_first_, [&](const Entry& entry) {
    return entry.owner == hash && entry.sha1 == script.sha1;
  });
  if (known != oldest_first_.end()) oldest_first_.splice(oldest_first_.end(), oldest_first_, known);
  Append({hash, static_cast<uint32_t>(std::max(script.source.size(), kLeastBytes)), script.sha1});
  while (shares_.contains(hash) && shares_.at(hash) > ScriptCache::kMaxBytesPerOwner)
    DropOldest(hash);
  const auto bytes_of = [](const auto& share) { return share.second; };
  while (bytes_ > ScriptCache::kMaxBytes ||
         (oldest_first_.size() > 1 && CatalogBytesFor(oldest_first_.size()) > max_value_bytes)) {
    DropOldest(std::ranges::max_element(shares_, {}, bytes_of)->first);
  }
}

void ScriptCatalog::Flush(std::string_view owner) {
  const uint64_t hash = Hash64(owner);
  while (shares_.contains(hash)) DropOldest(hash);
}

void ScriptCatalog::FlushAll() {
  if (!empty()) ++flushes_;
  while (!empty()) DropOldest(oldest_first_.front().owner);
}

bool ScriptCatalog::IsRecent(std::string_view owner, const std::string& sha1) const {
  const uint64_t hash = Hash64(owner);
  constexpr uint64_t kHalf = ScriptCache::kMaxBytesPerOwner / 2;
  uint64_t newer_bytes = kHalf;
  for (const Entry& entry : oldest_first_) {
    if (entry.owner == hash) newer_bytes = entry.sha1 == sha1 ? 0 : newer_bytes + entry.bytes;
  }
  return newer_bytes < kHalf;
}

std::set<std::string> ScriptCatalog::ScriptsNotIn(const ScriptCatalog& other) const {
  std::set<std::string> sha1s;
  for (const Entry& entry : oldest_first_) {
    if (!other.Has(entry.sha1)) sha1s.insert(entry.sha1);
  }
  return sha1s;
}

void ScriptCatalog::Append(Entry entry) {
  if (!owners_[entry.sha1].insert(entry.owner).second) return;
  shares_[entry.owner] += entry.bytes;
  bytes_ += entry.bytes;
  oldest_first_.push_back(std::move(entry));
}

void ScriptCatalog::DropOldest(uint64_t owner) {
  const auto entry = std::ranges::find(oldest_first_, owner, &Entry::owner);
  owners_.at(entry->sha1).erase(owner);
  if (owners_.at(entry->sha1).empty()) owners_.erase(entry->sha1);
  shares_.at(owner) -= entry->bytes;
  if (shares_.at(owner) == 0) shares_.erase(owner);
  bytes_ -= entry->bytes;
  oldest_first_.erase(entry);
}

}  // namespace kvd::resp
