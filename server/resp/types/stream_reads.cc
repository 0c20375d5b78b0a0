// Commands that read streams.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "common/bytes.h"
#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/types/elements.h"
#include "server/resp/types/stream_ids.h"

namespace kvd::resp {
namespace {

// Up to `count` entries of `ranks`.
Reply EntriesReply(const Collection& stream, Ranks ranks, Side from, size_t count,
                   Workspace& keys) {
  Reply entries = Reply::Array();
  for (const auto& [id, value] :
       ReadElements(stream.elements, PartOf(ranks, from, count), keys, from)) {
    if (!MayHandle(2 * sizeof(Reply), keys)) break;
    Reply fields = Reply::Array();
    for (ByteReader in(value); const auto word = in.String();) {
      fields.items.push_back(Copied(*word, keys));
    }
    entries.items.push_back(Reply::Tuple(Copied(StreamId::In(id).Text(), keys), std::move(fields)));
  }
  return entries;
}

std::string KeyBehind(StreamId id) {
  return id.Key() + '\0';
}

// The key to seek for an end of XRANGE's interval.
std::string ReadStreamBound(std::string_view word, bool is_upper, Workspace& keys) {
  const bool is_exclusive = word.starts_with('(');
  StreamId id = word == "+" ? kLastStreamId : StreamId();
  if (word != "-" && word != "+") {
    id = ReadStreamId(word.substr(is_exclusive ? 1 : 0), keys, is_upper ? UINT64_MAX : 0);
  }
  if (is_exclusive && id == (is_upper ? StreamId() : kLastStreamId)) {
    keys.Fail(fmt::format("ERR invalid {} ID for the interval", is_upper ? "end" : "start"));
  }
  return is_exclusive == is_upper ? id.Key() : KeyBehind(id);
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
  return EntriesReply(stream, ranks, kFrom, count, keys);
}

// The place of `keyword` among the options of XREAD, each of which has one argument; else 0.
size_t FindXReadOption(const Words& words, std::string_view keyword) {
  for (size_t at = 1; at < words.size(); at += 2) {
    if (Is(words[at], keyword)) return at;
    if (Is(words[at], "streams")) break;
  }
  return 0;
}

Flags FlagsOfXRead(const Words& words) {
  return FindXReadOption(words, "block") != 0 ? kReads | kBlocks : Flags{kReads};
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
};

XReadOptions ReadXReadOptions(const Words& words, Workspace& keys) {
  XReadOptions read;
  OptionReader options(words, 1);
  while (!keys.has_failed() && !options.Take("streams", 1)) {
    if (options.Take("count", 1)) {
      const int64_t count = ReadInteger(options.Next(), keys);
      read.count = count > 0 ? count : kAllElements;
    } else if (options.Take("block", 1)) {
      read.timeout = ReadMilliseconds(options.Next(), keys);
    } else {
      keys.Fail(SyntaxError().text);
    }
  }
  if (options.rest().size() % 2 != 0) {
    keys.Fail(
        "ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be "
        "specified.");
  }
  read.streams = options.rest().first(options.rest().size() / 2);
  return read;
}

Reply XRead(const Words& words, Workspace& keys) {
  const XReadOptions options = ReadXReadOptions(words, keys);
  Words resolved = words;
  auto id = resolved.end() - std::ssize(options.streams);
  Reply found{.kind = Reply::Kind::kNestedMap};
  for (const std::string& key : options.streams) {
    const Collection stream = keys.FindCollection(key, CollectionType::kStream);
    if (*id == "$") *id = StreamAttributes::In(stream.attributes).last_id.Text();
    const Ranks newer{stream.elements.Seek(KeyBehind(ReadStreamId(*id++, keys))), stream.size()};
    if (newer.size() == 0) continue;
    found.items.push_back(Copied(key, keys));
    found.items.push_back(EntriesReply(stream, newer, Side::kFront, options.count, keys));
  }
  if (!found.items.empty() || keys.has_failed()) return found;
  if (options.timeout) keys.Await(options.streams, *options.timeout, std::move(resolved));
  return Reply::NullArray();
}

Reply DescribeStream(const Collection& stream, OptionReader options, Workspace& keys) {
  constexpr int64_t kDefaultCount = 10;
  const bool is_full = options.Take("full");
  int64_t count = is_full && options.Take("count", 1) ? ReadInteger(options.Next(), keys) : -1;
  if (count < 0) count = kDefaultCount;
  options.Finish(keys);

  Reply facts = Reply::Map();
  const auto add = [&](std::string_view name, Reply value) {
    facts.items.push_back(Copied(name, keys));
    facts.items.push_back(std::move(value));
  };
  const auto entries = [&](Side from, size_t most) {
    return EntriesReply(stream, AllRanks(stream), from, most, keys);
  };
  const auto attributes = StreamAttributes::In(stream.attributes);
  const StreamId first = stream.size() > 0 ? StreamId::In(stream.elements.At(0).key) : StreamId();
  add("length", Reply::Integer(stream.size()));
  add("radix-tree-keys",
      Reply::Integer(0));  // There is no such tree, but clients expect these two.
  add("radix-tree-nodes", Reply::Integer(0));
  add("last-generated-id", Reply::Bulk(attributes.last_id.Text()));
  add("max-deleted-entry-id", Reply::Bulk(attributes.max_deleted_id.Text()));
  add("entries-added", Reply::Integer(attributes.entries_added));
  add("recorded-first-entry-id", Reply::Bulk(first.Text()));
  if (is_full) {
    add("entries", entries(Side::kFront, count > 0 ? count : kAllElements));
    add("groups", Reply::Array());
  } else {
    add("groups", Reply::Integer(0));
    add("first-entry", FirstItemOf(entries(Side::kFront, 1)));
    add("last-entry", FirstItemOf(entries(Side::kBack, 1)));
  }
  return facts;
}

std::vector<std::string_view> KeysOfXInfo(const Words& words) {
  if (words.size() < 3) return {};
  return {words[2]};
}

Reply XInfo(const Words& words, Workspace& keys) {
  const std::string what = absl::AsciiStrToLower(words[1]);
  const int arity = what == "stream"      ? -3
                    : what == "groups"    ? 3
                    : what == "consumers" ? 4
                    : what == "help"      ? 2
                                          : 0;
  if (arity == 0) {
    return Reply::Error(fmt::format("ERR unknown subcommand {}. Try XINFO HELP.", Cited(words[1])));
  }
  if (!FitsArity(words, arity)) return WrongArity("xinfo|" + what);
  if (what == "help") return Reply::Tuple(Reply::Status("XINFO STREAM key [FULL [COUNT count]]"));
  if (!keys.Exists(words[2])) return NoSuchKey();
  const Collection stream = keys.FindCollection(words[2], CollectionType::kStream);
  if (what == "stream") return DescribeStream(stream, {words, 3}, keys);
  return what == "groups" ? Reply::Array() : Reply::Error("NOGROUP kvd has no consumer groups");
}

constexpr std::array kStreamReadCommands = {
    Command{"xlen", 2, kOneKey, kReads, CountElements<CollectionType::kStream>},
    Command{"xrange", -4, kOneKey, kReads, XRange<Side::kFront>},
    Command{"xrevrange", -4, kOneKey, kReads, XRange<Side::kBack>},
    Command{"xread", -4, kNoKey, kReads | kBlocks, XRead, FlagsOfXRead, KeysOfXRead},
    Command{"xinfo", -2, kNoKey, kReads, XInfo, nullptr, KeysOfXInfo},
};

}  // namespace

std::span<const Command> StreamReadCommands() {
  return kStreamReadCommands;
}

}  // namespace kvd::resp
