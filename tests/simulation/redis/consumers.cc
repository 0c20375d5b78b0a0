#include "tests/simulation/redis/consumers.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace kvd::simulation {
namespace {

using StreamStep = RedisRequest::Kind;

// The script hides BUSYGROUP.
RedisRequest CreationOfGroup() {
  return {StreamStep::kCreateGroup,
          "EVAL \"redis.pcall(unpack(ARGV))\" 0 XGROUP CREATE stream g 0 MKSTREAM"};
}

// Nothing else in these replies has a dash. A cursor is 0-0 or a pending id.
std::vector<std::string> EntryIdsIn(const RedisReply& reply) {
  std::vector<std::string> ids = reply.values;
  std::erase_if(ids, [](const std::string& value) {
    return value == "0-0" || value.find('-') == std::string::npos;
  });
  return ids;
}

}  // namespace

RedisRequest StreamConsumers::Draw() {
  if (!has_group_) return CreationOfGroup();
  const uint64_t dice = random_.Below(100);
  const uint64_t consumer = random_.Below(3);
  const std::string start =
      fmt::format("XREADGROUP GROUP g c{} COUNT {}", consumer, random_.Between(1, 4));
  if (dice < 12) return {StreamStep::kReadNew, start + " STREAMS stream >"};
  if (dice < 25) {
    const int timeout = std::array{0, 50, 1000}.at(random_.Below(3));
    return {.kind = StreamStep::kReadNew,
            .line = fmt::format("{} BLOCK {} STREAMS stream >", start, timeout),
            .key = "stream",
            .blocks = true};
  }
  if (dice < 30) return {StreamStep::kReadAgain, start + " STREAMS stream 0"};
  if (dice < 37)
    return {StreamStep::kReadAgain, fmt::format("XAUTOCLAIM stream g c{} 100 - COUNT 3", consumer)};
  if (dice < 62 && !received_.empty()) return Acknowledge();
  return {StreamStep::kAddEntry, "XADD stream * field value"};
}

RedisRequest StreamConsumers::Acknowledge() {
  const std::string& id = received_[random_.Below(received_.size())];
  ++entries_.at(id).possible_acks;
  return {.kind = StreamStep::kAcknowledge, .line = "XACK stream g " + id, .entry = id};
}

std::vector<RedisRequest> StreamConsumers::Inventory() {
  return {CreationOfGroup(),
          {StreamStep::kReadNew, "XREADGROUP GROUP g last STREAMS stream >"},
          {StreamStep::kListPending, "XPENDING stream g - + 1000000"}};
}

void StreamConsumers::OnReply(const RedisRequest& request, const RedisReply& reply) {
  if (request.kind == StreamStep::kAcknowledge) return OnAcknowledged(request.entry, reply);
  if (!reply.error.empty()) return;
  if (request.kind == StreamStep::kCreateGroup) {
    has_group_ = true;
  } else if (request.kind == StreamStep::kAddEntry) {
    entries_.try_emplace(reply.values.at(0));
  } else if (request.kind == StreamStep::kListPending) {
    CheckPending(EntryIdsIn(reply));
  } else if (request.kind == StreamStep::kReadNew || request.kind == StreamStep::kReadAgain) {
    for (const std::string& id : EntryIdsIn(reply)) {
      OnDelivered(id, /*is_new=*/request.kind == StreamStep::kReadNew);
    }
  }
}

void StreamConsumers::OnAcknowledged(const std::string& id, const RedisReply& reply) {
  if (reply.is_unknown()) return;
  EntryState& entry = entries_.at(id);
  entry.is_acknowledged = entry.is_acknowledged || reply.error.empty();
  if (!reply.error.empty() || reply.values.at(0) == ":0") {
    --entry.possible_acks;
  } else if (std::exchange(entry.is_removed, true)) {
    Fail(id, "is acknowledged twice");
  }
}

void StreamConsumers::OnDelivered(const std::string& id, bool is_new) {
  EntryState& entry = entries_[id];
  if (is_new && std::exchange(entry.is_delivered, true)) Fail(id, "is delivered twice as new");
  received_.push_back(id);
}

void StreamConsumers::CheckPending(const std::vector<std::string>& pending) {
  for (const auto& [id, entry] : entries_) {
    const bool is_pending = std::ranges::count(pending, id) > 0;
    if (is_pending && entry.is_acknowledged) Fail(id, "is acknowledged and still pending");
    if (!is_pending && entry.possible_acks == 0) Fail(id, "is neither acknowledged nor pending");
  }
}

void StreamConsumers::Fail(const std::string& id, const char* what) {
  world_.Fail(FailureKind::kWrong, fmt::format("the entry {} of the stream {}", id, what));
}

}  // namespace kvd::simulation
