// An owner's part in atomic reads. A Hold gets the values of its keys when no write of them is in
// flight, and keeps younger writers waiting. Its Release says whether they have stayed the same.
// A hold that reserves outlasts its Release, and awaits the write of its client.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <deque>
#include "server/node/barrier/snapshot_marks.h"
#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class Holds {
 public:
  Holds(const ShardParts& shard, SnapshotMarks& marks)
      : shard_(shard), marks_(marks), next_read_(shard.context.shard.NumberAbove(kFirstRead)) {}

  // REQUIRES, for both: the request is such an errand, and this node reigns over its partition.
  void OnHold(Ticket ticket, Request& request);
  void OnRelease(Ticket ticket, const Request& request);

  void OnTurn(Ticket ticket);

  // A hold reads several keys at a time, each under a number of its own in place of a ticket.
  [[nodiscard]] static bool IsOfHold(Ticket read) { return read.value > kFirstRead; }
  void OnRead(Ticket read, StatusOr<std::optional<storage::StoredValue>> value);

 private:
  static constexpr uint64_t kFirstRead = uint64_t{1} << 63U;

  struct Reading {
    Grant grant;
    KeysRead found;
    size_t asked = 0;
    size_t in_flight = 0;
    bool is_asked = false;  // No further key will be.
    Status status = {};
  };

  void Enqueue(Ticket ticket, Index blocked_by);
  void ReadOn();
  void EndIfRead(Ticket ticket, const Reading& reading);
  void OnAllRead(Ticket ticket, Reading reading);

  // Makes the expired values absent. False: the hold has to wait, and will read again.
  [[nodiscard]] bool JudgeExpiry(Ticket ticket, KeysRead& read, Claim& claim);

  // The holds of one read. There are several if its errand was repeated.
  [[nodiscard]] std::vector<Ticket> HoldsOf(PartitionId partition, const Age& age) const;
  [[nodiscard]] Claim* FindReleased(PartitionId partition, const Release& release) const;
  void Cancel(PartitionId partition, const Age& age, bool spares_reservations);

  const ShardParts& shard_;
  SnapshotMarks& marks_;
  std::map<Ticket, Reading> reading_;
  std::deque<Ticket> unread_;                          // Those of them with keys to ask for.
  std::map<Ticket, std::pair<Ticket, size_t>> reads_;  // Of each read, its hold and its key.
  uint64_t next_read_;
};

}  // namespace kvd::node
