#include "client/api/owned_snapshot.h"

#include <stop_token>
#include <utility>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "client/codec/own_errors.h"
#include "client/core/core.h"
#include "client/net/fork.h"

namespace kvd::client {

Result<std::unique_ptr<OwnedSnapshot>> OwnedSnapshot::Take(std::shared_ptr<Core> core,
                                                           const std::vector<KeyRange>& ranges,
                                                           Lifetime lifetime, CallOptions options,
                                                           Duration renewal_interval) {
  v1::SnapshotRequest request;
  if (auto bad = BadRangeCount("snapshot", ranges.size())) return *std::move(bad);
  for (const KeyRange& range : ranges) {
    if (auto bad = EncodeRange(range, *request.add_ranges())) return *std::move(bad);
  }
  request.set_replicated(lifetime == Lifetime::kLasting);
  const auto reply = core->Call(&v1::KV::Stub::Snapshot, request,
                                {.persistent = true, .timeout = options.timeout, .scans = true});
  if (!reply.ok()) return reply.error();
  if (reply->response.token().empty()) return Nonsense("a snapshot", reply->answered.endpoint);
  auto snapshot = std::make_unique<OwnedSnapshot>(std::move(core), reply->response.token());
  if (lifetime == Lifetime::kLasting) snapshot->StartRenewing(renewal_interval);
  return snapshot;
}

OwnedSnapshot::OwnedSnapshot(std::shared_ptr<Core> core, std::string token)
    : core_(std::move(core)), token_(std::move(token)) {}

OwnedSnapshot::~OwnedSnapshot() {
  StopRenewing();
  if (!is_detached_) ReleaseSnapshot(*core_, token_);
}

void OwnedSnapshot::Detach() {
  StopRenewing();
  is_detached_ = true;
}

// Errors are ignored. A cluster below feature level 11 refuses every renewal, and the readers of a
// lost snapshot find out from their next page.
void OwnedSnapshot::StartRenewing(Duration interval) {
  renewer_ = std::make_unique<std::jthread>([this, interval](const std::stop_token& stop) {
    constexpr Duration kRenewalTimeout = std::chrono::seconds(10);
    absl::Notification stopped;
    const std::stop_callback wake(stop, [&stopped] { stopped.Notify(); });
    v1::SnapshotRequest request;
    request.set_renew(token_);
    while (!stopped.WaitForNotificationWithTimeout(absl::FromChrono(interval))) {
      (void)core_->Call(&v1::KV::Stub::Snapshot, request,
                        {.persistent = true, .timeout = kRenewalTimeout, .stop = stop});
    }
  });
}

void OwnedSnapshot::StopRenewing() {
  LeakInForkedChild(renewer_);
  renewer_.reset();
}

void ReleaseSnapshot(Core& core, const std::string& token) {
  v1::SnapshotRequest request;
  request.set_release(token);
  (void)core.Call(&v1::KV::Stub::Snapshot, request, {.timeout = std::chrono::milliseconds(500)});
}

}  // namespace kvd::client
