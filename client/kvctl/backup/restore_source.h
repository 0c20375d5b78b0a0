// The backup that a restore reads, from a folder or from standard input.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/backup/folder.h"
#include "client/backup/read.h"
#include "client/backup/restore_plan.h"
#include "client/backup/stream.h"
#include "client/kvctl/backup/restore_request.h"
#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

class RestoreSource {
 public:
  RestoreSource(Session& session, const CommandLine& line, const RestoreRequest& request)
      : session_(session), line_(line), request_(request) {}

  // Chooses the backup of a folder.
  [[nodiscard]] Status Open();

  // Visits the records of the scope, under their new names. A pipe can be read only once, and calls
  // `on_head` as soon as manifest() is known, which has no partitions until the end. With
  // --skip-damaged, each call leaves out the keys that the first one has found damaged.
  [[nodiscard]] Status Read(const backup::Visitor& visit, const backup::HeadVisitor& on_head = {});

  // Warns of what Read() has left out as damaged, and then fails. Succeeds if that is nothing.
  Result<> ReportDamage();

  // What suggests that an earlier backup of the folder is meant.
  [[nodiscard]] std::vector<Surprise> Surprises() const;

  // Tells the user of keys that may have been meant, and are not among those that Read() has found.
  void NoteWhatIsAbsent(const backup::RestorePlan& found, UnixMillis now);

  [[nodiscard]] bool is_pipe() const { return !folder_; }
  [[nodiscard]] const backup::Backup& chosen() const { return chosen_; }
  [[nodiscard]] const backup::Manifest& manifest() const { return chosen_.manifest; }

  // The scope of the request, narrowed to the backup's prefix.
  [[nodiscard]] backup::RestoreScope CoveredScope() const;

 private:
  void WarnOfOlderBackup(UnixMillis now);
  void WarnOfOtherDatabase();

  Session& session_;
  const CommandLine& line_;
  const RestoreRequest& request_;
  std::optional<backup::Folder> folder_;
  backup::Backup chosen_{.id = {"-"}};
  std::optional<backup::Losses> losses_;
  std::optional<std::string> left_out_;  // A key with the prefix in another database.
};

}  // namespace kvd::kvctl
