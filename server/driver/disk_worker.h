// Does a node's jobs on the store and on stored log entries, in the order that keeps them correct,
// and decides which errors are fatal. ApplierThread runs it in the daemon; the simulator and the
// unit tests run the same code on stores in memory.
//
// Pure but for the store and the log. Threading: confined to the thread that applies.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "common/status.h"
#include "server/driver/report.h"
#include "server/node/core/effects.h"
#include "server/partition/state_machines.h"
#include "server/partition/transfers.h"
#include "server/storage/log.h"

namespace kvd::driver {

[[nodiscard]] bool IsEmpty(const node::DiskJobs& jobs);

// Moves all jobs of `from` to the end of the corresponding lists in `to`.
void MoveJobs(node::DiskJobs& from, node::DiskJobs& to);

class DiskWorker {
 public:
  struct Done {
    Reports now;
    // Results of installing snapshots and deleting replicas. Deliver them after the next flush.
    Reports after_flush;
    // Reads of snapshots and of the log for other replicas, which any thread may do.
    std::vector<std::function<Report()>> bulk_reads;
  };

  // `machines` and `log` must outlive the worker.
  DiskWorker(partition::StateMachines& machines, const storage::Log& log)
      : machines_(machines), log_(log), transfers_(machines) {}
  virtual ~DiskWorker() = default;

  // Runs all jobs except expiry sweeps, which no client waits for. On error the node must stop.
  [[nodiscard]] StatusOr<Done> Work(const node::DiskJobs& jobs);

  [[nodiscard]] SweepResult Sweep(const partition::SweepJob& job,
                                  const partition::AfterExpiredKey& after_key = {}) {
    return {job.partition, machines_.Sweep(job, after_key)};
  }

  // The reports for the node after a flush of the store.
  [[nodiscard]] StatusOr<std::vector<Flushed>> FindFlushed() const;

 protected:
  // A subclass may override this to measure, pace or observe the work.
  [[nodiscard]] virtual StatusOr<std::vector<partition::Applied>> Apply(
      std::span<const partition::ApplyJob> jobs) {
    return machines_.Apply(jobs);
  }

  [[nodiscard]] partition::StateMachines& machines() const { return machines_; }

 private:
  [[nodiscard]] ReadResult Read(const node::ReadJob& job) const;
  [[nodiscard]] PartsResult Read(const node::PartsJob& job) const;
  [[nodiscard]] Status Install(const node::InstallJob& job, Done& done);
  [[nodiscard]] FetchResult Fetch(const node::FetchJob& job) const;
  [[nodiscard]] Status Transfer(const node::DiskJobs& jobs, Done& done);

  partition::StateMachines& machines_;
  const storage::Log& log_;
  partition::Transfers transfers_;
};

}  // namespace kvd::driver
