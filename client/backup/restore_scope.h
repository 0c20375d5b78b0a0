// Which keys of a backup a restore takes, and under which names it writes them.
//
// Pure. Threading: values.
#pragma once

#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "client/backup/read.h"

namespace kvd::backup {

struct RestoreScope {
  [[nodiscard]] bool Has(std::string_view key) const;

  // Returns the records of the scope, under their new names. These point into `names`.
  [[nodiscard]] std::vector<Record> Select(const std::vector<Record>& records,
                                           std::deque<std::string>& names) const;

  std::string prefix{};
  bool only_database_zero = false;  // No prefix can say that.
  std::string into{};               // Goes before each name. A key stays in its database.
};

}  // namespace kvd::backup
