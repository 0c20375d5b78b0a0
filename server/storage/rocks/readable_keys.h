// Lists the keys of a damaged database, for `kvd recover --unreadable`. Private to rocks/.
//
// Threading: no shared state.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "common/status.h"
#include "server/storage/rocks/database.h"

namespace kvd::storage {

// Visits the keys in the readable blocks of one file, also those that newer files have deleted.
// Returns a key above all that damage has hidden, which is empty if there is no damage.
[[nodiscard]] StatusOr<std::string> VisitReadableKeys(
    const Database::File& file, const std::function<Status(std::string_view)>& visit);

}  // namespace kvd::storage
