#include "server/driver/reads.h"

#include <memory>
#include <utility>

#include "server/partition/rules.h"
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

}  // namespace

void OmitUnwanted(const node::ReadJob& job, std::optional<storage::StoredValue>& found) {
  if (!found) return;
  const bool is_cached =
      job.cached != 0 &&
      (job.cached == found->version || partition::IsBroken(partition::ReadRule::kAnyCacheCounts));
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
  if (!machines.gate().IsValid(job.partition, pass) &&
      !partition::IsBroken(partition::ReadRule::kReaderIgnoresGate)) {
    return {job.ticket, MakeStatus(StatusCode::kAborted, "the replica was replaced")};
  }
  if (value.ok()) OmitUnwanted(job, *value);
  return {job.ticket, std::move(value)};
}

node::CheckResult CheckReplica(const storage::Store& store, const node::CheckJob& job,
                               const storage::IsCancelled& is_cancelled) {
  return {.partition = job.partition,
          .id = job.id,
          .files = store.VerifyFiles(job.partition, job.run, is_cancelled),
          .digest = DigestFor(store, job, is_cancelled)};
}

}  // namespace kvd::driver
