#include "tests/simulation/leftovers.h"

#include <fmt/format.h>

#include "common/bytes.h"

namespace kvd::simulation {
namespace {

std::string FindLeftoverIn(const Surroundings& around, Machine& machine, PartitionId partition) {
  const auto& open = machine.process()->machines().applied(partition).transactions;
  if (open && *open != storage::TransactionCounts{}) {
    return fmt::format("{} intents and {} records are left", open->intents, open->records);
  }
  if (around.swarm.expiring_ppm == 0) return "";
  // A short TTL that is still running is waited for.
  const UnixMillis through =
      around.clocks.MustKeepTime(partition)
          ? around.clocks.TrueTime() + static_cast<uint64_t>(Milliseconds(around.swarm.ttl_max))
          : around.truth.time(partition);
  const storage::Store& store = machine.disk().store();
  const auto generation = machine.process()->machines().applied(partition).generation;
  const auto values = store.Scan(partition, generation, "", 1000).value();
  KeyStates stored;
  for (const auto& [key, value] : values) {
    if (storage::HasExpired(value.expires_at, through)) return Quoted(key) + " is not cleared up";
    stored[key] = {value.version, value.value, value.expires_at};
  }
  if (stored != around.truth.present(partition)) return "its keys are not those of the log";
  const auto due = store.ScanDue(partition, generation, {}, through, 1).value();
  if (due.empty() || due.front().due > through) return "";
  return Quoted(due.front().key) + " is still in the expiry index";
}

}  // namespace

std::string FindLeftover(const Surroundings& around, Machine& machine) {
  for (uint32_t p = 0; p < around.swarm.partitions; ++p) {
    if (machine.FindReplica(PartitionId{p}) == nullptr) continue;
    const std::string left = FindLeftoverIn(around, machine, PartitionId{p});
    if (!left.empty()) return fmt::format("partition {} on {}: {}", p, machine.name(), left);
  }
  return "";
}

}  // namespace kvd::simulation
