#include "server/partition/reads/parts_view.h"

#include <algorithm>
#include <utility>

#include "common/sabotage.h"
#include "server/partition/parts/ledger.h"
#include "server/storage/range_reader.h"

namespace kvd::partition {

StatusOr<PartsView> PartsView::Open(const storage::PartitionSnapshot& snapshot,
                                    const std::string& key, const KeyWrite* committed) {
  Edit edit{.base = Edit::Base::kKey};
  if (committed != nullptr && committed->has_edit() && !IsBroken(Rule::kCutOmitsParts)) {
    edit = DecodeEdit(committed->value).value_or(edit);
  }
  PartsView view(snapshot);
  view.changes_ = std::move(edit.parts);
  if (edit.base == Edit::Base::kKey) {
    KVD_ASSIGN_OR_RETURN(const auto stored, snapshot.Get(snapshot.applied().generation, key));
    if (stored) view.id_ = stored->parts;
  }
  if (edit.draft != 0) {
    KVD_ASSIGN_OR_RETURN(const PartLedger ledger,
                         PartLedger::Load(*snapshot.OpenRange({}), snapshot.applied()));
    const Draft* draft = ledger.FindDraft(edit.draft, key);
    if (draft == nullptr) return MakeStatus(StatusCode::kDataLoss, "an intent has lost its draft");
    (edit.is_staged() ? view.staged_ : view.id_) = draft->id;
  }
  return view;
}

StatusOr<std::optional<std::string>> PartsView::Read(const PartAddress& address) const {
  if (address.id == 0) return std::nullopt;
  const storage::Generation table = storage::PartTableOf(snapshot_->applied().generation);
  KVD_ASSIGN_OR_RETURN(auto stored, snapshot_->Get(table, address.Key()));
  if (!stored) return std::nullopt;
  return std::move(stored->value);
}

StatusOr<std::optional<std::string>> PartsView::After(
    const PartChange& change, const std::optional<std::string>& before) const {
  if (change.kind != PartChange::Kind::kStaged) return change.AppliedTo(before);
  KVD_ASSIGN_OR_RETURN(auto staged, Read({staged_, change.number}));
  if (!staged) return MakeStatus(StatusCode::kDataLoss, "an intent has lost a part of its draft");
  return staged;
}

StatusOr<storage::PartsSize> PartsView::Size() const {
  SetHead head;
  if (id_ != 0) {
    KVD_ASSIGN_OR_RETURN(const auto record, Read({id_}));
    KVD_ASSIGN_OR_RETURN(head, SetHead::Decode(record));
  }
  for (const PartChange& change : changes_) {
    KVD_ASSIGN_OR_RETURN(const auto before, Stored(change.number));
    if (before) head.size -= {1, before->size()};
    KVD_ASSIGN_OR_RETURN(const auto after, After(change, before));
    if (after) head.size += {1, after->size()};
  }
  return head.size;
}

Status PartsView::Visit(PartNumber from, const std::function<bool(Part)>& visit) const {
  auto change = std::ranges::lower_bound(changes_, from, {}, &PartChange::number);
  bool goes_on = true;
  Status status;
  const auto has_change = [&] { return goes_on && change != changes_.end(); };
  const auto show = [&](Part part) {
    if (has_change() && change->number == part.number) {
      auto after = After(*change++, part.value);
      status = after.status();
      goes_on = after.ok();
      if (goes_on) part.value = *std::move(after);
    }
    if (goes_on && part.value) goes_on = visit(std::move(part));
  };
  const auto merge = [&](const storage::RangeRecord& record) {
    if (!record.head) return true;
    const PartNumber number = PartAddress::Of(record.key).number.value_or(0);
    while (has_change() && change->number < number) show({change->number});
    show({number, std::string(record.value)});
    return goes_on;
  };
  if (id_ != 0) {
    const storage::Generation table = storage::PartTableOf(snapshot_->applied().generation);
    const auto reader = snapshot_->OpenRange(PartAddress{id_, from}.Rest());
    KVD_RETURN_IF_ERROR(reader->Visit(table, Direction::kForward, merge));
  }
  while (has_change()) show({change->number});
  return status;
}

}  // namespace kvd::partition
