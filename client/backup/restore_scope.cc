#include "client/backup/restore_scope.h"

#include <cstdint>

#include "common/database_prefix.h"
#include "common/reserved_keys.h"

namespace kvd::backup {

bool RestoreScope::Has(std::string_view key) const {
  return PrefixCovers(prefix, key) && (!only_database_zero || DatabaseHolding(key) == 0);
}

std::vector<Record> RestoreScope::Select(const std::vector<Record>& records,
                                         std::deque<std::string>& names) const {
  std::vector<Record> selected;
  for (const Record& record : records) {
    if (!Has(record.key)) continue;
    selected.push_back(record);
    if (into.empty()) continue;
    const uint32_t database = DatabaseHolding(record.key);
    const bool is_its_name = database == 0 && record.key != kKeyOfEmptyName;
    const std::string name(is_its_name ? record.key : NameInDatabase(record.key));
    selected.back().key = names.emplace_back(KeyInDatabase(database, into + name));
  }
  return selected;
}

}  // namespace kvd::backup
