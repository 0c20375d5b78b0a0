// Ends the copy whose record an undo takes back, so that it does not displace the keys again.
//
// The undo takes a standby over, as a new copy would. That bars the old copy, and keeps clients out
// until all keys are back. A copy without a standby must have been stopped. It loses its state
// file, which would let it go on without a question.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string_view>

#include "client/answers.h"
#include "client/kvctl/bulk/undo_record.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/replicate/copy_state.h"
#include "common/standby.h"

namespace kvd::kvctl {

class CopyEnding {
 public:
  // Does nothing unless `record` is of a copy.
  CopyEnding(Session& session, const UndoRecord& record, const client::ClusterStatus& status);

  // Whether the copy's standby was promoted since, so that clients may have moved to it.
  [[nodiscard]] bool was_promoted() const { return was_promoted_; }

  // Whether the copy has gone on without its unfinished record, as far as its state file tells.
  [[nodiscard]] bool WentOnUnsaved() const;

  // Whether only the copy can have written its prefix.
  [[nodiscard]] bool has_standby() const { return standby_.has_value(); }

  // Call it before the first write.
  Result<> StopCopy();

  // Lets clients write. `now` is the cluster's time.
  Result<> EndStandby(UnixMillis now);

 private:
  [[nodiscard]] std::optional<CopyState> OwnState(std::string_view text) const;
  Result<> RemoveStateFile();
  Result<> SetStandby();

  Session& session_;
  const UndoRecord& record_;
  std::optional<Standby> standby_;
  bool was_promoted_ = false;
};

}  // namespace kvd::kvctl
