#include "server/node/transactions/moment_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/check.h"
#include "server/node/requests/refusals.h"
#include "server/node/transactions/pauses.h"

namespace kvd::node {
namespace {

// Each round of a cut pauses all writes.
constexpr uint32_t kMaxRoundsOfCut = 3;

// What the partitions of a read may send together, before it is known whether its values fit.
constexpr uint64_t kMaxGatheredBytes = uint64_t{4} * kMaxReadBytes;

Refusal TooMuchToRead(uint64_t bytes) {
  return {
      .reason = Reason::kValueTooLarge,
      .message = fmt::format("the values are {} or more, an atomic read returns {} at "
                             "most; read fewer keys at a time",
                             FormatBytesBeside(bytes, kMaxReadBytes), FormatBytes(kMaxReadBytes)),
      .metadata = {{"field", "keys"}, {"limit", std::to_string(kMaxReadBytes)}}};
}

Refusal NoCut() {
  return {.reason = Reason::kOverloaded,
          .message =
              "the partitions could not be paused at one moment, because a node is slow or "
              "owners change; try again, and if it lasts run kvctl doctor",
          .retry_after = Pauses::kCutEvery};
}

KeyWrite ItemToHold(const AtomicRead& read, size_t i) {
  KeyWrite item{.key = read.keys[i], .action = KeyWrite::Action::kCheck};
  if (i < read.cached.size() && read.cached[i] != 0) item.if_version = read.cached[i];
  return item;
}

}  // namespace

void MomentReader::Execute(Ticket ticket, Request& request) {
  const Instant now = shard_.context.now;
  request.owner = shard_.context.self;
  Gathering planned = Plan(request);
  // The other partitions would hold still in vain.
  for (const auto& [partition, part] : planned.parts) {
    if (!shard_.routes.LacksMajority(partition, /*may_relay=*/true, now)) continue;
    if (shard_.routes.MayAwaitMajority(request, partition, now))
      return shard_.router.Wait(ticket, now);
    return shard_.router.Finish(ticket, shard_.routes.NoMajority(partition, /*is_write=*/false));
  }
  if (!shard_.router.Queue(ticket)) return;
  HoldAll(ticket, gatherings_.emplace(ticket, std::move(planned)).first->second);
}

MomentReader::Gathering MomentReader::Plan(const Request& request) {
  const topology::Topology& topology = *shard_.context.topology;
  Gathering gathering{.age = shard_.locks.NewAge()};
  const auto* read = std::get_if<AtomicRead>(&request.operation);
  if (read == nullptr) {
    gathering.cut = (gathering.age.stamp << 8U) + gathering.age.shard;
    for (uint32_t p = 0; p < topology.partitions(); ++p) gathering.parts[PartitionId{p}];
    return gathering;
  }
  gathering.reserves = read->reserves;
  if (read->reservation.stamp != 0) gathering.age = read->reservation;
  for (size_t i = 0; i < read->keys.size(); ++i) {
    gathering.parts[topology.key_placement().PartitionOf(read->keys[i])].keys.push_back(i);
  }
  const uint64_t share =
      std::min<uint64_t>(kMaxGatheredBytes / gathering.parts.size(), kMaxReadBytes);
  for (auto& [partition, part] : gathering.parts) part.max_bytes = static_cast<uint32_t>(share);
  return gathering;
}

void MomentReader::HoldAll(Ticket ticket, Gathering& gathering) {
  const auto* read = std::get_if<AtomicRead>(&shard_.RequestOf(ticket).operation);
  KVD_CHECK_OP(==, gathering.in_flight, 0U);
  ++gathering.rounds;
  gathering.bytes = 0;
  gathering.is_releasing = gathering.is_broken = false;
  for (auto& [partition, part] : gathering.parts) {
    part.held.reset();
    Errand errand{partition, partition::Mark{gathering.cut}};
    if (read != nullptr) {
      errand.step =
          Hold{gathering.age,      read->omit_values, part.max_bytes, gathering.parts.size() == 1,
               gathering.reserves, read->is_firm};
      for (const size_t i : part.keys) errand.items.writes.push_back(ItemToHold(*read, i));
    }
    Send(ticket, gathering, std::move(errand));
  }
}

void MomentReader::ReleaseAll(Ticket ticket, Gathering& gathering) {
  KVD_CHECK_OP(==, gathering.in_flight, 0U);  // The moment of the read is between the two steps.
  gathering.is_releasing = true;
  for (const auto& [partition, part] : gathering.parts) {
    if (part.held) Send(ticket, gathering, ReleaseOf(gathering, partition, part.held->grant));
  }
}

Errand MomentReader::ReleaseOf(const Gathering& gathering, PartitionId partition, Grant grant) {
  if (gathering.cut != 0) return {partition, Resume{gathering.cut, grant}};
  return {partition, Release{gathering.age, grant, gathering.reserves && grant != Grant()}};
}

void MomentReader::Send(Ticket ticket, Gathering& gathering, Errand errand) {
  ++gathering.in_flight;
  const PartitionId partition = errand.partition;
  shard_.Send(std::move(errand), shard_.DeadlineOfErrands(shard_.RequestOf(ticket)),
              [this, ticket, partition](ErrandReply&& reply) {
                OnReply(ticket, partition, std::move(reply));
              });
}

void MomentReader::OnReply(Ticket ticket, PartitionId partition, ErrandReply&& reply) {
  const auto found = gatherings_.find(ticket);
  if (found == gatherings_.end()) return;
  Gathering& gathering = found->second;
  if (auto* refusal = std::get_if<Refusal>(&reply)) return Fail(ticket, std::move(*refusal));
  if (shard_.Find(ticket) == nullptr) return Fail(ticket, {});
  if (auto* held = std::get_if<Held>(&reply)) {
    Take(gathering, gathering.parts.at(partition), std::move(*held));
    if (gathering.bytes > kMaxReadBytes) return Fail(ticket, TooMuchToRead(gathering.bytes));
  }
  gathering.is_broken = gathering.is_broken || std::holds_alternative<Broken>(reply);
  if (--gathering.in_flight > 0) return;
  if (!gathering.is_releasing && (gathering.cut != 0 || gathering.parts.size() > 1)) {
    ReleaseAll(ticket, gathering);
  }
  if (gathering.in_flight == 0) EndRound(ticket, gathering);
}

// A partition whose values exceed its share gets what it needs in the next round.
void MomentReader::Take(Gathering& gathering, Part& part, Held held) {
  KVD_CHECK(!gathering.is_releasing && !part.held, "a partition is held once in a round");
  gathering.bytes += held.bytes;
  gathering.is_contended = gathering.is_contended || held.is_contended;
  if (held.bytes > part.max_bytes) {
    part.max_bytes = static_cast<uint32_t>(std::min<uint64_t>(2 * held.bytes, kMaxReadBytes));
    gathering.is_broken = true;
  }
  part.held = std::move(held);
}

void MomentReader::EndRound(Ticket ticket, Gathering& gathering) {
  const Request& request = shard_.RequestOf(ticket);
  const auto* read = std::get_if<AtomicRead>(&request.operation);
  const bool is_late = shard_.DeadlineOfErrands(request) <= shard_.context.now;
  if (gathering.is_broken) {
    if (read == nullptr && gathering.rounds == kMaxRoundsOfCut) return Fail(ticket, NoCut());
    return is_late ? Fail(ticket, Busy(request)) : HoldAll(ticket, gathering);
  }
  Result result =
      read != nullptr ? Result(ValuesOf(gathering, read->keys.size())) : TokensOf(gathering);
  gatherings_.erase(ticket);
  shard_.router.Finish(ticket, std::move(result));
}

void MomentReader::Fail(Ticket ticket, Refusal refusal) {
  const auto gathering = gatherings_.extract(ticket);
  for (const auto& [partition, part] : gathering.mapped().parts) {
    shard_.SendAndForget(ReleaseOf(gathering.mapped(), partition, {}));
  }
  shard_.router.Finish(ticket, std::move(refusal));
}

Values MomentReader::ValuesOf(Gathering& gathering, size_t keys) const {
  Values read;
  if (gathering.reserves) read.reservation = gathering.age;
  read.is_contended = gathering.is_contended;
  read.values.resize(keys);
  read.served.resize(keys);
  for (auto& [partition, part] : gathering.parts) {
    for (size_t i = 0; i < part.keys.size(); ++i) {
      read.values[part.keys[i]] = std::move(part.held->values[i]);
      read.served[part.keys[i]] = {partition, shard_.context.NameOf(part.held->owner)};
    }
  }
  return read;
}

// A transaction is in the cut if its home has a record, or has forgotten it because it is finished.
CutTokens MomentReader::TokensOf(const Gathering& gathering) {
  std::map<PartitionId, std::vector<Index>> committed;
  for (const auto& [partition, part] : gathering.parts) {
    for (const partition::Vote& vote : part.held->votes)
      committed[vote.partition].push_back(vote.index);
  }
  CutTokens cut;
  for (const auto& [partition, part] : gathering.parts) {
    cut.tokens.push_back(CutToken(partition, {.index = part.held->grant.number,
                                              .cut = gathering.cut,
                                              .committed = std::move(committed[partition])}));
    cut.states.push_back({part.held->grant.number, part.held->stamp});
  }
  return cut;
}

}  // namespace kvd::node
