// One line of an import: a JSON object, as export, scan -o json and get -o json write it. An
// unknown field is an error, because a misspelt expiry would make a key that never expires.
//
// Pure. Threading: values.
#pragma once

#include <string>
#include <string_view>

#include "client/expiry.h"
#include "common/clock.h"
#include "common/status.h"

namespace kvd::kvctl {

struct ImportRecord {
  std::string key{};
  std::string value{};
  client::Expiry expiry{};
  UnixMillis expires_at = 0;  // 0: it has a TTL, or no end.
};

// The error says what is wrong with the line, and not where the line is.
[[nodiscard]] StatusOr<ImportRecord> ParseImportRecord(std::string_view line, UnixMillis now);

}  // namespace kvd::kvctl
