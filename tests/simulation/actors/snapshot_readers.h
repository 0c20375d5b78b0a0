// Takes snapshots of ranges within a prefix, and reads them at any node: in pages, in both
// directions, and as counts. All pages of a snapshot must fit one moment of its call (moments.h).
// Half of them are replicated. A healed cluster must not lose such a one.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "tests/simulation/actors/transaction_calls.h"
#include "tests/simulation/rules/moments.h"

namespace kvd::simulation {

class SnapshotReaders {
 public:
  using Then = TransactionCalls::Then;

  // How far a partition's time may be behind the true time in a healed cluster.
  [[nodiscard]] static Duration CalmLag(const Surroundings& around);

  // If one range is the whole `prefix`, its values must be numbers that sum to 0.
  SnapshotReaders(const Surroundings& around, TransactionCalls& calls, Random& random,
                  std::string prefix)
      : around_(around), calls_(calls), random_(random), prefix_(std::move(prefix)) {}

  // Calls `then` when the snapshot is taken, and then reads it, with pauses until Stop().
  void Browse(const std::vector<KeyRange>& ranges, const Then& then);
  void Stop() { stopped_ = true; }

  // Calls `then` when a snapshot of the whole prefix is read. REQUIRES: the cluster is whole.
  void ReadAll(bool is_replicated, const Then& then);

  [[nodiscard]] uint32_t pages() const { return pages_; }

 private:
  struct Snapshot;
  using SnapshotPtr = std::shared_ptr<Snapshot>;

  void Take(const std::vector<KeyRange>& ranges, bool is_replicated, const Then& failed,
            std::function<void(const SnapshotPtr&)> use);
  void Linger(const SnapshotPtr& snapshot, uint64_t scans);
  void Release(const Snapshot& snapshot);
  void Renew(const Snapshot& snapshot);
  void ReadOn(const SnapshotPtr& snapshot, const node::ScanRequest& request, int64_t sum,
              const Then& then);
  [[nodiscard]] std::string JudgeEntry(const Snapshot& snapshot, node::ScanWant want,
                                       const node::ScanEntry& entry) const;
  [[nodiscard]] std::string JudgePage(Snapshot& snapshot, const node::ScanRequest& request,
                                      const node::ScanPage& page) const;

  const Surroundings& around_;
  TransactionCalls& calls_;
  Random& random_;
  const std::string prefix_;
  uint32_t pages_ = 0;
  bool stopped_ = false;
  bool is_healed_ = false;
};

}  // namespace kvd::simulation
