#include "server/resp/session/flush.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/event_log.h"
#include "common/key_placement.h"
#include "common/key_range.h"
#include "server/resp/commands/errors.h"
#include "server/resp/rounds/commit.h"
#include "server/resp/session/database_scan.h"

namespace kvd::resp {
namespace {

// The first page is short, because the indexes are noted only after it.
constexpr uint32_t kKeysOfFirstFlushPage = 1000;
constexpr size_t kIndexesAtOnce = 64;

// Each of these may become a transaction with a range check, and thousands would overload the node.
constexpr size_t kSingleDeletionsAtOnce = 256;

// A client may close its side right after the command. Indexes that are noted this soon still
// count as those of the command's moment.
constexpr Duration kFlushBeginsWithin = std::chrono::seconds(1);

// A counter looks like any other key with a tag, unless its name leaves no room for events.
bool MayBeLogCounter(std::string_view key) {
  return KeyTagOf(key) && !ParseEventKey(key) &&
         key.size() + kEventSuffixBytes < node::kMaxBoundBytes;
}

// Removes up to `most` writes from the front, and returns them.
std::vector<node::KeyWrite> TakeFirstWrites(std::vector<node::KeyWrite>& writes, size_t most) {
  const auto end = writes.begin() + static_cast<ptrdiff_t>(std::min(writes.size(), most));
  std::vector<node::KeyWrite> taken(std::make_move_iterator(writes.begin()),
                                    std::make_move_iterator(end));
  writes.erase(writes.begin(), end);
  return taken;
}

// One flush on its way. It keeps itself alive until it has ended.
class Flush : public std::enable_shared_from_this<Flush> {
 public:
  Flush(Task& task, std::optional<uint32_t> database, Backend& backend,
        absl::AnyInvocable<void()> ended)
      : task_(task), database_(database), backend_(backend), ended_(std::move(ended)) {}

  void Start() {
    const Words& words = task_.calls.front().words;
    if (words.size() > 2 ||
        (words.size() == 2 && !Is(words[1], "sync") && !Is(words[1], "async"))) {
      return End(SyntaxError());
    }
    auto refusal = backend_.Authorize(task_.caller, {"delete all keys", security::kNeedsAdmin});
    // A rule that protects some of the keys must stop the flush before it deletes the others.
    const KeyRange range = KeyRange::OfPrefix(prefix_);
    if (!refusal) {
      refusal = backend_.Authorize(
          task_.caller, {.what = "flush", .needs = security::kNeedsWrite, .range = &range});
    }
    refusal ? Fail(*refusal) : FetchPage(kKeysOfFirstFlushPage, &Flush::OnFirstPage);
  }

 private:
  using Step = void (Flush::*)();

  // Gives the result to `take` unless it is a refusal. When all that was asked is answered, goes on
  // with `next`, or fails if anything was refused.
  template <typename Take>
  void Ask(node::Operation&& operation, Take take, Step next) {
    ++unanswered_;
    auto answered = [self = shared_from_this(), take = std::move(take), next](node::Result result) {
      if (auto* refusal = std::get_if<Refusal>(&result)) {
        self->task_.is_unknown |= refusal->reason == Reason::kOutcomeUnknown;
        self->refused_ = std::move(*refusal);
      } else {
        take(result);
      }
      if (--self->unanswered_ > 0) return;
      self->refused_ ? self->Fail(*self->refused_) : (*self.*next)();
    };
    backend_.Ask(task_.caller, std::move(operation), std::move(answered));
  }

  // REQUIRES: `request` is well-formed.
  static node::Scan ScanOf(const node::ScanRequest& request) {
    return std::get<node::Scan>(node::MakeScan(request));
  }

  void FetchPage(uint32_t limit, Step next) {
    Ask(
        ScanOf({.prefix = prefix_,
                .start = page_.next,
                .limit = limit,
                .want = node::ScanWant::kHeads}),
        [this](node::Result& result) {
          page_ = std::get<node::ScanPage>(std::move(result));
          page_.next = database_ ? KeepDatabase(*database_, prefix_, page_)
                                 : node::KeyOfScanToken(page_.next);
        },
        next);
  }

  // A page that has all keys needs no indexes: its versions say what is old.
  void OnFirstPage() {
    if (!backend_.cluster().is_known()) return Fail(ClusterIsUnknown());
    placement_ = {backend_.cluster().partitions, backend_.cluster().has_key_tags};
    page_.next.empty() ? BeginDeleting() : NoteIndexes();
  }

  // A page of a snapshot names its index. The range has room for one key, so no snapshot is held.
  void NoteIndexes() {
    const size_t first = indexes_.size();
    indexes_.resize(std::min<size_t>(first + kIndexesAtOnce, backend_.cluster().partitions));
    if (first == indexes_.size()) return BeginDeleting();
    for (size_t at = first; at < indexes_.size(); ++at) {
      Ask(
          ScanOf({.start = std::string(1, '\0'),
                  .end = std::string(2, '\0'),
                  .max_bytes = 1,
                  .partition = PartitionId{static_cast<uint32_t>(at)},
                  .backup = node::BackupQuery{}}),
          [this, at](node::Result& page) { indexes_[at] = std::get<node::ScanPage>(page).index; },
          &Flush::NoteIndexes);
    }
  }

  void BeginDeleting() {
    if (!task_.client_has_left || backend_.Now() - task_.arrived_at <= kFlushBeginsWithin) {
      return DeletePage();
    }
    End(Reply::Error(
        "ERR the client has closed the connection before the flush could begin, so no key was "
        "deleted; keep it open until the reply"));
  }

  void DeletePage() {
    for (node::ScanEntry& entry : page_.entries) {
      while (!held_.empty() && entry.key >= EventRange(held_.back().key).end) EnqueueLastHeld();
      MayBeLogCounter(entry.key) ? held_.push_back(std::move(entry)) : Enqueue(std::move(entry));
    }
    while (!held_.empty() && page_.next.empty()) EnqueueLastHeld();
    SendBatches();
  }

  void EnqueueLastHeld() {
    Enqueue(std::move(held_.back()));
    held_.pop_back();
  }

  // The condition protects a write that overtakes the deletion, as during a failover.
  void Enqueue(node::ScanEntry entry) {
    const PartitionId partition = placement_.PartitionOf(entry.key);
    if (task_.client_has_left && !indexes_.empty() && entry.version > indexes_[partition.value]) {
      return;
    }
    unsent_[partition].push_back({.key = std::move(entry.key),
                                  .action = node::KeyWrite::Action::kDelete,
                                  .if_version = entry.version});
  }

  // Sends one batch to each partition. A partition with more keys gets its next batch only after
  // that, because the events and the counter of a log share a partition.
  void SendBatches() {
    std::erase_if(unsent_, [](const auto& partition) { return partition.second.empty(); });
    if (unsent_.empty()) return OnPageDeleted();
    for (auto& [partition, deletions] : unsent_) {
      std::vector<node::KeyWrite> batch = TakeFirstWrites(deletions, node::kMaxItems);
      node::Command command{.mutation = partition::Mutation(batch)};
      auto take = [this, batch = std::move(batch)](node::Result& result) {
        if (IsApplied(result)) return;
        for (const node::KeyWrite& deletion : batch) {
          (MayBeLogCounter(deletion.key) ? failed_counters_ : failed_keys_).push_back(deletion);
        }
      };
      Ask(std::move(command), std::move(take), &Flush::DeleteFailedKeys);
    }
  }

  // A batch names only the first key that has changed, so each of its keys is now sent by itself.
  // The counters go last.
  void DeleteFailedKeys() {
    std::vector<node::KeyWrite>& failed = failed_keys_.empty() ? failed_counters_ : failed_keys_;
    if (failed.empty()) return SendBatches();
    for (node::KeyWrite& deletion : TakeFirstWrites(failed, kSingleDeletionsAtOnce)) {
      auto take = [this, key = deletion.key](node::Result& result) {
        if (IsApplied(result) || std::get<node::Mismatch>(result).actual == 0) return;
        if (!task_.client_has_left) DeleteChanged(key);
      };
      Ask(CommandOf({std::move(deletion)}), std::move(take), &Flush::DeleteFailedKeys);
    }
  }

  // An append changes the counter of a log, and adds an event that the scan may have missed. So a
  // key that may be a counter is deleted only on the condition that it has no events.
  void DeleteChanged(const std::string& key) {
    std::vector<node::RangeCheck> no_events;
    if (MayBeLogCounter(key)) no_events.push_back({EventRange(key)});
    Ask(
        CommandOf({{.key = key, .action = node::KeyWrite::Action::kDelete}}, /*reservation=*/{},
                  std::move(no_events)),
        [this](node::Result& result) { (void)IsApplied(result); }, &Flush::DeleteFailedKeys);
  }

  // Also notes that the flush has deleted something.
  [[nodiscard]] bool IsApplied(const node::Result& result) {
    if (std::holds_alternative<node::Mismatch>(result)) return false;
    has_deleted_ = true;
    return true;
  }

  // Long pages make large batches. Their deletions take at most a sixteenth of the node's memory
  // for requests, because the node would refuse them if that ran out.
  void OnPageDeleted() {
    if (page_.next.empty()) return End(Reply::Ok());
    const uint64_t fitting =
        backend_.settings().limits.max_inflight_bytes / 16 / node::kOverheadPerKey;
    FetchPage(static_cast<uint32_t>(std::min<uint64_t>(fitting, node::kMaxScanLimit)),
              &Flush::DeletePage);
  }

  void Fail(const Refusal& refusal) {
    if (!has_deleted_ && !task_.is_unknown) return End(ErrorOf(refusal));
    End(Reply::Error("ERR only a part of the keys was deleted: " + refusal.message));
  }

  void End(Reply reply) {
    task_.reply = std::move(reply);
    ended_();
  }

  Task& task_;
  const std::optional<uint32_t> database_;
  const std::string prefix_ = DatabasePrefix(database_.value_or(0));
  Backend& backend_;
  absl::AnyInvocable<void()> ended_;
  node::ScanPage page_;         // Its `next` is a key.
  std::vector<Index> indexes_;  // By partition.
  KeyPlacement placement_;

  // Keys that may be counters, and whose events the scan has not passed yet. Each key begins with
  // the one before it, so they are few.
  std::vector<node::ScanEntry> held_;

  // The deletions of the page that are not sent yet, in the order in which they must be applied.
  std::map<PartitionId, std::vector<node::KeyWrite>> unsent_;

  // The deletions of the batches in which a condition has failed.
  std::vector<node::KeyWrite> failed_keys_;
  std::vector<node::KeyWrite> failed_counters_;

  size_t unanswered_ = 0;
  bool has_deleted_ = false;
  std::optional<Refusal> refused_;
};

}  // namespace

void RunFlush(Task& task, std::optional<uint32_t> database, Backend& backend,
              absl::AnyInvocable<void()> ended) {
  std::make_shared<Flush>(task, database, backend, std::move(ended))->Start();
}

}  // namespace kvd::resp
