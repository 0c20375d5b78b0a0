#include "server/node/barrier/atomic_read.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/bytes.h"
#include "common/features.h"
#include "server/node/barrier/range_reservation.h"
#include "server/node/barrier/range_turn.h"
#include "server/node/core/full_link.h"
#include "server/node/requests/refusals.h"

namespace kvd::node {
namespace {

Refusal TooMuchToRead(uint64_t bytes) {
  return {
      .reason = Reason::kValueTooLarge,
      .message = fmt::format("the values are {} or more, an atomic read returns {} at "
                             "most; read fewer keys at a time",
                             FormatBytesBeside(bytes, kMaxReadBytes), FormatBytes(kMaxReadBytes)),
      .metadata = {{"field", "keys"}, {"limit", std::to_string(kMaxReadBytes)}}};
}

KeyWrite ItemToHold(const AtomicRead& read, size_t i) {
  KeyWrite item{.key = read.keys[i], .action = KeyWrite::Action::kCheck};
  if (i < read.cached.size() && read.cached[i] != 0) item.if_version = read.cached[i];
  return item;
}

// The turn keys of the read's ranges, unless they are among its keys.
std::vector<std::string> FurtherTurnKeys(const AtomicRead& read) {
  std::vector<std::string> keys;
  for (const RangeCheck& each : read.ranges) {
    std::string key = TurnKeyOf(each.range);
    if (std::ranges::count(read.keys, key) + std::ranges::count(keys, key) > 0) continue;
    keys.push_back(std::move(key));
  }
  return keys;
}

class AtomicReadPurpose final : public ReadBarrier::Purpose {
 public:
  AtomicReadPurpose(const ShardParts& shard, ReadBarrier& barrier, PieceReader& pieces,
                    Ticket ticket)
      : shard_(shard), barrier_(barrier), pieces_(pieces), ticket_(ticket) {
    const AtomicRead& asked = read();
    age_ = asked.reservation.stamp != 0 ? asked.reservation : shard.locks.NewAge();
    const KeyPlacement placement = shard.context.topology->key_placement();
    for (size_t i = 0; i < asked.keys.size(); ++i) {
      shares_[placement.PartitionOf(asked.keys[i])].positions.push_back(i);
    }
    for (const std::string& key : FurtherTurnKeys(asked)) {
      shares_[placement.PartitionOf(key)].turn_keys.push_back(key);
    }
    for (auto& [partition, share] : shares_) {
      partitions_.push_back(partition);
      share.max_bytes = BytesForEachOf(shares_.size());
    }
  }

  [[nodiscard]] std::span<const PartitionId> partitions() const override { return partitions_; }
  [[nodiscard]] bool IsAbandoned() const override { return shard_.Find(ticket_) == nullptr; }

  void BeginRound(uint32_t /*round*/) override {
    bytes_ = 0;
    for (auto& [partition, share] : shares_) share.reply = {};
  }

  [[nodiscard]] Errand LockRequest(PartitionId partition) const override {
    const AtomicRead& asked = read();
    const Share& share = shares_.at(partition);
    Errand errand{partition, Hold{.age = age_,
                                  .omit_values = asked.omit_values,
                                  .max_bytes = share.max_bytes,
                                  .is_alone = !NeedsRelease(),
                                  .reserves = asked.reserves,
                                  .is_firm = asked.is_firm}};
    for (const size_t i : share.positions) errand.items.writes.push_back(ItemToHold(asked, i));
    for (const std::string& key : share.turn_keys) {
      errand.items.writes.push_back({.key = key, .action = KeyWrite::Action::kCheck});
    }
    return errand;
  }

  // A partition whose values exceed its share gets what it needs in the next round.
  [[nodiscard]] Verdict OnGranted(PartitionId partition, LockGranted granted) override {
    Share& share = shares_.at(partition);
    share.reply = std::get<KeysRead>(std::move(granted.reply));
    bytes_ += share.reply.bytes;
    is_contended_ = is_contended_ || share.reply.is_contended;
    if (bytes_ > kMaxReadBytes) return {.refusal = TooMuchToRead(bytes_)};
    if (share.reply.bytes <= share.max_bytes) return {};
    share.max_bytes =
        static_cast<uint32_t>(std::min<uint64_t>(2 * share.reply.bytes, kMaxReadBytes));
    return {.needs_another_round = true};
  }

  [[nodiscard]] Errand ReleaseRequest(PartitionId partition, Grant grant,
                                      bool /*is_intact*/) const override {
    return {partition, Release{.age = age_, .grant = grant, .keeps = read().reserves}};
  }

  [[nodiscard]] Errand CancelRequest(PartitionId partition) const override {
    return {partition, Release{.age = age_}};
  }

  [[nodiscard]] Refusal GiveUp(bool /*is_out_of_rounds*/) const override {
    return Busy(shard_.RequestOf(ticket_));
  }

  void OnConsistent() override {
    Values answer;
    if (read().reserves) answer.reservation = age_;
    answer.is_contended = is_contended_;
    answer.values.resize(read().keys.size());
    answer.served.resize(read().keys.size());
    for (auto& [partition, share] : shares_) {
      const std::string owner = shard_.context.NameOf(share.reply.owner);
      for (size_t i = 0; i < share.positions.size(); ++i) {
        answer.values[share.positions[i]] = std::move(share.reply.values[i]);
        answer.served[share.positions[i]] = {partition, owner};
      }
    }
    const bool concerns_writers = read().excludes_writers && !read().ranges.empty() &&
                                  shard_.context.topology->Permits(Feature::kReservedRanges);
    if (concerns_writers && read().reserves) return ExcludeWriters(std::move(answer));
    if (concerns_writers) AdmitWriters();
    shard_.router.Finish(ticket_, std::move(answer));
  }

  void OnFailed(Refusal refusal) override {
    // An owner's replies overflow its link by themselves if they are too large for one response.
    const bool is_too_large = bytes_ > kMaxReadBytes || IsFullLink(refusal);
    if (is_too_large && !IsAbandoned() && read().ranges.empty() && pieces_.MayAnswer(read())) {
      return pieces_.ServeFirst(ticket_);
    }
    shard_.router.Finish(ticket_, std::move(refusal));
  }

 private:
  // One partition's share of the read.
  struct Share {
    std::vector<size_t> positions = {};       // Where its keys are in AtomicRead::keys.
    std::vector<std::string> turn_keys = {};  // Their values come last, and are dropped.
    uint32_t max_bytes = 0;
    KeysRead reply = {};
  };

  // Only a caller that has its turn reserves whole ranges, so callers do not compete for them.
  void ExcludeWriters(Values answer) {
    auto done = [&router = shard_.router, ticket = ticket_,
                 answer = std::move(answer)](std::optional<Refusal> refusal) mutable {
      router.Finish(ticket, refusal ? Result(*std::move(refusal)) : Result(std::move(answer)));
    };
    barrier_.Start(
        std::make_unique<RangeReservationPurpose>(shard_, read().ranges, age_, std::move(done)),
        shard_.DeadlineOfErrands(shard_.RequestOf(ticket_)));
  }

  void AdmitWriters() const {
    const KeyPlacement placement = shard_.context.topology->key_placement();
    for (const PartitionId partition : PartitionsOf(read().ranges, placement)) {
      shard_.SendAndForget(CancelRequest(partition));
    }
  }

  // REQUIRES: the read is not abandoned.
  [[nodiscard]] const AtomicRead& read() const {
    return std::get<AtomicRead>(shard_.RequestOf(ticket_).operation);
  }

  const ShardParts& shard_;
  ReadBarrier& barrier_;
  PieceReader& pieces_;
  const Ticket ticket_;
  Age age_;
  std::vector<PartitionId> partitions_;
  std::map<PartitionId, Share> shares_;
  uint64_t bytes_ = 0;  // The size of the values that the present round has found.
  bool is_contended_ = false;
};

}  // namespace

void AtomicReader::Execute(Ticket ticket, Request& request) {
  if (!std::get<AtomicRead>(request.operation).snapshot.empty())
    return pieces_.ServeNext(ticket, request);
  barrier_.StartForClient(ticket,
                          std::make_unique<AtomicReadPurpose>(shard_, barrier_, pieces_, ticket));
}

}  // namespace kvd::node
