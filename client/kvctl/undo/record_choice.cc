#include "client/kvctl/undo/record_choice.h"

#include <fmt/format.h>

#include <algorithm>

#include "config/units.h"

namespace kvd::kvctl {
namespace {

Failure NoUndoRecord(std::string message) {
  return {ExitCode::kNotFound, "NOT_FOUND", std::move(message)};
}

Failure UnreadableUndoRecord(const UndoRecord& record) {
  return {ExitCode::kDamaged, "DATA_DAMAGED",
          fmt::format("undo: {}; nothing was changed. To take back an earlier command, name its "
                      "record from kvctl undo --list",
                      Message(record.damage))};
}

Result<UndoRecord> LatestUndoRecord(const std::vector<UndoRecord>& records,
                                    const std::string& folder, const NamedCluster& cluster) {
  const auto latest = std::find_if(records.rbegin(), records.rend(), [&](const UndoRecord& each) {
    if (!each.damage.ok()) return true;
    return each.run.cluster.id == cluster.id && each.run.undoes.empty() && !each.is_empty();
  });
  if (latest != records.rend()) return *latest;
  return NoUndoRecord(
      fmt::format("undo: {} has no record of cluster {}; {}", folder, cluster.ToString(),
                  records.empty() ? "run this as the user, and with the --undo-dir, of the command"
                                  : "check the endpoints against kvctl undo --list"));
}

Result<UndoRecord> NamedUndoRecord(const std::vector<UndoRecord>& records,
                                   const std::string& folder, const std::string& name) {
  const auto found = std::ranges::find_if(records, [&](const UndoRecord& each) {
    return name == each.name || name == each.name + ".undo";
  });
  if (found != records.end()) return *found;
  return NoUndoRecord(fmt::format("undo: {} has no record {}; see kvctl undo --list", folder,
                                  config::InQuotes(name)));
}

}  // namespace

Result<UndoRecord> ChooseUndoRecord(const std::vector<UndoRecord>& records,
                                    const std::string& folder, const NamedCluster& cluster,
                                    const std::string& name) {
  KVD_ASSIGN_OR_RETURN(UndoRecord record, name.empty() ? LatestUndoRecord(records, folder, cluster)
                                                       : NamedUndoRecord(records, folder, name));
  if (!record.damage.ok()) return UnreadableUndoRecord(record);
  if (record.run.cluster.id == cluster.id) return record;
  return Failure{ExitCode::kUnsafe, "OTHER_CLUSTER",
                 fmt::format("undo: the record {} is of cluster {}, and this is cluster {}; check "
                             "the endpoints. Nothing was changed",
                             record.name, record.run.cluster.ToString(), cluster.ToString())};
}

}  // namespace kvd::kvctl
