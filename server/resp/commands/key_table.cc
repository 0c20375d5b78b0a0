#include "server/resp/commands/key_table.h"

#include <algorithm>
#include <deque>
#include <span>
#include <utility>

#include "server/partition/edit.h"
#include "server/partition/patch.h"

namespace kvd::resp {
namespace {

Expiry ExpiryIn(const node::Found& head) {
  if (head.expires_at == 0) return {};
  return {{partition::Lifetime::Kind::kUntil, head.expires_at},
          head.expires_at,
          std::max<int64_t>(1, static_cast<int64_t>(head.expires_in_ms))};
}

bool IsDeleted(const KeyTable::Slot& slot) {
  return slot.change.value && !slot.change.value->is_set();
}

bool NeedsWrite(const KeyTable::Slot& slot) {
  const bool was_absent = slot.known != Extent::kNothing && slot.version == 0;
  return slot.is_changed() && !(was_absent && IsDeleted(slot));
}

// A full disk takes a patch that does not grow its value, but no put. And only at a patch do
// replicas see that a stream has kept its entries.
std::optional<std::string> PatchFor(KeyTable::Slot& slot) {
  Value& value = slot.value();
  if (!slot.stored.is_set() || value.is_string()) return std::nullopt;
  std::string patch = partition::MakePatch(slot.stored.Bytes(), value.Bytes());
  const bool is_useless = patch.size() >= value.size() && value.size() > slot.stored.size();
  if (is_useless && slot.stored.type() != CollectionType::kStream) return std::nullopt;
  return patch;
}

// Replaces `bytes` by a patch of `before`, if that is smaller. Returns whether it has.
bool TryPatch(std::string_view before, std::string_view& bytes, std::deque<std::string>& patches) {
  if (before.empty()) return false;
  std::string patch = partition::MakePatch(before, bytes);
  if (patch.size() >= bytes.size()) return false;
  bytes = patches.emplace_back(std::move(patch));
  return true;
}

std::string EncodeWithPages(partition::Edit edit, std::string_view old_root,
                            std::span<const PageWrite> writes) {
  using Kind = partition::PartChange::Kind;
  std::deque<std::string> patches;
  edit.is_patch = TryPatch(old_root, edit.value, patches);
  for (const auto& [number, part, before] : writes) {
    partition::PartChange change{number, Kind::kRemove};
    if (part != nullptr) {
      change.bytes = *part;
      change.kind = TryPatch(before, change.bytes, patches) ? Kind::kPatch : Kind::kPut;
    }
    edit.parts.push_back(change);
  }
  return EncodeEdit(edit);
}

// Whether it is a collection that has pages, or replaces one. A patch would keep the old pages.
bool NeedsEdit(KeyTable::Slot& slot) {
  if (slot.value().is_string()) return false;
  return slot.value().is_paged() || (slot.stored.is_set() && slot.stored.is_paged());
}

// Leaves the new root in the slot.
std::string EditFor(KeyTable::Slot& slot, const KeyTable::Sealing& how,
                    std::vector<KeyTable::Tree>& trees) {
  Value& value = slot.value();
  const Collection* old = slot.stored.collection();
  partition::Edit edit{.shrinks = old != nullptr && value.size() <= old->bytes()};
  if (!value.is_paged()) {
    edit.value = value.Bytes();
    return EncodeEdit(edit);
  }
  std::string_view old_root;
  if (value.collection()->has_stored_pages()) {
    edit.base = partition::Edit::Base::kKey;
    old_root = slot.stored.Bytes();
  }
  auto [root, writes] = value.collection()->Seal(how.stamp, how.split_above);
  value = Value(std::move(root));
  edit.value = value.Bytes();
  trees.push_back({slot.key, std::move(writes), collection::PagedHeadOf(edit.value)->unswept > 0});
  return EncodeWithPages(std::move(edit), old_root, trees.back().writes);
}

node::KeyWrite ItemFor(KeyTable::Slot& slot, const KeyTable::Sealing& how,
                       std::vector<KeyTable::Tree>& trees) {
  using Action = node::KeyWrite::Action;
  node::KeyWrite write{.key = std::string(slot.key), .action = Action::kCheck};
  if (slot.known != Extent::kNothing) write.if_version = slot.version;
  if (!NeedsWrite(slot)) return write;
  write.lifetime = slot.expiry().lifetime;
  if (IsDeleted(slot)) {
    write.action = Action::kDelete;
  } else if (!slot.change.value) {
    write.action = Action::kTouch;
  } else if (NeedsEdit(slot)) {
    write.action = Action::kEdit;
    write.value = EditFor(slot, how, trees);
  } else if (auto patch = PatchFor(slot)) {
    write.action = Action::kPatch;
    write.value = *std::move(patch);
  } else {
    write.action = Action::kPut;
    write.value = slot.value().Bytes();
  }
  return write;
}

}  // namespace

void KeyTable::Load(std::string_view key, const node::Found& head, Value value) {
  Slot& slot = At(key);
  const Version assumed = std::exchange(slot.is_noted, false) ? 0 : slot.version;
  has_guessed_wrong_ = has_guessed_wrong_ || head.version != assumed || slot.version != assumed;
  slot.known = head.version == 0 || value.is_set() ? Extent::kValue : Extent::kHead;
  slot.has_parts = head.has_parts;
  slot.version = head.version;
  slot.stored = std::move(value);
  slot.stored_expiry = ExpiryIn(head);
  slot.lacks_expiry = false;
}

void KeyTable::Load(std::string_view key, const KeyGuess& guess) {
  Slot& slot = At(key);
  slot.known = Extent::kValue;
  slot.has_parts = guess.has_parts;
  slot.version = guess.version;
  slot.stored = guess.value;
  slot.lacks_expiry = guess.has_expiry;
}

std::vector<std::string_view> KeyTable::GuessFrom(GuessSource* source) {
  guesses_ = source;
  return std::exchange(guessed_, {});
}

void KeyTable::BeginPass() {
  for (auto& [key, slot] : slots_) {
    slot.change = {};
    slot.is_noted = false;
    slot.used_by = 0;
  }
  unread_ = {};
  if (pages_ != nullptr) pages_->BeginPass();
  has_guessed_wrong_ = false;
}

void KeyTable::ForgetAll() {
  for (auto& [key, slot] : slots_) slot = {.key = key};
  pages_.reset();
}

void KeyTable::ForgetUnused() {
  for (auto& [key, slot] : slots_) {
    if (slot.used_by == 0) slot = {.key = key};
  }
}

KeyTable::Slot& KeyTable::At(std::string_view key) {
  auto at = slots_.lower_bound(key);
  if (at == slots_.end() || at->first != key) {
    at = slots_.try_emplace(at, std::string(key));
    at->second.key = at->first;
  }
  return at->second;
}

PageSource& KeyTable::PagesOf(const Slot& slot, PageCache& cache) {
  if (pages_ == nullptr) pages_ = std::make_unique<PageTable>(cache);
  return pages_->Of(slot.key);
}

void KeyTable::Need(Slot& slot, Extent extent) {
  if (slot.known >= extent || slot.change.value) return;
  const bool may_guess = guesses_ != nullptr && slot.known == Extent::kNothing && !slot.is_noted;
  const KeyGuess* guess = may_guess ? guesses_->GuessOf(slot.key) : nullptr;
  if (guess == nullptr) return Note(slot, extent);
  Load(slot.key, *guess);
  guessed_.push_back(slot.key);
}

Expiry KeyTable::ExpiryOf(Slot& slot) {
  if (slot.lacks_expiry && !slot.is_changed()) Note(slot, Extent::kValue);
  return slot.exists() ? slot.expiry() : Expiry();
}

void KeyTable::Note(Slot& slot, Extent extent) {
  unread_.extent = std::max(unread_.extent, extent);
  if (!std::exchange(slot.is_noted, true)) unread_.keys.push_back(slot.key);
}

void KeyTable::Write(Slot& slot, Change change) {
  if (slot.saved_at != depth_) {
    journal_.push_back({&slot, std::move(slot.change), std::exchange(slot.saved_at, depth_)});
  }
  slot.change = std::move(change);
}

size_t KeyTable::Save() {
  ++depth_;
  return journal_.size();
}

// The enclosing savepoint needs only the oldest state of each key.
void KeyTable::Keep(size_t savepoint) {
  --depth_;
  for (size_t i = savepoint; i < journal_.size(); ++i) journal_[i].slot->saved_at = depth_;
  const auto is_needless = [this](const Saved& saved) { return saved.saved_at == depth_; };
  journal_.erase(std::remove_if(journal_.begin() + savepoint, journal_.end(), is_needless),
                 journal_.end());
}

bool KeyTable::Undo(size_t savepoint) {
  --depth_;
  const bool had_writes = journal_.size() > savepoint;
  for (; journal_.size() > savepoint; journal_.pop_back()) {
    Saved& saved = journal_.back();
    saved.slot->change = std::move(saved.change);
    saved.slot->saved_at = saved.saved_at;
  }
  return had_writes;
}

KeyTable::Commit KeyTable::Seal(const Sealing& how) {
  Commit commit;
  for (auto& [key, slot] : slots_) {
    const bool was_read = slot.used_by != 0 && slot.known != Extent::kNothing;
    if (!was_read && !slot.is_changed()) continue;
    commit.items.push_back(ItemFor(slot, how, commit.trees));
  }
  return commit;
}

bool KeyTable::HasWrites() const {
  return std::ranges::any_of(slots_, [](const auto& one) { return NeedsWrite(one.second); });
}

std::vector<std::string_view> KeyTable::UsedKeys(Extent extent) const {
  std::vector<std::string_view> keys;
  for (const auto& [key, slot] : slots_) {
    if (slot.used_by != 0 && slot.known >= extent) keys.emplace_back(key);
  }
  return keys;
}

uint64_t KeyTable::Footprint() const {
  uint64_t bytes = pages_ != nullptr ? pages_->footprint() : 0;
  for (const auto& [key, slot] : slots_) {
    bytes += sizeof slot + key.size() + (slot.stored.is_set() ? slot.stored.size() : 0);
  }
  return bytes;
}

}  // namespace kvd::resp
