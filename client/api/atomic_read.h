// Reads many named keys as they were at one moment.
//
// Threading: thread-safe. The functions block.
#pragma once

#include <string>
#include <vector>

#include "client/answers.h"
#include "client/client.h"
#include "client/codec/op.h"
#include "client/result.h"

namespace kvd::client {

// Executes an Op::Read. If the values come in pieces, it fetches them all, and starts again if
// their snapshot is lost. The timeout applies to each piece.
Result<std::vector<GetAnswer>> ReadAllPieces(Core& core, Result<Op> read);

// As Client::GetMany().
[[nodiscard]] std::vector<Result<GetAnswer>> GetManyKeys(Core& core,
                                                         const std::vector<std::string>& keys,
                                                         const ReadOptions& options);

}  // namespace kvd::client
