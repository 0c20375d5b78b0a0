// Commands that acknowledge, list and claim the pending entries of a consumer group.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/types/stream_group.h"
#include "server/resp/types/stream_replies.h"

namespace kvd::resp {
namespace {

Reply XAck(const Words& words, Workspace& keys) {
  ConsumerGroup group(words[1], words[2], keys);
  if (!group.exists()) return Reply::Integer(0);
  size_t acknowledged = 0;
  for (const std::string& word : std::span(words).subspan(3)) {
    if (keys.has_failed()) break;
    if (group.RemovePending(ReadStreamId(word, keys))) ++acknowledged;
  }
  group.Save();
  return Reply::Integer(acknowledged);
}

Reply SummarizePending(const Words& words, Workspace& keys) {
  const ConsumerGroup group(words[1], words[2], keys);
  if (!group.exists()) return NoSuchKeyOrGroup(words[1], words[2]);
  const size_t all = group.CountPending();
  if (all == 0)
    return Reply::Tuple(Reply::Integer(0), Reply::Null(), Reply::Null(), Reply::NullArray());
  Reply owners = Reply::Array();
  for (const StreamConsumer& consumer : group.Consumers()) {
    const size_t owned = group.CountPending({consumer.name});
    if (owned == 0) continue;
    owners.items.push_back(
        Reply::Tuple(Copied(consumer.name, keys), Copied(std::to_string(owned), keys)));
  }
  return Reply::Tuple(Reply::Integer(all), Reply::Bulk(group.PendingIdAt(Side::kFront).Text()),
                      Reply::Bulk(group.PendingIdAt(Side::kBack).Text()), std::move(owners));
}

Reply XPending(const Words& words, Workspace& keys) {
  if (words.size() == 3) return SummarizePending(words, keys);
  if (words.size() < 6 || words.size() > 9) return SyntaxError();
  OptionReader options(words, 3);
  const int64_t min_idle = options.Take("idle", 1) ? ReadInteger(options.Next(), keys) : 0;
  const auto rest = options.rest();
  if (rest.size() < 3) return SyntaxError();
  const int64_t count = ReadInteger(rest[2], keys);
  PendingRange range{.lower = ReadStreamBound(rest[0], /*is_upper=*/false, keys),
                     .upper = ReadStreamBound(rest[1], /*is_upper=*/true, keys)};
  if (rest.size() > 3) range.consumer = rest[3];

  const ConsumerGroup group(words[1], words[2], keys);
  if (!group.exists()) return NoSuchKeyOrGroup(words[1], words[2]);
  Reply rows = Reply::Array();
  if (count <= 0) return rows;
  group.VisitPending(range, [&](const PendingEntry& entry) {
    const int64_t idle = IdleSince(entry.delivered_at, keys);
    if (idle < min_idle) return true;
    keys.Spend(3 * sizeof(Reply));
    rows.items.push_back(Reply::Tuple(Copied(entry.id.Text(), keys), Copied(entry.consumer, keys),
                                      Reply::Integer(idle), Reply::Integer(entry.deliveries)));
    return std::ssize(rows.items) < count;
  });
  return rows;
}

struct ClaimOptions {
  std::string_view consumer;
  int64_t min_idle = 0;
  UnixMillis delivered_at = 0;
  int64_t deliveries = -1;  // Negative: they are counted on.
  bool is_forced = false;
  bool wants_only_ids = false;
  StreamId last_id = {};
};

struct ClaimedEntries {
  std::vector<Reply> taken;
  std::vector<Reply> deleted;  // The ids that were pending, and are not in the stream.
};

void ClaimEntry(StreamId id, const ClaimOptions& options, ConsumerGroup& group,
                ClaimedEntries& claimed, Workspace& keys) {
  const auto fields = group.stream().elements.Find(id.Key());
  if (!fields) {
    if (group.RemovePending(id)) claimed.deleted.push_back(Copied(id.Text(), keys));
    return;
  }
  keys.Spend(fields->size());  // Its page was read, also if the reply leaves it out.
  const auto old = group.FindPending(id);
  if (old ? IdleSince(old->delivered_at, keys) < options.min_idle : !options.is_forced) return;
  uint64_t deliveries = (old ? old->deliveries : 1) + (options.wants_only_ids ? 0 : 1);
  if (options.deliveries >= 0) deliveries = options.deliveries;
  if (claimed.taken.empty()) group.Touch(options.consumer);
  group.PutPending({id, options.consumer, options.delivered_at, deliveries});
  claimed.taken.push_back(options.wants_only_ids ? Copied(id.Text(), keys)
                                                 : EntryReply(id, fields, keys));
}

int64_t ReadClaimNumber(std::string_view word, std::string_view what, Workspace& keys,
                        std::string_view command = "XCLAIM") {
  const auto number = ToInteger(word);
  if (!number) keys.Fail(fmt::format("ERR Invalid {} argument for {}", what, command));
  return number.value_or(0);
}

// A time before 1970 or in the future counts as now.
void ReadXClaimOptions(OptionReader options, ClaimOptions& claim, Workspace& keys) {
  const UnixMillis now = keys.around().now;
  while (options.has_more() && !keys.has_failed()) {
    if (options.Take("force")) {
      claim.is_forced = true;
    } else if (options.Take("justid")) {
      claim.wants_only_ids = true;
    } else if (options.Take("idle", 1)) {
      claim.delivered_at = now - ReadClaimNumber(options.Next(), "IDLE option", keys);
    } else if (options.Take("time", 1)) {
      claim.delivered_at = ReadClaimNumber(options.Next(), "TIME option", keys);
    } else if (options.Take("retrycount", 1)) {
      claim.deliveries = ReadClaimNumber(options.Next(), "RETRYCOUNT option", keys);
    } else if (options.Take("lastid", 1)) {
      claim.last_id = ReadStreamId(options.Next(), keys);
    } else {
      keys.Fail(fmt::format("ERR Unrecognized XCLAIM option {}", Cited(options.Next())));
    }
  }
  claim.delivered_at = std::min(claim.delivered_at, now);
}

Reply XClaim(const Words& words, Workspace& keys) {
  constexpr size_t kFirstIdAt = 5;
  ConsumerGroup group(words[1], words[2], keys);
  if (!group.exists()) return NoSuchKeyOrGroup(words[1], words[2]);
  ClaimOptions claim{words[3], ReadClaimNumber(words[4], "min-idle-time", keys), keys.around().now};
  std::vector<StreamId> ids;
  for (const std::string& word : std::span(words).subspan(kFirstIdAt)) {
    const auto id = ToStreamId(word);
    if (!id) break;
    ids.push_back(*id);
  }
  ReadXClaimOptions({words, kFirstIdAt + ids.size()}, claim, keys);

  if (claim.last_id > group.position().last_id) {
    group.SetPosition({claim.last_id, group.position().entries_read});
  }
  ClaimedEntries claimed;
  for (const StreamId id : ids) {
    if (keys.has_failed()) break;
    ClaimEntry(id, claim, group, claimed, keys);
  }
  group.Save();
  return Reply::Array(std::move(claimed.taken));
}

// Returns the count.
size_t ReadXAutoClaimOptions(OptionReader options, ClaimOptions& claim, Workspace& keys) {
  constexpr const char* kBadCount = "ERR COUNT must be > 0";
  constexpr size_t kLargestCount = INT64_MAX / 16;  // As in Redis.
  size_t count = 100;
  while (options.has_more()) {
    if (options.Take("count", 1)) {
      count = ReadCount(options.Next(), keys, kBadCount, 1);
      if (count > kLargestCount) keys.Fail(kBadCount);
    } else if (options.Take("justid")) {
      claim.wants_only_ids = true;
    } else {
      options.Finish(keys);
    }
  }
  return count;
}

Reply XAutoClaim(const Words& words, Workspace& keys) {
  constexpr size_t kLooksPerEntry = 10;
  ClaimOptions claim{words[3], ReadClaimNumber(words[4], "min-idle-time", keys, "XAUTOCLAIM"),
                     keys.around().now};
  const PendingRange range{.lower = ReadStreamBound(words[5], /*is_upper=*/false, keys)};
  const size_t count = ReadXAutoClaimOptions({words, 6}, claim, keys);
  ConsumerGroup group(words[1], words[2], keys);
  if (!group.exists()) return NoSuchKeyOrGroup(words[1], words[2]);

  const DeliveryLimit limit = group.LimitFor(claim.consumer, count, /*streams=*/1);
  // Each look may read a page of entries.
  size_t looks = std::min<size_t>(kLooksPerEntry * limit.entries, DeliveryLimit::kMostEntries);
  ClaimedEntries claimed;
  StreamId cursor;
  group.VisitPending(range, [&](const PendingEntry& entry) {
    if (looks == 0 || limit.IsReached(claimed.taken.size() + claimed.deleted.size(), keys)) {
      cursor = entry.id;
      return false;
    }
    --looks;
    ClaimEntry(entry.id, claim, group, claimed, keys);
    return true;
  });
  group.Save();
  return Reply::Tuple(Reply::Bulk(cursor.Text()), Reply::Array(std::move(claimed.taken)),
                      Reply::Array(std::move(claimed.deleted)));
}

constexpr std::array kStreamPendingCommands = {
    Command{"xack", -4, kOneKey, kRewrites, XAck},
    Command{"xpending", -3, kOneKey, kReads, XPending},
    Command{"xclaim", -6, kOneKey, kRewrites, XClaim},
    Command{"xautoclaim", -6, kOneKey, kRewrites, XAutoClaim},
};

}  // namespace

std::span<const Command> StreamPendingCommands() {
  return kStreamPendingCommands;
}

}  // namespace kvd::resp
