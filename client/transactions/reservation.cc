#include "client/transactions/reservation.h"

#include <chrono>
#include <utility>

#include "client/core/core.h"

namespace kvd::client {
namespace {

Reservation::Keys StartsOfRanges(const KeyRanges& ranges) {
  Reservation::Keys starts;
  for (const KeyRange& range : ranges) starts.push_back(StartOfRange(range));
  return starts;
}

// An older node refuses the field, or a read without keys.
bool RefusesRanges(const Error& error) {
  return error.reason == Reason::kPermissionDenied || error.reason == Reason::kBadRequest ||
         error.reason == Reason::kNodeTooOld;
}

Result<Op> WithRanges(Result<Op> read, const KeyRanges& ranges, bool excludes_writers) {
  if (!read.ok() || ranges.empty()) return read;
  v1::ReadRequest& request = *read->request->mutable_read();
  for (const KeyRange& range : ranges) {
    if (auto bad = EncodeRange(range, *request.add_ranges())) return *std::move(bad);
  }
  request.set_excludes_writers(excludes_writers);
  return read;
}

}  // namespace

Result<std::vector<GetAnswer>> Reservation::Read(const Keys& keys, const KeyRanges& ranges) {
  if (const KeyRanges wanted = turns_.ToReserve(ranges); !wanted.empty()) {
    auto values = Reserve(keys, wanted);
    if (values.ok() || !RefusesRanges(values.error())) return values;
    turns_.OnRefused();
  }
  if (keys.empty()) return std::vector<GetAnswer>();
  const bool is_wanted = has_conflicted_ || !token_.empty() ||
                         core_.hot_keys().HasAny(keys, std::chrono::steady_clock::now());
  if (is_wanted && !is_denied_) {
    auto values = Reserve(keys, {});
    is_denied_ = !values.ok() && values.error().reason == Reason::kPermissionDenied;
    if (!is_denied_) return values;
    turns_.OnRefused();
  }
  return core_.Execute<std::vector<GetAnswer>>(
      AcceptingParts(Op::Read(keys, /*omit_values=*/false, {limit_.left()})));
}

std::optional<Error> Reservation::BeforeScan(const KeyRange& range) {
  if (token_.empty() &&
      !core_.hot_ranges().HasAny({StartOfRange(range)}, std::chrono::steady_clock::now())) {
    return std::nullopt;
  }
  const auto reserved = Read({}, {range});
  return reserved.ok() ? std::nullopt : std::optional(reserved.error());
}

Result<std::vector<GetAnswer>> Reservation::Reserve(const Keys& keys, const KeyRanges& ranges) {
  const auto op = WithRanges(AcceptingParts(Op::Read(keys, /*omit_values=*/false, {limit_.left()})),
                             ranges, turns_.excludes_writers());
  if (!op.ok()) return op.error();
  op->request->mutable_read()->set_reserve(true);
  op->request->mutable_read()->set_reservation(token_);
  auto read = core_.Execute<ReservedRead>(op);
  if (!read.ok()) return read.error();
  token_ = std::move(read->reservation);
  turns_.OnReserved(ranges);
  if (read->contended) {
    const Deadline now = std::chrono::steady_clock::now();
    core_.hot_keys().Add(keys, now);
    core_.hot_ranges().Add(StartsOfRanges(ranges), now);
  } else {
    core_.hot_keys().Forget(keys);
    core_.hot_ranges().Forget(StartsOfRanges(ranges));
  }
  return std::move(read->values);
}

Result<std::vector<GetAnswer>> Reservation::Release(const Keys& keys, bool omit_values) {
  const auto release = [&](const Keys& some_keys) -> Result<std::vector<GetAnswer>> {
    KeyRanges ranges = turns_.TakeHeld();
    if (token_.empty()) ranges.clear();
    if (some_keys.empty() && ranges.empty()) return std::vector<GetAnswer>();
    const auto op = WithRanges(AcceptingParts(Op::Read(some_keys, omit_values, {limit_.left()})),
                               ranges, turns_.has_excluded_writers());
    if (op.ok()) op->request->mutable_read()->set_reservation(token_);
    return core_.Execute<std::vector<GetAnswer>>(op);
  };
  auto values = release(keys);
  // Several runs together may have reserved more ranges than one read takes.
  while (values.ok() && turns_.holds_any()) (void)release({});
  return values;
}

void Reservation::OnCommitted(const KeyRanges& checked) {
  turns_.OnChecked(checked);
  (void)Release({});
}

void Reservation::OnConflict(const Keys& keys) {
  has_conflicted_ = true;
  core_.hot_keys().Add(keys, std::chrono::steady_clock::now());
}

void Reservation::OnRangeFailed(const KeyRanges& scanned) {
  turns_.OnRangeFailed(scanned);
  core_.hot_ranges().Add(StartsOfRanges(scanned), std::chrono::steady_clock::now());
}

}  // namespace kvd::client
