// Serves an atomic read whose values do not fit one response. It takes a snapshot of the keys, and
// answers with the values of the first ones and a token. The client asks any node for the others,
// and the node that serves the last piece releases the snapshot.
//
// The sizes of the values are not known in advance. A piece is therefore gathered in batches of
// keys, which start small and grow for as long as the piece has room.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/node/barrier/read_barrier.h"
#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class PieceReader {
 public:
  PieceReader(const ShardParts& shard, ReadBarrier& barrier) : shard_(shard), barrier_(barrier) {}

  [[nodiscard]] bool MayAnswer(const AtomicRead& read) const;

  // Answers an AtomicRead with its first piece. REQUIRES: MayAnswer(), and the request is queued.
  void ServeFirst(Ticket ticket);

  // Answers an AtomicRead that has the token of an earlier piece.
  void ServeNext(Ticket ticket, Request& request);

 private:
  struct Piece {
    uint64_t snapshot = 0;
    bool is_first = false;
    Values answer = {};
    uint64_t bytes = 0;  // The size of the values in `answer`.
    uint32_t batches = 0;

    // The batch in flight: the partition of each of its keys, and what has come back so far.
    std::vector<PartitionId> batch = {};
    std::map<PartitionId, KeptValues> replies = {};
    std::optional<Refusal> refusal = {};
    bool has_filled_link = false;  // An owner could not send all its replies at once.
    size_t in_flight = 0;
  };

  void Gather(Ticket ticket, Piece piece);
  void SendBatch(Ticket ticket, Piece& piece, size_t keys);
  void OnReply(Ticket ticket, PartitionId partition, ErrandReply&& reply);

  // Appends the values of the batch as far as they have arrived and fit. Returns how many keys the
  // next batch should have, or nullopt if the piece is full.
  [[nodiscard]] std::optional<size_t> TakeBatch(Piece& piece) const;
  void Answer(Ticket ticket);
  void Fail(Ticket ticket, Refusal refusal);

  const ShardParts& shard_;
  ReadBarrier& barrier_;
  std::map<Ticket, Piece> pieces_;
};

}  // namespace kvd::node
