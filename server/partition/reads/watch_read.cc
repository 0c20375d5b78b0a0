#include "server/partition/reads/watch_read.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/event_log.h"
#include "common/sabotage.h"
#include "server/partition/command.h"
#include "server/partition/reads/appended_events.h"
#include "server/partition/removals.h"
#include "server/storage/range_reader.h"

namespace kvd::partition {
namespace {

constexpr uint64_t kLogBytesAtATime = 256U << 10U;

// How a write may have removed its key, if its entry is older than the removals that are kept.
std::optional<WatchEvent::Kind> GuessRemoval(const Command& command, const KeyWrite& write) {
  if (write.action == KeyWrite::Action::kExpire || command.phase_as<Prepare>() != nullptr) {
    return WatchEvent::Kind::kExpired;  // A Prepare erases those of its keys that have expired.
  }
  const bool may_delete =
      write.action == KeyWrite::Action::kDelete || write.lifetime.kind == Lifetime::Kind::kUntil;
  return may_delete ? std::optional(WatchEvent::Kind::kDeleted) : std::nullopt;
}

// The page that is being filled, and its limits.
class EventPage {
 public:
  EventPage(const WatchQuery& query, uint64_t max_bytes, const ScanPace& pace)
      : query_(query), max_bytes_(max_bytes), pace_(pace) {}

  // Counts a step of work, and returns whether it may be done.
  [[nodiscard]] bool MayGoOn() {
    pace_.between_steps();
    if (++steps_ > pace_.min_steps && !is_late_) {
      steps_ = 1;
      is_late_ = pace_.is_late();
    }
    return !is_late_ && bytes_ < max_bytes_;
  }

  void Add(WatchEvent event) {
    event.catching_up = true;
    bytes_ += event.bytes();
    events_.push_back(std::move(event));
  }

  void AddPut(PartitionId partition, const storage::RangeRecord& record) {
    Add({.partition = partition,
         .version = record.head->version,
         .key = std::string(record.key),
         .value = SharedBytes::CopyOf(query_.omit_values ? std::string_view() : record.value),
         .expires_at = record.head->expires_at,
         .has_parts = record.head->parts != 0});
  }

  [[nodiscard]] uint64_t bytes() const { return bytes_; }
  [[nodiscard]] const WatchQuery& query() const { return query_; }
  [[nodiscard]] std::vector<WatchEvent>& events() { return events_; }

 private:
  const WatchQuery& query_;
  const uint64_t max_bytes_;
  const ScanPace& pace_;
  std::vector<WatchEvent> events_;
  uint64_t bytes_ = 0;
  uint64_t steps_ = 0;
  bool is_late_ = false;
};

// Moves one cursor towards one snapshot of its partition.
class CursorReader {
 public:
  CursorReader(const storage::PartitionSnapshot& snapshot, const storage::Log& log,
               WatchCursor& cursor, EventPage& page)
      : snapshot_(snapshot),
        applied_(snapshot.applied()),
        log_(log),
        cursor_(cursor),
        page_(page) {}

  // Returns whether the watcher now knows all of the snapshot.
  StatusOr<bool> Read() {
    if (applied_.index < cursor_.newest()) return false;
    if (cursor_.reads_keys() && cursor_.next.empty()) cursor_.index = applied_.index;
    cursor_.view = applied_.index;
    const auto first = static_cast<ptrdiff_t>(page_.events().size());
    KVD_RETURN_IF_ERROR(ReadLog());
    std::ranges::stable_sort(page_.events().begin() + first, page_.events().end(), {},
                             &WatchEvent::version);
    if (applied_.reign_nonce) cursor_.reign = {applied_.term, *applied_.reign_nonce};
    if (cursor_.index < applied_.index) return false;
    cursor_.view = 0;
    if (cursor_.reads_keys()) KVD_RETURN_IF_ERROR(ReadKeys());
    return !cursor_.reads_keys();
  }

 private:
  // A key that the log has named.
  struct NamedKey {
    std::optional<Version> version;  // In the snapshot; nullopt: the key is absent.
    std::optional<size_t> event;     // The place of its removal in the page.
  };

  // Entries from before an installed snapshot may still be in the log, but were never committed.
  Status ReadLog() {
    while (cursor_.index < applied_.index) {
      if (cursor_.index < applied_.snapshot_index) return Restart();
      const auto entries = log_.Read(GroupOf(cursor_.partition), cursor_.index + 1, applied_.index,
                                     kLogBytesAtATime);
      if (storage::AreEntriesLost(entries.status())) return Restart();
      KVD_RETURN_IF_ERROR(entries.status());
      for (const storage::LogEntry& entry : *entries) {
        const Status read = ReadEntry(entry);
        if (read.code() == StatusCode::kOutOfRange) return Restart();
        KVD_RETURN_IF_ERROR(read);
        if (cursor_.items != 0) return OkStatus();
        cursor_.index = entry.index;
        if (!page_.MayGoOn()) return OkStatus();
      }
    }
    return OkStatus();
  }

  Status Restart() {
    cursor_ = {cursor_.partition, WatchCursor::Phase::kRestart, applied_.index};
    return OkStatus();
  }

  // Sets `cursor_.items` if the page has no room for the rest of the entry.
  Status ReadEntry(const storage::LogEntry& entry) {
    const uint32_t reported = std::exchange(cursor_.items, 0);
    if (entry.kind != storage::EntryKind::kCommand || entry.payload.empty()) return OkStatus();
    KVD_ASSIGN_OR_RETURN(const Command command, DecodeCommand(entry.payload));
    const uint64_t most_bytes = page_.bytes() + kMaxEntryEventBytes;
    for (uint32_t item = reported; item < command.mutation.writes.size(); ++item) {
      const KeyWrite& write = command.mutation.writes[item];
      if (write.is_append()) KVD_RETURN_IF_ERROR(ReadAppended(write.key, entry.index));
      if (!IsFollowed(write.key)) continue;
      KVD_RETURN_IF_ERROR(ReadWrite(command, write, entry.index));
      if (page_.bytes() <= most_bytes) continue;
      page_.events().pop_back();
      cursor_.items = item;
      break;
    }
    return OkStatus();
  }

  // Whether the watcher has to hear of changes of the key. It has yet to read the state of others.
  [[nodiscard]] bool IsFollowed(std::string_view key) const {
    return (!cursor_.reads_keys() || key < cursor_.next) && page_.query().Matches(key);
  }

  // The events of one entry always fit a page, because the Redis port does not append.
  Status ReadAppended(const std::string& name, Index index) {
    if (!page_.query().range().Overlaps(EventRange(name)) || IsBroken(Rule::kCatchUpMissesEvents)) {
      return OkStatus();
    }
    AppendedEvents& events =
        appended_.try_emplace(name, name, cursor_.partition, snapshot_, log_).first->second;
    return events.Visit(index, [this](const storage::RangeRecord& record) {
      if (IsFollowed(record.key)) page_.AddPut(cursor_.partition, record);
    });
  }

  // The log does not say whether a write took effect. The snapshot does, if the key is there.
  Status ReadWrite(const Command& command, const KeyWrite& write, Index index) {
    const auto [seen, is_new] = named_.try_emplace(write.key);
    NamedKey& key = seen->second;
    if (is_new || key.version == index) {
      KVD_ASSIGN_OR_RETURN(key.version, AddIfWrittenAt(write.key, index));
    }
    if (key.version) return OkStatus();
    if (!removals_) {
      KVD_ASSIGN_OR_RETURN(removals_,
                           Removals::Read(*snapshot_.OpenRange({}), applied_, index - 1));
    }
    const bool is_kept = removals_->Covers(index) && !IsBroken(Rule::kRemovalsAreGuessed);
    const auto kind = is_kept ? removals_->Find(index, write.key) : GuessRemoval(command, write);
    if (!kind) return OkStatus();
    if (!key.event) {
      key.event = page_.events().size();
      page_.Add({.partition = cursor_.partition, .key = write.key});
    }
    WatchEvent& event = page_.events()[*key.event];  // The last removal counts.
    event.kind = *kind;
    event.version = index;
    return OkStatus();
  }

  // Returns the version of `key`; nullopt if it is not stored.
  StatusOr<std::optional<Version>> AddIfWrittenAt(const std::string& key, Index index) {
    std::optional<Version> version;
    const auto visit = [&](const storage::RangeRecord& record) {
      if (!record.head) return true;
      version = record.head->version;
      if (version == index) page_.AddPut(cursor_.partition, record);
      return false;
    };
    KVD_RETURN_IF_ERROR(snapshot_.OpenRange({key, key + '\0'})
                            ->Visit(applied_.generation, Direction::kForward, visit));
    return version;
  }

  Status ReadKeys() {
    const KeyRange range = page_.query().range().Intersect({.start = cursor_.next});
    const size_t first = page_.events().size();
    const bool restarts = cursor_.phase == WatchCursor::Phase::kRestart;
    if (restarts) {
      page_.Add(
          {.kind = WatchEvent::Kind::kRestart, .partition = cursor_.partition, .key = range.start});
    }
    std::string stopped;
    bool has_moved = false;
    const auto visit = [&](const storage::RangeRecord& record) {
      if (std::exchange(has_moved, true) && !page_.MayGoOn()) {
        stopped = record.key;
        return false;
      }
      if (record.head && page_.query().Matches(record.key) &&
          !storage::HasExpired(record.head->expires_at, applied_.time)) {
        page_.AddPut(cursor_.partition, record);
      }
      return true;
    };
    KVD_RETURN_IF_ERROR(
        snapshot_.OpenRange(range)->Visit(applied_.generation, Direction::kForward, visit));
    if (restarts) page_.events()[first].value = stopped.empty() ? range.end : stopped;
    if (stopped.empty()) cursor_.phase = WatchCursor::Phase::kFollow;
    cursor_.next = std::move(stopped);
    return OkStatus();
  }

  const storage::PartitionSnapshot& snapshot_;
  const storage::AppliedRecord& applied_;
  const storage::Log& log_;
  WatchCursor& cursor_;
  EventPage& page_;

  std::map<std::string, NamedKey> named_;
  std::map<std::string, AppendedEvents> appended_;  // By the name of the event log.
  std::optional<Removals> removals_;                // Read when the first absent key is named.
};

// Partitions that are known stay current, and one partition's keys are finished before the next
// are begun. That keeps the former within the log, and tokens short.
int TurnOf(const WatchCursor& cursor) {
  if (!cursor.reads_keys()) return 0;
  return cursor.next.empty() ? 2 : 1;
}

}  // namespace

StatusOr<WatchPage> ReadEvents(const storage::Store& store, const storage::Log& log,
                               const WatchQuery& query, std::vector<WatchCursor> cursors,
                               uint64_t max_bytes, const ScanPace& pace, const KeptStates& kept) {
  std::ranges::stable_sort(cursors, {}, TurnOf);
  EventPage page(query, max_bytes, pace);
  bool behind = false;
  for (WatchCursor& cursor : cursors) {
    if (!page.MayGoOn()) {
      behind = true;
      break;
    }
    std::shared_ptr<const storage::PartitionSnapshot> snapshot;
    if (const auto found = kept.find(cursor.partition); found != kept.end()) {
      snapshot = found->second;
    } else {
      KVD_ASSIGN_OR_RETURN(snapshot, store.OpenSnapshot(cursor.partition));
    }
    KVD_ASSIGN_OR_RETURN(const bool is_done, CursorReader(*snapshot, log, cursor, page).Read());
    behind = behind || !is_done;
  }
  return WatchPage{
      .events = std::move(page.events()), .cursors = std::move(cursors), .behind = behind};
}

}  // namespace kvd::partition
