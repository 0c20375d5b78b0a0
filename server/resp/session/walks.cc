#include "server/resp/session/walks.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/container/flat_hash_set.h"
#include "common/bytes.h"
#include "common/collection_format.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/scan_options.h"
#include "server/resp/rounds/reservation.h"
#include "server/resp/session/database_scan.h"
#include "server/resp/session/flush.h"
#include "server/resp/session/walk_snapshot.h"

namespace kvd::resp {

using node::ScanPage;
using node::ScanWant;

// The walks of one task on their way. It keeps itself alive until it has ended.
class Walk : public std::enable_shared_from_this<Walk> {
 public:
  Walk(Task& task, Backend& backend, Cursors& cursors, KeyCounter& counter, MemoryPool& memory,
       absl::AnyInvocable<void()> ended)
      : task_(task),
        backend_(backend),
        cursors_(cursors),
        counter_(counter),
        memory_(memory),
        ended_(std::move(ended)) {}

  // A reservation only saves conflicts, so the walks also begin if it is refused.
  void Start() {
    if (task_.range_reservation == nullptr) return StartNext();
    node::AtomicRead read{.keys = {},
                          .omit_values = true,
                          .reserves = true,
                          .ranges = task_.range_reservation->ranges,
                          .excludes_writers = task_.range_reservation->excludes_writers};
    backend_.Ask(std::nullopt, std::move(read),
                 [self = shared_from_this()](const node::Result& result) {
                   if (const auto* granted = std::get_if<node::Values>(&result)) {
                     self->task_.range_reservation->id = granted->reservation;
                     self->reservation_.Adopt(*self->task_.range_reservation);
                     self->reservation_.OnAttempt(self->backend_.Now());
                   }
                   self->StartNext();
                 });
  }

  void StartNext() {
    next_ = std::find_if(next_, task_.calls.end(),
                         [](const Call& call) { return call.command->has(kWalks); });
    if (next_ == task_.calls.end()) return StartNextListing();
    const Call& call = *next_++;
    BeginIn(call.database);
    (this->*std::get<Command::OnAllKeys>(call.command->run))(call.words);
  }

 private:
  friend std::span<const Command> WalkCommands();

  static constexpr uint32_t kPageKeys = 1000;
  static constexpr uint64_t kPageBytes = uint64_t{1} << 20U;

  // A SCAN with a foreign cursor reads so many keys of its partition before it stores its place.
  static constexpr uint64_t kKeysPerStoredPlace = 5000;

  using OnPage = void (Walk::*)(ScanPage&);

  // Which pages of the present walk are added to the task's listed ranges.
  enum class Recording : uint8_t { kNoPage, kOnlyLastPage, kEachPage };

  void StartNextListing() {
    if (listed_ == task_.listings.size()) return ended_();
    const Workspace::Listing& listing = task_.listings[listed_++];
    BeginIn(listing.database);
    if (listing.pages == 0) return StartKeys({"keys", listing.pattern});
    options_ = {
        .cursor = listing.cursor, .match = *Glob::Compile(listing.pattern), .count = listing.count};
    FindCursor();
  }

  [[nodiscard]] bool is_for_script() const { return listed_ > 0; }

  // Most ranges fit one atomic page, which spares them a snapshot. Below feature level 11 the
  // response is not atomic, and the walk goes on with plain pages.
  void MakeFirstPageAtomic() {
    request_.atomic = true;
    request_.limit = node::kMaxScanLimit;
  }

  void BeginIn(uint32_t database) {
    database_ = database;
    request_ = {.prefix = DatabasePrefix(database_), .limit = kPageKeys, .want = ScanWant::kKeys};
    found_ = Reply::Array();
    count_ = 0;
    const ListedRanges* ranges = task_.listed_ranges.get();
    const bool will_check = ranges != nullptr && !ranges->is_too_large();
    Record(will_check ? Recording::kEachPage : Recording::kNoPage);
  }

  void Record(Recording recording) {
    recording_ = recording;
    request_.want = recording == Recording::kNoPage ? ScanWant::kKeys : ScanWant::kHeads;
  }

  [[nodiscard]] bool is_recording() const { return recording_ != Recording::kNoPage; }

  // Each page takes one of a transaction's few ranges, so further pages are as long as possible.
  void RecordPage(const ScanPage& page) {
    if (recording_ == Recording::kOnlyLastPage && !page.next.empty()) {
      return Record(Recording::kNoPage);
    }
    const ClusterFacts cluster = backend_.cluster();
    const KeyRange range = KeyRange::OfPrefix(request_.prefix)
                               .Intersect({request_.start, node::KeyOfScanToken(page.next)});
    for (const KeyRange& part : PartsInDatabase(database_, range)) {
      task_.listed_ranges->AddPage(part, page.entries, {cluster.partitions, cluster.has_key_tags});
    }
    if (task_.listed_ranges->is_too_large()) Record(Recording::kNoPage);
    request_.limit = is_recording() ? node::kMaxScanLimit : kPageKeys;
  }

  // Reads the page that `request_` describes, and then makes that describe the next one.
  void Fetch(OnPage on_page) {
    // The list of keys may have as much spare capacity as it uses.
    memory_.Grow(task_.walk_memory, 2 * found_bytes_ + kPageBytes,
                 [self = shared_from_this(), on_page] { self->AskForPage(on_page); });
  }

  void AskForPage(OnPage on_page) {
    Ask([this, on_page](ScanPage& page) {
      if (is_recording()) {
        if (!backend_.cluster().is_known()) return Fail(ClusterIsUnknown());
        RecordPage(page);
      }
      TakePage(page);
      (this->*on_page)(page);
    });
  }

  void Ask(absl::AnyInvocable<void(ScanPage&)> then) {
    if (task_.is_cancelled()) return End(WalkCancelled());
    if (request_.partition && !backend_.cluster().is_known()) {
      return Fail(ClusterIsUnknown());
    }
    reservation_.RenewIfDue();
    request_.accepts_parts = true;
    auto scan = node::MakeScan(request_);
    if (const auto* refusal = std::get_if<Refusal>(&scan)) return Fail(*refusal);
    backend_.Ask(task_.caller, std::get<node::Scan>(std::move(scan)),
                 [self = shared_from_this(), then = std::move(then)](node::Result result) mutable {
                   if (const auto* refusal = std::get_if<Refusal>(&result)) {
                     if (self->snapshot_.ShouldRetake(*refusal)) return self->ListFromSnapshot();
                     return self->Fail(*refusal);
                   }
                   then(std::get<ScanPage>(result));
                 });
  }

  // Leaves only the database's keys in the page, by their names, and makes its `next` a key.
  void TakePage(ScanPage& page) {
    request_.start = page.next = KeepDatabase(database_, request_.prefix, page);
    for (node::ScanEntry& entry : page.entries) {
      entry.key.erase(0, entry.key.size() - NameInDatabase(entry.key).size());
    }
  }

  void Fail(const Refusal& refusal) { End(ErrorOf(refusal)); }

  void End(Reply reply) {
    snapshot_.Release();
    const bool is_queued = task_.kind == Task::Kind::kExec;
    if ((is_queued || is_for_script()) && !reply.is_error()) {
      task_.walked.push_back(std::move(reply));
      return StartNext();
    }
    reservation_.Release();
    task_.reply = is_queued && !IsOutage(reply) ? ExecAborted(": " + reply.text) : std::move(reply);
    ended_();
  }

  // A flush holds a page, and two more copies of each key while it deletes it.
  template <bool kOfAll>
  void StartFlush(const Words& /*words*/) {
    memory_.Grow(task_.walk_memory, 3 * kPageBytes, [self = shared_from_this()] {
      RunFlush(self->task_, kOfAll ? std::nullopt : std::optional(self->database_), self->backend_,
               std::move(self->ended_));
    });
  }

  void Collect(ScanPage& page) {
    for (node::ScanEntry& entry : page.entries) {
      if (options_.type && !Is(*options_.type, collection::TypeNameOf(entry.value))) continue;
      if (!options_.match.Matches(entry.key)) continue;
      found_bytes_ += sizeof(Reply) + entry.key.size();
      found_.items.push_back(Reply::Bulk(std::move(entry.key)));
    }
  }

  void StartKeys(const Words& words) {
    auto match = Glob::Compile(words[1]);
    if (!match) return End(PatternTooLong());
    options_.match = *std::move(match);
    request_.prefix += options_.match.prefix();
    MakeFirstPageAtomic();
    FetchKeys();
  }

  // Begins KEYS again, with a new snapshot.
  void ListFromSnapshot() {
    for (const Reply& name : found_.items) found_bytes_ -= sizeof(Reply) + name.text.size();
    found_ = Reply::Array();
    request_.start.clear();
    snapshot_.Take(KeyRange::OfPrefix(request_.prefix),
                   [self = shared_from_this()](std::optional<Refusal> refusal) {
                     if (refusal) return self->Fail(*refusal);
                     self->request_.snapshot_token = self->snapshot_.token();
                     self->FetchKeys();
                   });
  }

  void OnPageOfKeys(ScanPage& page) {
    const bool is_atomic = std::exchange(request_.atomic, false) && page.is_atomic;
    if (is_atomic && !page.next.empty()) return ListFromSnapshot();
    Collect(page);
    if (!page.next.empty()) return FetchKeys();
    End(std::move(found_));
  }

  void FetchKeys() {
    if (found_bytes_ <= Workspace::kMaxWork) return Fetch(&Walk::OnPageOfKeys);
    End(Reply::Error(fmt::format("ERR the keys that match take more than {}; use SCAN",
                                 FormatBytes(Workspace::kMaxWork))));
  }

  void StartDraw(const Words& /*words*/) { Fetch(&Walk::OnPageToDrawFrom); }

  void OnPageToDrawFrom(ScanPage& page) {
    if (page.entries.empty()) return page.next.empty() ? End({}) : Fetch(&Walk::OnPageToDrawFrom);
    End(Reply::Bulk(std::move(page.entries[backend_.Draw() % page.entries.size()].key)));
  }

  // Moves `request_` to the next partition if this one is through. False if that was the last.
  bool GoesOn(const ScanPage& page) {
    return !page.next.empty() || ++request_.partition->value < backend_.cluster().partitions;
  }

  // A few keys are on one page of all partitions, which spares asking each partition. A count that
  // a commit checks goes on with such pages, because a check is made of them.
  //
  // A page of several partitions lists its keys instead of counting them if they may belong to
  // different databases. A page of a single partition would count them all.
  void StartCount(const Words& /*words*/) {
    if (task_.listed_ranges == nullptr) MakeFirstPageAtomic();
    if (request_.atomic && backend_.cluster().partitions > 1) {
      request_.want = ScanWant::kCount;
      request_.keeps_listed_keys = true;
    }
    Fetch(&Walk::OnPageOfCount);
  }

  void OnPageOfCount(ScanPage& page) {
    count_ += page.count + page.entries.size();
    if (page.next.empty()) return End(Reply::Integer(count_));
    if (is_recording()) return Fetch(&Walk::OnPageOfCount);
    if (!backend_.cluster().is_known()) return Fail(ClusterIsUnknown());
    // A count holds no keys. With its share, it would keep further callers from joining the scan.
    if (found_bytes_ == 0) memory_.Release(task_.walk_memory);
    counter_.Count(task_, database_, page.is_atomic,
                   [self = shared_from_this()](Reply counted) { self->End(std::move(counted)); });
  }

  void StartScan(const Words& words) {
    auto read = ScanOptions::Read(std::span(words).subspan(1), /*of_hash=*/false);
    if (auto* error = std::get_if<Reply>(&read)) return End(std::move(*error));
    options_ = std::get<ScanOptions>(std::move(read));
    FindCursor();
  }

  void FindCursor() {
    request_.prefix += options_.match.prefix();
    // Only a SCAN that goes from the start to the end says which keys a range has.
    if (is_recording())
      Record(options_.cursor == 0 ? Recording::kOnlyLastPage : Recording::kNoPage);
    if (options_.type) request_.want = ScanWant::kValues;
    if (options_.cursor == 0) return Fetch(&Walk::OnFirstPageOfScan);
    cursors_.Find(options_.cursor, backend_,
                  [self = shared_from_this()](Cursors::Position position) {
                    self->ScanFrom(std::move(position));
                  });
  }

  void OnFirstPageOfScan(ScanPage& page) {
    if (!page.next.empty()) return ScanFrom({});
    Collect(page);
    EndPage(0);
  }

  void ScanFrom(Cursors::Position position) {
    request_.partition = PartitionId{position.partition};
    request_.start = std::move(position.start);
    request_.limit = position.is_foreign ? kPageKeys : LimitFor(options_.count);
    ends_partition_ = position.is_foreign;
    FetchForScan();
  }

  static uint32_t LimitFor(int64_t keys) {
    return static_cast<uint32_t>(std::clamp<int64_t>(keys, 100, kPageKeys));
  }

  // A script can use only so many keys, so its pages stay close to their COUNT.
  void FetchForScan() {
    if (found_bytes_ > Workspace::kMaxWork) {
      return End(
          Reply::Error(fmt::format("ERR the keys that the script scans take more than {}; let it "
                                   "return its cursor, and call it again",
                                   FormatBytes(Workspace::kMaxWork))));
    }
    if (is_for_script()) request_.limit = LimitFor(options_.count - static_cast<int64_t>(count_));
    Fetch(&Walk::OnPageOfScan);
  }

  // A call with a foreign cursor ends its partition or stores its place. So a scan advances even if
  // each call reaches another node.
  void OnPageOfScan(ScanPage& page) {
    Collect(page);
    count_ += page.entries.size();
    if (!GoesOn(page)) return EndPage(0);
    ends_partition_ = ends_partition_ && !page.next.empty();
    const bool has_enough = (is_for_script() || count_ >= kKeysPerStoredPlace) && !is_below_count();
    if (ends_partition_ && may_store_place_ && (has_enough || is_full())) return StorePlace();
    ContinueScan();
  }

  [[nodiscard]] bool is_below_count() const { return std::cmp_less(count_, options_.count); }
  [[nodiscard]] bool is_full() const {
    return !is_for_script() && found_bytes_ >= Workspace::kMaxWork / 2;
  }

  void StorePlace() {
    may_store_place_ = false;
    Cursors::Store({request_.partition->value, request_.start}, backend_,
                   [self = shared_from_this()](std::optional<uint64_t> cursor) {
                     if (cursor) return self->EndPage(*cursor);
                     if (self->is_for_script()) self->ends_partition_ = false;
                     self->ContinueScan();
                   });
  }

  void ContinueScan() {
    if ((ends_partition_ || is_below_count()) && !is_full()) return FetchForScan();
    EndPage(cursors_.Make({request_.partition->value, request_.start}, backend_.Draw()));
  }

  // A script gets an array of as many replies of SCAN as its listing asks for.
  void EndPage(uint64_t cursor) {
    Reply page = ScanReply(cursor, std::exchange(found_, Reply::Array()));
    if (!is_for_script()) return End(std::move(page));
    pages_.push_back(std::move(page));
    count_ = 0;
    may_store_place_ = true;
    const Workspace::Listing& listing = task_.listings[listed_ - 1];
    if (cursor == 0 && listing.cursor == 0 && request_.partition) return RecordWholeScan();
    if (cursor == 0 || pages_.size() == listing.pages) return EndListing();
    if (pages_.size() + 1 == Workspace::Listing::kMaxPages) options_.count = INT64_MAX;
    FetchForScan();
  }

  void EndListing() { End(Reply::Array(std::exchange(pages_, {}))); }

  // A check covers all partitions, so it cannot be made of the pages of single ones. This reads
  // the range once more in the order of its keys, which must find the same matches.
  void RecordWholeScan() {
    BeginIn(database_);
    if (!is_recording()) return EndListing();
    request_.prefix += options_.match.prefix();
    for (const Reply& page : pages_) {
      for (const Reply& name : page.items[1].items) unconfirmed_.insert(name.text);
    }
    Fetch(&Walk::OnPageToConfirm);
  }

  void OnPageToConfirm(ScanPage& page) {
    for (const node::ScanEntry& entry : page.entries) {
      if (options_.match.Matches(entry.key) && unconfirmed_.erase(entry.key) == 0) {
        task_.listed_ranges->MarkChanged();
      }
    }
    if (is_recording() && !page.next.empty()) return Fetch(&Walk::OnPageToConfirm);
    if (!unconfirmed_.empty()) task_.listed_ranges->MarkChanged();
    unconfirmed_.clear();
    EndListing();
  }

  Task& task_;
  Backend& backend_;
  Cursors& cursors_;
  KeyCounter& counter_;
  MemoryPool& memory_;
  absl::AnyInvocable<void()> ended_;
  std::vector<Call>::iterator next_ = task_.calls.begin();
  size_t listed_ = 0;  // The listings that have begun.
  uint32_t database_ = 0;
  WalkSnapshot snapshot_{backend_};
  // Of the task's ranges. Its round takes it over, unless a walk fails.
  Reservation reservation_{backend_};
  node::ScanRequest request_;
  ScanOptions options_{.match = {}};
  Reply found_;
  std::vector<Reply> pages_;                           // Of the present listing.
  uint64_t found_bytes_ = 0;                           // By all its walks.
  uint64_t count_ = 0;                                 // Keys that were counted or looked at.
  absl::flat_hash_set<std::string_view> unconfirmed_;  // Names in `pages_` not yet read again.
  Recording recording_ = Recording::kNoPage;
  bool ends_partition_ = false;
  bool may_store_place_ = true;
};

std::span<const Command> WalkCommands() {
  constexpr Flags kWalk = kWalks | kBarrier | kNoScript;
  static constexpr std::array kCommands = {
      Command{"keys", 2, kNoKey, kWalk | kReadsHeads, &Walk::StartKeys},
      Command{"scan", -2, kNoKey, kWalk | kReadsHeads | kNoMulti, &Walk::StartScan},
      Command{"randomkey", 1, kNoKey, kWalk | kReadsHeads | kNoMulti, &Walk::StartDraw},
      Command{"dbsize", 1, kNoKey, kWalk | kReadsHeads, &Walk::StartCount},
      Command{"flushdb", -1, kNoKey, kWalk | kWrites | kFlushes | kNoMulti,
              &Walk::StartFlush<false>},
      Command{"flushall", -1, kNoKey, kWalk | kWrites | kFlushes | kNoMulti,
              &Walk::StartFlush<true>},
  };
  return kCommands;
}

void RunWalks(Task& task, Backend& backend, Cursors& cursors, KeyCounter& counter,
              MemoryPool& memory, absl::AnyInvocable<void()> ended) {
  if (task.relies_on_listings()) {
    task.listed_ranges = std::make_unique<ListedRanges>();
    task.runs_alone = true;
  }
  auto walk = std::make_shared<Walk>(task, backend, cursors, counter, memory, std::move(ended));
  backend.After(Duration::zero(), [walk = std::move(walk)] { walk->Start(); });
}

}  // namespace kvd::resp
