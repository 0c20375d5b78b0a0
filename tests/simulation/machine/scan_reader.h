// The scan thread of a simulated process. Its time is up at random, so that pages end anywhere.
//
// Threading: one world, one thread.
#pragma once

#include "common/sabotage.h"
#include "common/status.h"
#include "server/node/core/scan_work.h"
#include "server/node/core/watch_work.h"
#include "server/partition/reads/scan_read.h"
#include "server/partition/reads/scan_snapshots.h"
#include "server/partition/reads/watch_read.h"
#include "server/storage/log.h"
#include "server/storage/store.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

[[nodiscard]] inline StatusOr<partition::ScanRead> ReadScanJob(const Surroundings& around,
                                                               const storage::Store& store,
                                                               partition::ScanSnapshots& snapshots,
                                                               const node::ScanJob& job) {
  const partition::ScanPace pace{.is_late = [&] { return around.world.random().Chance(100'000); },
                                 .min_steps = 1};
  const auto index = IndexOf(job.query.view);
  if (IsBroken(Rule::kReadPastSnapshot) && index) {
    auto latest = partition::ReadPage(store, job.query, job.sources, pace);
    if (latest.ok()) latest->page.index = *index;
    return latest;
  }
  auto read = snapshots.Read(job.query, job.sources, pace, Instant(around.world.now()), job.round);
  if (read.ok() && IsBroken(Rule::kScanPastShortPart)) read->page.next.clear();
  return read;
}

[[nodiscard]] inline StatusOr<partition::WatchPage> ReadEventsJob(const Surroundings& around,
                                                                  const storage::Store& store,
                                                                  const storage::Log& log,
                                                                  const node::EventsJob& job) {
  using Kind = partition::WatchEvent::Kind;
  const partition::ScanPace pace{.is_late = [&] { return around.world.random().Chance(100'000); },
                                 .min_steps = 2};
  auto read =
      partition::ReadEvents(store, log, job.query, job.cursors, job.max_bytes, pace, job.kept);
  if (!read.ok()) return read;
  std::erase_if(read->events, [&](const partition::WatchEvent& event) {
    return (IsBroken(Rule::kLoseDeletions) && event.kind == Kind::kDeleted) ||
           (IsBroken(Rule::kRestartInSilence) && event.kind == Kind::kRestart);
  });
  return read;
}

}  // namespace kvd::simulation
