#include "client/kvctl/undo/record_choice.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/term/escape.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

Failure UnreadableUndoRecord(const UndoRecord& record) {
  return {ExitCode::kDamaged, "DATA_DAMAGED",
          fmt::format("undo: {}; nothing was changed. To take back an earlier command, name its "
                      "record from kvctl undo --list",
                      Message(record.damage))};
}

// A recovered cluster has its old name and a new id.
std::string AdviceOnOtherCluster(const NamedCluster& recorded, const NamedCluster& reached) {
  std::string advice = "check the endpoints against kvctl undo --list";
  if (recorded.name != reached.name) return advice;
  return fmt::format(
      "{}. If kvd recover has made this cluster from {}, no earlier record can be used, because "
      "the recovery may have lost writes that it relies on; use kvctl restore with a backup from "
      "before the mistake",
      advice, recorded.ToString());
}

Failure UnsavedCommand(const UndoRecord& mark) {
  const RecordedRun& run = mark.run;
  return NotFoundFailure(fmt::format(
      "undo: the latest command, a {}{} at {}, has saved nothing in {}. Nothing was changed. If "
      "it had --undo-dir, add that option; otherwise only kvctl restore brings its keys back. To "
      "take back an earlier command, name its record from kvctl undo --list",
      Visible(run.command), run.prefix.empty() ? "" : " for " + ShowKey(run.prefix),
      FormatTimestamp(mark.began_at), mark.folder));
}

Result<UndoRecord> LatestUndoRecord(const std::vector<UndoRecord>& records,
                                    const std::string& folder, const NamedCluster& cluster) {
  std::string advice = "run this as the user, and with the --undo-dir, of the command";
  const UndoRecord* other = nullptr;  // The latest of this name, or else any.
  for (auto at = records.rbegin(); at != records.rend(); ++at) {
    if (!at->damage.ok()) return *at;
    if (at->run.cluster.id == cluster.id) {
      if (at->run.undoes.empty() && !at->is_empty()) return *at;
    } else if (!at->is_mark() && (other == nullptr || other->run.cluster.name != cluster.name)) {
      other = &*at;
    }
  }
  if (other != nullptr) advice = AdviceOnOtherCluster(other->run.cluster, cluster);
  return NotFoundFailure(
      fmt::format("undo: {} has no record of cluster {}; {}", folder, cluster.ToString(), advice));
}

Result<UndoRecord> NamedUndoRecord(const std::vector<UndoRecord>& records,
                                   const std::string& folder, const std::string& name) {
  const auto found = std::ranges::find_if(records, [&](const UndoRecord& each) {
    return name == each.name || name == each.name + ".undo";
  });
  if (found != records.end()) return *found;
  return NotFoundFailure(fmt::format("undo: {} has no record {}; see kvctl undo --list", folder,
                                     config::InQuotes(name)));
}

}  // namespace

Result<UndoRecord> ChooseUndoRecord(const std::vector<UndoRecord>& records,
                                    const std::string& folder, const NamedCluster& cluster,
                                    const std::string& name) {
  KVD_ASSIGN_OR_RETURN(UndoRecord record, name.empty() ? LatestUndoRecord(records, folder, cluster)
                                                       : NamedUndoRecord(records, folder, name));
  if (!record.damage.ok()) return UnreadableUndoRecord(record);
  if (record.is_mark()) return UnsavedCommand(record);
  if (record.run.cluster.id == cluster.id) return record;
  return Failure{ExitCode::kUnsafe, "OTHER_CLUSTER",
                 fmt::format("undo: the record {} is of cluster {}, and this is cluster {}; {}. "
                             "Nothing was changed",
                             record.name, record.run.cluster.ToString(), cluster.ToString(),
                             AdviceOnOtherCluster(record.run.cluster, cluster))};
}

}  // namespace kvd::kvctl
