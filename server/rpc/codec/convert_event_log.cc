// Converts the requests that read and trim event logs, and their responses.

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "server/rpc/codec/convert.h"

namespace kvd::rpc {

Asked FromProto(pb::ReadEventsRequest& in) {
  return node::EventLogRead{.log = std::move(*in.mutable_log()),
                            .after = in.has_after() ? std::optional(in.after()) : std::nullopt,
                            .limit = in.limit(),
                            .max_bytes = in.max_bytes()};
}

Asked FromProto(pb::TrimEventsRequest& in) {
  return node::EventLogTrim{
      .log = std::move(*in.mutable_log()), .through = in.through(), .from = in.from()};
}

void ToProto(node::Answer answer, pb::ReadEventsResponse& out) {
  auto& page = std::get<node::EventLogPage>(answer.result);
  out.mutable_values()->Reserve(static_cast<int>(page.values.size()));
  for (std::string& value : page.values) out.add_values(std::move(value));
  out.set_first(page.first);
  out.set_last(page.last);
}

void ToProto(node::Answer answer, pb::TrimEventsResponse& out) {
  const auto& trimmed = std::get<node::EventLogTrimmed>(answer.result);
  out.set_deleted(trimmed.deleted);
  out.set_next(trimmed.next);
}

}  // namespace kvd::rpc
