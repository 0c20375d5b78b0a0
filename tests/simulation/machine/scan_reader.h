// The scan thread of a simulated process. Its time is up at random, so that pages end anywhere.
//
// Threading: one world, one thread.
#pragma once

#include "common/status.h"
#include "server/node/core/scan_work.h"
#include "server/partition/scan_read.h"
#include "server/partition/scan_snapshots.h"
#include "server/storage/store.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

[[nodiscard]] inline StatusOr<partition::ScanRead> ReadScanJob(const Surroundings& around,
                                                               const storage::Store& store,
                                                               partition::ScanSnapshots& snapshots,
                                                               const node::ScanJob& job) {
  const partition::ScanPace pace{.is_late = [&] { return around.world.random().Chance(100'000); },
                                 .min_steps = 1};
  const auto& snapshot = job.query.snapshot;
  if (around.sabotage == Sabotage::kReadPastSnapshot && snapshot && snapshot->index) {
    auto latest = partition::ReadPage(store, job.query, job.sources, pace);
    if (latest.ok()) latest->page.index = *snapshot->index;
    return latest;
  }
  auto read = snapshots.Read(job.query, job.sources, pace, Instant(around.world.now()));
  if (read.ok() && around.sabotage == Sabotage::kScanPastShortPart) read->page.next.clear();
  return read;
}

}  // namespace kvd::simulation
