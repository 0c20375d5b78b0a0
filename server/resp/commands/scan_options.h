// The words of SCAN, HSCAN and their kin from the cursor on.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>

#include "server/resp/codec/reply.h"
#include "server/resp/commands/glob.h"

namespace kvd::resp {

struct ScanOptions {
  // `of_hash`: NOVALUES is an option, and TYPE is none.
  [[nodiscard]] static std::variant<ScanOptions, Reply> Read(std::span<const std::string> words,
                                                             bool of_hash);

  uint64_t cursor = 0;
  Glob match;
  int64_t count = 10;
  std::optional<std::string> type = {};
  bool omits_values = false;
  std::string_view pattern = "*";  // Of `match`. It points into the words.
};

// The reply of a scan: the next cursor, and what was found.
[[nodiscard]] inline Reply ScanReply(uint64_t cursor, Reply found) {
  Reply reply = Reply::Array({Reply::Bulk(std::to_string(cursor))});
  reply.items.push_back(std::move(found));
  return reply;
}

}  // namespace kvd::resp
