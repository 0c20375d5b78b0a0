// Connects the classes of this folder, and passes each event to the one that it concerns.
//
// Pure. Threading: confined to the node.
#pragma once

#include <utility>

#include "server/node/core/counts.h"
#include "server/node/scan/batch_reader.h"
#include "server/node/scan/node_confirmer.h"
#include "server/node/scan/read_indexes.h"
#include "server/node/scan/scan_executor.h"
#include "server/node/scan/scan_gatherer.h"
#include "server/node/scan/scan_rounds.h"
#include "server/node/scan/shard_confirmer.h"

namespace kvd::node {

struct ScanService {
  void OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read) {
    if (ScanRounds::IsOfRound(ticket.value)) return reader.OnScanned(ticket, std::move(read));
    executor.OnScanned(ticket, std::move(read));
  }

  [[nodiscard]] bool HasWork() const { return gatherer.HasWork() || rounds.HasWork(); }

  void Settle() {
    if (gatherer.HasWork()) gatherer.Settle();
    executor.ReadReady();
  }

  void GiveUp() {
    rounds.GiveUp();
    Settle();
  }

  void AddTo(Counts& counts) const {
    counts.scan_records = executor.records() + reader.records();
    counts.scans_waiting = gatherer.waiting();
  }

  ReadIndexes indexes;
  ShardConfirmer shard_confirmer;
  NodeConfirmer confirmer;
  BatchReader reader;
  ScanRounds rounds;
  ScanGatherer gatherer;  // Serves clients.
  ScanExecutor executor;  // Serves as an owner.
};

}  // namespace kvd::node
