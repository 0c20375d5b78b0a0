// Deletes the oldest events of a log, in as many calls as that takes.

#include <fmt/format.h>

#include <utility>

#include "client/client.h"
#include "client/codec/translate.h"
#include "client/core/core.h"

namespace kvd::client {
namespace {

Error PartlyTrimmed(Error error, uint64_t deleted) {
  error.metadata.erase("request_id");  // A trim is safe to repeat, so it is sent without an id.
  if (deleted == 0 && error.kind != ErrorKind::kOutcomeUnknown) return error;
  error.metadata["deleted"] = std::to_string(deleted);
  error.message +=
      fmt::format("; {} events are known to be deleted, trim again for the rest", deleted);
  return error;
}

}  // namespace

Result<uint64_t> Client::Trim(std::string_view log, uint64_t through, CallOptions options) const {
  uint64_t deleted = 0;
  uint64_t from = 0;
  do {
    const auto step = core_->Execute<TrimStep>(Op::TrimEvents(log, through, from, options));
    if (!step.ok()) return PartlyTrimmed(BlameOldNode(step.error()), deleted);
    deleted += step->deleted;
    from = step->next;
  } while (from != 0);
  return deleted;
}

}  // namespace kvd::client
