#include "server/resp/session/flush.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/key_range.h"
#include "server/resp/commands/errors.h"
#include "server/resp/session/database_scan.h"

namespace kvd::resp {
namespace {

constexpr uint32_t kKeysPerFlushPage = 1000;
constexpr size_t kIndexesAtOnce = 64;

// A client may close its side right after the command. Indexes that are noted this soon still
// count as those of the command's moment.
constexpr Duration kFlushBeginsWithin = std::chrono::seconds(1);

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
    refusal ? Fail(*refusal) : FetchPage(&Flush::OnFirstPage);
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

  void FetchPage(Step next) {
    Ask(
        ScanOf({.prefix = prefix_,
                .start = page_.next,
                .limit = kKeysPerFlushPage,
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
    if (page_.next.empty()) return BeginDeleting();
    if (backend_.cluster().is_known()) return NoteIndexes();
    Fail(ClusterIsUnknown());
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

  [[nodiscard]] bool IsSpared(const node::ScanEntry& entry) {
    if (!task_.client_has_left || indexes_.empty()) return false;
    const ClusterFacts cluster = backend_.cluster();
    const KeyPlacement placement{cluster.partitions, cluster.has_key_tags};
    return entry.version > indexes_[placement.PartitionOf(entry.key).value];
  }

  // The condition protects a write that overtakes the deletion, as during a failover.
  void DeletePage() {
    for (const node::ScanEntry& entry : page_.entries) {
      if (!IsSpared(entry)) Delete(entry.key, entry.version);
    }
    if (unanswered_ == 0) OnPageDeleted();
  }

  void Delete(const std::string& key, std::optional<Version> version) {
    const auto take = [this, key](node::Result& result) {
      const auto* changed = std::get_if<node::Mismatch>(&result);
      has_deleted_ |= changed == nullptr;
      if (changed == nullptr || changed->actual == 0 || task_.client_has_left) return;
      Delete(key, std::nullopt);
    };
    node::KeyWrite write{.key = key,
                         .action = node::KeyWrite::Action::kDelete,
                         .if_version = version,
                         .is_plain = true};
    Ask(node::Command{.mutation = std::move(write)}, take, &Flush::OnPageDeleted);
  }

  void OnPageDeleted() { page_.next.empty() ? End(Reply::Ok()) : FetchPage(&Flush::DeletePage); }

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
