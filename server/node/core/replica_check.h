// What nodes tell each other about damage, and the checks by which they look for it.
// repair/README.md explains the protocol.
//
// Pure values.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "common/status.h"
#include "common/types.h"
#include "server/partition/snapshot.h"

namespace kvd::node {

enum class Soundness : uint8_t {
  kSound,
  kDamaged,   // Some of its data cannot be read. It leads only if no sound replica can.
  kOutvoted,  // It differs from a majority. It applies, but serves nothing. Peers see kHalted.
  kHalted,    // It votes and logs, but neither applies nor serves.
};

struct DamageReport {
  std::map<PartitionId, Soundness> replicas = {};  // Those that are not sound.
  std::string renewal_obstacle = {};               // Only the first shard knows it.

  void Add(const DamageReport& other) {
    replicas.insert(other.replicas.begin(), other.replicas.end());
  }

  friend bool operator==(const DamageReport&, const DamageReport&) = default;
};

// How well a replica would lead its group. Lower is better.
enum class Fitness : uint8_t {
  kFit,
  kOnSlowNode,
  kOnDamagedNode,
  kOnUnfitNode,  // Its disk is full or stalled, or it is about to stop.
  kDamaged,
  kHalted,
  kUnavailable,
};

[[nodiscard]] constexpr Fitness FitnessOf(Soundness replica, Fitness node) {
  if (replica == Soundness::kSound) return node;
  return replica == Soundness::kDamaged ? Fitness::kDamaged : Fitness::kHalted;
}

// Asks a replica to read all its data. It is repeated until the CheckReport is complete.
struct CheckOrder {
  enum class Kind : uint8_t {
    kRead = 1,      // Its present state. Only a voter in a settled group answers.
    kCompare = 2,   // Its state at the partition::Check with this id, which the owner logs.
    kOutvoted = 3,  // Asks nothing: that state differs from a majority.
  };

  Kind kind = Kind::kRead;
  PartitionId partition;
  uint64_t id = 0;
  uint64_t run = 0;  // See Store::VerifyFiles().
  Index index = 0;   // The committed entry of the Check, and its term; 0: not known yet.
  Term term = 0;

  friend bool operator==(const CheckOrder&, const CheckOrder&) = default;
};

struct CheckReport {
  PartitionId partition;
  uint64_t id = 0;
  Index index = 0;  // As in CheckOrder.
  Term term = 0;
  bool is_done = false;
  std::optional<partition::StateDigest> digest = {};  // If it is done without one, it is damaged.
  bool has_damaged_files = false;
  bool is_outvoted = false;  // The replica has a stored mark. Acknowledges Kind::kOutvoted.

  friend bool operator==(const CheckReport&, const CheckReport&) = default;
};

// See topology::StartRenewal and CancelRenewal.
struct RenewalRequest {
  Epoch epoch;
  bool withdraws = false;

  friend bool operator==(const RenewalRequest&, const RenewalRequest&) = default;
};

// Verify a replica's files and read its data, then call Node::OnChecked().
struct CheckJob {
  PartitionId partition;
  uint64_t id = 0;
  uint64_t run = 0;
  std::shared_ptr<const storage::PartitionSnapshot> state = {};  // Null: the present one.
};

struct CheckResult {
  PartitionId partition;
  uint64_t id = 0;
  Status files;
  StatusOr<partition::StateDigest> digest;
};

}  // namespace kvd::node
