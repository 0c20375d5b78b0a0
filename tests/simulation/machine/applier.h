// The applier and the readers of a simulated shard: the product's DiskWorker and Prefetcher, with
// simulated time for their work, and with the sabotages of reads, sweeps and snapshots.
//
// Threading: one world, one thread.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "server/driver/disk_worker.h"
#include "server/driver/prefetcher.h"
#include "server/partition/snapshot.h"
#include "tests/simulation/machine/hang.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/life.h"

namespace kvd::simulation {

class Applier final : private driver::DiskWorker {
 public:
  using Value = StatusOr<std::optional<storage::StoredValue>>;

  struct Callbacks {
    std::function<void(const driver::Reports&)> on_done;
    std::function<void()> on_flushed;
    std::function<void(std::vector<driver::Flushed>)> report_flushed;
    std::function<void(const Status&)> on_fatal;

    std::function<Instant()> now;

    // For the checkers: these entries were just applied.
    std::function<void(const partition::ApplyJob&, const partition::Applied&)> on_applied;
  };

  Applier(const Surroundings& around, std::string name, Life& life, Hangs& hangs, Disk& disk,
          partition::StateMachines& machines, Callbacks callbacks);

  void Do(node::DiskJobs jobs);

  // Flushes the store at intervals from now on. One applier does that for all shards.
  void FlushLater();

  // Reports what is durable of this shard, but never ahead of the report that it was applied.
  void ReportFlushed();

  // The result of a read job, if the value happens to be in memory.
  [[nodiscard]] std::optional<Value> Peek(const node::ReadJob& job);

 private:
  StatusOr<std::vector<partition::Applied>> Apply(
      std::span<const partition::ApplyJob> jobs) override;

  template <typename Job>
  [[nodiscard]] bool StartLookUp(const Job& job);
  void Prefetch(node::DiskJobs& jobs);
  void ReadAside(std::function<driver::Report()> read);
  void Start();
  void Run();
  void ReportWhenDurable(driver::Reports reports);
  [[nodiscard]] StatusOr<Done> WorkOff(node::DiskJobs jobs);
  void SabotageRead(const node::ReadJob& job, Value& read);
  void SabotageChunk(driver::ChunkResult& read);
  [[nodiscard]] Status DropExpired(PartitionId partition, UnixMillis time);
  [[nodiscard]] Status Flush();

  const Surroundings& around_;
  const std::string name_;  // Of the machine.
  Life& life_;
  Hangs& hangs_;
  Disk& disk_;
  const Callbacks callbacks_;
  node::DiskJobs jobs_;
  driver::Prefetcher prefetcher_;
  bool has_prefetched_ = false;
  bool flush_due_ = false;
  bool owes_flush_report_ = false;
  bool busy_ = false;
  std::map<std::pair<PartitionId, std::string>, Value> read_before_;      // For Rule::kReadStale.
  std::map<partition::StreamId, partition::ChunkContents::End> lacking_;  // kSendStaleSnapshot.
};

}  // namespace kvd::simulation
