#include "server/driver/reads.h"

#include <memory>
#include <string>
#include <utility>

#include "common/sabotage.h"
#include "server/partition/parts/part_table.h"
#include "server/partition/snapshot.h"

namespace kvd::driver {
namespace {

StatusOr<partition::StateDigest> DigestFor(const storage::Store& store, const node::CheckJob& job,
                                           const storage::IsCancelled& is_cancelled) {
  std::shared_ptr<const storage::PartitionSnapshot> state = job.state;
  if (!state) {
    KVD_ASSIGN_OR_RETURN(state, store.OpenSnapshot(job.partition));
  }
  if (state->applied().index == 0) return MakeStatus(StatusCode::kAborted, "the replica is empty");
  return partition::DigestOf(job.partition, *state, is_cancelled);
}

// Reads what the applier would read to change the job's parts in the set `id`, or to drop the set.
template <typename Get>
Status ProbeParts(const node::PartsJob& job, storage::Generation table, storage::PartsId id,
                  const Get& get) {
  KVD_ASSIGN_OR_RETURN(const auto stored, get(table, partition::PartAddress{id}.Key()));
  if (!stored) return OkStatus();  // The key was replaced meanwhile.
  KVD_ASSIGN_OR_RETURN(const auto head, partition::SetHead::Decode(stored->value));
  for (const PartNumber number : job.numbers) {
    const partition::PartAddress address{id, number};
    if (head.MayHave(number)) KVD_RETURN_IF_ERROR(get(table, address.Key()).status());
  }
  return OkStatus();
}

// `get(table, key)` looks up one value. A batch of the store becomes visible at once, so the key
// shows a new version at the end if any part has changed meanwhile.
template <typename Get>
StatusOr<node::FoundParts> FindParts(const node::PartsJob& job, storage::Generation generation,
                                     const Get& get) {
  KVD_ASSIGN_OR_RETURN(const auto before, get(generation, job.key));
  node::FoundParts found;
  if (job.is_probe) {
    if (!before || !before->has_parts()) return found;
    KVD_RETURN_IF_ERROR(ProbeParts(job, storage::PartTableOf(generation), before->parts, get));
    return found;
  }
  uint64_t bytes = 0;
  for (const PartNumber number : job.numbers) {
    Part part{number};
    if (before && before->has_parts()) {
      const partition::PartAddress address{before->parts, number};
      KVD_ASSIGN_OR_RETURN(auto stored, get(storage::PartTableOf(generation), address.Key()));
      if (stored) part.value = std::move(stored->value);
    }
    bytes += part.bytes();
    if (bytes > node::kMaxReadBytes && !found.parts.empty()) break;
    found.parts.push_back(std::move(part));
  }
  KVD_ASSIGN_OR_RETURN(const auto after, get(generation, job.key));
  if (after) found.version = after->version;
  return found;
}

}  // namespace

void OmitUnwanted(const node::ReadJob& job, std::optional<storage::StoredValue>& found) {
  if (!found) return;
  const bool is_cached =
      job.cached != 0 && (job.cached == found->version || IsBroken(Rule::kAnyCacheCounts));
  if (job.omit_value || is_cached) std::string().swap(found->value);
}

std::optional<storage::KnownValue> Peek(const partition::StateMachines& machines,
                                        const node::ReadJob& job) {
  const auto pass = machines.gate().Enter(job.partition);
  if (!pass) return std::nullopt;
  auto found = machines.store().Peek(job.partition, pass->generation, job.key);
  if (!found || !machines.gate().IsValid(job.partition, *pass)) return std::nullopt;
  OmitUnwanted(job, found->value);
  return found;
}

ReadResult LookUp(const partition::StateMachines& machines, const node::ReadJob& job,
                  const Pass& pass, Instant now) {
  if (now >= job.deadline) return {job.ticket, MakeStatus(StatusCode::kAborted, "it is too late")};
  auto value = machines.store().Get(job.partition, pass.generation, job.key);
  if (!machines.gate().IsValid(job.partition, pass) && !IsBroken(Rule::kReaderIgnoresGate)) {
    return {job.ticket, MakeStatus(StatusCode::kAborted, "the replica was replaced")};
  }
  if (value.ok()) OmitUnwanted(job, *value);
  return {job.ticket, std::move(value)};
}

std::optional<node::FoundParts> Peek(const partition::StateMachines& machines,
                                     const node::PartsJob& job) {
  const auto pass = machines.gate().Enter(job.partition);
  if (!pass) return std::nullopt;
  const auto peek = [&](storage::Generation table,
                        const std::string& key) -> StatusOr<std::optional<storage::StoredValue>> {
    auto known = machines.store().Peek(job.partition, table, key);
    if (!known) return MakeStatus(StatusCode::kUnavailable, "");
    return std::move(known->value);
  };
  auto found = FindParts(job, pass->generation, peek);
  if (!found.ok() || !machines.gate().IsValid(job.partition, *pass)) return std::nullopt;
  return *std::move(found);
}

PartsResult LookUp(const partition::StateMachines& machines, const node::PartsJob& job,
                   const Pass& pass, Instant now) {
  if (now >= job.deadline) return {job.ticket, MakeStatus(StatusCode::kAborted, "it is too late")};
  const auto get = [&](storage::Generation table, const std::string& key) {
    return machines.store().Get(job.partition, table, key);
  };
  auto found = FindParts(job, pass.generation, get);
  if (machines.gate().IsValid(job.partition, pass)) return {job.ticket, std::move(found)};
  return {job.ticket, MakeStatus(StatusCode::kAborted, "the replica was replaced")};
}

node::CheckResult CheckReplica(const storage::Store& store, const node::CheckJob& job,
                               const storage::IsCancelled& is_cancelled) {
  return {.partition = job.partition,
          .id = job.id,
          .files = store.VerifyFiles(job.partition, job.run, is_cancelled),
          .digest = DigestFor(store, job, is_cancelled)};
}

}  // namespace kvd::driver
