#include "server/node/barrier/kept_reads.h"

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <utility>
#include <variant>

namespace kvd::node {

void KeptReads::OnReadKept(Ticket ticket, const Request& request) {
  const Errand& errand = std::get<Errand>(request.operation);
  const auto& asked = std::get<ReadKept>(errand.step);
  partition::ScanSource source{.partition = errand.partition,
                               .cut = shard_.cuts.FindOfSnapshot(asked.snapshot, errand.partition)};
  if (!source.cut) {
    const std::string& self = shard_.context.card.name;
    return shard_.Reply(
        ticket, RefusalOf(Reason::kNotFound, errand.partition,
                          fmt::format("the snapshot of the read is lost: it has ended or timed "
                                      "out, or {} has taken partition {} over; read all keys again",
                                      self, errand.partition.value),
                          {{"node", self}}));
  }
  for (const KeyWrite& item : errand.items.writes) source.keys.push_back(item.key);
  ScanJob job{ticket,
              {.limit = static_cast<uint32_t>(source.keys.size()),
               .max_bytes = asked.max_bytes,
               .view = partition::RangeSnapshot{asked.snapshot}},
              {},
              request.deadline};
  job.sources.push_back(std::move(source));
  shard_.effects.scans.push_back(std::move(job));
  shard_.router.table().Move(ticket, Stage::kReading, shard_.context.now);
  reading_.insert(ticket);
}

void KeptReads::OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read) {
  reading_.erase(ticket);
  const PartitionId partition = shard_.RequestOf(ticket).partition;
  if (!read.ok()) return shard_.router.OnUnread(ticket, partition, read.status());
  // Only an owner knows the partition's time.
  if (!shard_.Reigns(partition)) return shard_.router.RouteElsewhere(ticket, shard_.context.now);
  const UnixMillis now = shard_.expiry.Now(partition);
  KeptValues reply{.owner = shard_.context.self};
  for (ScanEntry& entry : read->page.entries) {
    Found found{std::move(entry.value), entry.version, entry.expires_at, 0, entry.has_parts};
    // A key that has expired since the snapshot was taken is still part of it.
    if (found.expires_at != 0)
      found.expires_in_ms = found.expires_at > now ? found.expires_at - now : 1;
    reply.values.push_back(std::move(found));
  }
  shard_.Reply(ticket, std::move(reply));
}

}  // namespace kvd::node
