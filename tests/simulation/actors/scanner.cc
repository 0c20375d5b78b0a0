#include "tests/simulation/actors/scanner.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::simulation {
namespace {

using node::ScanWant;
using ScanEntries = std::vector<node::ScanEntry>;

// Of each scan that runs beside the faults.
constexpr int kTurnsPerWalk = 40;

node::Scan ScanFor(node::ScanRequest request) {
  request.accepts_parts = true;
  return std::get<node::Scan>(node::MakeScan(request));
}

// What a page shows of a partition behind entry `index`.
ScanEntries EntriesAt(const Truth& truth, PartitionId partition, Index index,
                      const node::ScanQuery& query) {
  ScanEntries entries;
  for (const std::string& key : truth.Keys(partition)) {
    if (!query.range.Contains(key)) continue;
    (void)truth.Was(partition, key, index, index, [&](const KeyState& state) {
      node::ScanEntry entry{key, state.value, state.version, state.value.size(), state.end};
      entry.has_parts = !state.parts.empty();
      if (query.want == ScanWant::kHeads) entry.value.clear();
      if (query.want == ScanWant::kKeys) entry = {key};
      const auto* backup = std::get_if<node::BackupQuery>(&query.subject);
      if (backup != nullptr && state.version <= backup->known) {
        entry.value_hash = Hash64(std::exchange(entry.value, {}));
      }
      if (state.version != 0) entries.push_back(std::move(entry));
      return true;
    });
  }
  if (query.direction == Direction::kReverse) std::ranges::reverse(entries);
  return entries;
}

bool IsOrderedAndBounded(const node::ScanQuery& query, const ScanEntries& entries) {
  uint64_t bytes = 0;
  for (const node::ScanEntry& entry : entries) bytes += entry.key.size() + entry.value.size();
  return std::ranges::is_sorted(entries, KeyOrder{query.direction}, &node::ScanEntry::key) &&
         entries.size() <= query.limit && (bytes <= query.max_bytes || entries.size() == 1);
}

std::string WhatIsWrongWithSnapshot(const Truth& truth, const node::Scan& scan,
                                    const std::vector<Index>& arrival, const node::ScanPage& page) {
  const PartitionId partition = *scan.partition;
  const std::optional<Index> asked = IndexOf(scan.query.view);
  if (asked ? page.index != *asked : page.index < arrival[partition.value]) {
    return fmt::format("is of the wrong index {}", page.index);
  }
  if (page.entries == EntriesAt(truth, partition, page.index, scan.query)) return "";
  return fmt::format("is not partition {} at index {}", partition.value, page.index);
}

// `scan` has the range that the page covers. Empty: the page is right.
std::string WhatIsWrongWithPage(const Surroundings& around, const node::Scan& scan,
                                const std::vector<Index>& arrival, const node::ScanPage& page) {
  if (page.direction != scan.query.direction) return "names the wrong direction";
  if (!IsOrderedAndBounded(scan.query, page.entries)) return "is out of order, or too large";
  if (!scan.query.lists_keys()) return WhatIsWrongWithSnapshot(around.truth, scan, arrival, page);
  std::map<PartitionId, ScanEntries> shown;
  for (node::ScanEntry entry : page.entries) {
    entry.expires_in_ms = 0;
    const PartitionId partition = around.ledger.key_placement().PartitionOf(entry.key);
    if (scan.partition.value_or(partition) != partition) return "has a key of another partition";
    shown[partition].push_back(std::move(entry));
  }
  const bool counts = scan.query.want == ScanWant::kCount;
  uint64_t fewest = 0;
  uint64_t most = 0;
  for (uint32_t p = 0; p < arrival.size(); ++p) {
    const PartitionId partition{p};
    if (scan.partition.value_or(partition) != partition) continue;
    const Index last = around.truth.applied(partition);
    const Index first = scan.stale ? 0 : std::min(arrival[p], last);
    std::vector<size_t> sizes;
    bool was_so = false;
    for (Index back = 0; back <= last - first && !was_so; ++back) {
      const ScanEntries held = EntriesAt(around.truth, partition, last - back, scan.query);
      sizes.push_back(held.size());
      was_so = !counts && held == shown[partition] &&
               (scan.stale ||
                !around.truth.intents().WasWriting(partition, scan.query.range, last - back));
    }
    if (!counts && !was_so) {
      return fmt::format("shows what partition {} was at no index from {} to {}", p, first, last);
    }
    fewest += std::ranges::min(sizes);
    most += std::ranges::max(sizes);
  }
  if (!counts || (fewest <= page.count && page.count <= most)) return "";
  return fmt::format("counts {} keys where {} to {} were", page.count, fewest, most);
}

}  // namespace

Scanner::Scanner(const Surroundings& around, Machines& machines, uint64_t seed)
    : around_(around), machines_(machines), random_(seed ^ Hash64("scans")) {}

void Scanner::Start() {
  if (random_.Below(2) == 0 && !around_.swarm.scans_snapshots) return;
  for (uint64_t walks = random_.Between(1, 6); walks > 0; --walks) GoOnLater(DrawWalk());
}

// Mostly none, otherwise the beginning of some key.
std::string Scanner::DrawBound() {
  const PartitionId partition{static_cast<uint32_t>(random_.Below(around_.swarm.partitions))};
  const std::vector<std::string> keys = around_.truth.Keys(partition);
  if (keys.empty() || random_.Below(3) != 0) return "";
  const std::string& key = keys[random_.Below(keys.size())];
  return key.substr(0, random_.Between(1, key.size()));
}

Direction Scanner::DrawDirection() {
  return random_.Below(2) == 0 ? Direction::kForward : Direction::kReverse;
}

Scanner::WalkPtr Scanner::DrawWalk() {
  const auto below = [this](uint32_t bound) { return static_cast<uint32_t>(random_.Below(bound)); };
  if (around_.swarm.scans_snapshots) {
    const PartitionId partition{below(around_.swarm.partitions)};
    const node::BackupQuery backup{.known = random_.Below(around_.truth.applied(partition) + 1)};
    return std::make_shared<Walk>(Walk{{.limit = 1, .partition = partition, .backup = backup}});
  }
  node::ScanRequest request{.prefix = DrawBound(),
                            .start = DrawBound(),
                            .end = DrawBound(),
                            .limit = below(6),
                            .max_bytes = below(2) == 0 ? 0 : below(400),
                            .want = static_cast<ScanWant>(below(4)),
                            .direction = DrawDirection(),
                            .stale = below(6) == 0};
  if (request.end < request.start) request.end.clear();
  if (below(4) == 0) request.partition = PartitionId{below(around_.swarm.partitions)};
  return std::make_shared<Walk>(Walk{std::move(request)});
}

void Scanner::GoOnLater(const WalkPtr& walk) {
  const Duration longest = 2 * around_.swarm.safety_phase / kTurnsPerWalk;
  around_.world.After(around_.world.Between(Duration::zero(), longest), [this, walk] {
    if (stopped_) return;
    const WalkPtr current = walk->is_done ? DrawWalk() : walk;
    if (!current->is_waiting) Ask(current, 24 * around_.swarm.distance + around_.swarm.budget_max);
    GoOnLater(current);
  });
}

void Scanner::Ask(const WalkPtr& walk, Duration budget) {
  Process* process = machines_[random_.Below(machines_.size())]->process();
  if (process == nullptr) return;
  std::vector<Index> arrival;
  for (uint32_t p = 0; p < around_.swarm.partitions; ++p) {
    arrival.push_back(around_.truth.committed(PartitionId{p}));
  }
  walk->is_waiting = true;
  process->Call(ScanFor(walk->request), budget,
                [this, walk, arrival](const std::optional<node::Answer>& answer) {
                  walk->is_waiting = false;
                  if (answer) OnAnswer(*walk, arrival, answer->result);
                });
}

void Scanner::OnAnswer(Walk& walk, const std::vector<Index>& arrival, const node::Result& result) {
  World& world = around_.world;
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    walk.refusal = *refusal;
    world.Trace("scanner", refusal->message);
    const Reason why = refusal->reason;
    walk.is_done = why == Reason::kNotFound;  // Its snapshot is lost.
    if (why == Reason::kInternal || why == Reason::kBadRequest || why == Reason::kNotOwner) {
      world.Fail(FailureKind::kWrong, "a scan is refused: " + refusal->message);
    }
    return;
  }
  const auto& page = std::get<node::ScanPage>(result);
  node::Scan covered = ScanFor(walk.request);
  KeyRange& range = covered.query.range;
  walk.refusal.reset();
  walk.request.after = page.next;
  walk.is_done = page.next.empty();
  if (!walk.is_done) {
    const KeyRange rest = ScanFor(walk.request).query.range;
    const bool is_forward = covered.query.direction == Direction::kForward;
    range = is_forward ? KeyRange{range.start, rest.start} : KeyRange{rest.end, range.end};
  }
  const std::string name =
      fmt::format("the page from {} to {}", Quoted(range.start), Quoted(range.end));
  world.Trace("scanner", fmt::format("{} has {} entries", name, page.entries.size()));
  const std::string wrong = !walk.is_done && range.empty()
                                ? "does not move on"
                                : WhatIsWrongWithPage(around_, covered, arrival, page);
  if (!wrong.empty()) world.Fail(FailureKind::kWrong, name + " " + wrong);
}

void Scanner::Mirror() {
  World& world = around_.world;
  const auto walk = std::make_shared<Walk>(Walk{{.limit = 8, .direction = DrawDirection()}});
  const Duration budget = std::chrono::seconds(2) + 48 * around_.swarm.distance;
  while (!world.failure() && !walk->is_done && !walk->refusal) {
    Ask(walk, budget);
    const Duration deadline = world.now() + 2 * budget;
    while (walk->is_waiting && world.now() < deadline && world.Step()) {
    }
    if (walk->is_waiting) world.Fail(FailureKind::kNoProgress, "a scan is not answered");
  }
  if (!walk->refusal) return;
  world.Fail(FailureKind::kNoProgress,
             "after healing a scan is refused: " + walk->refusal->message);
}

}  // namespace kvd::simulation
