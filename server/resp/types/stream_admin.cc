// XGROUP, which manages consumer groups, and XINFO, which describes them and their stream.

#include <fmt/format.h>

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/types/stream_group.h"
#include "server/resp/types/stream_replies.h"

namespace kvd::resp {
namespace {

void RequireStreamOfGroup(const Words& words, Workspace& keys) {
  if (keys.Exists(words[2])) return;
  keys.Fail(
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
      "use the MKSTREAM option to create an empty stream automatically.");
}

void RequireGroup(const ConsumerGroup& group, const Words& words, Workspace& keys) {
  if (group.exists()) return;
  RequireStreamOfGroup(words, keys);
  keys.Fail(fmt::format("NOGROUP No such consumer group {} for key name {}", Cited(words[3]),
                        Cited(words[2])));
}

struct XGroupOptions {
  bool makes_stream = false;
  std::optional<uint64_t> entries_read;
};

XGroupOptions ReadXGroupOptions(const Words& words, Workspace& keys) {
  XGroupOptions read;
  for (OptionReader options(words, 5); options.has_more() && !keys.has_failed();) {
    if (Is(words[1], "create") && options.Take("mkstream")) {
      read.makes_stream = true;
    } else if (options.Take("entriesread", 1)) {
      const int64_t count = ReadInteger(options.Next(), keys);
      if (count < -1) keys.Fail("ERR value for ENTRIESREAD must be positive or -1");
      read.entries_read = count < 0 ? std::nullopt : std::optional<uint64_t>(count);
    } else {
      keys.Fail(fmt::format(
          "ERR unknown subcommand or wrong number of arguments for {}. Try XGROUP HELP.",
          Cited(words[1])));
    }
  }
  return read;
}

StreamId ReadLastDeliveredId(std::string_view word, const ConsumerGroup& group, Workspace& keys) {
  return word == "$" ? StreamAttributes::In(group.stream().attributes).last_id
                     : ReadStreamId(word, keys);
}

Reply XGroupCreate(const Words& words, Workspace& keys) {
  const XGroupOptions options = ReadXGroupOptions(words, keys);
  if (!options.makes_stream) RequireStreamOfGroup(words, keys);
  ConsumerGroup group(words[2], words[3], keys);
  const StreamId id = ReadLastDeliveredId(words[4], group, keys);
  if (group.exists()) return Reply::Error("BUSYGROUP Consumer Group name already exists");
  group.SetPosition({id, options.entries_read});
  group.Save();
  return Reply::Ok();
}

Reply XGroupSetId(const Words& words, Workspace& keys) {
  const XGroupOptions options = ReadXGroupOptions(words, keys);
  ConsumerGroup group(words[2], words[3], keys);
  RequireGroup(group, words, keys);
  StreamId id = words[4] == "+" ? kLastStreamId : StreamId();
  if (words[4] != "-" && words[4] != "+") id = ReadLastDeliveredId(words[4], group, keys);
  group.SetPosition({id, options.entries_read});
  group.Save();
  return Reply::Ok();
}

Reply XGroupDestroy(const Words& words, Workspace& keys) {
  RequireStreamOfGroup(words, keys);
  ConsumerGroup group(words[2], words[3], keys);
  if (!group.exists()) return Reply::Integer(0);
  group.Destroy();
  group.Save();
  return Reply::Integer(1);
}

Reply XGroupCreateConsumer(const Words& words, Workspace& keys) {
  ConsumerGroup group(words[2], words[3], keys);
  RequireGroup(group, words, keys);
  if (group.HasConsumer(words[4])) return Reply::Integer(0);
  group.Touch(words[4]);
  group.Save();
  return Reply::Integer(1);
}

Reply XGroupDelConsumer(const Words& words, Workspace& keys) {
  ConsumerGroup group(words[2], words[3], keys);
  RequireGroup(group, words, keys);
  const size_t pending = group.RemoveConsumer(words[4]);
  group.Save();
  return Reply::Integer(pending);
}

// A map in a reply of XINFO.
class StreamFacts {
 public:
  explicit StreamFacts(Workspace& keys) : keys_(keys) {}

  void Add(std::string_view name, Reply value) {
    keys_.Spend(sizeof(Reply) + value.text.size());
    map_.items.push_back(Copied(name, keys_));
    map_.items.push_back(std::move(value));
  }
  void AddText(std::string_view name, std::string_view text) {
    Add(name, Reply::Bulk(std::string(text)));
  }
  void AddNumber(std::string_view name, std::optional<uint64_t> number) {
    Add(name, number ? Reply::Integer(*number) : Reply::Null());
  }
  void AddPositionOf(const ConsumerGroup& group) {
    AddText("last-delivered-id", group.position().last_id.Text());
    AddNumber("entries-read", group.position().entries_read);
    AddNumber("lag", group.position().LagIn(group.stream()));
  }

  // The number of these entries, and the first `count` of them.
  void AddPendingOf(const ConsumerGroup& group, const PendingRange& range, size_t count) {
    Reply rows = Reply::Array();
    group.VisitPending(range, [&](const PendingEntry& entry) {
      keys_.Spend(3 * sizeof(Reply));
      Reply& row = rows.items.emplace_back(Reply::Tuple(Copied(entry.id.Text(), keys_)));
      if (!range.consumer) row.items.push_back(Copied(entry.consumer, keys_));
      row.items.push_back(Reply::Integer(entry.delivered_at));
      row.items.push_back(Reply::Integer(entry.deliveries));
      return rows.items.size() < count;
    });
    AddNumber("pel-count", group.CountPending(range));
    Add("pending", std::move(rows));
  }

  [[nodiscard]] Reply Take() { return std::move(map_); }

 private:
  Workspace& keys_;
  Reply map_ = Reply::Map();
};

// These two give an array of maps. Each has a name, and what `describe` adds.
Reply DescribeGroups(std::string_view key, Workspace& keys,
                     absl::FunctionRef<void(const ConsumerGroup&, StreamFacts&)> describe) {
  const Collection stream = keys.FindCollection(key, CollectionType::kStream);
  Reply groups = Reply::Array();
  for (const std::string_view name : GroupNames(stream, keys)) {
    if (keys.has_failed()) break;
    StreamFacts facts(keys);
    facts.AddText("name", name);
    describe(ConsumerGroup(key, name, keys), facts);
    groups.items.push_back(facts.Take());
  }
  return groups;
}

Reply DescribeConsumers(const ConsumerGroup& group, Workspace& keys,
                        absl::FunctionRef<void(const StreamConsumer&, StreamFacts&)> describe) {
  Reply consumers = Reply::Array();
  for (const StreamConsumer& consumer : group.Consumers()) {
    if (keys.has_failed()) break;
    StreamFacts facts(keys);
    facts.AddText("name", consumer.name);
    describe(consumer, facts);
    consumers.items.push_back(facts.Take());
  }
  return consumers;
}

Reply DescribeGroupsInFull(std::string_view key, size_t count, Workspace& keys) {
  return DescribeGroups(key, keys, [&](const ConsumerGroup& group, StreamFacts& facts) {
    const auto describe = [&](const StreamConsumer& consumer, StreamFacts& of_consumer) {
      of_consumer.AddNumber("seen-time", consumer.seen_at);
      of_consumer.AddPendingOf(group, {consumer.name}, count);
    };
    facts.AddPositionOf(group);
    facts.AddPendingOf(group, {}, count);
    facts.Add("consumers", DescribeConsumers(group, keys, describe));
  });
}

Reply XInfoStream(const Words& words, Workspace& keys) {
  constexpr int64_t kDefaultCount = 10;
  if (!keys.Exists(words[2])) return NoSuchKey();
  const Collection stream = keys.FindCollection(words[2], CollectionType::kStream);
  OptionReader options(words, 3);
  const bool is_full = options.Take("full");
  int64_t count = is_full && options.Take("count", 1) ? ReadInteger(options.Next(), keys) : -1;
  if (count < 0) count = kDefaultCount;
  options.Finish(keys);

  const auto entries = [&](Side from, size_t most) {
    return EntriesReply(stream, AllRanks(stream), from, most, keys);
  };
  const auto attributes = StreamAttributes::In(stream.attributes);
  StreamFacts facts(keys);
  facts.AddNumber("length", stream.size());
  facts.AddNumber("radix-tree-keys", 0);  // There is no such tree, but clients expect these two.
  facts.AddNumber("radix-tree-nodes", 0);
  facts.AddText("last-generated-id", attributes.last_id.Text());
  facts.AddText("max-deleted-entry-id", attributes.max_deleted_id.Text());
  facts.AddNumber("entries-added", attributes.entries_added);
  facts.AddText("recorded-first-entry-id", FirstIdOf(stream).Text());
  if (is_full) {
    const size_t listed = count > 0 ? count : kAllElements;
    facts.Add("entries", entries(Side::kFront, listed));
    facts.Add("groups", DescribeGroupsInFull(words[2], listed, keys));
  } else {
    facts.AddNumber("groups", CountGroups(stream));
    facts.Add("first-entry", FirstItemOf(entries(Side::kFront, 1)));
    facts.Add("last-entry", FirstItemOf(entries(Side::kBack, 1)));
  }
  return facts.Take();
}

Reply XInfoGroups(const Words& words, Workspace& keys) {
  if (!keys.Exists(words[2])) return NoSuchKey();
  return DescribeGroups(words[2], keys, [](const ConsumerGroup& group, StreamFacts& facts) {
    facts.AddNumber("consumers", group.CountConsumers());
    facts.AddNumber("pending", group.CountPending());
    facts.AddPositionOf(group);
  });
}

Reply XInfoConsumers(const Words& words, Workspace& keys) {
  if (!keys.Exists(words[2])) return NoSuchKey();
  const ConsumerGroup group(words[2], words[3], keys);
  RequireGroup(group, words, keys);
  return DescribeConsumers(group, keys, [&](const StreamConsumer& consumer, StreamFacts& facts) {
    facts.AddNumber("pending", group.CountPending({consumer.name}));
    facts.AddNumber("idle", IdleSince(consumer.seen_at, keys));
  });
}

struct StreamSubcommand {
  std::string_view name;
  int arity;
  Command::OnKeys run;
  std::string_view arguments;
};

constexpr std::array kXGroupSubcommands = {
    StreamSubcommand{"create", -5, XGroupCreate, "key group id|$ [MKSTREAM] [ENTRIESREAD count]"},
    StreamSubcommand{"setid", -5, XGroupSetId, "key group id|$ [ENTRIESREAD count]"},
    StreamSubcommand{"destroy", 4, XGroupDestroy, "key group"},
    StreamSubcommand{"createconsumer", 5, XGroupCreateConsumer, "key group consumer"},
    StreamSubcommand{"delconsumer", 5, XGroupDelConsumer, "key group consumer"},
};

constexpr std::array kXInfoSubcommands = {
    StreamSubcommand{"stream", -3, XInfoStream, "key [FULL [COUNT count]]"},
    StreamSubcommand{"groups", 3, XInfoGroups, "key"},
    StreamSubcommand{"consumers", 4, XInfoConsumers, "key group"},
};

template <const auto& kSubcommands>
Reply RunStreamSubcommand(const Words& words, Workspace& keys) {
  const auto wrong_arity = [&] {
    return WrongArity(absl::AsciiStrToLower(fmt::format("{}|{}", words[0], words[1])));
  };
  for (const StreamSubcommand& each : kSubcommands) {
    if (!Is(words[1], each.name)) continue;
    return FitsArity(words, each.arity) ? each.run(words, keys) : wrong_arity();
  }
  const std::string command = absl::AsciiStrToUpper(words[0]);
  if (!Is(words[1], "help")) {
    return Reply::Error(
        fmt::format("ERR unknown subcommand {}. Try {} HELP.", Cited(words[1]), command));
  }
  if (words.size() != 2) return wrong_arity();
  Reply help = Reply::Array();
  for (const StreamSubcommand& each : kSubcommands) {
    const std::string name = absl::AsciiStrToUpper(std::string(each.name));
    help.items.push_back(Reply::Status(fmt::format("{} {} {}", command, name, each.arguments)));
  }
  return help;
}

std::vector<std::string_view> KeyBehindSubcommand(const Words& words) {
  if (words.size() < 3) return {};
  return {words[2]};
}

constexpr std::array kStreamAdminCommands = {
    Command{"xgroup", -2, kNoKey, kRewrites, RunStreamSubcommand<kXGroupSubcommands>, nullptr,
            KeyBehindSubcommand},
    Command{"xinfo", -2, kNoKey, kReads, RunStreamSubcommand<kXInfoSubcommands>, nullptr,
            KeyBehindSubcommand},
};

}  // namespace

std::span<const Command> StreamAdminCommands() {
  return kStreamAdminCommands;
}

}  // namespace kvd::resp
