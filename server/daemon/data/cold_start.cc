#include "server/daemon/data/cold_start.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "common/features.h"
#include "server/daemon/data/data_claim.h"
#include "server/daemon/process/log_lines.h"
#include "server/topology/topology.h"

namespace kvd::daemon {
namespace {

// Returns the topology in `record` if it is below kLowestLevel. A damaged record is reported later.
// The data of a removed node is never served, and --stay deletes it without a flag.
std::optional<topology::Topology> TooOldTopology(const std::optional<std::string>& record,
                                                 const storage::NodeIdentity& self) {
  if (!record) return std::nullopt;
  auto stored = topology::DecodeAsStored(*record);
  if (!stored.ok() || stored->feature_level >= kLowestLevel) return std::nullopt;
  if (stored->Find(self.node_uuid) == nullptr) return std::nullopt;
  return *std::move(stored);
}

Status CheckMayLift(const topology::Topology& stored, const Setup& setup) {
  const auto refuse = [&](const std::string& remedy) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("{} is of a cluster at feature level {}, and this kvd needs {}, "
                                  "the level of {}. Nothing was changed. {} See manual/upgrade.md",
                                  setup.node.data_dir, stored.feature_level, kLowestLevel,
                                  kLowestRelease, remedy));
  };
  if (stored.members.size() > 1 && !setup.all_nodes_stopped) {
    return refuse(fmt::format(
        "Either finish a rolling upgrade to {} first, or stop all nodes that run an older release "
        "and start each with --all-nodes-stopped (KVD_ALL_NODES_STOPPED=1), which has no way back.",
        kLowestRelease));
  }
  if (setup.max_feature_level < kLowestLevel) {
    return refuse(fmt::format(
        "KVD_MAX_FEATURE_LEVEL or --max-feature-level keeps the way back to level {} open, which "
        "this kvd cannot do. Remove that setting, or run {}.",
        setup.max_feature_level, kLowestRelease));
  }
  return OkStatus();
}

}  // namespace

Status CheckColdStart(const Setup& setup) {
  const auto identity = storage::PeekIdentity(setup.node.data_dir);
  if (!identity.ok() || !*identity || !CheckIsOurs(**identity, setup).ok()) return OkStatus();
  const auto record = storage::PeekRecord(setup.node.data_dir, storage::KeptRecord::kTopology);
  const auto stored = TooOldTopology(record.value_or(std::nullopt), **identity);
  return stored ? CheckMayLift(*stored, setup) : OkStatus();
}

Status LiftStoredTopology(storage::DataDir& dir, const Setup& setup, Logger& logger) {
  KVD_ASSIGN_OR_RETURN(const auto record, dir.Read(storage::KeptRecord::kTopology));
  const auto stored = TooOldTopology(record, *dir.identity());
  if (!stored) {
    if (setup.max_feature_level < kLowestLevel) {
      logger.Write(WarningLine(
          "KVD_MAX_FEATURE_LEVEL or --max-feature-level is below the lowest feature level of this "
          "release, so it holds the cluster at that lowest level; correct or remove the setting",
          {{"given", setup.max_feature_level}, {"lowest", kLowestLevel}}));
    }
    return OkStatus();
  }
  KVD_RETURN_IF_ERROR(CheckMayLift(*stored, setup));
  KVD_RETURN_IF_ERROR(dir.Keep(storage::KeptRecord::kTopology,
                               topology::EncodeTopology(topology::Lifted(*stored))));
  logger.Write(InfoLine("the data of an older release is upgraded, and that release refuses it now",
                        {{"from_level", stored->feature_level}, {"to_level", kLowestLevel}}));
  return OkStatus();
}

}  // namespace kvd::daemon
