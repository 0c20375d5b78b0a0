#include "server/resp/commands/key_names.h"

#include <fmt/format.h>

#include <array>

#include "common/bytes.h"
#include "common/reserved_keys.h"
#include "server/resp/codec/words.h"

namespace kvd::resp {

bool IsReservedName(uint32_t database, std::string_view name) {
  return database == 0 && IsReservedKey(name);
}

Reply ReservedName(std::string_view name) {
  return Reply::Error(fmt::format(
      "ERR the key {} begins with '{}', which kvd keeps for further databases; use SELECT, or "
      "another name",
      Cited(name), kReservedPrefix));
}

std::string StoredName(uint32_t database, std::string_view name) {
  return KeyInDatabase(database, name);
}

std::optional<std::string_view> NameIn(uint32_t database, std::string_view stored) {
  const bool is_in = database == 0 ? !IsReservedKey(stored) || stored == kKeyOfEmptyName
                                   : stored.starts_with(DatabasePrefix(database));
  return is_in ? std::optional(NameInDatabase(stored)) : std::nullopt;
}

std::optional<Reply> RefuseKeySize(std::string_view stored, uint64_t max_key_bytes) {
  if (stored.size() <= max_key_bytes) return std::nullopt;
  return Reply::Error(fmt::format(
      "ERR the key {} is {}{}; the limit is {} (limits.max_key_bytes)",
      Cited(NameInDatabase(stored)), FormatBytesBeside(stored.size(), max_key_bytes),
      IsReservedKey(stored) ? " with the prefix of its database" : "", FormatBytes(max_key_bytes)));
}

std::span<const config::Permission> RightsFor(Flags flags) {
  static constexpr std::array kBoth = {config::Permission::kRead, config::Permission::kWrite};
  const std::span<const config::Permission> both = kBoth;
  if ((flags & kWrites) == 0) return both.first(1);
  return (flags & kReads) != 0 ? both : both.last(1);
}

}  // namespace kvd::resp
