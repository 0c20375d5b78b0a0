#include "client/kvctl/undo/copy_ending.h"

#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "client/admin.h"
#include "client/files/file.h"
#include "client/kvctl/jobs/rollout.h"
#include "client/kvctl/keys/bulk.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/replicate/standby_copy.h"
#include "client/kvctl/watch/state_file.h"

namespace kvd::kvctl {

CopyEnding::CopyEnding(Session& session, const RecordedRun& run,
                       const client::ClusterStatus& status)
    : session_(session), run_(run) {
  if (run.state_file.empty()) return;
  for (const Standby& standby : status.standbys) {
    if (!standby.is_promoted && standby.prefix == run.prefix && standby.source == run.source) {
      standby_ = standby;
    }
  }
}

Result<> CopyEnding::StopCopy() {
  if (!standby_) return RemoveStateFile();
  standby_->copy_id = DrawCopyId();
  KVD_RETURN_IF_ERROR(SetStandby());
  return session_.ActAsCopy(standby_->copy_id);
}

Result<> CopyEnding::RemoveStateFile() {
  std::error_code error;
  if (!std::filesystem::exists(run_.state_file, error)) return Ok();
  StateFile file;
  const Result<std::string> text = file.Open("state", run_.state_file);
  if (text.exit_code() == ExitCode::kRefused) {
    Failure failure = text.status();
    failure.message = fmt::format("undo: the copy of {} still runs; stop it first", file.name());
    return failure;
  }
  if (!text.ok()) return text.status();
  const std::optional<CopyState> state = ParseCopyState(*text);
  if (!state || state->source != run_.source || state->target != run_.cluster.id) return Ok();
  if (state->prefix == run_.prefix) std::filesystem::remove(file.name(), error);
  if (!error) return Ok();
  return LocalFailure(Annotate(files::ErrnoStatus(error.value()), "remove " + file.name()));
}

// The report marks the standby as complete, and tells a later copy which promotion was the last.
Result<> CopyEnding::EndStandby(UnixMillis now) {
  if (!standby_) return Ok();
  const auto reported = client::Admin(session_.cluster())
                            .StandbyProgress(*standby_, now, {.timeout = BulkTimeout(session_)});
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
