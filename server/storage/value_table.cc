#include "server/storage/value_table.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <string>
#include <utility>

namespace kvd::storage {
namespace {

// Average bytes per row used by the hash index, the row vector and the allocator.
constexpr uint64_t kRowBookkeeping = 32;

// One eviction skips at most this many recently read rows, which bounds its time.
constexpr int kMaxSparedRows = 16;

uint32_t ValueBytes(const StoredValue* value) {
  if (value == nullptr) return 0;
  return static_cast<uint32_t>(value->value.size() + (value->has_parts() ? sizeof(PartsId) : 0));
}

}  // namespace

PartsId TableRow::parts() const {
  PartsId id = 0;
  if (has_parts_) std::memcpy(&id, bytes() + key_bytes_ + value_size(), sizeof(id));
  return id;
}

std::optional<StoredHead> TableRow::head() const {
  if (!is_present_) return std::nullopt;
  return StoredHead{
      .version = version_, .bytes = value_size(), .expires_at = expires_at_, .parts = parts()};
}

std::optional<StoredValue> TableRow::value() const {
  if (!is_present_) return std::nullopt;
  return StoredValue{.version = version_,
                     .value = std::string(bytes() + key_bytes_, value_size()),
                     .expires_at = expires_at_,
                     .parts = parts()};
}

const TableRow* ValueTable::Find(std::string_view key) const {
  index_.prefetch(key);  // The slot is loaded beside its control byte, and not after it.
  const auto found = index_.find(key);
  return found == index_.end() ? nullptr : *found;
}

std::optional<std::optional<StoredHead>> ValueTable::FindHead(std::string_view key) const {
  if (const TableRow* row = Find(key)) return std::make_optional(row->head());
  if (const auto head = heads_.Find(key)) return std::make_optional(head);
  return std::nullopt;
}

void ValueTable::Write(std::string_view key, const StoredValue* value, bool is_overwrite) {
  bool is_stored = is_overwrite;
  if (const auto found = index_.find(key); found != index_.end()) {
    TableRow& row = **found;
    MakeDirty(row);
    if (row.value_bytes_ == ValueBytes(value)) return Fill(row, value);
    is_stored = row.is_stored_;
    Remove(row);
  }
  AddDirty(key, value).is_stored_ = is_stored;
}

void ValueTable::Remember(std::string_view key, const StoredValue* value) {
  if (index_.contains(key)) return;
  TableRow& row = AddDirty(key, value);
  row.MarkHandedOn();
  MoveTo(row, clean_++);
  dirty_bytes_ -= MemoryOf(row);
  total_.dirty -= MemoryOf(row);
  total_.clean += MemoryOf(row);
}

std::span<const ValueTable::OwnedRow> ValueTable::TakeDirty() {
  total_.dirty -= dirty_bytes_;
  total_.clean += std::exchange(dirty_bytes_, 0);
  return std::span(rows_).subspan(std::exchange(clean_, rows_.size()));
}

// The last clean row fills the gap. It lands just behind the CLOCK hand, so this sweep skips it.
bool ValueTable::EvictNext(bool may_keep_head) {
  for (int spared = 0; hand_ < clean_; ++spared) {
    TableRow& row = *rows_[hand_++];
    const bool was_read = row.was_read_.exchange(false, std::memory_order_relaxed);
    if (was_read && spared < kMaxSparedRows) continue;
    total_.heads -= heads_.bytes();
    heads_.Set(row.key(), row.head(), may_keep_head);
    total_.heads += heads_.bytes();
    Remove(row);
    return true;
  }
  hand_ = 0;
  if (rows_.size() < rows_.capacity() / 4) {
    rows_.shrink_to_fit();
    index_.rehash(0);
  }
  return false;
}

void ValueTable::EvictDownTo(size_t clean_rows) {
  while (clean_ > clean_rows) EvictNext();
}

void ValueTable::EvictNewLargeRows(uint64_t bytes) {
  constexpr uint32_t kLargeBytes = 16U << 10U;
  for (size_t at = clean_; at-- > 0 && bytes > 0;) {
    TableRow& row = *rows_[at];
    bytes -= std::min(bytes, MemoryOf(row));
    const bool was_read = row.was_read_.load(std::memory_order_relaxed);
    if (row.value_bytes_ >= kLargeBytes && !was_read) Remove(row);
  }
}

void ValueTable::ForgetHeads() {
  total_.heads -= heads_.bytes();
  heads_.Clear();
}

uint64_t ValueTable::MemoryOf(const TableRow& row) {
  return kRowBookkeeping + sizeof(TableRow) + row.key_bytes_ + row.value_bytes_;
}

void ValueTable::Fill(TableRow& row, const StoredValue* value) {
  row.is_present_ = value != nullptr;
  if (value == nullptr) return;
  row.version_ = value->version;
  row.expires_at_ = value->expires_at;
  row.has_parts_ = value->has_parts();
  char* const to = row.bytes() + row.key_bytes_;
  const size_t size = value->value.copy(to, value->value.size());
  if (row.has_parts_) std::memcpy(to + size, &value->parts, sizeof(PartsId));
}

TableRow& ValueTable::AddDirty(std::string_view key, const StoredValue* value) {
  void* memory = ::operator new(sizeof(TableRow) + key.size() + ValueBytes(value));
  TableRow& row = *rows_.emplace_back(new (memory) TableRow);
  row.key_bytes_ = static_cast<uint32_t>(key.copy(row.bytes(), key.size()));
  row.value_bytes_ = ValueBytes(value);
  row.position_ = static_cast<uint32_t>(rows_.size() - 1);
  Fill(row, value);
  index_.insert(&row);
  dirty_bytes_ += MemoryOf(row);
  total_.dirty += MemoryOf(row);
  return row;
}

void ValueTable::MakeDirty(TableRow& row) {
  if (row.position_ >= clean_) return;
  MoveTo(row, --clean_);
  dirty_bytes_ += MemoryOf(row);
  total_.dirty += MemoryOf(row);
  total_.clean -= MemoryOf(row);
}

// The row is made dirty first, so that clean rows and dirty rows each stay contiguous.
void ValueTable::Remove(TableRow& row) {
  MakeDirty(row);
  MoveTo(row, rows_.size() - 1);
  dirty_bytes_ -= MemoryOf(row);
  total_.dirty -= MemoryOf(row);
  index_.erase(&row);
  rows_.pop_back();
}

void ValueTable::MoveTo(TableRow& row, size_t position) {
  rows_[position]->position_ = row.position_;
  std::swap(rows_[position], rows_[row.position_]);
  row.position_ = static_cast<uint32_t>(position);
}

}  // namespace kvd::storage
