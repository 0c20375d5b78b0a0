#include "tests/simulation/leftovers.h"

#include <fmt/format.h>

#include <map>

#include "common/bytes.h"
#include "server/partition/parts/part_table.h"

namespace kvd::simulation {
namespace {

using StoredParts = std::map<storage::PartsId, PartStates>;

// All that is in the table of parts, whether anybody owns it or not.
StoredParts PartsIn(const storage::Store& store, PartitionId partition,
                    storage::Generation generation) {
  StoredParts sets;
  const auto records = store.Scan(partition, storage::PartTableOf(generation), "", 100'000).value();
  for (const auto& [key, stored] : records) {
    const auto [id, number] = partition::PartAddress::Of(key);
    PartStates& parts = sets[id];
    if (number) parts[*number] = stored.value;
  }
  return sets;
}

std::string FindLeftoverIn(const Surroundings& around, Machine& machine, PartitionId partition) {
  const auto& open = machine.process()->MachinesOf(partition).applied(partition).transactions;
  if (open && *open != storage::TransactionCounts{}) {
    return fmt::format("{} intents and {} records are left", open->intents, open->records);
  }
  if (around.swarm.expiring_ppm == 0 && !around.swarm.has_parts) return "";
  // A short TTL that is still running is waited for.
  const UnixMillis through =
      around.clocks.MustKeepTime(partition)
          ? around.clocks.TrueTime() + static_cast<uint64_t>(Milliseconds(around.swarm.ttl_max))
          : around.truth.time(partition);
  const storage::Store& store = machine.disk().store();
  const auto generation = machine.process()->MachinesOf(partition).applied(partition).generation;
  const auto values = store.Scan(partition, generation, "", 100'000).value();
  StoredParts parts = PartsIn(store, partition, generation);
  KeyStates stored;
  for (const auto& [key, value] : values) {
    if (storage::HasExpired(value.expires_at, through)) return Quoted(key) + " is not cleared up";
    stored[key] = {value.version, value.value, value.expires_at};
    if (!value.has_parts()) continue;
    stored[key].parts = parts[value.parts];
    parts.erase(value.parts);
  }
  if (stored != around.truth.present(partition)) return "its keys are not those of the log";
  // Where the time of the partition is far ahead, drafts stay until the clocks get there.
  const size_t drafts =
      around.clocks.MustKeepTime(partition) ? 0 : around.truth.drafts(partition).size();
  if (parts.size() != drafts) return fmt::format("{} sets of parts have no key", parts.size());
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
