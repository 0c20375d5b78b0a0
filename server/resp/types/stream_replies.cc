#include "server/resp/types/stream_replies.h"

#include <fmt/format.h>

#include <utility>

#include "common/bytes.h"

namespace kvd::resp {

Reply EntryReply(StreamId id, std::optional<std::string_view> fields, Workspace& keys) {
  if (!MayHandle(2 * sizeof(Reply), keys)) return {};
  Reply words = fields ? Reply::Array() : Reply::NullArray();
  for (ByteReader in(fields.value_or("")); const auto word = in.String();) {
    words.items.push_back(Copied(*word, keys));
  }
  return Reply::Tuple(Copied(id.Text(), keys), std::move(words));
}

Reply EntriesReply(const Collection& stream, Ranks ranks, Side from, size_t count,
                   Workspace& keys) {
  Reply entries = Reply::Array();
  for (const auto& [id, fields] :
       ReadElements(stream.elements, PartOf(ranks, from, count), keys, from)) {
    if (keys.has_failed()) break;
    entries.items.push_back(EntryReply(StreamId::In(id), fields, keys));
  }
  return entries;
}

Reply NoSuchKeyOrGroup(std::string_view key, std::string_view group) {
  return Reply::Error(
      fmt::format("NOGROUP No such key {} or consumer group {}", Cited(key), Cited(group)));
}

}  // namespace kvd::resp
