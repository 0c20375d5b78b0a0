#include "client/transactions/reservation.h"

#include <chrono>
#include <utility>

#include "client/engine/core.h"

namespace kvd::client {

Result<std::vector<GetAnswer>> Reservation::Read(const Keys& keys) {
  const bool is_wanted = has_conflicted_ || !token_.empty() ||
                         core_.hot_keys().HasAny(keys, std::chrono::steady_clock::now());
  if (is_wanted && !is_denied_) {
    auto values = Reserve(keys);
    is_denied_ = !values.ok() && values.error().reason == Reason::kPermissionDenied;
    if (!is_denied_) return values;
  }
  return core_.Execute<std::vector<GetAnswer>>(
      AcceptingParts(Op::Read(keys, /*omit_values=*/false, {limit_.left()})));
}

Result<std::vector<GetAnswer>> Reservation::Reserve(const Keys& keys) {
  const auto op = AcceptingParts(Op::Read(keys, /*omit_values=*/false, {limit_.left()}));
  if (!op.ok()) return op.error();
  op->request->mutable_read()->set_reserve(true);
  op->request->mutable_read()->set_reservation(token_);
  auto read = core_.Execute<ReservedRead>(op);
  if (!read.ok()) return read.error();
  token_ = std::move(read->reservation);
  if (read->contended) {
    core_.hot_keys().Add(keys, std::chrono::steady_clock::now());
  } else {
    core_.hot_keys().Forget(keys);
  }
  return std::move(read->values);
}

Result<std::vector<GetAnswer>> Reservation::Release(const Keys& keys) {
  const auto op = Op::Read(keys, /*omit_values=*/true, {limit_.left()});
  if (op.ok()) op->request->mutable_read()->set_reservation(token_);
  return core_.Execute<std::vector<GetAnswer>>(op);
}

void Reservation::OnConflict(const Keys& keys) {
  has_conflicted_ = true;
  core_.hot_keys().Add(keys, std::chrono::steady_clock::now());
}

}  // namespace kvd::client
