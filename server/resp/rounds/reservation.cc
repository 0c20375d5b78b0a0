#include "server/resp/rounds/reservation.h"

#include <chrono>
#include <utility>

#include "server/resp/tasks/task.h"

namespace kvd::resp {
namespace {

// A reservation lapses after twice this.
constexpr Duration kRenewEvery = std::chrono::milliseconds(150);

void AskAndForget(Backend& backend, node::AtomicRead read) {
  backend.Ask(std::nullopt, std::move(read), [](const node::Result&) {});
}

}  // namespace

void Reservation::Adopt(RangeReservation reserved) {
  if (reserved.id.stamp == 0) return;
  is_wanted_ = true;
  id_ = reserved.id;
  ranges_ = std::move(reserved);
}

void Reservation::MakeFirm(std::function<bool()> is_needed) {
  if (is_firm_) return;
  is_firm_ = true;
  Repeat([this, is_needed = std::move(is_needed)] {
    if (is_needed()) RenewIfDue();
    return true;
  });
}

void Reservation::Prepare(node::AtomicRead& read) const {
  read.reserves = is_wanted_;
  read.reservation = id_;
  read.is_firm = is_wanted_ && is_firm_;
}

void Reservation::OnRead(std::span<const std::string_view> keys, const node::Values& values) {
  id_ = values.reservation;
  has_met_writers_ = has_met_writers_ || values.is_contended;
  if (!is_wanted_) return;
  keys_.insert(keys_.end(), keys.begin(), keys.end());
  SortUnique(keys_);
}

void Reservation::RenewIfDue() {
  if (backend_.Now() < renewed_at_ + kRenewEvery / 2) return;
  renewed_at_ = backend_.Now();
  Renew();
}

void Reservation::RenewWhile(std::function<bool()> is_needed) {
  if (!is_wanted_) return;
  Repeat([this, is_needed = std::move(is_needed)] {
    if (!is_needed()) return false;
    Renew();
    return true;
  });
}

void Reservation::Release() {
  if (is_held()) AskAndForget(backend_, ReleasingRead());
  is_wanted_ = false;
  id_ = {};
  keys_.clear();
  ranges_ = {};
}

// A renewal may have come behind the commit, and a firm one would take long to lapse. Ranges stay
// reserved unless the commit has checked them.
void Reservation::OnCommitted(size_t keys) {
  if (keys == keys_.size() && !is_firm_ && ranges_.ranges.empty()) id_ = {};
}

node::AtomicRead Reservation::ReleasingRead() const {
  return {.keys = {keys_.begin(), keys_.end()},
          .omit_values = true,
          .reservation = id_,
          .ranges = ranges_.ranges,
          .excludes_writers = ranges_.excludes_writers};
}

// A firm renewal that ends after its round may have reserved the keys anew, so it releases them.
void Reservation::Renew() {
  if (!is_held()) return;
  node::AtomicRead renewal = ReleasingRead();
  Prepare(renewal);
  if (!is_firm_) return AskAndForget(backend_, std::move(renewal));
  auto then = [lifetime = std::weak_ptr(lifetime_), &backend = backend_,
               release = ReleasingRead()](const node::Result&) mutable {
    if (lifetime.expired()) AskAndForget(backend, std::move(release));
  };
  backend_.Ask(std::nullopt, std::move(renewal), std::move(then));
}

// Runs `step` at intervals, until it returns false.
void Reservation::Repeat(std::function<bool()> step) {
  if (lifetime_ == nullptr) lifetime_ = std::make_shared<bool>();
  backend_.After(kRenewEvery,
                 [this, lifetime = std::weak_ptr(lifetime_), step = std::move(step)]() mutable {
                   if (!lifetime.expired() && step()) Repeat(std::move(step));
                 });
}

}  // namespace kvd::resp
