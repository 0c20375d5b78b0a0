#include "server/node/requests/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/bytes.h"
#include "common/event_log.h"
#include "common/key_placement.h"
#include "common/names.h"
#include "common/sabotage.h"
#include "server/node/cluster/copy_claim_table.h"
#include "server/node/cluster/standby_fence.h"
#include "server/node/core/validation.h"
#include "server/node/requests/event_log_admission.h"
#include "server/partition/append.h"
#include "server/partition/edit.h"
#include "server/partition/patch.h"

namespace kvd::node {
namespace {

constexpr uint64_t kMaxBatchBytes = partition::Mutation::kMaxBytes;

// What errands may take beyond the limit. A node may hold a transaction and all of its errands at
// once, and the largest one must not keep its own errands out.
constexpr uint64_t kRoomForErrands = 2 * (kMaxBatchBytes + kMaxPortItems * kOverheadPerKey);

// A commit must not be kept out by those who wait for its reservation, nor keep out its errands.
uint64_t RoomBeyondLimit(const Operation& operation) {
  if (std::holds_alternative<Errand>(operation)) return kRoomForErrands;
  const auto* command = std::get_if<Command>(&operation);
  return command != nullptr && command->reservation.stamp != 0 ? kRoomForErrands / 2 : 0;
}

Refusal TooLarge(Reason reason, std::string_view what, uint64_t bytes, uint64_t limit) {
  return {.reason = reason,
          .message = fmt::format("{} is {}, the limit is {} (limits.max_{}_bytes)", what,
                                 FormatBytesBeside(bytes, limit), FormatBytes(limit), what),
          .metadata = {{"field", std::string(what)}, {"limit", fmt::to_string(limit)}}};
}

std::optional<Refusal> RefuseKey(std::string_view key, const RequestLimits& limits) {
  if (key.empty()) {
    return BadRequest("key", fmt::format("key is empty; a key has 1 byte to {}",
                                         FormatBytes(limits.max_key_bytes)));
  }
  if (key.size() <= limits.max_key_bytes) return std::nullopt;
  return TooLarge(Reason::kKeyTooLarge, "key", key.size(), limits.max_key_bytes);
}

// The size of the largest value that the write stores.
uint64_t LargestValueOf(const KeyWrite& write) {
  if (!write.is_append()) return partition::StoredBytesOf(write);
  uint64_t largest = 0;
  for (const std::string_view value : partition::EventsOf(write)) {
    largest = std::max<uint64_t>(largest, value.size());
  }
  return largest;
}

// What an item counts toward the size of its batch. An append also stores the keys of its events.
uint64_t BatchBytesOf(const KeyWrite& write) {
  const size_t events = write.is_append() ? partition::EventsOf(write).size() : 0;
  return write.bytes() + events * (write.key.size() + kEventSuffixBytes);
}

std::optional<Refusal> RefuseValue(const KeyWrite& write, const RequestLimits& limits) {
  const uint64_t bytes = LargestValueOf(write);
  if (bytes <= limits.max_value_bytes) return std::nullopt;
  // A collection can still be emptied after the limit was lowered.
  if (write.is_patch() && bytes <= partition::SizesOfPatch(write.value)->before)
    return std::nullopt;
  return TooLarge(Reason::kValueTooLarge, "value", bytes, limits.max_value_bytes);
}

// REQUIRES: the write has passed Validate().
partition::Edit ValidEditOf(const KeyWrite& write) {
  return partition::DecodeEdit(write.value).value_or(partition::Edit());
}

// Whether a key may have parts through this write that has none without it.
bool GivesParts(const KeyWrite& write, const partition::Edit& edit) {
  using Base = partition::Edit::Base;
  if (write.action == KeyWrite::Action::kDraft) return edit.draft == 0 || !edit.parts.empty();
  if (edit.base == Base::kDraft) return true;
  return edit.base == Base::kNone && !edit.parts.empty();
}

std::optional<Refusal> RefuseGetParts(const GetParts& get, const RequestLimits& limits) {
  const size_t count = get.numbers.size();
  if (count > 0 && count <= GetParts::kMaxNumbers) return RefuseKey(get.key, limits);
  return BadRequest("numbers", fmt::format("a read has 1 to {} parts, this one has {}",
                                           GetParts::kMaxNumbers, count));
}

Refusal OfKey(std::string_view key, Refusal refusal) {
  refusal.message = fmt::format("key {}: {}", Quoted(key), refusal.message);
  return refusal;
}

Refusal InDifferentPartitions(std::string_view a, std::string_view b, KeyPlacement placement) {
  const std::string_view advice =
      placement.tags ? "give its keys one tag, as in {user:42}:cart and {user:42}:total"
                     : "key tags, which need a cluster that was founded with them";
  return BadRequest(
      "items",
      fmt::format(
          "keys {} and {} are in different partitions ({} and {}); "
          "a batch is atomic within one partition only: use a transaction (kvctl txn), or {}",
          Quoted(a), Quoted(b), placement.PartitionOf(a).value, placement.PartitionOf(b).value,
          advice));
}

std::optional<Refusal> RefuseTotal(std::string_view field, std::string_view what, uint64_t bytes,
                                   uint64_t limit) {
  if (bytes <= limit) return std::nullopt;
  return BadRequest(field, fmt::format("{} are {}, the limit is {}; use fewer {} at a time", what,
                                       FormatBytesBeside(bytes, limit), FormatBytes(limit),
                                       field == "parts" ? "elements" : "keys"));
}

// The limits of the Redis port on a batch, a transaction or an atomic read. The gateway holds other
// clients to MaxItemsOf().
std::optional<Refusal> RefuseItems(const Operation& operation) {
  const size_t count = CountItems(operation);
  if (count == 0 && RangesOf(operation).empty())
    return WrongItemCount(operation, MaxItemsOf(operation));
  if (count > kMaxPortItems) return WrongItemCount(operation, kMaxPortItems);
  uint64_t bytes = 0;
  if (const auto* read = std::get_if<AtomicRead>(&operation)) {
    for (const std::string& key : read->keys) bytes += key.size();
    return RefuseTotal("keys", "the keys of the read", bytes, kMaxBatchBytes);
  }
  for (const KeyWrite& write : WritesOf(operation)) {
    if (write.is_patch()) bytes += partition::StoredBytesOf(write);
    if (write.has_edit()) bytes += ValidEditOf(write).stored_bytes();
  }
  return RefuseTotal("items", "the changed values", bytes, partition::Mutation::kMaxPatchedBytes);
}

std::optional<Refusal> RefuseBatch(const Command& command, KeyPlacement placement) {
  const std::vector<KeyWrite>& writes = command.mutation.writes;
  const std::string_view whole = command.is_transaction ? "transaction" : "batch";
  const PartitionId partition = placement.PartitionOf(writes.front().key);
  std::set<std::string_view> distinct;
  uint64_t bytes = 0;
  for (const KeyWrite& write : writes) {
    if (!distinct.insert(write.key).second) {
      return BadRequest("items",
                        fmt::format("key {} is twice in the {}", Quoted(write.key), whole));
    }
    if (!command.is_transaction && placement.PartitionOf(write.key) != partition) {
      return InDifferentPartitions(writes.front().key, write.key, placement);
    }
    bytes += BatchBytesOf(write);
  }
  if (bytes <= kMaxBatchBytes) return std::nullopt;
  return BadRequest(
      "items", fmt::format("the {} is {}, the limit is {}", whole,
                           FormatBytesBeside(bytes, kMaxBatchBytes), FormatBytes(kMaxBatchBytes)));
}

std::optional<Refusal> RefuseRead(const AtomicRead& read, const RequestLimits& limits) {
  if (read.ranges.size() > kMaxRanges) {
    return BadRequest("ranges",
                      fmt::format("a read reserves at most {} ranges; use fewer and wider "
                                  "ones",
                                  kMaxRanges));
  }
  std::set<std::string_view> distinct;
  for (const std::string& key : read.keys) {
    if (auto refusal = RefuseKey(key, limits)) return OfKey(key, *std::move(refusal));
    if (distinct.insert(key).second) continue;
    return BadRequest("keys", fmt::format("key {} is twice in the read", Quoted(key)));
  }
  return std::nullopt;
}

// The home has checked the limits.
std::optional<Refusal> RefuseErrand(const Errand& errand, const topology::Topology& topology) {
  const std::vector<KeyWrite>& items = errand.items.writes;
  const auto is_of_partition = [&](const KeyWrite& item) {
    return !item.key.empty() && topology.key_placement().PartitionOf(item.key) == errand.partition;
  };
  const auto* prepare = std::get_if<partition::Prepare>(&errand.step);
  const bool has_items = prepare != nullptr || std::holds_alternative<Hold>(errand.step) ||
                         std::holds_alternative<ReadKept>(errand.step);
  const PartitionId home = prepare != nullptr ? prepare->attempt.home : errand.partition;
  const bool may_append = home == errand.partition || IsBroken(Rule::kAppliedAtFinish);
  if (std::max(home, errand.partition).value < topology.partitions() &&
      (may_append || !errand.items.has_appends()) && items.size() <= kMaxPortItems &&
      has_items != items.empty() && std::ranges::all_of(items, is_of_partition)) {
    return std::nullopt;
  }
  return BadRequest("errand", "a node sent a malformed step of a transaction; not done");
}

// Limits the length of names, because they are stored in the topology on every node.
std::optional<Refusal> RefuseName(std::string_view field, const std::string& text, size_t most) {
  if (text.size() <= most && IsUtf8(text)) return std::nullopt;
  return BadRequest(field, fmt::format("{} is not UTF-8 of at most {} bytes", field, most));
}

// Refuses an invalid name for a new node. No node can have it, so the join would wait forever.
std::optional<Refusal> RefuseNewcomer(std::string_view field, const std::string& name) {
  if (IsNodeName(name)) return std::nullopt;
  return BadRequest(field, fmt::format("{} is no name of a node: 1 to 63 of a-z, 0-9 and '-', not "
                                       "beginning with '-'",
                                       Quoted(name)));
}

struct RefuseNamesOf {
  static constexpr size_t kLongest = 63;

  std::optional<Refusal> operator()(const JoinNode& join) const {
    if (auto refusal = RefuseNewcomer("node", join.node)) return refusal;
    return RefuseName("zone", join.zone, kLongest);
  }
  std::optional<Refusal> operator()(const LeaveNode& leave) const {
    return RefuseName("node", leave.node, kLongest);
  }
  std::optional<Refusal> operator()(const RemoveNode& remove) const {
    return RefuseName("node", remove.node, kLongest);
  }
  std::optional<Refusal> operator()(const ReplaceNode& replace) const {
    if (auto refusal = RefuseName("node", replace.node, kLongest)) return refusal;
    if (auto refusal = RefuseNewcomer("by", replace.by)) return refusal;
    return RefuseName("zone", replace.zone, kLongest);
  }
  std::optional<Refusal> operator()(const Rebalance&) const { return std::nullopt; }
  std::optional<Refusal> operator()(const SetReplicas&) const { return std::nullopt; }
};

std::optional<Refusal> RefuseMalformedPreference(const OwnerPreference& preference) {
  if (preference.zone.empty()) return RefuseName("node", preference.node, RefuseNamesOf::kLongest);
  if (preference.node.empty()) return RefuseName("zone", preference.zone, RefuseNamesOf::kLongest);
  return BadRequest("zone", "both a node and a zone are preferred; give one of them");
}

std::optional<Refusal> RefuseStandbyProgress(const StandbyProgress& progress) {
  if (progress.complete_at > partition::kLatestTime) {
    return BadRequest("complete_at_ms", "complete_at_ms is no Unix time in milliseconds");
  }
  if (progress.pause > StandbyProgress::kLongestPause) {
    return BadRequest("pause_ms",
                      "a copy is paused for at most a minute; renew the pause if needed");
  }
  if (progress.pause && progress.complete_at) {
    return BadRequest("pause_ms", "a pause cannot be combined with a report; send two requests");
  }
  return RefuseCopyClaim({.prefix = progress.prefix});
}

std::optional<Refusal> RefuseNames(const Administer& asked) {
  constexpr size_t kLongestAsker = 128;
  if (const auto* plan = std::get_if<PlanChange>(&asked.request)) {
    return std::visit(RefuseNamesOf{}, plan->change);
  }
  if (const auto* abort = std::get_if<AbortJob>(&asked.request)) {
    return RefuseName("node", abort->node, RefuseNamesOf::kLongest);
  }
  if (const auto* set = std::get_if<SetMaintenance>(&asked.request)) {
    if (set->duration > SetMaintenance::kLongest) {
      return BadRequest("duration_ms", "maintenance lasts at most 30 days; renew it if needed");
    }
    return RefuseName("node", set->node, RefuseNamesOf::kLongest);
  }
  if (const auto* set = std::get_if<SetPreference>(&asked.request)) {
    return RefuseMalformedPreference(set->preference);
  }
  if (const auto* set = std::get_if<SetStandby>(&asked.request)) {
    return RefuseMalformedStandby(set->standby);
  }
  if (const auto* progress = std::get_if<StandbyProgress>(&asked.request)) {
    return RefuseStandbyProgress(*progress);
  }
  if (const auto* copy = std::get_if<ClaimCopy>(&asked.request))
    return RefuseCopyClaim(copy->claim);
  if (const auto* list = std::get_if<ListCopyClaims>(&asked.request)) {
    return RefuseCopyClaim({.prefix = list->prefix});
  }
  const auto* start = std::get_if<StartChange>(&asked.request);
  if (start == nullptr) return std::nullopt;
  if (auto refusal = RefuseName("asked_by", start->asked_by, kLongestAsker)) return refusal;
  return std::visit(RefuseNamesOf{}, start->change);
}

}  // namespace

std::optional<Refusal> Admission::RefuseAll() const {
  const std::string& self = context_.card.name;
  if (!is_open_) {
    return Refusal{.reason = Reason::kNodeDraining,
                   .message = fmt::format("{} is stopping: ask another node", self),
                   .metadata = {{"node", self}}};
  }
  if (context_.topology == nullptr) {
    return Refusal{
        .reason = Reason::kNodeJoining,
        .message = fmt::format("{} does not serve yet: {}", self, founding_.WaitingFor()),
        .metadata = {{"node", self}}};
  }
  return std::nullopt;
}

std::optional<Refusal> Admission::Refuse(const WatchRequest& watch) const {
  if (auto refusal = RefuseAll()) return refusal;
  const WatchQuery& query = watch.query;
  return query.is_prefix && query.key.empty() ? std::nullopt : RefuseKey(query.key, limits_);
}

std::optional<Refusal> Admission::Refuse(const Operation& operation, uint64_t in_flight,
                                         bool is_forward) const {
  if (!is_open_ || context_.topology == nullptr) return RefuseAll();
  // The node that has a watch limits the memory of its polls.
  if (const auto* poll = std::get_if<WatchPoll>(&operation)) {
    return RefusePoll(*poll, *context_.topology);
  }
  if (auto refusal = RefuseSizes(operation, is_forward)) return refusal;
  // Other errands free keys and memory, so they always pass.
  const bool is_errand = std::holds_alternative<Errand>(operation);
  if (is_errand && WritesOf(operation).empty()) return std::nullopt;
  // An idle node accepts an operation of any size, since one may exceed the limit.
  const uint64_t most = limits_.max_inflight_bytes + RoomBeyondLimit(operation);
  const bool is_alone = in_flight == 0;
  if (is_alone || in_flight + SizeOf(operation) <= most) return std::nullopt;
  const std::string& self = context_.card.name;
  constexpr auto kRetryAfter = std::chrono::milliseconds(50);
  return Refusal{.reason = Reason::kOverloaded,
                 .message = fmt::format("{} is overloaded, {} of requests are underway "
                                        "(limits.max_inflight_bytes); try again in {} ms",
                                        self, FormatBytes(in_flight), kRetryAfter.count()),
                 .metadata = {{"node", self}},
                 .retry_after = kRetryAfter};
}

// Only the asked node judges its setting. A refusal by the owner would count as the outcome of all
// attempts, although an earlier owner may have had another setting.
std::optional<Refusal> Admission::RefuseEdit(const KeyWrite& write, bool is_forward) const {
  const partition::Edit edit = ValidEditOf(write);
  const topology::Topology& cluster = *context_.topology;
  if (!is_forward && GivesParts(write, edit) && !AllowsParts(cluster, limits_.large_collections)) {
    return BadRequest("large_collections",
                      fmt::format("{} does not allow large collections such as {}; not written: "
                                  "set limits.large_collections to true",
                                  context_.card.name, Quoted(write.key)));
  }
  if (edit.value_bytes() > limits_.max_value_bytes && !edit.shrinks) {
    return TooLarge(Reason::kValueTooLarge, "value", edit.value_bytes(), limits_.max_value_bytes);
  }
  if (auto refusal =
          RefuseTotal("parts", "the collection's changes", write.bytes(), kMaxBatchBytes))
    return refusal;
  return RefuseTotal("parts", "the changed pages", edit.stored_bytes(),
                     partition::Mutation::kMaxPatchedBytes);
}

std::optional<Refusal> Admission::RefuseSizes(const Operation& operation, bool is_forward) const {
  if (const auto* asked = std::get_if<Administer>(&operation)) return RefuseNames(*asked);
  if (const auto* scan = std::get_if<Scan>(&operation)) {
    return RefuseScan(*scan, *context_.topology);
  }
  if (const auto* part = std::get_if<ScanPart>(&operation)) {
    return RefuseScan(*part, *context_.topology);
  }
  if (const auto* get = std::get_if<Get>(&operation)) return RefuseKey(get->key, limits_);
  const auto* command = std::get_if<Command>(&operation);
  if (command == nullptr) {
    if (const auto* read = std::get_if<AtomicRead>(&operation)) {
      if (auto refusal = RefuseRead(*read, limits_)) return refusal;
      return RefuseItems(operation);
    }
    if (const auto* get = std::get_if<GetParts>(&operation)) return RefuseGetParts(*get, limits_);
    if (const std::string* log = EventLogOf(operation)) {
      return RefuseLogName(*log, *context_.topology, limits_);
    }
    const auto* count = std::get_if<CountReplicas>(&operation);
    if (count != nullptr && count->partition.value >= context_.topology->partitions()) {
      return BadRequest("partition",
                        fmt::format("there is no partition {}", count->partition.value));
    }
    if (const auto* read = std::get_if<RangeRead>(&operation)) {
      auto refusal = RefuseRanges(read->ranges, read->purpose, context_.topology->cluster_id);
      if (refusal && read->renew) return WrongSnapshotToken("renew");
      return refusal;
    }
    const auto* errand = std::get_if<Errand>(&operation);
    return errand != nullptr ? RefuseErrand(*errand, *context_.topology) : std::nullopt;
  }
  const partition::Mutation& mutation = command->mutation;
  const bool has_appends = mutation.has_appends();
  if (has_appends) {
    auto refusal = is_forward ? std::nullopt : RefuseAppendsUntilUpgraded(*context_.topology);
    if (!refusal) refusal = RefuseAppends(mutation, *context_.topology, limits_);
    if (refusal) return refusal;
  }
  for (const KeyWrite& write : mutation.writes) {
    auto refusal = RefuseKey(write.key, limits_);
    if (!refusal) {
      refusal = write.has_edit() ? RefuseEdit(write, is_forward) : RefuseValue(write, limits_);
    }
    if (refusal) return command->is_transaction ? OfKey(write.key, *std::move(refusal)) : refusal;
  }
  if (!mutation.is_batch && !has_appends) return std::nullopt;
  if (auto refusal = RefuseItems(operation)) return refusal;
  auto refusal = RefuseBatch(*command, context_.topology->key_placement());
  if (refusal || command->ranges.empty()) return refusal;
  return RefuseRanges(command->ranges, HoldPurpose::kCheck, context_.topology->cluster_id);
}

std::optional<Refusal> Admission::Refuse(NodeId peer, const Forward& forward,
                                         uint64_t in_flight) const {
  if (auto refusal = Refuse(forward.operation, in_flight, /*is_forward=*/true)) return refusal;
  if (forward.partition == context_.PartitionFor(forward.operation)) return std::nullopt;
  return BadRequest(
      "partition", fmt::format("{} forwarded a key under partition {}, to which it does not belong",
                               context_.NameOf(peer), forward.partition.value));
}

}  // namespace kvd::node
