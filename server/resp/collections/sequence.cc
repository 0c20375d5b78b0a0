#include "server/resp/collections/sequence.h"

#include <algorithm>
#include <utility>

#include "common/check.h"

namespace kvd::resp {
namespace {

// A leaf is split at twice this.
constexpr size_t kLeafRecords = 256;

template <typename Item>
auto IteratorAt(std::vector<Item>& items, size_t index) {
  return items.begin() + static_cast<ptrdiff_t>(index);
}

template <typename Part>
Part& Unshared(std::shared_ptr<Part>& part) {
  if (part.use_count() > 1) part = std::make_shared<Part>(*part);
  return *part;
}

}  // namespace

Sequence::Sequence(std::span<const std::string_view> records) {
  for (const std::string_view record : records) bytes_ += record.size();
  while (size() < records.size()) {
    const auto leaf = records.subspan(size(), std::min(kLeafRecords, records.size() - size()));
    leaves_->push_back({std::make_shared<Records>(leaf.begin(), leaf.end()), size() + leaf.size()});
  }
  first_leaves_ = leaves_;
}

size_t Sequence::LeafOf(size_t rank) const {
  return std::ranges::upper_bound(*leaves_, rank, {}, &Leaf::end) - leaves_->begin();
}

Element Sequence::At(size_t rank) const {
  KVD_CHECK_OP(<, rank, size());
  const Leaf& leaf = (*leaves_)[LeafOf(rank)];
  return collection::ElementOf((*leaf.records)[rank - leaf.begin()]);
}

std::vector<Element> Sequence::Read(Ranks ranks) const {
  std::vector<Element> elements;
  elements.reserve(ranks.size());
  for (size_t rank = ranks.begin; rank < ranks.end; ++rank) elements.push_back(At(rank));
  return elements;
}

Sequence::Leaves& Sequence::OwnLeaves() {
  if (leaves_.use_count() > 1) work_ += leaves_->size() * sizeof(Leaf);
  return Unshared(leaves_);
}

void Sequence::Insert(size_t rank, const Element& element) {
  KVD_CHECK_OP(<=, rank, size());
  if (inserted_ == nullptr) inserted_ = std::make_shared<std::forward_list<std::string>>();
  const std::string_view record = inserted_->emplace_front(collection::RecordOf(element));
  bytes_ += record.size();
  work_ += sizeof(std::string) + sizeof(std::string_view) + record.size();

  Leaves& leaves = OwnLeaves();
  if (leaves.empty()) leaves.push_back({std::make_shared<Records>()});
  const auto leaf = IteratorAt(leaves, std::min(LeafOf(rank), leaves.size() - 1));
  Records& records = Unshared(leaf->records);
  records.insert(IteratorAt(records, rank - leaf->begin()), record);
  for (Leaf& later : std::span(leaf, leaves.end())) ++later.end;
  if (records.size() < 2 * kLeafRecords) return;

  Leaf half{std::make_shared<Records>(IteratorAt(records, kLeafRecords), records.end()), leaf->end};
  records.resize(kLeafRecords);
  leaf->end = half.begin();
  leaves.insert(leaf + 1, std::move(half));
}

void Sequence::Erase(Ranks ranks) {
  KVD_CHECK_OP(<=, ranks.end, size());
  while (ranks.size() > 0) {
    Leaves& leaves = OwnLeaves();
    const auto leaf = IteratorAt(leaves, LeafOf(ranks.end - 1));
    Records& records = Unshared(leaf->records);
    const size_t count = ranks.end - std::max(ranks.begin, leaf->begin());
    const auto end = IteratorAt(records, ranks.end - leaf->begin());
    const auto begin = end - static_cast<ptrdiff_t>(count);
    for (const std::string_view record : std::span(begin, end)) bytes_ -= record.size();
    records.erase(begin, end);
    for (Leaf& later : std::span(leaf, leaves.end())) later.end -= count;
    if (records.empty()) leaves.erase(leaf);
    ranks.end -= count;
    work_ += count * sizeof(std::string_view);
  }
}

size_t Sequence::Seek(std::string_view key) const {
  const auto is_below = [key](auto record) { return collection::ElementOf(record).key < key; };
  const auto leaf = std::ranges::partition_point(
      *leaves_, [&](const Leaf& one) { return is_below(one.records->back()); });
  if (leaf == leaves_->end()) return size();
  const Records& records = *leaf->records;
  return leaf->begin() + (std::ranges::partition_point(records, is_below) - records.begin());
}

bool Sequence::HasAt(size_t rank, std::string_view key) const {
  return rank < size() && At(rank).key == key;
}

std::optional<std::string_view> Sequence::Find(std::string_view key) const {
  const size_t rank = Seek(key);
  return HasAt(rank, key) ? std::optional(At(rank).value) : std::nullopt;
}

bool Sequence::Put(const Element& element) {
  const size_t rank = Seek(element.key);
  const bool is_new = !HasAt(rank, element.key);
  if (!is_new && At(rank).value == element.value) return false;
  if (!is_new) Erase({rank, rank + 1});
  Insert(rank, element);
  return is_new;
}

bool Sequence::Remove(std::string_view key) {
  const size_t rank = Seek(key);
  if (!HasAt(rank, key)) return false;
  Erase({rank, rank + 1});
  return true;
}

void Sequence::AppendTo(std::string& out) const {
  for (const Leaf& leaf : *leaves_) {
    for (const std::string_view record : *leaf.records) out += record;
  }
}

}  // namespace kvd::resp
