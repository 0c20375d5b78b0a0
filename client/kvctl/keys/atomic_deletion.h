// Deletes the keys of a prefix in one transaction, which fails if the prefix changes meanwhile.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

class AtomicDeletion {
 public:
  // Of the keys that begin with `prefix`, only those for which `is_meant` holds are deleted.
  AtomicDeletion(Session& session, std::string prefix,
                 std::function<bool(const std::string& key)> is_meant)
      : session_(session), range_{.prefix = std::move(prefix)}, is_meant_(std::move(is_meant)) {}

  // Fails if the prefix has too many keys now.
  Result<> CheckSize() const;

  // Saves the keys, deletes all or none, and returns their number.
  Result<uint64_t> Run(UndoRecorder& recorder);

  // Like Run(), but returns nullopt if the keys must be deleted in batches instead, as
  // client/api/prefix_deletion.h decides. Nothing has been deleted then.
  Result<std::optional<uint64_t>> Try(UndoRecorder& recorder);

 private:
  Result<std::optional<uint64_t>> Delete(UndoRecorder& recorder, bool may_give_up);
  Result<std::set<std::string>> KeysOf(const std::vector<client::ScanEntry>& entries) const;
  Result<> Prepare(client::Transaction& transaction, UndoRecorder& recorder);

  Session& session_;
  const client::KeyRange range_;
  const std::function<bool(const std::string& key)> is_meant_;
  std::set<std::string> keys_;   // Of the last run of the transaction.
  std::set<std::string> saved_;  // By any run.
};

}  // namespace kvd::kvctl
