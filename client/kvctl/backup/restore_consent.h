// The questions of a restore. Each method fails unless there is nothing to lose, or the user
// consents: at the terminal, with --yes, or with --confirm where all keys are at stake.
//
// Threading: confined to the main thread.
#pragma once

#include <string>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/backup/restore_difference.h"
#include "client/kvctl/backup/restore_request.h"
#include "client/kvctl/backup/restore_source.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

class RestoreConsent {
 public:
  RestoreConsent(Session& session, const CommandLine& line, const RestoreRequest& request,
                 const RestoreSource& source, const client::ClusterStatus& target)
      : session_(session), line_(line), request_(request), source_(source), target_(target) {}

  // Call it first: it also checks the name of --confirm, which answers the next two questions.
  Result<> ForEmptyPrefix();

  // The user may have chosen the wrong folder or the wrong cluster.
  Result<> ForBackupOfOtherCluster();
  Result<> ForExact(const RestoreDifference& difference);

  // Shows the changes, also with --yes.
  Result<> ForAccess(const std::vector<std::string>& changes);

 private:
  // `facts` continues a sentence that begins with "the".
  Result<> Ask(const std::string& facts);
  [[nodiscard]] bool IsOtherCluster() const;
  [[nodiscard]] std::string Origins() const;

  Session& session_;
  const CommandLine& line_;
  const RestoreRequest& request_;
  const RestoreSource& source_;
  const client::ClusterStatus& target_;
};

}  // namespace kvd::kvctl
