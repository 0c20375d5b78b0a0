#include "client/kvctl/backup/backup_cut.h"

#include <limits>
#include <utility>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "client/partition_reader.h"

namespace kvd::kvctl {

BackupCut::BackupCut(const client::Client& cluster, client::StampedCut cut, Duration renew_every)
    : cluster_(cluster), cut_(std::move(cut)), renewer_(StartRenewing(renew_every)) {}

BackupCut::BackupCut(const client::Client& cluster, client::Snapshot snapshot)
    : cluster_(cluster), snapshot_(std::move(snapshot)) {}

std::jthread BackupCut::StartRenewing(Duration every) const {
  return std::jthread([this, every](const std::stop_token& stop) {
    absl::Notification stopped;
    const std::stop_callback wake(stop, [&stopped] { stopped.Notify(); });
    while (!stopped.WaitForNotificationWithTimeout(absl::FromChrono(every))) Renew(stop);
  });
}

// A request for any page renews the cut on all nodes, even if its partition is unavailable. This
// page has no values, and usually no keys. If the cut is lost, the backup's own reads find out.
void BackupCut::Renew(const std::stop_token& stop) const {
  client::PartitionReader reader(cluster_, PartitionId{0},
                                 {.prefix = "\xff\xfe",
                                  .known = std::numeric_limits<Index>::max(),
                                  .timeout = std::chrono::seconds(10),
                                  .stop = stop,
                                  .cut = token(0),
                                  .accepts_parts = true});
  (void)reader.NextPage();
}

}  // namespace kvd::kvctl
