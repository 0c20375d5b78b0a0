// The keys that the port for Redis clients keeps for itself: those of its further databases, and
// the messages that its clients publish. All begin with one prefix of random digits.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvd {

inline constexpr std::string_view kReservedPrefix = "kvd-025eb52877d4:";

// Messages are not data. Scans skip these keys, and only the port may read, write or watch them.
inline constexpr std::string_view kMessagePrefix = "kvd-025eb52877d4:{messages}:";

inline constexpr uint32_t kMaxDatabases = 16;

[[nodiscard]] constexpr bool IsReservedKey(std::string_view key) {
  return key.starts_with(kReservedPrefix);
}

[[nodiscard]] constexpr bool IsMessageKey(std::string_view key) {
  return key.starts_with(kMessagePrefix);
}

// Whether all keys that begin with `prefix` are of database 0.
[[nodiscard]] constexpr bool CoversOnlyDatabaseZero(std::string_view prefix) {
  return !IsReservedKey(prefix) && !kReservedPrefix.starts_with(prefix);
}

// What the keys of a database begin with. Those of database 0 have no prefix.
[[nodiscard]] inline std::string DatabasePrefix(uint32_t database) {
  if (database == 0) return {};
  return std::string(kReservedPrefix).append(std::to_string(database)).append(":");
}

// The database that a stored key is in.
[[nodiscard]] inline uint32_t DatabaseHolding(std::string_view key) {
  if (!IsReservedKey(key)) return 0;
  for (uint32_t database = 1; database < kMaxDatabases; ++database) {
    if (key.starts_with(DatabasePrefix(database))) return database;
  }
  return 0;
}

// A stored key is never empty, so this one stands for the empty name in database 0.
inline constexpr std::string_view kKeyOfEmptyName = "kvd-025eb52877d4:0:";

// The key under which a database stores `name`.
[[nodiscard]] inline std::string KeyInDatabase(uint32_t database, std::string_view name) {
  if (database == 0) return std::string(name.empty() ? kKeyOfEmptyName : name);
  return DatabasePrefix(database).append(name);
}

// The inverse of KeyInDatabase(). REQUIRES: `key` is of a database.
[[nodiscard]] constexpr std::string_view NameInDatabase(std::string_view key) {
  return IsReservedKey(key) ? key.substr(key.find(':', kReservedPrefix.size()) + 1) : key;
}

}  // namespace kvd
