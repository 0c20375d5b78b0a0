#include "server/resp/session/key_counter.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "server/resp/commands/errors.h"
#include "server/resp/session/database_scan.h"

namespace kvd::resp {

void KeyCounter::Count(const Task& task, uint32_t database, bool is_atomic, Counted counted) {
  auto count = std::ranges::find_if(counts_, [&](const SharedCount& other) {
    return other.database == database && other.is_atomic == is_atomic;
  });
  const bool is_new = count == counts_.end();
  if (is_new) count = counts_.insert(count, {database, is_atomic, WalkSnapshot(backend_)});
  count->waiting.push_back({&task, std::move(counted)});
  if (is_new) Begin(count);
}

// This also begins a count again whose snapshot is lost.
void KeyCounter::Begin(CountAt count) {
  for (Member& member : std::exchange(count->waiting, {})) {
    count->members.push_back(std::move(member));
  }
  count->keys = 0;
  count->uncounted = {KeyRange::OfPrefix(DatabasePrefix(count->database))};
  if (!count->is_atomic) return ChooseRanges(count);
  count->snapshot.Take(count->uncounted.back(), [this, count](std::optional<Refusal> refusal) {
    refusal ? End(count, ErrorOf(*refusal)) : ChooseRanges(count);
  });
}

// Database 0 lies on both sides of the others, but is counted as one range if they are empty.
void KeyCounter::ChooseRanges(CountAt count) {
  if (count->database != 0) return CountPartition(count, {}, count->uncounted.back().start);
  const KeyRange further = FurtherDatabases();
  Fetch(count,
        {.start = further.start, .end = further.end, .limit = 1, .want = node::ScanWant::kKeys},
        [this, count](const node::ScanPage& page) {
          if (page.entries.empty() && page.next.empty()) return CountPartition(count, {}, "");
          count->uncounted = PartsInDatabase(0, KeyRange());
          CountNextRangeInOrder(count);
        });
}

// The range may be short, because it was the other databases that have filled the first page.
void KeyCounter::CountNextRangeInOrder(CountAt count) {
  const KeyRange& range = count->uncounted.back();
  Fetch(count, {.start = range.start, .end = range.end, .want = node::ScanWant::kCount},
        [this, count](const node::ScanPage& page) {
          count->keys += page.count;
          if (page.next.empty()) return EndRange(count);
          count->uncounted.back().start = node::KeyOfScanToken(page.next);
          CountPartition(count, {}, count->uncounted.back().start);
        });
}

void KeyCounter::CountPartition(CountAt count, PartitionId partition, std::string start) {
  Fetch(count,
        {.start = std::move(start),
         .end = count->uncounted.back().end,
         .want = node::ScanWant::kCount,
         .partition = partition},
        [this, count, partition](const node::ScanPage& page) {
          count->keys += page.count;
          if (!page.next.empty()) {
            return CountPartition(count, partition, node::KeyOfScanToken(page.next));
          }
          const PartitionId next{partition.value + 1};
          if (next.value == backend_.cluster().partitions) return EndRange(count);
          CountPartition(count, next, count->uncounted.back().start);
        });
}

void KeyCounter::EndRange(CountAt count) {
  count->uncounted.pop_back();
  count->uncounted.empty() ? End(count, Reply::Integer(count->keys)) : CountNextRangeInOrder(count);
}

void KeyCounter::Fetch(CountAt count, node::ScanRequest request, OnPage on_page) {
  request.accepts_parts = true;
  request.snapshot_token = count->snapshot.token();
  auto scan = node::MakeScan(request);
  if (const auto* refusal = std::get_if<Refusal>(&scan)) return End(count, ErrorOf(*refusal));
  auto answered = [this, count, on_page = std::move(on_page)](node::Result result) mutable {
    DismissLeavers(count->database, count->members);
    DismissLeavers(count->database, count->waiting);
    if (count->members.empty()) return End(count, WalkCancelled());
    const auto* refusal = std::get_if<Refusal>(&result);
    if (refusal == nullptr) return on_page(std::get<node::ScanPage>(result));
    count->snapshot.ShouldRetake(*refusal) ? Begin(count) : End(count, ErrorOf(*refusal));
  };
  backend_.Ask(std::nullopt, std::get<node::Scan>(std::move(scan)), std::move(answered));
}

// Answers and removes the members that are cancelled, or may no longer read the database.
void KeyCounter::DismissLeavers(uint32_t database, std::vector<Member>& members) {
  const KeyRange range = KeyRange::OfPrefix(DatabasePrefix(database));
  const security::AccessRequest access{
      .what = "scan", .needs = security::kNeedsRead, .range = &range};
  for (Member& member : std::exchange(members, {})) {
    if (member.task->is_cancelled()) {
      Answer(member, WalkCancelled());
    } else if (const auto refusal = backend_.Authorize(member.task->caller, access)) {
      Answer(member, ErrorOf(*refusal));
    } else {
      members.push_back(std::move(member));
    }
  }
}

void KeyCounter::End(CountAt count, const Reply& reply) {
  count->snapshot.Release();
  for (Member& member : std::exchange(count->members, {})) Answer(member, reply);
  if (!count->waiting.empty()) return Begin(count);
  counts_.erase(count);
}

void KeyCounter::Answer(Member& member, Reply reply) {
  backend_.After(Duration::zero(),
                 [counted = std::move(member.counted), reply = std::move(reply)]() mutable {
                   counted(std::move(reply));
                 });
}

}  // namespace kvd::resp
