#include "server/node/requests/slow_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace kvd::node {
namespace {

struct Stay {
  std::string_view field;
  std::string_view where;
  Duration took;
};

// Returns the time per stage. For a write proposed here, the time since its last proposal is split
// into disk, replication and apply time. Any other time in the Raft log is reported as "log_ms".
std::vector<Stay> StaysOf(const SlowLog::Answered& answered, Instant now) {
  const Request& request = answered.request;
  const auto at = [&](Stage stage) { return request.TimeAt(stage, now); };
  std::vector<Stay> stays = {
      {"turn_ms", "waiting in this node's queue", request.waited},
      {"search_ms", "waiting for an owner within reach", at(Stage::kWaiting)},
      {"owner_ms", "waiting for its owner", at(Stage::kForwarded)},
      {"lock_ms", "waiting for a transaction or for other partitions", at(Stage::kQueued)},
      {"confirm_ms", "waiting for a majority to confirm the owner", at(Stage::kConfirming)},
      {"read_ms", "waiting to be read", at(Stage::kReading)}};
  Duration in_log = at(Stage::kLog);
  if (const auto& entry = answered.entry) {
    const Instant durable = std::min(entry->durable, now);
    const Instant committed = std::clamp(entry->committed, durable, now);
    in_log -= std::min(in_log, now - entry->proposed);
    stays.push_back({"disk_ms", "waiting for this node's disk", durable - entry->proposed});
    stays.push_back({"majority_ms", "waiting for other replicas", committed - durable});
    stays.push_back({"apply_ms", "waiting to be applied", now - committed});
  }
  stays.push_back({"log_ms", "in the log", in_log});
  return stays;
}

}  // namespace

std::optional<LogLine> SlowLog::Tell(const Answered& answered, Instant now) {
  const Request& request = answered.request;
  const Duration took = request.waited + (now - request.accepted);
  if (told_ == kLines) {
    ++counted_;
    slowest_ = std::max(slowest_, took);
    return std::nullopt;
  }
  if (told_++ == 0) until_ = now + kPause;
  const std::vector<Stay> stays = StaysOf(answered, now);
  LogLine line{LogLevel::kWarn,
               "node",
               fmt::format("slow {}, mostly {}", NameOf(KindOf(request.operation)),
                           std::ranges::max(stays, {}, &Stay::took).where),
               {}};
  const auto add = [&](std::string_view name, auto value) {
    line.fields.emplace_back(std::string(name), std::move(value));
  };
  if (const std::string_view key = KeyOf(request.operation); !key.empty()) {
    line.fields.push_back(LogField::StoredKey("key", std::string(key)));
  }
  if (!request.is_scan()) add("partition", request.partition.value);
  if (!answered.owner.empty()) add("owner", answered.owner);
  if (!answered.asked_by.empty()) add("asked_by", answered.asked_by);
  if (const RequestId* id = request.id()) {
    add("request", fmt::format("{:x}:{}@{}", id->client, id->sequence, id->base));
  }
  add("outcome", std::string(answered.outcome));
  add("ms", Milliseconds(took));
  for (const Stay& stay : stays) {
    if (Milliseconds(stay.took) > 0) add(stay.field, Milliseconds(stay.took));
  }
  return line;
}

std::optional<LogLine> SlowLog::TellRest(Instant now) {
  if (told_ == 0 || now < until_) return std::nullopt;
  told_ = 0;
  const uint64_t counted = std::exchange(counted_, 0);
  const Duration slowest = std::exchange(slowest_, {});
  if (counted == 0) return std::nullopt;
  return LogLine{LogLevel::kWarn,
                 "node",
                 "more operations were slow than are told",
                 {{"operations", counted}, {"slowest_ms", Milliseconds(slowest)}}};
}

}  // namespace kvd::node
