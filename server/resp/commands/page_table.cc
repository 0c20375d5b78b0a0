#include "server/resp/commands/page_table.h"

#include <algorithm>

#include "common/bytes.h"

namespace kvd::resp {
namespace {

// What is read between two passes. A wrong guess can ask for any number of pages.
constexpr uint64_t kMostLackingBytes = uint64_t{8} << 20U;
constexpr uint64_t kMostBytesAhead = uint64_t{1} << 20U;

constexpr uint64_t kMostBytesUncut = uint64_t{4} << 20U;

}  // namespace

const Page* PageTable::OfKey::Find(const PageLink& link) {
  if (link.is_split()) return FindSplit(link, /*with_value=*/false);
  Entry& entry = entries_[link.number];
  if (entry.used_in != table_.pass_) BeginUse(entry, link);
  const StoredPage& stored = entry.stored;
  if (stored.page != nullptr && stored.link == link) return stored.page.get();
  if (stored.link.number != 0) table_.damage_ = {key_, link.number};
  return nullptr;
}

const Page* PageTable::OfKey::FindSplit(const PageLink& leaf, bool with_value) {
  StoredPage& found = split_[{leaf.number, with_value}];
  if (found.page != nullptr) return found.page.get();
  auto record = Join(leaf, with_value ? leaf.bytes : 1);
  if (record && !with_value) {
    record = Join(leaf, collection::kRecordHeadBytes + ByteReader(*record).U32().value_or(0));
  }
  if (!record) return nullptr;
  found = DecodeSplitLeaf(leaf, *std::move(record), with_value).value_or(StoredPage());
  if (found.page == nullptr) table_.damage_ = {key_, leaf.number};
  return found.page.get();
}

std::optional<std::string> PageTable::OfKey::Join(const PageLink& leaf, uint64_t bytes) {
  std::vector<std::string_view> pieces;
  uint64_t index = 0;
  for (; index < leaf.parts() && index * leaf.piece_bytes < bytes; ++index) {
    const Page* page = Find(leaf.Piece(index));
    if (page != nullptr) pieces.push_back(collection::ElementOf(page->records.front()).value);
  }
  if (pieces.size() < index) return std::nullopt;
  std::string record;
  record.reserve(std::min(leaf.bytes, index * leaf.piece_bytes));
  for (const std::string_view piece : pieces) record += piece;
  return record;
}

// Only the first use in a pass asks the cache, which another thread may fill meanwhile.
void PageTable::OfKey::BeginUse(Entry& entry, const PageLink& link) {
  entry.used_in = table_.pass_;
  if (entry.stored.link != link) {
    if (table_.cut_pass_ == 0 && table_.used_bytes_ >= kMostBytesUncut)
      table_.cut_pass_ = table_.pass_;
    if (table_.is_cut_short()) return Replace(entry, {});
    Replace(entry, table_.cache_.Find(key_, link).value_or(StoredPage()));
  }
  table_.used_bytes_ += entry.bytes();
  if (entry.stored.link == link || table_.lacking_bytes_ >= kMostLackingBytes) return;
  wanted_[link.number] = {link, /*is_needed=*/true};
  table_.lacking_bytes_ += link.page_bytes();
}

bool PageTable::OfKey::IsDamaged(const PageLink& link) const {
  const auto found = entries_.find(link.number);
  if (found == entries_.end()) return false;
  return found->second.stored.link == link && found->second.stored.page == nullptr;
}

void PageTable::OfKey::Prefetch(const PageLink& link) {
  if (table_.ahead_bytes_ >= kMostBytesAhead || wanted_.contains(link.number)) return;
  table_.ahead_bytes_ += link.page_bytes();
  if (!table_.cache_.Has(key_, link)) wanted_[link.number] = {link};
}

// A script in which each page leads to the next would otherwise need a pass for each.
uint64_t PageTable::OfKey::read_ahead() const {
  constexpr uint32_t kUsualPasses = 8;
  if (table_.pass_ <= kUsualPasses || table_.ahead_bytes_ >= kMostBytesAhead) return 0;
  return uint64_t{4096} << std::min(table_.pass_ - kUsualPasses, 7U);
}

void PageTable::OfKey::Load(StoredPage stored) {
  Entry& entry = entries_[stored.link.number];
  Replace(entry, std::move(stored));
}

void PageTable::OfKey::AddStampsTo(Stamps& stamps) const {
  for (const auto& [number, entry] : entries_) stamps.try_emplace(number, entry.stored.link.stamp);
}

void PageTable::OfKey::Replace(Entry& entry, StoredPage stored) {
  table_.held_bytes_ -= entry.bytes();
  entry.stored = std::move(stored);
  table_.held_bytes_ += entry.bytes();
}

void PageTable::OfKey::BeginPass() {
  wanted_.clear();
  split_.clear();
}

void PageTable::OfKey::ForgetUnused() {
  for (auto& [number, entry] : entries_) {
    if (entry.used_in != table_.pass_ && entry.stored.page != nullptr) Replace(entry, {});
  }
}

void PageTable::BeginPass() {
  ++pass_;
  used_bytes_ = lacking_bytes_ = ahead_bytes_ = 0;
  damage_.reset();
  for (auto& [key, pages] : keys_) pages.BeginPass();
}

void PageTable::ForgetUnused() {
  for (auto& [key, pages] : keys_) pages.ForgetUnused();
}

}  // namespace kvd::resp
