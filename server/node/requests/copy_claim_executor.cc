#include "server/node/requests/copy_claim_executor.h"

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "common/features.h"
#include "server/node/cluster/copy_claim_table.h"

namespace kvd::node {
namespace {

Result AnswerStandbyProgress(StandbyProgress asked, const topology::Topology& topology,
                             CopyClaimTable& table, bool& is_changed) {
  const bool notes_updates = topology.Permits(Feature::kWholeUpdates);
  if (!notes_updates) {
    asked.sequence = 0;
    asked.pause.reset();
  }
  const StandbyState before = table.StateOf(asked.copy_id);
  if (asked.complete_at || asked.pause) {
    if (auto refusal = table.Record(asked, topology.standbys)) return *std::move(refusal);
  }
  const StandbyState after = table.StateOf(asked.copy_id);
  // A pause that is renewed changes the table, but not the state.
  is_changed |= after != before || asked.pause.has_value();
  if (notes_updates) return after;
  return Written{.version = after.complete_at};
}

}  // namespace

void CopyClaimExecutor::Settle() {
  if (!HasWork()) return;
  for (const Ticket ticket : std::exchange(waiting_, {})) batch_.push_back({.ticket = ticket});
  subrequests_.SendToSystemGroup(Get{.key = std::string(kCopyClaimsKey)},
                                 [this](const Result& result) { OnTableRead(result); });
}

void CopyClaimExecutor::OnTableRead(const Result& result) {
  const auto* found = std::get_if<Found>(&result);
  const std::optional<UnixMillis> now = clocks_.Median();
  if (!now || (found == nullptr && !std::holds_alternative<Absent>(result))) return RetryBatch();
  Evaluate(found != nullptr ? *found : Found{}, *now);
}

void CopyClaimExecutor::Evaluate(const Found& stored, UnixMillis now) {
  CopyClaimTable table(stored.value, now);
  bool is_changed = false;
  for (Asked& asked : batch_) {
    // A renewal that has timed out must not undo the release that followed it.
    const Request* request = router_.table().Find(asked.ticket);
    if (request == nullptr || request->answered) continue;
    const auto& what = std::get<Administer>(request->operation).request;
    if (const auto* list = std::get_if<ListCopyClaims>(&what)) {
      asked.result = table.Overlapping(list->prefix);
    } else if (const auto* progress = std::get_if<StandbyProgress>(&what)) {
      asked.result = AnswerStandbyProgress(*progress, *context_.topology, table, is_changed);
    } else if (auto refusal = table.Apply(std::get<ClaimCopy>(what))) {
      asked.result = *std::move(refusal);
    } else {
      is_changed = true;
    }
  }
  if (!is_changed) return FinishBatch();
  Command write{.mutation = KeyWrite{.key = std::string(kCopyClaimsKey),
                                     .value = table.Encode(),
                                     .if_version = stored.version,
                                     .is_plain = true}};
  subrequests_.SendToSystemGroup(std::move(write), [this](const Result& result) {
    std::holds_alternative<Written>(result) ? FinishBatch() : RetryBatch();
  });
}

void CopyClaimExecutor::FinishBatch() {
  for (Asked& asked : std::exchange(batch_, {})) {
    router_.Finish(asked.ticket, std::move(asked.result));
  }
}

void CopyClaimExecutor::RetryBatch() {
  for (const Asked& asked : std::exchange(batch_, {})) {
    if (router_.Queue(asked.ticket)) router_.Wait(asked.ticket, context_.now);
  }
}

}  // namespace kvd::node
