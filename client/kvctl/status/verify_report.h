// Sums up what kvctl verify has found, and decides which partitions get another attempt.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/cli/exit_code.h"
#include "client/verification.h"
#include "common/types.h"

namespace kvd::kvctl {

class VerifyReport {
 public:
  // `wanted`: how many results a complete run has.
  VerifyReport(size_t wanted, uint32_t replication) : wanted_(wanted), replication_(replication) {}

  // Whether a replica was missing, unless its node missed its previous partition too. A result
  // with damage or differences is final, because a further attempt might hide them.
  [[nodiscard]] bool IsWorthRetrying(const client::Verification& result) const;

  // REQUIRES: `result` is done.
  void Add(PartitionId partition, const client::Verification& result);

  [[nodiscard]] size_t added() const { return added_.size(); }
  [[nodiscard]] uint64_t percent() const { return 100 * added() / wanted_; }

  // The figures so far, including those of the partition that is being read.
  [[nodiscard]] std::string ProgressText(const client::Verification& current) const;

  [[nodiscard]] ExitCode exit_code() const;
  [[nodiscard]] std::string ToText() const;
  [[nodiscard]] std::string ToJson() const;

 private:
  struct NodeFindings {
    std::vector<PartitionId> damaged;
    std::vector<PartitionId> different;
    std::vector<PartitionId> missing;
    std::vector<PartitionId> unreachable;
    bool damaged_files = false;
    bool is_outvoted = false;  // One of its replicas differs from a majority.
    bool missed_last = false;
  };

  [[nodiscard]] std::string Headline() const;
  [[nodiscard]] std::string_view Verdict() const;
  [[nodiscard]] std::vector<std::string> Problems() const;
  [[nodiscard]] std::vector<std::string> NextSteps() const;

  size_t wanted_;
  uint32_t replication_;
  std::vector<PartitionId> added_;
  std::vector<PartitionId> undecided_;  // Their replicas differ and have no majority.
  std::map<std::string, NodeFindings> nodes_;
  uint64_t partitions_ = 0;  // These three leave out the system group.
  uint64_t keys_ = 0;
  uint64_t bytes_ = 0;
  bool has_damage_ = false;
  bool has_differences_ = false;
  bool has_gaps_ = false;  // A replica was not compared.
};

}  // namespace kvd::kvctl
