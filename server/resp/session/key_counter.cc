#include "server/resp/session/key_counter.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "server/resp/commands/errors.h"
#include "server/resp/session/database_scan.h"

namespace kvd::resp {

void KeyCounter::Count(const Task& task, uint32_t database, const KeyRange& range,
                       Counted counted) {
  auto scan = std::ranges::find(scans_, range, &SharedScan::range);
  const bool is_new = scan == scans_.end();
  if (is_new) scan = scans_.insert(scan, SharedScan{database, range});
  scan->members.push_back({&task, std::move(counted)});
  if (is_new) BeginPartition(scan);
}

void KeyCounter::BeginPartition(ScanAt scan) {
  for (Member& member : scan->members) member.has_joined = true;
  Fetch(scan, scan->range.start);
}

void KeyCounter::Fetch(ScanAt scan, std::string start) {
  auto page = node::MakeScan({.start = std::move(start),
                              .end = scan->range.end,
                              .want = node::ScanWant::kCount,
                              .partition = PartitionId{scan->partition},
                              .accepts_parts = true});
  if (const auto* refusal = std::get_if<Refusal>(&page)) return OnPage(scan, *refusal);
  backend_.Ask(std::nullopt, std::get<node::Scan>(std::move(page)),
               [this, scan](node::Result result) { OnPage(scan, std::move(result)); });
}

void KeyCounter::OnPage(ScanAt scan, node::Result result) {
  auto* page = std::get_if<node::ScanPage>(&result);
  const std::string next = page != nullptr ? KeepDatabase(scan->database, "", *page) : "";
  for (Member& member : std::exchange(scan->members, {})) {
    if (member.has_joined && page == nullptr) {
      Answer(member, ErrorOf(std::get<Refusal>(result)));
      continue;
    }
    if (member.has_joined) {
      member.keys += page->count;
      member.partitions += next.empty() ? 1 : 0;
    }
    auto reply = ReplyTo(member, scan->range);
    reply ? Answer(member, *std::move(reply)) : scan->members.push_back(std::move(member));
  }
  if (scan->members.empty()) {
    scans_.erase(scan);
  } else if (!next.empty() && scan->members.front().has_joined) {
    Fetch(scan, next);
  } else {
    scan->partition = (scan->partition + 1) % backend_.cluster().partitions;
    BeginPartition(scan);
  }
}

// nullopt: the member goes on counting.
std::optional<Reply> KeyCounter::ReplyTo(const Member& member, const KeyRange& range) {
  if (member.task->is_cancelled()) return WalkCancelled();
  const auto refusal = backend_.Authorize(
      member.task->caller, {.what = "scan", .needs = security::kNeedsRead, .range = &range});
  if (refusal) return ErrorOf(*refusal);
  if (member.partitions < backend_.cluster().partitions) return std::nullopt;
  return Reply::Integer(member.keys);
}

void KeyCounter::Answer(Member& member, Reply reply) {
  backend_.After(Duration::zero(),
                 [counted = std::move(member.counted), reply = std::move(reply)]() mutable {
                   counted(std::move(reply));
                 });
}

}  // namespace kvd::resp
