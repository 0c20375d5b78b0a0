// A new database with all that can be read of a damaged one, for `kvd recover --unreadable`. It is
// built in the folder `data.new`, and deleted again unless it takes the place of `data`.
//
// Threading: confined to its maker.
#pragma once

#include <map>
#include <span>
#include <string>
#include <utility>

#include "common/status.h"
#include "server/node/replicas/recovery.h"
#include "server/partition/recovery/rescue.h"
#include "server/storage/rocks/rocks_store.h"

namespace kvd::daemon {

class ReadableCopy {
 public:
  using Losses = std::map<PartitionId, partition::Loss>;

  // `data`: the folder of the damaged database.
  explicit ReadableCopy(std::string data) : data_(std::move(data)) {}
  ~ReadableCopy();
  ReadableCopy(const ReadableCopy&) = delete;
  ReadableCopy& operator=(const ReadableCopy&) = delete;

  // Copies `replicas` with their whole logs applied, and returns what the damaged ones lose.
  [[nodiscard]] StatusOr<Losses> Fill(const storage::StoreOnDisk& from,
                                      const partition::StateMachines& machines,
                                      std::span<const node::RecoveredReplica> replicas) const;

  // Puts the copy in the place of the damaged database, and returns where that is kept, with
  // `report` in its file LOST_KEYS.
  // REQUIRES: Fill() succeeded, and the damaged database is closed.
  [[nodiscard]] StatusOr<std::string> TakePlace(const std::string& report) const;

  // Completes a TakePlace() that was interrupted, if there was one.
  [[nodiscard]] static Status Resume(const std::string& data);

 private:
  const std::string data_;
};

}  // namespace kvd::daemon
