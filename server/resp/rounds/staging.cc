#include "server/resp/rounds/staging.h"

#include <utility>

#include "common/check.h"

namespace kvd::resp {

// If no draft helps, the node's refusal of the commit names the limit.
std::variant<Staging::Fits, Staging::NeedsDrafts> Staging::Plan(
    Items& items, std::vector<KeyTable::Tree>& trees) {
  KVD_CHECK(drafts_ == nullptr, "the drafts of an earlier attempt were discarded");
  if (trees.empty()) return Fits{};
  const uint64_t max_bytes = backend_.settings().max_commit_bytes;
  const auto chosen = Drafts::Choose(items, trees, max_bytes);
  if (!chosen || chosen->empty()) return Fits{};
  drafts_ = std::make_unique<Drafts>(std::exchange(items, {}), max_bytes);
  NeedsDrafts needs;
  for (const Drafts::Choice& choice : *chosen) {
    // These pages are not cached, because they would push out all others.
    drafts_->Add(choice.item, std::exchange(trees[choice.tree].writes, {}));
    needs.page_bytes += choice.page_bytes;
  }
  return needs;
}

// The read that reserves also finds a conflict before any page is sent in vain.
void Staging::Run(uint32_t access_revision, bool uses_reserve, Done done) {
  access_revision_ = access_revision;
  uses_reserve_ = uses_reserve;
  checked_.clear();
  for (const node::KeyWrite& item : drafts_->items()) {
    if (item.if_version) checked_.push_back(table_.At(item.key).key);
  }
  if (checked_.empty()) return BeginDrafts(std::move(done));
  reservation_.Reserve();
  reader_.Begin(checked_, Extent::kHead);
  backend_.Ask(std::nullopt, reader_.Next(),
               [this, done = std::move(done)](node::Result result) mutable {
                 OnReserved(std::move(result), std::move(done));
               });
}

void Staging::OnReserved(node::Result result, Done done) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) return done(*refusal);
  reader_.Take(std::move(result));
  for (const node::KeyWrite& item : drafts_->items()) {
    if (!item.if_version) continue;
    const KeyTable::Slot& slot = table_.At(item.key);
    if (slot.known != Extent::kNothing && slot.version != *item.if_version)
      return done(Conflict{slot.key});
  }
  BeginDrafts(std::move(done));
}

// Each attempt writes all pages again.
void Staging::BeginDrafts(Done done) {
  constexpr uint32_t kMaxAttempts = 3;
  if (++attempts_ <= kMaxAttempts) return WriteDraft(std::move(done));
  done(Refusal{.reason = Reason::kOverloaded,
               .message = "other clients kept changing the keys while a large collection "
                          "was stored; not written: stop its writers, or do it in parts"});
}

void Staging::WriteDraft(Done done) {
  if (!reservation_.is_firm()) reservation_.RenewIfDue();
  auto write = drafts_->Next();
  if (!write) return done(drafts_->TakeItems());
  node::Command command{.mutation = *std::move(write)};
  command.access_revision = access_revision_;
  command.uses_reserve = uses_reserve_;
  backend_.Ask(std::nullopt, std::move(command),
               [this, done = std::move(done)](const node::Result& result) mutable {
                 OnDraftWritten(result, std::move(done));
               });
}

void Staging::OnDraftWritten(const node::Result& result, Done done) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    const bool is_lost = refusal->reason == Reason::kOutcomeUnknown || Drafts::HaveEnded(*refusal);
    return done(is_lost ? Drafts::Interrupted() : *refusal);
  }
  drafts_->OnWritten(std::get<node::Written>(result).version);
  WriteDraft(std::move(done));
}

void Staging::Discard() {
  const std::unique_ptr<Drafts> drafts = std::move(drafts_);
  if (drafts == nullptr) return;
  for (const node::KeyWrite& discard : drafts->discards()) {
    backend_.Ask(std::nullopt, node::Command{.mutation = discard}, [](const node::Result&) {});
  }
}

}  // namespace kvd::resp
