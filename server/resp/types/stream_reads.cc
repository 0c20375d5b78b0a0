// Commands that read the entries of streams, alone or as a consumer of a group.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/types/elements.h"
#include "server/resp/types/stream_group.h"
#include "server/resp/types/stream_ids.h"
#include "server/resp/types/stream_replies.h"

namespace kvd::resp {
namespace {

// Like EntriesReply(), for a reply of any length. `key` is one of the call's words.
Reply SlicedEntries(std::string_view key, const Collection& stream, Ranks ranks, Side from,
                    size_t count, Workspace& keys) {
  const auto read = [key, from](Ranks part, Workspace& in) {
    return EntriesReply(in.FindCollection(key, CollectionType::kStream), part, from, part.size(),
                        in);
  };
  return RangeReply(stream.elements, PartOf(ranks, from, count), from, keys, read);
}

template <Side kFrom>
Reply XRange(const Words& words, Workspace& keys) {
  const auto lower =
      ReadStreamBound(words[kFrom == Side::kFront ? 2 : 3], /*is_upper=*/false, keys);
  const auto upper = ReadStreamBound(words[kFrom == Side::kFront ? 3 : 2], /*is_upper=*/true, keys);
  OptionReader options(words, 4);
  size_t count = kAllElements;
  while (options.Take("count", 1)) count = std::max<int64_t>(0, ReadInteger(options.Next(), keys));
  options.Finish(keys);
  const Collection stream = keys.FindCollection(words[1], CollectionType::kStream);
  if (count == 0 && keys.Exists(words[1])) return Reply::NullArray();
  const Ranks ranks{stream.elements.Seek(lower), stream.elements.Seek(std::max(lower, upper))};
  return SlicedEntries(words[1], stream, ranks, kFrom, count, keys);
}

// The place of `keyword` among the options of XREAD or XREADGROUP; else 0.
size_t FindXReadOption(const Words& words, std::string_view keyword) {
  for (size_t at = 1; at < words.size();) {
    if (Is(words[at], keyword)) return at;
    if (Is(words[at], "streams")) break;
    at += Is(words[at], "group") ? 3 : Is(words[at], "noack") ? 1 : 2;
  }
  return 0;
}

template <Flags kAlways>
Flags FlagsOfXRead(const Words& words) {
  return FindXReadOption(words, "block") != 0 ? kAlways | kBlocks : kAlways;
}

std::vector<std::string_view> KeysOfXRead(const Words& words) {
  const size_t at = FindXReadOption(words, "streams");
  if (at == 0) return {};
  const auto names = std::span(words).subspan(at + 1, (words.size() - at - 1) / 2);
  return {names.begin(), names.end()};
}

struct XReadOptions {
  size_t count = kAllElements;
  std::optional<Duration> timeout;
  std::span<const std::string> streams;  // As many ids follow them.
  std::optional<std::string_view> group;
  std::string_view consumer;
  bool awaits_ack = true;
};

XReadOptions ReadXReadOptions(const Words& words, bool is_of_group, Workspace& keys) {
  XReadOptions read;
  OptionReader options(words, 1);
  while (!keys.has_failed() && !options.Take("streams", 1)) {
    if (options.Take("count", 1)) {
      const int64_t count = ReadInteger(options.Next(), keys);
      read.count = count > 0 ? count : kAllElements;
    } else if (options.Take("block", 1)) {
      read.timeout = ReadMilliseconds(options.Next(), keys);
    } else if (is_of_group && options.Take("group", 2)) {
      read.group = options.Next();
      read.consumer = options.Next();
    } else if (is_of_group && options.Take("noack")) {
      read.awaits_ack = false;
    } else {
      keys.Fail(SyntaxError().text);
    }
  }
  if (options.rest().size() % 2 != 0) {
    keys.Fail(fmt::format(
        "ERR Unbalanced '{}' list of streams: for each stream key an ID or '{}' must be specified.",
        is_of_group ? "xreadgroup" : "xread", is_of_group ? '>' : '$'));
  }
  if (is_of_group && !read.group) keys.Fail("ERR Missing GROUP option for XREADGROUP");
  read.streams = options.rest().first(options.rest().size() / 2);
  return read;
}

Reply XRead(const Words& words, Workspace& keys) {
  const XReadOptions options = ReadXReadOptions(words, /*is_of_group=*/false, keys);
  Words resolved = words;
  auto id = resolved.end() - std::ssize(options.streams);
  Reply found{.kind = Reply::Kind::kNestedMap};
  for (const std::string& key : options.streams) {
    const Collection stream = keys.FindCollection(key, CollectionType::kStream);
    if (*id == "$") *id = StreamAttributes::In(stream.attributes).last_id.Text();
    const Ranks newer{stream.elements.Seek(KeyBehind(ReadStreamId(*id++, keys))), stream.size()};
    if (newer.size() == 0) continue;
    found.items.push_back(Copied(key, keys));
    found.items.push_back(SlicedEntries(key, stream, newer, Side::kFront, options.count, keys));
  }
  if (!found.items.empty() || keys.has_failed()) return found;
  if (options.timeout) keys.Await(options.streams, *options.timeout, std::move(resolved));
  return Reply::NullArray();
}

// Adds to the bytes `taken` by the command. Entries that might make it fail are left to the next.
Reply DeliverNewEntries(ConsumerGroup& group, const XReadOptions& options, uint64_t& taken,
                        Workspace& keys) {
  const Sequence& all = group.stream().elements;
  const size_t count = std::clamp<size_t>(group.RoomForPending(options.consumer), 1, options.count);
  const DeliveryLimit limit = group.LimitFor(options.consumer, count, options.streams.size());
  GroupPosition position = group.position();
  Ranks ranks =
      PartOf({all.Seek(KeyBehind(position.last_id)), all.size()}, Side::kFront, limit.entries);
  while (ranks.size() > 1 && all.BytesWithin(ranks) > limit.bytes) ranks.end -= ranks.size() / 2;

  Reply entries = Reply::Array();
  const uint64_t of_others = std::exchange(taken, taken + all.BytesWithin(ranks));
  if (of_others > 0 && taken > keys.around().max_work / 8 * 7) return entries;
  for (const auto& [key, fields] : ReadElements(all, ranks, keys)) {
    const StreamId id = StreamId::In(key);
    entries.items.push_back(EntryReply(id, fields, keys));
    position.Advance(id, group.stream());
    if (options.awaits_ack) group.PutPending({id, options.consumer, keys.around().now});
    if (limit.IsReached(entries.items.size(), keys)) break;
  }
  if (entries.items.empty()) return entries;
  group.SetPosition(position);
  group.Touch(options.consumer);
  keys.task().has_moved = true;
  return entries;
}

Reply DeliverHistory(ConsumerGroup& group, StreamId after, const XReadOptions& options,
                     Workspace& keys) {
  const DeliveryLimit limit =
      group.LimitFor(options.consumer, options.count, options.streams.size());
  Reply entries = Reply::Array();
  group.Touch(options.consumer);
  group.VisitPending({options.consumer, KeyBehind(after)}, [&](const PendingEntry& pending) {
    const auto fields = group.stream().elements.Find(pending.id.Key());
    entries.items.push_back(EntryReply(pending.id, fields, keys));
    if (fields)
      group.PutPending({pending.id, options.consumer, keys.around().now, pending.deliveries + 1});
    return !limit.IsReached(entries.items.size(), keys);
  });
  return entries;
}

Reply NoGroupToRead(std::string_view key, std::string_view group, Workspace& keys) {
  if (keys.task().awaited.empty()) {
    return Reply::Error(NoSuchKeyOrGroup(key, group).text + " in XREADGROUP with GROUP option");
  }
  return Reply::Error(keys.TypeNameOf(key) == "stream"
                          ? "NOGROUP the consumer group this client was blocked on no longer exists"
                          : "UNBLOCKED the stream key no longer exists");
}

// A group whose key or page was not read counts as missing, which ends the command. Without this,
// each stream would need passes of its own.
void AskForAllGroups(std::span<const std::string> streams, std::string_view group,
                     Workspace& keys) {
  for (const std::string& key : streams) {
    if (keys.TypeNameOf(key) == "stream") (void)ConsumerGroup(key, group, keys).exists();
  }
}

Reply XReadGroup(const Words& words, Workspace& keys) {
  const XReadOptions options = ReadXReadOptions(words, /*is_of_group=*/true, keys);
  const std::string_view name = options.group.value_or("");
  if (options.streams.size() > 1) AskForAllGroups(options.streams, name, keys);
  auto next_id = words.end() - std::ssize(options.streams);
  Reply found{.kind = Reply::Kind::kNestedMap};
  for (uint64_t taken = 0; const std::string& key : options.streams) {
    ConsumerGroup group(key, name, keys);
    if (!group.exists()) return NoGroupToRead(key, name, keys);
    const std::string& id = *next_id++;
    if (id == "$") {
      return Reply::Error(
          "ERR The $ ID is meaningless in the context of XREADGROUP: give > for new entries, or an "
          "ID for this consumer's pending ones");
    }
    Reply entries = id == ">" ? DeliverNewEntries(group, options, taken, keys)
                              : DeliverHistory(group, ReadStreamId(id, keys), options, keys);
    if (id == ">" && entries.items.empty()) continue;
    group.Save();
    found.items.push_back(Copied(key, keys));
    found.items.push_back(std::move(entries));
  }
  if (!found.items.empty() || keys.has_failed()) return found;
  if (options.timeout) keys.Await(options.streams, *options.timeout);
  return Reply::NullArray();
}

constexpr Flags kReadsAsConsumer = kRewrites | kNeedsItsKeys;

constexpr std::array kStreamReadCommands = {
    Command{"xlen", 2, kOneKey, kReads, CountElements<CollectionType::kStream>},
    Command{"xrange", -4, kOneKey, kReads, XRange<Side::kFront>},
    Command{"xrevrange", -4, kOneKey, kReads, XRange<Side::kBack>},
    Command{"xread", -4, kNoKey, kReads | kBlocks, XRead, FlagsOfXRead<kReads>, KeysOfXRead},
    Command{"xreadgroup", -7, kNoKey, kReadsAsConsumer | kBlocks, XReadGroup,
            FlagsOfXRead<kReadsAsConsumer>, KeysOfXRead},
};

}  // namespace

std::span<const Command> StreamReadCommands() {
  return kStreamReadCommands;
}

}  // namespace kvd::resp
