// Decides which reads and scans of one call of Client::Transact() reserve their keys and ranges,
// and keeps the call's place in the nodes' queues from run to run. Reservations only avoid
// conflicts: whatever becomes of them, the commit checks what was read.
//
// Threading: confined to the call.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/api/time_limit.h"
#include "client/client.h"
#include "client/transactions/range_turns.h"

namespace kvd::client {

class Reservation {
 public:
  using Keys = std::vector<std::string>;

  Reservation(Core& core, TimeLimit limit) : core_(core), limit_(limit) {}

  void BeginRun() { turns_.BeginRun(); }

  // Reads at one moment. Reserves the keys if one is hot, or the call has met other writers.
  // Also waits for a turn at `ranges`, if the client may reserve them.
  Result<std::vector<GetAnswer>> Read(const Keys& keys, const KeyRanges& ranges = {});

  // Waits for a turn at a range that the run is about to scan, if it is hot or the call reserves.
  [[nodiscard]] std::optional<Error> BeforeScan(const KeyRange& range);

  // Ends the reservation of these keys and of all ranges, if there is one, and reads the keys.
  Result<std::vector<GetAnswer>> Release(const Keys& keys, bool omit_values = true);

  // A written commit has ended the turns at the keys and at the `checked` ranges. This ends those
  // at the other ranges.
  void OnCommitted(const KeyRanges& checked);

  // Records that a run which has read `keys` met a conflict.
  void OnConflict(const Keys& keys);

  // Records that the conflict was in one of the `scanned` ranges.
  void OnRangeFailed(const KeyRanges& scanned);

  // Empty until a read has reserved.
  [[nodiscard]] const std::string& token() const { return token_; }

  // False once it is known that the client may not make such reservations.
  [[nodiscard]] bool is_possible() const { return !is_denied_; }
  [[nodiscard]] bool is_possible_for_ranges() const { return turns_.is_possible(); }

 private:
  Result<std::vector<GetAnswer>> Reserve(const Keys& keys, const KeyRanges& ranges);

  Core& core_;
  const TimeLimit limit_;
  std::string token_;
  RangeTurns turns_;
  bool has_conflicted_ = false;
  bool is_denied_ = false;
};

}  // namespace kvd::client
