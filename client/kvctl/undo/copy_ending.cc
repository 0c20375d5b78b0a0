#include "client/kvctl/undo/copy_ending.h"

#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "client/admin.h"
#include "client/files/file.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/jobs/rollout.h"
#include "client/kvctl/replicate/standby_copy.h"
#include "client/kvctl/watch/state_file.h"
#include "common/hash.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kMostCopyStateBytes = size_t{16} << 20U;

// The id under which an undo takes a standby over. A repeated undo finds it again.
uint64_t CopyIdOfUndo(uint64_t copy_id) {
  return (Hash64(std::to_string(copy_id)) >> 11U) + 1;
}

}  // namespace

CopyEnding::CopyEnding(Session& session, const UndoRecord& record,
                       const client::ClusterStatus& status)
    : session_(session), record_(record) {
  const uint64_t copy_id = record.standby.copy_id;
  for (const Standby& standby : status.standbys) {
    if (standby.is_promoted) {
      was_promoted_ |= standby.copy_id == copy_id;
    } else if (standby.copy_id == copy_id || standby.copy_id == CopyIdOfUndo(copy_id)) {
      standby_ = standby;
    }
  }
}

bool CopyEnding::WentOnUnsaved() const {
  if (record_.is_finished || record_.run.state_file.empty()) return false;
  const auto text = ReadFile(record_.run.state_file, kMostCopyStateBytes);
  const std::optional<CopyState> state = text.ok() ? OwnState(*text) : std::nullopt;
  return state && state->undo_record.empty();
}

std::optional<CopyState> CopyEnding::OwnState(std::string_view text) const {
  const RecordedRun& run = record_.run;
  std::optional<CopyState> state = ParseCopyState(text);
  const bool is_own = state && state->source == run.source && state->target == run.cluster.id &&
                      state->prefix == run.prefix;
  return is_own ? state : std::nullopt;
}

// A standby ends only by a promotion, and a failback goes by the promotions. So this one gets the
// source and the time of the promotion that the copy has replaced, or else the cluster itself.
Result<> CopyEnding::StopCopy() {
  if (!standby_) return RemoveStateFile();
  standby_->copy_id = CopyIdOfUndo(record_.standby.copy_id);
  if (!record_.standby.promoted_at) {
    standby_->source = record_.run.cluster.id;
    standby_->source_name = record_.run.cluster.name;
  }
  KVD_RETURN_IF_ERROR(SetStandby());
  return session_.ActAsCopy(standby_->copy_id);
}

Result<> CopyEnding::RemoveStateFile() {
  std::error_code error;
  if (!std::filesystem::exists(record_.run.state_file, error)) return Ok();
  StateFile file;
  const Result<std::string> text = file.Open("state", record_.run.state_file);
  if (text.exit_code() == ExitCode::kRefused) {
    Failure failure = text.status();
    failure.message = fmt::format("undo: the copy of {} still runs; stop it first", file.name());
    return failure;
  }
  if (!text.ok()) return text.status();
  if (OwnState(*text)) std::filesystem::remove(file.name(), error);
  if (!error) return FromLocal(files::SyncFolderOf(file.name()));
  return LocalFailure(Annotate(files::ErrnoStatus(error.value()), "remove " + file.name()));
}

Result<> CopyEnding::EndStandby(UnixMillis now) {
  if (!standby_) return Ok();
  const UnixMillis complete_at = record_.standby.promoted_at.value_or(now);
  const auto reported =
      client::Admin(session_.cluster())
          .StandbyProgress(*standby_, complete_at, {.timeout = BulkTimeout(session_)});
  standby_->is_promoted = true;
  const Result<> ended = reported.ok() ? SetStandby() : BulkFailure(session_, reported.error());
  if (ended.ok()) return Ok();
  return WithSuffix(ended.status(), "; the keys are back, but read-only until kvctl promote");
}

Result<> CopyEnding::SetStandby() {
  const auto revision =
      client::Admin(session_.cluster()).SetStandby(*standby_, {.timeout = BulkTimeout(session_)});
  if (!revision.ok()) return BulkFailure(session_, revision.error());
  const NodePredicate enforces = EnforcesStandbys(*revision);
  KVD_ASSIGN_OR_RETURN(const auto status, PollUntilAllNodes(session_, enforces));
  return NodesFailing(status, enforces).empty() ? Ok() : NotDoneInTime();
}

}  // namespace kvd::kvctl
