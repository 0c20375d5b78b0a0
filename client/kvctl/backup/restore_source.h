// The backup that a restore reads, from a folder or from standard input.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/backup/folder.h"
#include "client/backup/key_loss.h"
#include "client/backup/read.h"
#include "client/backup/restore_plan.h"
#include "client/backup/spool.h"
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

  // Visits the records of the scope, under their new names. A pipe can be read only once, and its
  // manifest() has no partitions until the end. With --skip-damaged, each call leaves out the keys
  // that the first one has found damaged.
  [[nodiscard]] Status Read(const backup::Visitor& visit);

  // Like Read(), but keeps the bytes that it takes from a pipe, so that the next call begins at the
  // start again. `visit` returns false to stop.
  using Peeker = std::function<bool(const backup::Position&, const std::vector<backup::Record>&)>;
  [[nodiscard]] Status Peek(const Peeker& visit);

  // Warns of what Read() has left out as damaged, and then fails. Succeeds if that is nothing.
  Result<> ReportDamage();

  // What suggests that an earlier backup of the folder is meant. These are doubts, unless --backup
  // names the backup. Call NoteWhatIsAbsent() first.
  [[nodiscard]] std::vector<Surprise> Surprises() const;

  // Tells the user of keys that may have been meant, and are not among those that Read() has found.
  void NoteWhatIsAbsent(const backup::RestorePlan& found, UnixMillis now);

  [[nodiscard]] bool is_pipe() const { return !folder_; }
  [[nodiscard]] const backup::Backup& chosen() const { return chosen_; }
  [[nodiscard]] const backup::Manifest& manifest() const { return chosen_.manifest; }

  // The scope of the request, narrowed to the backup's prefix.
  [[nodiscard]] backup::RestoreScope CoveredScope() const;

 private:
  // How many keys an earlier backup has, and how many the chosen one has.
  struct KeyLoss {
    std::string earlier;
    uint64_t earlier_keys = 0;
    uint64_t keys = 0;
    // Whether the numbers count only the keys that the restore takes.
    bool is_of_scope = false;
  };

  [[nodiscard]] KeyLoss CountLossSince(const backup::KeyCount& earlier) const;
  [[nodiscard]] std::string DescribeLoss(std::string_view fact, const KeyLoss& loss) const;
  [[nodiscard]] StatusOr<std::string> ReadPipe();
  [[nodiscard]] std::optional<Surprise> FindMassDeletion() const;
  [[nodiscard]] std::string HowToTake(const std::string& name) const;
  void FindOlderBackup(UnixMillis now);
  void WarnOfOtherDatabase();

  Session& session_;
  const CommandLine& line_;
  const RestoreRequest& request_;
  std::optional<backup::Folder> folder_;
  backup::Backup chosen_{.id = {"-"}};
  std::optional<backup::Losses> losses_;
  std::optional<std::string> left_out_;    // A key with the prefix in another database.
  std::optional<Surprise> older_backup_;   // Set if only an older backup has keys to restore.
  std::unique_ptr<backup::Spool> unread_;  // Bytes of the pipe that come before its next ones.
  std::unique_ptr<backup::Spool> peeked_;  // During Peek(), the bytes of the pipe so far.
};

}  // namespace kvd::kvctl
