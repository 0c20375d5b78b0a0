// Counts the keys of a long range in several partitions, without building a list of them.
//
// If the range has a good part of the store's keys, and the cache holds every partition completely,
// the count goes through the cached keys of each partition and leaves the key index alone.
// Otherwise it walks the key index, and looks up the metadata of many keys at a time. Both ways
// make the tests of ReadBound, and a page may have several times as many keys as a page that lists
// them.
//
// A count cannot take keys back, so it is no use where the page has to be merged with another one.
// The caller lists the keys instead in these cases:
//
//  - The range is short, so that listing costs no more.
//  - A partition has an intent, or the key index does not cover it.
//  - Many of the keys are not cached, or many entries of the index lead to no key of the sources.
//  - The range begins outside of the reserved keys (common/reserved_keys.h) and has some of them.
//    The Redis port needs their names to tell its databases apart.
//
// Pure. Threading: any thread that may wait for the disk.
#pragma once

#include <optional>
#include <span>

#include "common/status.h"
#include "server/partition/reads/scan_page.h"
#include "server/partition/reads/scan_read.h"

namespace kvd::partition {

// Returns nullopt if the keys have to be listed. REQUIRES: `view` was opened for `sources`, of
// which there are several.
[[nodiscard]] StatusOr<std::optional<ScanRead>> CountLongRange(const IndexView& view,
                                                               const ScanQuery& query,
                                                               std::span<const ScanSource> sources,
                                                               const ScanPace& pace);

}  // namespace kvd::partition
