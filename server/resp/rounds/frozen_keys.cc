#include "server/resp/rounds/frozen_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <string>
#include <utility>
#include <variant>

#include "common/key_placement.h"
#include "common/reserved_keys.h"
#include "server/resp/codec/words.h"

namespace kvd::resp {
namespace {

// A lookup from this number on finds nothing, and so only opens or renews its snapshot.
constexpr PartNumber kBehindAllParts = std::numeric_limits<PartNumber>::max();

// See partition::ScanSnapshots for what the limit of 1 means.
node::Scan LookupOf(std::string_view key, std::optional<Index> index, PartNumber from,
                    uint64_t bytes) {
  const std::string name(key);
  return {
      .query = {.range = {name, name + '\0'},
                .limit = 1,
                .max_bytes = static_cast<uint32_t>(std::min<uint64_t>(bytes, node::kMaxScanBytes)),
                .view = node::HeldSnapshot{index},
                .subject = node::PartsQuery{.from = from}},
      .accepts_parts = true};
}

Refusal FrozenStateIsLost(std::string_view key) {
  return {.reason = Reason::kNotFound,
          .message = fmt::format("the key {} has changed, and its owner does not hold the earlier "
                                 "state; repeat the command",
                                 Cited(NameInDatabase(key)))};
}

}  // namespace

// Versions only grow. If they are the same before and after, the snapshots have them too.
void FrozenKeys::Freeze(Done done) {
  if (has_met_change_) reservation_.Reserve();
  const auto open = [this](std::vector<node::Found> heads, Done next) {
    snapshots_.clear();
    for (size_t i = 0; i < keys_.size(); ++i) {
      if (heads[i].version != 0)
        snapshots_.try_emplace(PartitionOf(keys_[i]), Snapshot{keys_[i], {}});
      heads_[keys_[i]] = std::move(heads[i]);
    }
    OpenSnapshots(std::move(next));
  };
  ReadHeads(open, [this, done = std::move(done)](std::optional<Refusal> refusal) mutable {
    reservation_.Release();
    done(std::move(refusal));
  });
}

void FrozenKeys::ReadHeads(absl::AnyInvocable<void(std::vector<node::Found>, Done)> then,
                           Done done) {
  node::AtomicRead read{.keys = {keys_.begin(), keys_.end()}, .omit_values = true};
  read.accepts_parts = true;
  reservation_.Prepare(read);
  auto answered = [this, then = std::move(then),
                   done = std::move(done)](node::Result result) mutable {
    if (const auto* refusal = std::get_if<Refusal>(&result)) return done(*refusal);
    auto& heads = std::get<node::Values>(result);
    reservation_.OnRead(keys_, heads);
    then(std::move(heads.values), std::move(done));
  };
  backend_.Ask(std::nullopt, std::move(read), std::move(answered));
}

// Backups may have taken all of an owner's snapshots. The reply then goes on without one.
void FrozenKeys::OpenSnapshots(Done done) {
  struct Opening {
    size_t left;
    Done done;
    std::optional<Refusal> refusal = {};
  };
  if (snapshots_.empty()) return done(std::nullopt);
  const auto opening = std::make_shared<Opening>(Opening{snapshots_.size(), std::move(done)});
  for (auto& entry : snapshots_) {
    auto answered = [this, opening, &snapshot = entry.second](node::Result result) {
      if (const auto* refusal = std::get_if<Refusal>(&result)) {
        if (!refusal->metadata.contains(node::kHeldSnapshots)) opening->refusal = *refusal;
      } else {
        snapshot.index = std::get<node::ScanPage>(result).index;
      }
      if (--opening->left > 0) return;
      opening->refusal ? opening->done(opening->refusal) : Confirm(std::move(opening->done));
    };
    backend_.Ask(std::nullopt, LookupOf(entry.second.key, std::nullopt, kBehindAllParts, 1),
                 std::move(answered));
  }
}

void FrozenKeys::Confirm(Done done) {
  const auto compare = [this](const std::vector<node::Found>& heads, Done next) {
    for (size_t i = 0; i < keys_.size(); ++i) {
      const Version before = VersionOf(keys_[i]);
      if (before == 0 || before == heads[i].version) continue;
      has_met_change_ = true;
      return next(Refusal{
          .reason = Reason::kOverloaded,
          .message = "other clients kept changing the key " + Cited(NameInDatabase(keys_[i])),
          .retry_after = Duration::zero()});
    }
    lifetime_ = std::make_shared<bool>();
    Touch();
    RenewLater();
    next(std::nullopt);
  };
  ReadHeads(compare, std::move(done));
}

// An owner drops a snapshot ten seconds after its last lookup. A snapshot keeps overwritten data on
// disk, so a client that has stopped reading does not keep it for ever.
void FrozenKeys::RenewLater() {
  constexpr Duration kRenewSnapshotsEvery = std::chrono::seconds(2);
  constexpr Duration kLongestIdle = std::chrono::minutes(10);
  if (backend_.Now() - used_at_ >= kLongestIdle) return;
  backend_.After(kRenewSnapshotsEvery, [this, lifetime = std::weak_ptr(lifetime_)] {
    if (lifetime.expired()) return;
    for (const auto& [partition, snapshot] : snapshots_) {
      if (!snapshot.index) continue;
      backend_.Ask(std::nullopt, LookupOf(snapshot.key, snapshot.index, kBehindAllParts, 1),
                   [](const node::Result&) {});
    }
    RenewLater();
  });
}

void FrozenKeys::End() {
  lifetime_.reset();
  reservation_.End();
}

void FrozenKeys::Load(KeyTable& table, Done done) {
  const auto& [unread, extent] = table.unread();
  if (extent == Extent::kValue) return LoadKeys(table, unread, std::move(done));
  if (!unread.empty()) {
    for (const std::string_view key : unread) Reload(table, key, Value());
    return done(std::nullopt);
  }
  if (table.pages()->is_cut_short()) return done(std::nullopt);
  pages_.Read(table, /*asks_owner=*/false,
              [this, &table, done = std::move(done)](const PageReader::Outcome& outcome) mutable {
                if (outcome.refusal || !outcome.changed_key) return done(outcome.refusal);
                LoadChangedPages(table, *outcome.changed_key, std::move(done));
              });
}

void FrozenKeys::Reload(KeyTable& table, std::string_view key, Value value) const {
  table.Load(key, heads_.at(key), std::move(value));
}

void FrozenKeys::LoadKeys(KeyTable& table, std::span<const std::string_view> keys, Done done) {
  node::AtomicRead read{.keys = {keys.begin(), keys.end()}};
  read.accepts_parts = true;
  auto answered = [this, &table, keys, done = std::move(done)](node::Result result) mutable {
    if (const auto* refusal = std::get_if<Refusal>(&result)) {
      if (refusal->reason != Reason::kValueTooLarge || keys.size() == 1) return done(*refusal);
      return LoadKeys(table, keys.first(keys.size() / 2), std::move(done));
    }
    std::vector<node::Found>& values = std::get<node::Values>(result).values;
    std::vector<std::string_view> changed;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (const Version version = VersionOf(keys[i]); version == 0) {
        Reload(table, keys[i], Value());
      } else if (version == values[i].version) {
        Reload(table, keys[i], Value(std::move(values[i].value)));
      } else {
        changed.push_back(keys[i]);
      }
    }
    LoadChangedKeys(table, std::move(changed), std::move(done));
  };
  backend_.Ask(std::nullopt, std::move(read), std::move(answered));
}

// The earlier values may be larger than the present ones, so this loads no more than one read can.
void FrozenKeys::LoadChangedKeys(KeyTable& table, std::vector<std::string_view> keys, Done done) {
  if (keys.empty()) return done(std::nullopt);
  const std::string_view key = keys.back();
  keys.pop_back();
  auto load = [this, &table, key, rest = std::move(keys)](node::ScanPage page, Done next) mutable {
    if (page.entries.empty() || page.entries.front().version != VersionOf(key))
      return next(FrozenStateIsLost(key));
    Reload(table, key, Value(std::move(page.entries.front().value)));
    if (table.Footprint() > node::kMaxReadBytes) rest.clear();
    LoadChangedKeys(table, std::move(rest), std::move(next));
  };
  LookUp(key, 0, 1, std::move(load), std::move(done));
}

// A lookup gives parts in the order of their numbers, so each asks for one run of missing pages.
void FrozenKeys::LoadChangedPages(KeyTable& table, std::string_view key, Done done) {
  PageTable::OfKey& pages = table.pages()->Of(key);
  std::vector<PageLink> run;
  uint64_t bytes = 0;
  for (const auto& [number, wanted] : pages.wanted()) {
    if (!run.empty() && number != run.back().number + 1) break;
    if (!wanted.is_needed || pages.IsDamaged(wanted.link) || pages.Find(wanted.link) != nullptr)
      continue;
    run.push_back(wanted.link);
    bytes += sizeof(Part) + kPageHeadBytes + wanted.link.page_bytes();
  }
  if (run.empty()) return done(std::nullopt);
  const PartNumber first = run.front().number;
  auto load = [this, &table, &pages, key, run = std::move(run)](node::ScanPage page, Done next) {
    if (!page.parts) return next(FrozenStateIsLost(key));
    std::vector<Part>& parts = page.parts->parts;
    if (parts.empty()) parts.emplace_back();
    for (size_t i = 0; i < std::min(run.size(), parts.size()); ++i) {
      auto found =
          DecodePage(std::make_shared<const std::string>(std::move(parts[i].value).value_or("")));
      const bool is_right = found && found->link == run[i];
      pages.Load(is_right ? *std::move(found) : StoredPage{run[i], nullptr, nullptr});
    }
    LoadChangedPages(table, key, std::move(next));
  };
  LookUp(key, first, bytes, std::move(load), std::move(done));
}

void FrozenKeys::LookUp(std::string_view key, PartNumber from, uint64_t bytes,
                        absl::AnyInvocable<void(node::ScanPage, Done)> then, Done done) {
  const std::optional<Index> index = snapshots_.at(PartitionOf(key)).index;
  if (!index) return done(FrozenStateIsLost(key));
  auto answered = [key, then = std::move(then),
                   done = std::move(done)](node::Result result) mutable {
    if (const auto* refusal = std::get_if<Refusal>(&result))
      return done(refusal->reason == Reason::kNotFound ? FrozenStateIsLost(key) : *refusal);
    then(std::get<node::ScanPage>(std::move(result)), std::move(done));
  };
  backend_.Ask(std::nullopt, LookupOf(key, index, from, bytes), std::move(answered));
}

PartitionId FrozenKeys::PartitionOf(std::string_view key) const {
  const ClusterFacts cluster = backend_.cluster();
  return KeyPlacement{cluster.partitions, cluster.has_key_tags}.PartitionOf(key);
}

}  // namespace kvd::resp
