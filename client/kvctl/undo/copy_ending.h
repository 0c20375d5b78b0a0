// Ends the copy whose record an undo takes back, so that it does not displace the keys again.
//
// The undo takes a standby over, as a new copy would. That bars the old copy, and keeps clients out
// until all keys are back. A copy without a standby must have been stopped. It loses its state
// file, which would let it go on without a question.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>

#include "client/answers.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/undo/record.h"
#include "common/standby.h"

namespace kvd::kvctl {

class CopyEnding {
 public:
  // Does nothing unless `run` is of a copy.
  CopyEnding(Session& session, const RecordedRun& run, const client::ClusterStatus& status);

  // Whether only the copy can have written its prefix.
  [[nodiscard]] bool has_standby() const { return standby_.has_value(); }

  // Call it before the first write.
  Result<> StopCopy();

  // Lets clients write. `now` is the cluster's time.
  Result<> EndStandby(UnixMillis now);

 private:
  Result<> RemoveStateFile();
  Result<> SetStandby();

  Session& session_;
  const RecordedRun& run_;
  std::optional<Standby> standby_;
};

}  // namespace kvd::kvctl
