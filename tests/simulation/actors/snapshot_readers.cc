#include "tests/simulation/actors/snapshot_readers.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <variant>

#include "common/bytes.h"

namespace kvd::simulation {

struct SnapshotReaders::Snapshot {
  std::string token;
  std::vector<KeyRange> ranges;
  Truth::Step began = 0;
  UnixMillis ended_before = 0;  // No key with an earlier expiry time may be shown.
  Moments moments;
  std::vector<Truth::Step> steps = {};  // Those that fit all pages so far.
  bool must_last = false;
};

Duration SnapshotReaders::CalmLag(const Surroundings& around) {
  return std::chrono::milliseconds(100 + 2 * around.clocks.Drift()) + 2 * around.swarm.distance;
}

void SnapshotReaders::Take(const std::vector<KeyRange>& ranges, bool is_replicated,
                           const Then& failed, std::function<void(const SnapshotPtr&)> use) {
  node::RangeRead read{.is_replicated = is_replicated};
  for (const KeyRange& range : ranges) read.ranges.push_back({range});
  const Truth::Step began = around_.truth.step();
  const uint64_t lag_ms = is_healed_ ? static_cast<uint64_t>(Milliseconds(CalmLag(around_)))
                                     : Truth::kMaxLagMs + around_.clocks.Drift();
  const UnixMillis ended = around_.clocks.are_all_right() ? around_.clocks.TrueTime() - lag_ms : 0;
  const bool is_healed = is_healed_;
  calls_.Call(read, [=, this, then = std::move(use)](const node::Result& result) {
    const auto* taken = std::get_if<node::RangesRead>(&result);
    if (taken == nullptr) return failed(false);
    const auto snapshot = std::make_shared<Snapshot>(
        Snapshot{taken->token, ranges, began, ended,
                 Moments(around_.truth, {.key = prefix_}, around_.swarm.partitions)});
    for (const Truth::Step step : snapshot->moments.Between(began, around_.truth.step())) {
      const auto is_settled = [&](const KeyRange& range) {
        return snapshot->moments.IsSettled(step, range);
      };
      if (std::ranges::all_of(ranges, is_settled)) snapshot->steps.push_back(step);
    }
    snapshot->must_last =
        is_healed && !node::DecodeSnapshotToken(taken->token).value().marks.empty();
    then(snapshot);
  });
}

void SnapshotReaders::Browse(const std::vector<KeyRange>& ranges, const Then& then) {
  Take(ranges, /*is_replicated=*/random_.Below(2) == 0, then,
       [this, then](const SnapshotPtr& snapshot) {
         Linger(snapshot, random_.Between(1, 3));
         then(true);
       });
}

// Owners change during the pauses. Some snapshots are forgotten.
void SnapshotReaders::Linger(const SnapshotPtr& snapshot, uint64_t scans) {
  if (scans == 0) {
    if (random_.Below(8) != 0) Release(*snapshot);
    return;
  }
  const KeyRange& range = snapshot->ranges[random_.Below(snapshot->ranges.size())];
  const node::ScanRequest request{
      .start = range.start,
      .end = range.end,
      .limit = static_cast<uint32_t>(random_.Below(7)),
      .want = static_cast<node::ScanWant>(random_.Below(2) == 0 ? random_.Below(4) : 0),
      .direction = random_.Below(2) == 0 ? Direction::kForward : Direction::kReverse,
      .snapshot_token = snapshot->token};
  ReadOn(snapshot, request, 0, [this, snapshot, scans](bool /*has_worked*/) {
    if (stopped_) return Linger(snapshot, scans - 1);
    if (random_.Below(4) == 0) Renew(*snapshot);
    const Duration longest = around_.swarm.safety_phase / (random_.Below(2) == 0 ? 3 : 100);
    around_.world.After(around_.world.Between(Duration::zero(), longest), [this, snapshot, scans] {
      if (!stopped_) Linger(snapshot, scans - 1);
    });
  });
}

void SnapshotReaders::Release(const Snapshot& snapshot) {
  const node::SnapshotToken token = node::DecodeSnapshotToken(snapshot.token).value();
  calls_.Call(node::RangeRead{.ranges = {{token.ranges.front()}}, .release = token.id},
              [](const node::Result& /*result*/) {});
}

void SnapshotReaders::Renew(const Snapshot& snapshot) {
  const node::SnapshotToken token = node::DecodeSnapshotToken(snapshot.token).value();
  calls_.Call(node::RangeRead{.ranges = {{token.ranges.front()}}, .renew = token.id},
              [](const node::Result& /*result*/) {});
}

void SnapshotReaders::ReadAll(bool is_replicated, const Then& then) {
  is_healed_ = true;
  const KeyRange all = KeyRange::OfPrefix(prefix_);
  Take({all}, is_replicated, then, [this, all, then](const SnapshotPtr& snapshot) {
    ReadOn(snapshot, {.start = all.start, .end = all.end, .snapshot_token = snapshot->token}, 0,
           then);
  });
}

void SnapshotReaders::ReadOn(const SnapshotPtr& snapshot, const node::ScanRequest& request,
                             int64_t sum, const Then& then) {
  const auto on_answer = [this, snapshot, request, sum, then](const node::Result& result) {
    const auto* page = std::get_if<node::ScanPage>(&result);
    const auto* refusal = std::get_if<Refusal>(&result);
    if (snapshot->must_last && refusal != nullptr && refusal->reason == Reason::kNotFound)
      around_.world.Fail(FailureKind::kNoProgress, "after healing: " + refusal->message);
    if (page == nullptr) return then(false);
    ++pages_;
    std::string wrong = JudgePage(*snapshot, request, *page);
    int64_t total = sum;
    for (const node::ScanEntry& entry : page->entries)
      total += std::strtoll(entry.value.c_str(), nullptr, 10);
    const bool is_all = KeyRange{request.start, request.end} == KeyRange::OfPrefix(prefix_);
    if (is_all && page->next.empty() && total != 0) wrong = fmt::format("sums to {}", total);
    if (!wrong.empty()) around_.world.Fail(FailureKind::kWrong, "a snapshot " + wrong);
    if (page->next.empty()) return then(true);
    node::ScanRequest next = request;
    next.after = page->next;
    ReadOn(snapshot, next, total, then);
  };
  calls_.Call(std::get<node::Scan>(node::MakeScan(request)), on_answer);
}

std::string SnapshotReaders::JudgeEntry(const Snapshot& snapshot, node::ScanWant want,
                                        const node::ScanEntry& entry) const {
  if (want == node::ScanWant::kKeys) return "";
  const PartitionId partition = around_.ledger.key_placement().PartitionOf(entry.key);
  const auto is_so = [&](const KeyState& state) {
    return state.version == entry.version && state.end == entry.expires_at &&
           (want != node::ScanWant::kValues || state.value == entry.value);
  };
  if (!around_.truth.Was(partition, entry.key, entry.version, entry.version, is_so)) {
    return "has a value that was never written to " + Quoted(entry.key);
  }
  if (entry.expires_at == 0 || entry.expires_at >= snapshot.ended_before) return "";
  return fmt::format("has {}, which had expired before", Quoted(entry.key));
}

std::string SnapshotReaders::JudgePage(Snapshot& snapshot, const node::ScanRequest& request,
                                       const node::ScanPage& page) const {
  if (!page.is_of_snapshot) return "has a page that does not say so";
  if (!std::ranges::is_sorted(page.entries, KeyOrder{request.direction}, &node::ScanEntry::key)) {
    return "has a page that is out of order";
  }
  const KeyRange rest = std::get<node::Scan>(node::MakeScan(request)).query.range;
  Moments::Sight sight{rest.Before(node::KeyOfScanToken(page.next), request.direction)};
  for (const node::ScanEntry& entry : page.entries) {
    if (auto wrong = JudgeEntry(snapshot, request.want, entry); !wrong.empty()) return wrong;
    sight.keys[entry.key] = entry.version;
  }
  const Moments::Excuse excuse = Moments::ExpiredAfter(snapshot.began);
  std::erase_if(snapshot.steps, [&](Truth::Step step) {
    return request.want == node::ScanWant::kCount
               ? !snapshot.moments.FitsCount(step, sight.range, page.count, excuse)
               : !snapshot.moments.Fits(step, sight, excuse);
  });
  if (!snapshot.steps.empty()) return "";
  return fmt::format("that began at step {} has no moment, by its page from {} to {}",
                     snapshot.began, Quoted(sight.range.start), Quoted(sight.range.end));
}

}  // namespace kvd::simulation
