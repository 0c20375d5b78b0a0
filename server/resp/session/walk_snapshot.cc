#include "server/resp/session/walk_snapshot.h"

#include <utility>
#include <variant>

namespace kvd::resp {

void WalkSnapshot::Take(KeyRange range, Taken taken) {
  Drop();
  node::RangeRead read;
  // A replicated snapshot costs a log entry in each partition, so it is only for a second attempt.
  read.is_replicated = ++taken_ > 1;
  read.ranges.push_back({std::move(range)});
  backend_.Ask(std::nullopt, std::move(read),
               [this, taken = std::move(taken)](node::Result result) mutable {
                 if (auto* refusal = std::get_if<Refusal>(&result)) {
                   return taken(std::move(*refusal));
                 }
                 token_ = std::move(std::get<node::RangesRead>(result).token);
                 taken(std::nullopt);
               });
}

bool WalkSnapshot::ShouldRetake(const Refusal& refusal) const {
  constexpr int kMaxSnapshots = 4;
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
