#include "client/kvctl/status/verify_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/answers.h"
#include "client/kvctl/health/advice.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

using VerifiedReplica = client::Verification::Replica;
using VerifiedState = client::Verification::State;

bool HasReplicaIn(const client::Verification& result, VerifiedState state) {
  return std::ranges::count(result.replicas, state, &VerifiedReplica::state) > 0;
}

bool HasDamagedReplica(const client::Verification& result) {
  return HasReplicaIn(result, VerifiedState::kDamaged) ||
         std::ranges::any_of(result.replicas, &VerifiedReplica::damaged_files);
}

uint64_t MostOfAnyReplica(const client::Verification& result, uint64_t VerifiedReplica::*figure) {
  uint64_t most = 0;
  for (const VerifiedReplica& replica : result.replicas) most = std::max(most, replica.*figure);
  return most;
}

}  // namespace

bool VerifyReport::IsWorthRetrying(const client::Verification& result) const {
  if (HasDamagedReplica(result) || HasReplicaIn(result, VerifiedState::kDifferent)) return false;
  return std::ranges::any_of(result.replicas, [&](const VerifiedReplica& replica) {
    const auto known = nodes_.find(replica.node);
    return replica.state == VerifiedState::kMissing &&
           (known == nodes_.end() || !known->second.missed_last);
  });
}

void VerifyReport::Add(PartitionId partition, const client::Verification& result) {
  added_.push_back(partition);
  if (partition != client::kSystemPartition) {
    ++partitions_;
    keys_ += MostOfAnyReplica(result, &VerifiedReplica::keys);
    bytes_ += MostOfAnyReplica(result, &VerifiedReplica::bytes);
  }
  const bool has_majority = HasReplicaIn(result, VerifiedState::kEqual);
  if (HasDamagedReplica(result)) has_damage_ = true;
  if (HasReplicaIn(result, VerifiedState::kDifferent)) {
    has_differences_ = true;
    if (!has_majority) undecided_.push_back(partition);
  }
  for (const VerifiedReplica& replica : result.replicas) {
    NodeFindings& node = nodes_[replica.node];
    node.missed_last = replica.state == VerifiedState::kMissing;
    if (replica.damaged_files) node.damaged_files = true;
    if (replica.state == VerifiedState::kDamaged) {
      node.damaged.push_back(partition);
    } else if (replica.state == VerifiedState::kDifferent) {
      node.different.push_back(partition);
      if (has_majority) node.is_outvoted = true;
    } else if (replica.state != VerifiedState::kEqual) {
      has_gaps_ = true;
      auto& list = replica.state == VerifiedState::kUnreachable ? node.unreachable : node.missing;
      list.push_back(partition);
    }
  }
}

std::string VerifyReport::ProgressText(const client::Verification& current) const {
  return fmt::format("{:>3}%  {} keys  {}", percent(),
                     FormatCount(keys_ + MostOfAnyReplica(current, &VerifiedReplica::keys)),
                     FormatBytes(bytes_ + MostOfAnyReplica(current, &VerifiedReplica::bytes)));
}

ExitCode VerifyReport::exit_code() const {
  if (has_damage_ || has_differences_) return ExitCode::kDamaged;
  return has_gaps_ || added() < wanted_ ? ExitCode::kDegraded : ExitCode::kDone;
}

std::string_view VerifyReport::Verdict() const {
  if (has_damage_) return "damaged";
  if (has_differences_) return "different";
  return exit_code() == ExitCode::kDone ? "equal" : "incomplete";
}

std::string VerifyReport::Headline() const {
  std::string scope = Plural(partitions_, "partition");
  if (partitions_ < added()) scope += " and the system group";
  if (added() == 1) scope = PartitionListText(added_);
  if (partitions_ > 0) scope += fmt::format(" ({}, {})", Plural(keys_, "key"), FormatBytes(bytes_));
  if (exit_code() != ExitCode::kDone) return fmt::format("{}: checked {}", Verdict(), scope);
  return fmt::format(
      "no damage in {}; {}", scope,
      replication_ > 1 ? "all replicas are equal" : "there is no second replica to compare");
}

std::vector<std::string> VerifyReport::Problems() const {
  std::vector<std::string> problems;
  const auto add = [&](const std::string& what, const std::vector<PartitionId>& partitions) {
    if (!partitions.empty()) problems.push_back(what + PartitionListText(partitions));
  };
  for (const auto& [name, node] : nodes_) {
    if (node.damaged_files) problems.push_back(name + " has a damaged file");
    add(name + " cannot read all of ", node.damaged);
    add(name + " differs from other replicas in ", node.different);
    add(name + " was behind or had no owner, and was not compared in ", node.missing);
    add(name + " was unreachable, and was not compared in ", node.unreachable);
  }
  add("no majority of the replicas agrees in ", undecided_);
  if (added() < wanted_)
    problems.emplace_back("an error ended the run before the other partitions");
  return problems;
}

std::vector<std::string> VerifyReport::NextSteps() const {
  std::vector<std::string> steps;
  for (const auto& [name, node] : nodes_) {
    if (node.is_outvoted) {
      steps.push_back(fmt::format(
          "keep a copy of the data directory of {}, then give it an empty one: see \"Replace a "
          "disk, or damaged data\" in manual/recovery.md",
          name));
    } else if (node.damaged_files || !node.damaged.empty()) {
      steps.push_back(AdviceOnDamage(name, replication_));
    }
  }
  if (!undecided_.empty()) {
    steps.emplace_back(
        "without a majority the right replica is unknown: keep all data directories, and verify "
        "again with all nodes up, or restore a backup into a new cluster");
  }
  if (has_gaps_ || added() < wanted_) {
    steps.emplace_back("see kvctl status, and verify again when the cluster is healthy");
  }
  return steps;
}

std::string VerifyReport::ToText() const {
  std::string out = Headline() + "\n";
  for (const std::string& problem : Problems()) out += fmt::format("  {}\n", Visible(problem));
  for (const std::string& step : NextSteps()) out += fmt::format("  next: {}\n", Visible(step));
  return out;
}

std::string VerifyReport::ToJson() const {
  nlohmann::ordered_json object;
  object["result"] = Verdict();
  object["complete"] = !has_gaps_ && added() == wanted_;
  object["partitions"] = partitions_;
  object["keys"] = keys_;
  object["bytes"] = bytes_;
  object["no_majority"] = PartitionListJson(undecided_);
  object["nodes"] = nlohmann::ordered_json::array();
  for (const auto& [name, node] : nodes_) {
    nlohmann::ordered_json each;
    each["node"] = Visible(name);
    each["damaged_files"] = node.damaged_files;
    each["damaged"] = PartitionListJson(node.damaged);
    each["different"] = PartitionListJson(node.different);
    each["missing"] = PartitionListJson(node.missing);
    each["unreachable"] = PartitionListJson(node.unreachable);
    object["nodes"].push_back(each);
  }
  for (const std::string& step : NextSteps()) object["next"].push_back(Visible(step));
  return object.dump() + "\n";
}

}  // namespace kvd::kvctl
