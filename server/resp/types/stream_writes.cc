// Commands that change a stream.

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "common/bytes.h"
#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/types/elements.h"
#include "server/resp/types/stream_ids.h"

namespace kvd::resp {
namespace {

size_t ReadEntryCount(std::string_view word, const char* if_negative, Workspace& keys) {
  const int64_t count = ReadInteger(word, keys);
  if (count < 0) keys.Fail(if_negative);
  return count;
}

// The options MAXLEN, MINID and LIMIT.
class StreamTrim {
 public:
  // Returns false if the next option is none of them.
  bool Read(OptionReader& options, Workspace& keys) {
    if (options.Take("limit", 1)) {
      limit_ = ReadEntryCount(options.Next(), "ERR The LIMIT argument must be >= 0.", keys);
      return true;
    }
    const bool by_length = options.Take("maxlen", 1);
    if (!by_length && !options.Take("minid", 1)) return false;
    if (std::exchange(is_wanted_, true)) {
      keys.Fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    is_approximate_ = !options.Take("=", 1) && options.Take("~", 1);
    if (by_length) {
      max_length_ = ReadEntryCount(options.Next(), "ERR The MAXLEN argument must be >= 0.", keys);
    } else {
      min_id_ = ReadStreamId(options.Next(), keys);
    }
    return true;
  }

  void Check(bool is_required, Workspace& keys) const {
    if (!is_wanted_ && limit_.value_or(0) > 0) {
      keys.Fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    } else if (!is_wanted_ && is_required) {
      keys.Fail("ERR syntax error, XTRIM must be called with a trimming strategy");
    } else if (limit_ && !is_approximate_) {
      keys.Fail("ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
  }

  // Returns the number of entries that it has removed.
  size_t Apply(Collection& stream) const {
    Sequence& entries = stream.elements;
    size_t count = min_id_ ? entries.Seek(min_id_->Key())
                           : entries.size() - std::min(entries.size(), max_length_);
    if (is_approximate_) {
      if (limit_ != size_t{0}) count = std::min(count, limit_.value_or(100 * kBlockEntries));
      count = InWholeBlocks(stream, count);
    }
    entries.Erase({0, count});
    return count;
  }

 private:
  // With `~`, Redis removes only whole blocks of about this size.
  static constexpr size_t kBlockEntries = 100;
  static constexpr size_t kBlockBytes = 4096;

  // It reads only the entries behind the last full hundred, and none if they are large.
  static size_t InWholeBlocks(const Collection& stream, size_t count) {
    if (count == stream.size()) return count;
    const uint64_t gone = StreamAttributes::In(stream.attributes).entries_added - stream.size();
    const size_t whole = count - std::min<size_t>(count, (gone + count) % kBlockEntries);
    if (stream.elements.BytesWithin({whole, count}) > kBlockEntries * kBlockBytes) return count;
    Ranks block{whole, whole};
    size_t bytes = 0;
    for (const Element& entry : stream.elements.Read({whole, count})) {
      ++block.end;
      bytes += entry.value.size();
      if (bytes < kBlockBytes) continue;
      block.begin = block.end;
      bytes = 0;
    }
    return block.begin;
  }

  bool is_wanted_ = false;
  bool is_approximate_ = false;
  size_t max_length_ = kAllElements;
  std::optional<StreamId> min_id_;
  std::optional<size_t> limit_;  // 0: none.
};

// The ids that XADD may choose from: "*", "5-*" or "5-1".
struct AllowedIds {
  StreamId first;
  StreamId last;
};

AllowedIds ReadAllowedIds(const std::string& word, Workspace& keys) {
  if (word == "*") return {{keys.around().now, 0}, kLastStreamId};
  const bool is_open = word.ends_with("-*");
  const StreamId id = ReadStreamId(is_open ? word.substr(0, word.size() - 1) + "0" : word, keys);
  return {id, {id.ms, is_open ? UINT64_MAX : id.sequence}};
}

StreamId ChooseStreamId(const AllowedIds& allowed, StreamId top, Workspace& keys) {
  if (top == kLastStreamId) {
    keys.Fail("ERR The stream has exhausted the last possible ID, unable to add more items");
  } else if (top >= allowed.last) {
    keys.Fail("ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  if (++top.sequence == 0) ++top.ms;
  return std::max(allowed.first, top);
}

void AppendStreamEntry(Collection& stream, StreamId id, std::span<const std::string> fields) {
  ByteWriter value;
  for (const std::string& word : fields) value.String(word);
  stream.elements.Insert(stream.size(), {id.Key(), value.bytes()});
  auto attributes = StreamAttributes::In(stream.attributes);
  attributes.last_id = id;
  ++attributes.entries_added;
  stream.attributes = attributes.Encode();
}

Reply XAdd(const Words& words, Workspace& keys) {
  OptionReader options(words, 2);
  StreamTrim trim;
  bool creates = true;
  do {
    while (options.Take("nomkstream")) creates = false;
  } while (trim.Read(options, keys));
  const AllowedIds allowed =
      options.has_more() ? ReadAllowedIds(options.Next(), keys) : AllowedIds();
  trim.Check(/*is_required=*/false, keys);
  if (!options.has_more() || options.rest().size() % 2 != 0) return WrongArity("xadd");
  if (allowed.last == StreamId()) {
    return Reply::Error("ERR The ID specified in XADD must be greater than 0-0");
  }
  if (!creates && !keys.Exists(words[1])) return Reply::Null();

  Collection stream = keys.FindCollection(words[1], CollectionType::kStream);
  const StreamId id =
      ChooseStreamId(allowed, StreamAttributes::In(stream.attributes).last_id, keys);
  if (keys.has_failed()) return {};
  AppendStreamEntry(stream, id, options.rest());
  trim.Apply(stream);
  keys.PutCollection(words[1], std::move(stream));
  return Reply::Bulk(id.Text());
}

Reply XTrim(const Words& words, Workspace& keys) {
  StreamTrim trim;
  for (OptionReader options(words, 2); options.has_more();) {
    if (!trim.Read(options, keys)) options.Finish(keys);
  }
  trim.Check(/*is_required=*/true, keys);
  Collection stream = keys.FindCollection(words[1], CollectionType::kStream);
  const size_t removed = trim.Apply(stream);
  if (removed > 0) keys.PutCollection(words[1], std::move(stream));
  return Reply::Integer(removed);
}

Reply XDel(const Words& words, Workspace& keys) {
  if (!keys.Exists(words[1])) return Reply::Integer(0);
  Collection stream = keys.FindCollection(words[1], CollectionType::kStream);
  auto attributes = StreamAttributes::In(stream.attributes);
  const size_t before = stream.size();
  for (const std::string& word : std::span(words).subspan(2)) {
    const StreamId id = ReadStreamId(word, keys);
    if (!stream.elements.Remove(id.Key())) continue;
    attributes.max_deleted_id = std::max(attributes.max_deleted_id, id);
  }
  stream.attributes = attributes.Encode();
  if (stream.size() < before) keys.PutCollection(words[1], stream);
  return Reply::Integer(before - stream.size());
}

Reply XSetId(const Words& words, Workspace& keys) {
  const StreamId id = ReadStreamId(words[2], keys);
  const auto require_at_least = [&](StreamId least, const std::string& what) {
    if (id < least) keys.Fail("ERR The ID specified in XSETID is smaller than " + what);
  };
  std::optional<size_t> added;
  StreamId deleted;
  for (OptionReader options(words, 3); options.has_more();) {
    if (options.Take("entriesadded", 1)) {
      added = ReadEntryCount(options.Next(), "ERR entries_added must be positive", keys);
    } else if (options.Take("maxdeletedid", 1)) {
      deleted = ReadStreamId(options.Next(), keys);
      require_at_least(deleted, "the provided max_deleted_entry_id");
    } else {
      options.Finish(keys);
    }
  }
  if (!keys.Exists(words[1])) return NoSuchKey();
  Collection stream = keys.FindCollection(words[1], CollectionType::kStream);
  const auto old = StreamAttributes::In(stream.attributes);
  require_at_least(old.max_deleted_id, "current max_deleted_entry_id");
  if (const size_t size = stream.size(); size > 0) {
    require_at_least(StreamId::In(stream.elements.KeyAt(size - 1)), "the target stream top item");
  }
  if (added && *added < stream.size()) {
    keys.Fail("ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  if (deleted == StreamId()) deleted = old.max_deleted_id;
  stream.attributes = StreamAttributes{id, deleted, added.value_or(old.entries_added)}.Encode();
  if (stream.attributes != old.Encode()) keys.PutCollection(words[1], std::move(stream));
  return Reply::Ok();
}

constexpr std::array kStreamWriteCommands = {
    Command{"xadd", -5, kOneKey, kAddsElements, XAdd},
    Command{"xtrim", -4, kOneKey, kRewrites, XTrim},
    Command{"xdel", -3, kOneKey, kRewrites, XDel},
    Command{"xsetid", -3, kOneKey, kRewrites, XSetId},
};

}  // namespace

std::span<const Command> StreamWriteCommands() {
  return kStreamWriteCommands;
}

}  // namespace kvd::resp
