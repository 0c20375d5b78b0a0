#include "server/resp/rounds/drafts.h"

#include <cstdint>

namespace kvd::resp {
namespace {

bool HasNewTree(const node::KeyWrite& item) {
  if (!item.has_edit()) return false;
  const auto edit = partition::DecodeEdit(item.value);
  return edit && edit->base == partition::Edit::Base::kNone && !edit->parts.empty();
}

// The largest item with a new tree, if the items do not fit one write, but would without those.
std::optional<size_t> FindItemToDraft(std::span<const node::KeyWrite> items) {
  uint64_t bytes = 0;
  for (const node::KeyWrite& item : items) bytes += item.bytes();
  if (bytes <= partition::Mutation::kMaxBytes) return std::nullopt;
  std::optional<size_t> largest;
  for (size_t at = 0; at < items.size(); ++at) {
    if (!HasNewTree(items[at])) continue;
    bytes -= items[at].value.size();
    if (!largest || items[at].bytes() > items[*largest].bytes()) largest = at;
  }
  return bytes <= partition::Mutation::kMaxBytes ? largest : std::nullopt;
}

}  // namespace

bool Drafts::AreNeededFor(std::span<const node::KeyWrite> items) {
  return FindItemToDraft(items).has_value();
}

std::optional<node::KeyWrite> Drafts::Next() {
  constexpr uint64_t kBytesPerWrite = partition::Mutation::kMaxBytes / 2;
  if (!edit_) {
    const auto item = FindItemToDraft(items_);
    if (!item) return std::nullopt;
    item_ = *item;
    edit_ = partition::DecodeEdit(items_[item_].value);
  }
  std::vector<partition::PartChange>& left = edit_->parts;
  auto end = left.begin();
  for (uint64_t bytes = 0; end != left.end(); ++end) {
    bytes += partition::PartChange::kOverheadBytes + end->bytes.size();
    if (bytes > kBytesPerWrite && end != left.begin()) break;
  }
  const partition::Edit piece{
      .base = edit_->base, .draft = edit_->draft, .parts = {left.begin(), end}};
  left.erase(left.begin(), end);
  return node::KeyWrite{items_[item_].key, node::KeyWrite::Action::kDraft, EncodeEdit(piece)};
}

void Drafts::OnWritten(Version version) {
  if (edit_->draft == 0) {
    edit_->base = partition::Edit::Base::kDraft;
    edit_->draft = version;
    discards_.push_back({items_[item_].key, node::KeyWrite::Action::kDraft,
                         partition::EncodeEdit({.base = edit_->base, .draft = version})});
  }
  if (!edit_->parts.empty()) return;
  items_[item_].value = EncodeEdit(*edit_);
  edit_.reset();
}

}  // namespace kvd::resp
