// Assesses a cluster: what is wrong, what that means for clients, and what to do next. The checks
// of checks.h add findings. `wait --ready`, `status` and `doctor` only select and print them.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

// The commands that run a check. Each scope includes the checks of the scopes before it.
enum class CheckScope : uint8_t {
  kReady,   // A wrong finding holds up `wait --ready`.
  kStatus,  // A wrong finding makes `status` say degraded, but holds up no script.
  kDoctor,
};

// Any of the three texts may be empty. A finding without `what` explains the findings before it.
struct Finding {
  enum class Grade : uint8_t { kFine, kAdvice, kWrong };

  // A cause has a name only if a later check asks for it.
  enum class Cause : uint8_t {
    kOther,
    kFounding,
    kNoMember,
    kHaltedPartitions,
    kMissingReplicas,
    kCatchingUp,
    kFullDisk,
    kStalledWrites,
    kIncident,
  };

  Cause cause = Cause::kOther;
  std::string node{};     // Empty if the finding concerns the whole cluster.
  std::string what{};     // "n3 is unreachable for 4m12s (connection refused); ..."
  std::string meaning{};  // The consequence for keys, now or after a further failure.
  std::string next{};     // What the operator should do.
  Grade grade = Grade::kFine;
  std::string_view subject{};  // The subject of its check, such as "zones".
};

struct Health {
  // Unstable: all is well at this instant, but for the incidents that nodes report and for paths
  // that lose large packets.
  enum class State : uint8_t { kHealthy, kFounding, kDegraded, kUnstable };

  std::vector<Finding> findings;
  size_t nodes_up = 0;
  uint64_t partitions_unavailable = 0;  // Without an owner (leader), or halted by damage.

  // Only `doctor` shows a fine finding, and only if its subject has no worse one.
  void AddFine(const std::string& what) { findings.push_back({.what = what}); }
  void AddAdvice(const Finding& it) { findings.emplace_back(it).grade = Finding::Grade::kAdvice; }
  void AddWrong(const Finding& it) { findings.emplace_back(it).grade = Finding::Grade::kWrong; }

  [[nodiscard]] bool Has(Finding::Cause cause) const;
  [[nodiscard]] std::vector<std::string> NodesWith(Finding::Cause cause) const;
  [[nodiscard]] State state() const;

  // The lines of `status`, in its order.
  [[nodiscard]] std::vector<Finding> problems() const;
  [[nodiscard]] std::vector<std::string> meanings() const;
  [[nodiscard]] std::vector<std::string> next_steps() const;
};

// Ready means: the cluster is founded, every node is up and steady, with disk space and undamaged
// data, all nodes reach each other, and every partition has an owner and all its replicas, voting
// and caught up. With a ring, the result also names the new owners and the effect of one more
// failure.
[[nodiscard]] Health CheckHealth(const Survey& survey, CheckScope scope = CheckScope::kReady);

// The paragraphs of `doctor`. If a subject has a wrong finding, all its findings are joined.
[[nodiscard]] std::vector<Finding> Diagnose(const Survey& survey);

[[nodiscard]] std::string_view HealthName(Health::State state);

}  // namespace kvd::kvctl
