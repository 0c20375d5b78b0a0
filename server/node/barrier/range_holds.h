// An owner's part in holding ranges. A RangeHold is granted when no write of its ranges is in
// flight, and keeps younger writers waiting. The owner then opens the partition's state, logs a
// SnapshotMark, or sums up its keys. Its Release is that of any hold, see holds.h.
//
// The holds of one request that are granted together share their reads. So a check of a short range
// takes one look at the key index, and not one seek in each partition.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/node/barrier/snapshot_marks.h"
#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class RangeHolds {
 public:
  RangeHolds(const ShardParts& shard, SnapshotMarks& marks) : shard_(shard), marks_(marks) {}

  // REQUIRES: the request is such an errand, and this node reigns over its partition.
  void OnHold(Ticket ticket, Request& request);

  // Call StartReads() after the turns that the LockTable has given together.
  void OnTurn(Ticket ticket);
  void StartReads();

  [[nodiscard]] bool IsReading(Ticket job) const { return reading_.contains(job); }
  void OnScanned(Ticket job, StatusOr<partition::ScanRead> read);

 private:
  struct Part {
    Ticket ticket;
    Grant grant;
    AppliedPosition applied;  // Where the partition stood when the hold was granted.
    std::vector<RangeDigest> digests = {};
    UnixMillis first_expiry = 0;  // As in Claim.
    KeptCuts::State opened = {};
    std::optional<Index> mark = {};
    bool is_lost = false;  // The replica was deleted during a read.
  };
  struct Reading {
    RangeHold hold;
    std::map<PartitionId, Part> parts = {};
    size_t range = 0;   // The one that is being summed up.
    uint32_t keys = 0;  // Found in it so far.
  };

  // Reads from `rest` of the current range on.
  void Read(Reading reading, KeyRange rest);
  void Restart(Reading reading);
  void SumUp(Reading& reading, const ScanPage& page) const;
  [[nodiscard]] static LockGranted GrantOf(HoldPurpose purpose, Part& part);
  void Answer(PartitionId partition, Part part);
  void AnswerAlone(PartitionId partition, HoldPurpose purpose, Part part);

  const ShardParts& shard_;
  SnapshotMarks& marks_;
  std::vector<Reading> unread_;
  std::map<Ticket, Reading> reading_;  // By the ticket of the first part.
};

}  // namespace kvd::node
