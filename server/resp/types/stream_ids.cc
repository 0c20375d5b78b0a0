#include "server/resp/types/stream_ids.h"

#include <charconv>
#include <optional>

namespace kvd::resp {
namespace {

std::optional<uint64_t> ToIdPart(std::string_view digits) {
  uint64_t number = 0;
  const char* const end = digits.data() + digits.size();
  const auto [stopped, error] = std::from_chars(digits.data(), end, number);
  return error == std::errc() && stopped == end ? std::optional(number) : std::nullopt;
}

}  // namespace

StreamId ReadStreamId(std::string_view word, Workspace& keys, uint64_t default_sequence) {
  const size_t dash = word.find('-');
  const auto ms = ToIdPart(word.substr(0, dash));
  const auto sequence =
      dash == std::string_view::npos ? default_sequence : ToIdPart(word.substr(dash + 1));
  if (ms && sequence) return {*ms, *sequence};
  keys.Fail("ERR Invalid stream ID specified as stream command argument");
  return {};
}

}  // namespace kvd::resp
