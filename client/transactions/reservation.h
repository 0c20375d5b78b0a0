// Decides which reads of one call of Client::Transact() reserve their keys, and keeps the call's
// place in the nodes' queues from run to run. Reservations only avoid conflicts: whatever becomes
// of them, the commit checks versions.
//
// Threading: confined to the call.
#pragma once

#include <string>
#include <vector>

#include "client/api/time_limit.h"
#include "client/client.h"

namespace kvd::client {

class Reservation {
 public:
  using Keys = std::vector<std::string>;

  Reservation(Core& core, TimeLimit limit) : core_(core), limit_(limit) {}

  // Reads at one moment. Reserves the keys if one is hot, or the call has met other writers.
  Result<std::vector<GetAnswer>> Read(const Keys& keys);

  // Ends the reservation of these keys, if there is one, and returns their versions.
  Result<std::vector<GetAnswer>> Release(const Keys& keys);

  // Records that a run which has read `keys` met a conflict.
  void OnConflict(const Keys& keys);

  // Empty until a read has reserved.
  [[nodiscard]] const std::string& token() const { return token_; }

  // False once it is known that the client may not make reservations.
  [[nodiscard]] bool is_possible() const { return !is_denied_; }

 private:
  Result<std::vector<GetAnswer>> Reserve(const Keys& keys);

  Core& core_;
  const TimeLimit limit_;
  std::string token_;
  bool has_conflicted_ = false;
  bool is_denied_ = false;
};

}  // namespace kvd::client
