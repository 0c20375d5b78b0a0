// The policy by which Client::DeletePrefix() and `kvctl del --prefix` delete a prefix by default.
//
// They try one transaction. If that cannot succeed, they delete in batches, and scan the prefix
// again until they find it empty. The number of passes is limited, so that the deletion also ends
// beside a steady writer.
//
// Pure. Threading: no shared state.
#pragma once

#include "client/error.h"

namespace kvd::client {

inline constexpr int kPrefixDeletionTransactions = 3;
inline constexpr int kPrefixDeletionPasses = 3;

// Whether batches may succeed where the transaction has failed with `error`, as when the prefix has
// too many keys or bytes for one. Both need the same rights, so after a denial the batches would
// only delete a part of the prefix and then fail.
[[nodiscard]] inline bool MayDeleteInBatchesAfter(const Error& error) {
  return error.kind != ErrorKind::kOutcomeUnknown && error.kind != ErrorKind::kUnreachable &&
         error.reason != Reason::kNoMajority && error.reason != Reason::kPermissionDenied &&
         error.reason != Reason::kUnauthenticated;
}

}  // namespace kvd::client
