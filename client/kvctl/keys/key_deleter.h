// Deletes keys at the versions that a scan found, so that a value which is written in between
// stays.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <deque>
#include <future>
#include <string>
#include <vector>

#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

class KeyDeleter {
 public:
  KeyDeleter(Session& session, UndoRecorder& recorder) : session_(session), recorder_(recorder) {}

  // Saves the keys, and sends their deletions. Like AwaitAll(), it returns the first failure so
  // far. REQUIRES: the scan has read values, if the recorder records.
  Result<> Delete(const std::vector<const client::ScanEntry*>& entries);
  Result<> AwaitAll();

  [[nodiscard]] uint64_t deleted() const { return deleted_; }
  [[nodiscard]] uint64_t kept() const { return kept_; }  // Because they were written in between.

 private:
  struct Pending {
    std::string key;
    std::future<client::Result<client::DeleteAnswer>> answer;
  };

  void AwaitOldest();

  Session& session_;
  UndoRecorder& recorder_;
  std::deque<Pending> pending_;
  uint64_t deleted_ = 0;
  uint64_t kept_ = 0;
  Result<> result_ = Ok();
};

}  // namespace kvd::kvctl
