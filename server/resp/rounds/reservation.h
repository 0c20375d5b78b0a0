// A round's turn at its keys: its reads reserve them, and renewals keep them until the commit or a
// release. A reservation only saves conflicts. The commit checks every version all the same.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "server/node/core/operation.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/listed_ranges.h"

namespace kvd::resp {

class Reservation {
 public:
  explicit Reservation(Backend& backend) : backend_(backend) {}

  // All further reads reserve their keys.
  void Reserve() { is_wanted_ = true; }

  // Goes on with the reservation of ranges that was made for a task's walks, and renews and ends
  // it like that of keys. Does nothing if it was not granted.
  void Adopt(RangeReservation reserved);

  // Further reads and renewals are firm, see node::Hold. Timers renew the reservation whenever
  // `is_needed`, until End().
  void MakeFirm(std::function<bool()> is_needed);

  // Fills in what a read says about the reservation, and takes what its answer says. `keys` must
  // outlive this object.
  void Prepare(node::AtomicRead& read) const;
  void OnRead(std::span<const std::string_view> keys, const node::Values& values);

  // The first read of an attempt counts as a renewal.
  void OnAttempt(Instant now) { renewed_at_ = now; }
  void RenewIfDue();

  // Renews by timers, until `is_needed` returns false for the first time.
  void RenewWhile(std::function<bool()> is_needed);

  // Lets other writers go on. Further reads reserve nothing.
  void Release();

  // A commit has ended the reservation of so many keys.
  void OnCommitted(size_t keys);

  // Stops the timers.
  void End() { lifetime_.reset(); }

  [[nodiscard]] bool is_wanted() const { return is_wanted_; }
  [[nodiscard]] bool is_held() const { return id_.stamp != 0; }
  [[nodiscard]] bool is_firm() const { return is_firm_; }
  [[nodiscard]] bool has_met_writers() const { return has_met_writers_; }
  [[nodiscard]] node::Age id() const { return id_; }

 private:
  [[nodiscard]] node::AtomicRead ReleasingRead() const;
  void Renew();
  void Repeat(std::function<bool()> step);

  Backend& backend_;
  bool is_wanted_ = false;
  bool is_firm_ = false;
  bool has_met_writers_ = false;
  node::Age id_;
  std::vector<std::string_view> keys_;
  RangeReservation ranges_;
  Instant renewed_at_;
  std::shared_ptr<void> lifetime_;  // Callbacks hold it weakly. Null until there is a timer.
};

}  // namespace kvd::resp
