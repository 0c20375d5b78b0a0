#include "server/resp/session/walk_snapshot.h"

#include <utility>
#include <variant>

namespace kvd::resp {
namespace {

// How many snapshots one walk asks for, whether they are refused or lost.
constexpr int kMaxSnapshots = 4;

}  // namespace

// A node gives up after a few broken range locks, and tells its caller to try again. Redis clients
// do not repeat KEYS or DBSIZE, so that is done here.
void WalkSnapshot::Take(KeyRange range, Taken taken) {
  Drop();
  node::RangeRead read;
  // A replicated snapshot costs a log entry in each partition, so it is only for a second attempt.
  read.is_replicated = ++taken_ > 1;
  read.ranges.push_back({range});
  auto answered = [this, range = std::move(range),
                   taken = std::move(taken)](node::Result result) mutable {
    auto* refusal = std::get_if<Refusal>(&result);
    if (refusal == nullptr) {
      token_ = std::move(std::get<node::RangesRead>(result).token);
      return taken(std::nullopt);
    }
    if (refusal->reason != Reason::kOverloaded || taken_ >= kMaxSnapshots) {
      return taken(std::move(*refusal));
    }
    backend_.After(refusal->retry_after.value_or(Duration::zero()),
                   [this, range = std::move(range), taken = std::move(taken)]() mutable {
                     Take(std::move(range), std::move(taken));
                   });
  };
  backend_.Ask(std::nullopt, std::move(read), std::move(answered));
}

bool WalkSnapshot::ShouldRetake(const Refusal& refusal) const {
  return !token_.empty() && refusal.reason == Reason::kNotFound && taken_ < kMaxSnapshots;
}

void WalkSnapshot::Release() {
  Drop();
  taken_ = 0;
}

void WalkSnapshot::Drop() {
  if (token_.empty()) return;
  auto token = node::DecodeSnapshotToken(std::exchange(token_, {}));
  if (!token) return;
  node::RangeRead release;
  release.release = token->id;
  for (KeyRange& range : token->ranges) {
    release.ranges.push_back({std::move(range), {}, token->cluster});
  }
  backend_.Ask(std::nullopt, std::move(release), [](const node::Result&) {});
}

}  // namespace kvd::resp
