#include "server/node/catch_up/turns.h"

#include <algorithm>
#include <chrono>

#include "common/check.h"
#include "server/node/core/settings.h"

namespace kvd::node {

void Turns::OnRequest(const TurnRequest& request) {
  if (request.key.kind == TurnKey::Kind::kChunkAck) return Pace(request);
  std::deque<uint32_t>& shards = queues_[request.key];
  KVD_CHECK(std::ranges::count(shards, request.shard) == 0, "a shard asks once for a turn");
  shards.push_back(request.shard);
  if (shards.size() == 1) mail_.SendTo(request.shard, TurnGrant{request.key});
}

void Turns::OnRelease(const TurnRelease& release) {
  std::deque<uint32_t>& shards = queues_[release.key];
  KVD_CHECK(!shards.empty() && shards.front() == release.shard, "only the holder releases a turn");
  shards.pop_front();
  if (!shards.empty()) return mail_.SendTo(shards.front(), TurnGrant{release.key});
  queues_.erase(release.key);
}

void Turns::Pace(const TurnRequest& request) {
  // So much unused time is credited to the next chunks.
  constexpr Duration kBurst = std::chrono::milliseconds(250);
  // No acknowledgement waits longer, whatever the rate is, because its sender would time out.
  constexpr Duration kLongestDelay = SnapshotOptions().timeout / 2;
  const Instant now = context_.now;
  paid_until_ = std::min(std::max(paid_until_, now - kBurst) + request.cost, now + kLongestDelay);
  paced_.push_back({paid_until_, request.shard});
  Advance();
}

void Turns::Advance() {
  for (; NextWakeAt() <= context_.now; paced_.pop_front()) {
    mail_.SendTo(paced_.front().shard, TurnGrant{{TurnKey::Kind::kChunkAck}});
  }
}

}  // namespace kvd::node
