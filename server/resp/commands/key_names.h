// Maps the names that clients use to stored names, and says which keys a command may use. Commands,
// scripts and replies see names. The cluster and its access rules see stored names.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "config/cluster_file.h"
#include "server/resp/codec/reply.h"
#include "server/resp/commands/flags.h"

namespace kvd::resp {

// Database 0 has no prefix, so it refuses the names under which the port stores other things.
[[nodiscard]] bool IsReservedName(uint32_t database, std::string_view name);
[[nodiscard]] Reply ReservedName(std::string_view name);

// REQUIRES: the name is not reserved.
[[nodiscard]] std::string StoredName(uint32_t database, std::string_view name);
[[nodiscard]] inline bool IsStoredAsItIs(uint32_t database, std::string_view name) {
  return database == 0 && !name.empty();
}

// The inverse of StoredName(). nullopt if `stored` is not in that database.
[[nodiscard]] std::optional<std::string_view> NameIn(uint32_t database, std::string_view stored);

// An error if the stored name is longer than limits.max_key_bytes.
[[nodiscard]] std::optional<Reply> RefuseKeySize(std::string_view stored, uint64_t max_key_bytes);

// Like a write of kvd, a command needs the right to read only if it can reveal a value.
[[nodiscard]] std::span<const config::Permission> RightsFor(Flags flags);

}  // namespace kvd::resp
