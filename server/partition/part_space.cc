#include "server/partition/part_space.h"

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/sabotage.h"
#include "server/partition/patch.h"

namespace kvd::partition {

StatusOr<std::optional<std::string>> PartSpace::Read(const PartAddress& address) const {
  const std::string key = address.Key();
  if (const auto it = changed_.find(key); it != changed_.end()) return it->second;
  KVD_ASSIGN_OR_RETURN(auto stored,
                       store_.Get(partition_, storage::PartTableOf(applied_.generation), key));
  if (!stored) return std::nullopt;
  return std::move(stored->value);
}

StatusOr<SetHead> PartSpace::HeadOf(PartsId id) const {
  KVD_ASSIGN_OR_RETURN(const auto record, Read({id}));
  return SetHead::Decode(record);
}

void PartSpace::Write(const PartAddress& address, std::optional<std::string> bytes) {
  changed_.insert_or_assign(address.Key(), std::move(bytes));
}

StatusOr<bool> PartSpace::ChangesFit(const Edit& edit, PartsId own) const {
  for (const PartChange& change : edit.parts) {
    if (change.kind == PartChange::Kind::kPatch) {
      KVD_ASSIGN_OR_RETURN(const auto part, Read({own, change.number}));
      if (!part || !PatchFits(change.bytes, part->size())) return false;
    } else if (change.kind == PartChange::Kind::kStaged) {
      KVD_ASSIGN_OR_RETURN(const auto part, Read({SetOfDraft(edit), change.number}));
      if (!part) return false;
    }
  }
  return true;
}

StatusOr<uint64_t> PartSpace::StagedBytes(const Edit& edit) const {
  if (!edit.is_staged()) return uint64_t{0};
  KVD_ASSIGN_OR_RETURN(const SetHead head, HeadOf(SetOfDraft(edit)));
  return head.size.bytes;
}

PartsId PartSpace::NewSet() {
  if (!applied_.parts) applied_.parts.emplace();
  has_changed_ledger_ = true;
  Write({++ledger_.last_id}, SetHead().Encode());
  return ledger_.last_id;
}

PartsId PartSpace::TakeBase(const Edit& edit, PartsId own) {
  if (edit.base == Edit::Base::kKey) return own;
  if (edit.base == Edit::Base::kNone) return NewSet();
  has_changed_ledger_ = true;
  return ledger_.drafts.extract(edit.draft).mapped().id;
}

StatusOr<SetHead> PartSpace::Change(PartsId id, const Edit& edit) {
  KVD_ASSIGN_OR_RETURN(SetHead head, HeadOf(id));
  if (edit.parts.empty()) return head;
  applied_.parts->live -= head.size;
  for (const PartChange& change : edit.parts) {
    std::optional<std::string> before;
    if (head.MayHave(change.number)) {
      KVD_ASSIGN_OR_RETURN(before, Read({id, change.number}));
    }
    std::optional<std::string> after;
    if (change.kind == PartChange::Kind::kStaged) {
      KVD_ASSIGN_OR_RETURN(after, Read({SetOfDraft(edit), change.number}));
    } else {
      after = change.AppliedTo(before);
    }
    if (before) head.size -= {1, before->size()};
    if (after) head.size += {1, after->size()};
    if (after) head.highest = std::max(head.highest, change.number);
    if (before || after) Write({id, change.number}, std::move(after));
  }
  applied_.parts->live += head.size;
  Write({id}, head.Encode());
  return head;
}

StatusOr<PartsId> PartSpace::Apply(const Edit& edit, PartsId own) {
  if (edit.base == Edit::Base::kNone && edit.parts.empty()) return 0;
  const PartsId id = TakeBase(edit, own);
  KVD_ASSIGN_OR_RETURN(const SetHead head, Change(id, edit));
  if (edit.is_staged()) Discard(ledger_.drafts.extract(edit.draft).mapped().id);
  if (head.size.count > 0) return id;
  if (id != own) Discard(id);
  return 0;
}

StatusOr<Decision> PartSpace::WriteDraft(const std::string& key, const Edit& edit) {
  Index begun = edit.draft;
  if (edit.base == Edit::Base::kNone) {
    if (ledger_.drafts.size() >= Draft::kMaxPerPartition) {
      return Decision{.kind = Decision::Kind::kTooManyDrafts};
    }
    begun = applied_.index + 1;
    ledger_.drafts[begun] = {key, NewSet()};
  }
  if (ledger_.FindDraft(begun, key) == nullptr) {
    return Decision{.kind = Decision::Kind::kDraftIsGone};
  }
  if (edit.draft != 0 && edit.parts.empty()) {
    Discard(ledger_.drafts.extract(begun).mapped().id);
    return Decision{.kind = Decision::Kind::kWritten};
  }
  Draft& draft = ledger_.drafts.at(begun);
  draft.expires_at = applied_.time + ledger_.draft_ms;
  has_changed_ledger_ = true;
  KVD_RETURN_IF_ERROR(Change(draft.id, edit).status());
  return Decision{.kind = Decision::Kind::kWritten};
}

void PartSpace::ExpireDrafts(const Transactions& open) {
  std::erase_if(ledger_.drafts, [&](const auto& each) {
    const Draft& draft = each.second;
    const bool ends = draft.expires_at <= applied_.time &&
                      (open.WriterOf(draft.key) == nullptr || IsBroken(Rule::kLockedDraftExpires));
    if (ends) Discard(draft.id);
    return ends;
  });
}

void PartSpace::Replace(std::string_view key, PartsId before, PartsId after) {
  has_changed_ledger_ = true;
  if (after != 0) ledger_.owners.Add(key);
  if (before == 0) return;
  ledger_.owners.Remove(key);
  if (!IsBroken(Rule::kPutLeavesParts)) Discard(before);
}

void PartSpace::Discard(PartsId id) {
  has_changed_ledger_ = true;
  discarded_.push_back(id);
}

Status PartSpace::MoveToTrash(PartsId id) {
  KVD_ASSIGN_OR_RETURN(const SetHead head, HeadOf(id));
  Write({id}, std::nullopt);
  if (head.size.count == 0) return OkStatus();
  Write({kTrashList, ledger_.trash.end++}, ByteWriter().U64(id).Take());
  applied_.parts->live -= head.size;
  applied_.parts->trash += head.size;
  return OkStatus();
}

Status PartSpace::MoveChangesTo(storage::StoreBatch& batch) {
  for (const PartsId id : std::exchange(discarded_, {})) KVD_RETURN_IF_ERROR(MoveToTrash(id));
  const storage::Generation table = storage::PartTableOf(applied_.generation);
  for (auto& [key, bytes] : changed_) {
    if (bytes) {
      batch.Add(storage::StoreBatch::Put{partition_, table, key, {.value = *std::move(bytes)}});
    } else {
      batch.Add(storage::StoreBatch::Delete{partition_, table, key});
    }
  }
  changed_.clear();
  if (std::exchange(has_changed_ledger_, false)) {
    batch.Add(ledger_.Note(partition_, applied_.generation));
  }
  return OkStatus();
}

}  // namespace kvd::partition
