// Keeps a scan within one database. The others have a prefix, but the keys of database 0 lie on
// both sides of the reserved names.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/key_range.h"
#include "common/reserved_keys.h"
#include "server/node/core/scan.h"
#include "server/resp/commands/key_names.h"

namespace kvd::resp {

// The keys of all databases but 0.
[[nodiscard]] inline KeyRange FurtherDatabases() {
  return {std::string(kKeyOfEmptyName) + '\0', KeyRange::OfPrefix(kReservedPrefix).end};
}

// Returns the parts of `range` that a scan of `database` does not skip. They may be empty.
[[nodiscard]] inline std::vector<KeyRange> PartsInDatabase(uint32_t database,
                                                           const KeyRange& range) {
  if (database != 0) return {range};
  const KeyRange further = FurtherDatabases();
  return {range.Intersect({.end = further.start}), range.Intersect({.start = further.end})};
}

// Removes the keys of other databases from a page of a scan of `prefix`. Returns the key at which
// the scan goes on, or an empty string at its end.
[[nodiscard]] inline std::string KeepDatabase(uint32_t database, std::string_view prefix,
                                              node::ScanPage& page) {
  std::erase_if(page.entries,
                [&](const node::ScanEntry& entry) { return !NameIn(database, entry.key); });
  std::string next = node::KeyOfScanToken(page.next);
  if (database != 0 || !FurtherDatabases().Contains(next)) return next;
  return IsReservedKey(prefix) ? "" : FurtherDatabases().end;
}

}  // namespace kvd::resp
