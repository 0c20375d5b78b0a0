// Looks up named keys in a state that a snapshot keeps, for an atomic read that comes in pieces.
//
// Pure. Threading: any thread that may wait for the disk.
#pragma once

#include "common/status.h"
#include "server/partition/reads/scan_read.h"
#include "server/storage/store.h"

namespace kvd::partition {

// Returns one entry for each of the first keys of `source`, in their order. The entry of an absent
// key has version 0. It stops before the value that would exceed `query.max_bytes`, or earlier if
// `pace` says so. The range of the query is ignored.
// REQUIRES: the query reads a snapshot of ranges, whose state is `source.cut`.
[[nodiscard]] StatusOr<ScanRead> LookUpKeys(const storage::Store& store, const ScanQuery& query,
                                            const ScanSource& source, const ScanPace& pace);

}  // namespace kvd::partition
