#include "server/resp/types/stream_ids.h"

#include <fmt/format.h>

#include <charconv>

namespace kvd::resp {
namespace {

std::optional<uint64_t> ToIdPart(std::string_view digits) {
  uint64_t number = 0;
  const char* const end = digits.data() + digits.size();
  const auto [stopped, error] = std::from_chars(digits.data(), end, number);
  return error == std::errc() && stopped == end ? std::optional(number) : std::nullopt;
}

}  // namespace

std::optional<StreamId> ToStreamId(std::string_view word, uint64_t default_sequence) {
  const size_t dash = word.find('-');
  const auto ms = ToIdPart(word.substr(0, dash));
  const auto sequence =
      dash == std::string_view::npos ? default_sequence : ToIdPart(word.substr(dash + 1));
  if (!ms || !sequence) return std::nullopt;
  return StreamId{*ms, *sequence};
}

StreamId ReadStreamId(std::string_view word, Workspace& keys, uint64_t default_sequence) {
  if (const auto id = ToStreamId(word, default_sequence)) return *id;
  keys.Fail("ERR Invalid stream ID specified as stream command argument");
  return {};
}

std::string KeyBehind(StreamId id) {
  return id.Key() + '\0';
}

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

StreamId FirstIdOf(const Collection& stream) {
  return stream.size() > 0 ? StreamId::In(stream.elements.KeyAt(0)) : StreamId();
}

}  // namespace kvd::resp
