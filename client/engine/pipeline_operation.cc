#include "client/engine/pipeline_operation.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

namespace kvd::client {
namespace {

using Request = PipelineOperation::Request;

Deadline After(Deadline now, Duration timeout) {
  return timeout == Duration::zero() ? Deadline::max() : now + timeout;
}

uint32_t TimeoutMilliseconds(Duration time) {
  constexpr int64_t kMost = std::numeric_limits<int32_t>::max();
  const auto whole = std::chrono::ceil<std::chrono::milliseconds>(time).count();
  return static_cast<uint32_t>(std::clamp<int64_t>(whole, 1, kMost));
}

}  // namespace

PipelineOperation::PipelineOperation(Asking asked, Duration timeout_, Duration try_timeout_,
                                     Deadline now)
    : asking(std::move(asked)),
      timeout(timeout_),
      try_timeout(try_timeout_ * asking.kind->try_time_factor),
      deadline(After(now, timeout_)),
      next_at(now) {
  if (writes() && asking.options.request_id) id = *asking.options.request_id;
}

std::shared_ptr<Request> PipelineOperation::Try(uint64_t tag, Deadline now) {
  sent_at = now;
  next_at = std::min(deadline, After(now, TryTimeout()));
  // The last try's may be on its way still.
  if (asking.request->tag() != 0) asking.request = std::make_shared<Request>(*asking.request);
  Request& request = *asking.request;
  request.set_tag(tag);
  if (deadline != Deadline::max()) request.set_timeout_ms(TimeoutMilliseconds(deadline - now));
  if (writes()) {
    v1::RequestId& name = asking.kind->id(request);
    name.set_client(id.client);
    name.set_sequence(id.sequence);
    name.set_done_below(id.done_below);
    name.set_base(id.base);
  }
  return asking.request;
}

Retry& PipelineOperation::retry() {
  if (retry_) return *retry_;
  const Retry::Options options{.writes = writes(),
                               .sent_before = asking.options.request_id.has_value(),
                               .persistent = true,
                               .timeout = timeout,
                               .try_timeout = try_timeout};
  return retry_.emplace(options,
                        /*seed=*/static_cast<uint64_t>(sent_at.time_since_epoch().count()));
}

Error PipelineOperation::Conclude() {
  return retry().Conclude(writes() ? id.ToString() : "");
}

}  // namespace kvd::client
