// Splits the bytes of a connection into requests: arrays of bulk strings, as programs send them,
// and inline lines, as people type them. The bytes may arrive in any pieces, and each is looked at
// once. Memory is taken for bytes that have arrived, never for a length that was only announced.
//
// Pure. Threading: confined to its connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/resp/codec/words.h"

namespace kvd::resp {

class RequestParser {
 public:
  static constexpr size_t kMaxLineBytes = size_t{64} << 10U;
  static constexpr size_t kBytesPerWord = 32;  // What a word counts beside its own bytes.

  struct NeedsMore {};

  // Unless it is skipped, nothing that follows can be trusted, and the connection has to be closed.
  struct Malformed {
    std::string why;
    bool is_skipped = false;  // It is only too large. Further calls drop the rest of it.
  };

  // The connection is from an HTTP client. A web page can make a browser send commands in the body.
  struct Http {};

  using Parsed = std::variant<NeedsMore, Words, Malformed, Http>;

  // Takes the bytes of the next request from `input`, or all if it is not complete. A request of
  // more than `max_bytes` is malformed. REQUIRES: no call has asked for closing.
  [[nodiscard]] Parsed Next(std::string_view& input, size_t max_bytes);

  // The memory of the request that is not complete.
  [[nodiscard]] size_t bytes() const;
  [[nodiscard]] size_t announced_bytes() const { return announced_; }
  [[nodiscard]] bool is_within_request() const {
    return !line_.empty() || words_left_ > 0 || bulk_left_ > 0;
  }

 private:
  [[nodiscard]] Parsed OnLine(std::string_view line, size_t max_bytes);
  [[nodiscard]] Parsed OnArrayHead(std::string_view count, size_t max_bytes);
  [[nodiscard]] Parsed OnBulkHead(std::string_view line, size_t max_bytes);
  [[nodiscard]] Parsed ReadBulk(std::string_view& input);

  std::string line_;  // The beginning of a line.
  Words words_;
  std::vector<std::string> parts_;  // The beginning of the last word, if that is long.
  int64_t words_left_ = 0;
  size_t bulk_left_ = 0;  // Of the last word, with its line break.
  size_t announced_ = 0;  // The size of the request, as far as its heads have told it.
  bool is_skipping_ = false;
};

}  // namespace kvd::resp
