#include "server/node/barrier/piece_reader.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/features.h"
#include "common/hash.h"
#include "server/node/barrier/key_snapshot.h"
#include "server/node/core/full_link.h"
#include "server/node/requests/refusals.h"

namespace kvd::node {
namespace {

// Each partition of so small a batch may send the largest value, so every piece has a value.
constexpr size_t kFirstBatchKeys = kMaxGatheredBytes / kMaxReadBytes;
constexpr size_t kBatchGrowth = 8;
constexpr uint32_t kMaxBatchesOfPiece = 16;

const AtomicRead& AtomicReadOf(const Request& request) {
  return std::get<AtomicRead>(request.operation);
}

// The layout is: snapshot u64 | checksum u64. The checksum also covers the cluster and the last
// key, which all pieces of a read have in common, so that the token of another read is refused.
// A token is not secret, because rights are checked for every piece.
std::string PieceToken(uint64_t snapshot, const Context& context, const AtomicRead& read) {
  ByteWriter checked;
  checked.Integers(snapshot, ClusterHash(context.topology->cluster_id)).String(read.keys.back());
  return ByteWriter().U64(snapshot).U64(Hash64(checked.bytes())).Take();
}

}  // namespace

bool PieceReader::MayAnswer(const AtomicRead& read) const {
  return read.accepts_pieces && !read.reserves &&
         shard_.context.topology->Permits(Feature::kReadsInPieces);
}

void PieceReader::ServeFirst(Ticket ticket) {
  const Request& request = shard_.RequestOf(ticket);
  auto done = [this, ticket](SnapshotPurpose::Outcome&& outcome) {
    const auto* snapshot = std::get_if<uint64_t>(&outcome);
    if (snapshot == nullptr)
      return shard_.router.Finish(ticket, std::get<Refusal>(std::move(outcome)));
    if (shard_.Find(ticket) == nullptr) return shard_.cuts.Release(*snapshot);
    Gather(ticket, {.snapshot = *snapshot, .is_first = true});
  };
  barrier_.Start(SnapshotOfKeys(shard_, AtomicReadOf(request).keys, done),
                 shard_.DeadlineOfErrands(request));
}

void PieceReader::ServeNext(Ticket ticket, Request& request) {
  const AtomicRead& read = AtomicReadOf(request);
  request.owner = shard_.context.self;
  if (read.reserves || read.omit_values) {
    return shard_.router.Finish(ticket,
                                BadRequest("snapshot",
                                           "a further piece of a read cannot reserve keys or omit "
                                           "values; leave `reserve` and `omit_values` unset"));
  }
  const uint64_t snapshot = ByteReader(read.snapshot).U64().value_or(0);
  // No token is issued below the feature level, and an older node could not decode a ReadKept.
  if (!shard_.context.topology->Permits(Feature::kReadsInPieces) ||
      read.snapshot != PieceToken(snapshot, shard_.context, read)) {
    return shard_.router.Finish(
        ticket,
        BadRequest("snapshot",
                   "the token is damaged, or belongs to another read or "
                   "cluster; send it with all keys that have no value yet, in their order"));
  }
  shard_.cuts.OnSnapshotRead(snapshot);
  if (shard_.router.Queue(ticket)) Gather(ticket, {.snapshot = snapshot});
}

void PieceReader::Gather(Ticket ticket, Piece piece) {
  SendBatch(ticket, pieces_.emplace(ticket, std::move(piece)).first->second, kFirstBatchKeys);
}

void PieceReader::SendBatch(Ticket ticket, Piece& piece, size_t keys) {
  const Request& request = shard_.RequestOf(ticket);
  const std::vector<std::string>& all = AtomicReadOf(request).keys;
  const KeyPlacement placement = shard_.context.topology->key_placement();
  const size_t first = piece.answer.values.size();
  std::map<PartitionId, partition::Mutation> asked;
  piece.batch.clear();
  for (size_t i = first; i < std::min(first + keys, all.size()); ++i) {
    piece.batch.push_back(placement.PartitionOf(all[i]));
    asked[piece.batch.back()].writes.push_back({.key = all[i], .action = KeyWrite::Action::kCheck});
  }
  ++piece.batches;
  piece.in_flight = asked.size();
  const ReadKept step{piece.snapshot, BytesForEachOf(asked.size())};
  for (auto& [partition, items] : asked) {
    shard_.Send({partition, step, std::move(items)}, shard_.DeadlineOfErrands(request),
                [this, ticket, from = partition](ErrandReply&& reply) {
                  OnReply(ticket, from, std::move(reply));
                });
  }
}

// Even a refusal waits for the other replies, so that none is left over if the read starts again.
void PieceReader::OnReply(Ticket ticket, PartitionId partition, ErrandReply&& reply) {
  Piece& piece = pieces_.at(ticket);
  if (auto* values = std::get_if<KeptValues>(&reply)) {
    piece.replies.emplace(partition, std::move(*values));
  } else if (piece.batch.size() > 1 && IsFullLink(std::get<Refusal>(reply))) {
    piece.replies.emplace(partition, KeptValues{});
    piece.has_filled_link = true;
  } else if (!piece.refusal) {
    piece.refusal = std::get<Refusal>(std::move(reply));
  }
  if (--piece.in_flight > 0) return;
  const Request* request = shard_.Find(ticket);
  if (request == nullptr) return Fail(ticket, {});
  if (piece.refusal) return Fail(ticket, *std::move(piece.refusal));
  const std::optional<size_t> next_keys = TakeBatch(piece);
  const size_t gathered = piece.answer.values.size();
  // The same batch would fill the link again, so the piece ends here, or has only the first key.
  if (std::exchange(piece.has_filled_link, false)) {
    return gathered > 0 ? Answer(ticket) : SendBatch(ticket, piece, 1);
  }
  if (gathered == 0) return Fail(ticket, Busy(*request));  // The owner had no time left to read.
  const bool has_time = shard_.context.now - request->accepted < request->budget / 4;
  const bool goes_on = next_keys && gathered < AtomicReadOf(*request).keys.size() &&
                       piece.batches < kMaxBatchesOfPiece && has_time;
  goes_on ? SendBatch(ticket, piece, *next_keys) : Answer(ticket);
}

std::optional<size_t> PieceReader::TakeBatch(Piece& piece) const {
  std::map<PartitionId, KeptValues> replies = std::exchange(piece.replies, {});
  std::map<PartitionId, size_t> taken_from;
  for (size_t i = 0; i < piece.batch.size(); ++i) {
    const PartitionId partition = piece.batch[i];
    KeptValues& reply = replies.at(partition);
    const size_t next = taken_from[partition]++;
    // The value did not fit its partition's share. A smaller batch has larger shares.
    if (next == reply.values.size()) return std::max(i, kFirstBatchKeys);
    const uint64_t bytes = reply.values[next].value.size();
    if (piece.bytes + bytes > kMaxReadBytes) return std::nullopt;
    piece.bytes += bytes;
    piece.answer.values.push_back(std::move(reply.values[next]));
    piece.answer.served.emplace_back(partition, shard_.context.NameOf(reply.owner));
  }
  const uint64_t average = std::max<uint64_t>(piece.bytes / piece.answer.values.size(), 1);
  const uint64_t likely_to_fit = (kMaxReadBytes - piece.bytes) / average;
  if (likely_to_fit == 0) return std::nullopt;
  return std::min<size_t>(kBatchGrowth * piece.batch.size(), likely_to_fit);
}

void PieceReader::Answer(Ticket ticket) {
  Piece piece = std::move(pieces_.extract(ticket).mapped());
  const AtomicRead& read = AtomicReadOf(shard_.RequestOf(ticket));
  if (piece.answer.values.size() < read.keys.size()) {
    piece.answer.snapshot = PieceToken(piece.snapshot, shard_.context, read);
  } else {
    shard_.cuts.Release(piece.snapshot);
  }
  shard_.router.Finish(ticket, std::move(piece.answer));
}

// The client may ask for a further piece again. But nobody knows the snapshot of a first piece that
// fails, and if that snapshot is lost, the node can start the read again by itself.
void PieceReader::Fail(Ticket ticket, Refusal refusal) {
  const Piece piece = std::move(pieces_.extract(ticket).mapped());
  if (piece.is_first) shard_.cuts.Release(piece.snapshot);
  if (piece.is_first && refusal.reason == Reason::kNotFound && shard_.Find(ticket) != nullptr) {
    return shard_.router.Wait(ticket, shard_.context.now);
  }
  shard_.router.Finish(ticket, std::move(refusal));
}

}  // namespace kvd::node
