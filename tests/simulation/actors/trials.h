// Faults that strike a cluster that is whole, one by one and with nothing else: what is promised
// has to hold while each of them lasts. Under all faults together it could not be told from an
// outage.
//
// A trial answers whether it took place: the seed may be without its fault. It ends its fault.
//
// Threading: one world, one thread.
#pragma once

#include <memory>
#include <vector>

#include "common/types.h"
#include "tests/simulation/actors/bit_rot.h"
#include "tests/simulation/actors/clients.h"
#include "tests/simulation/actors/overload.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class Trials {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  Trials(const Surroundings& around, Machines& machines, Clients& clients, Overload& overload,
         BitRot& rot)
      : around_(around), machines_(machines), clients_(clients), overload_(overload), rot_(rot) {}

  // Two nodes do not hear each other, and a third one hears both: every node serves every key, and
  // answers for the system group.
  [[nodiscard]] bool CutPair();

  // All machines had too much to do a moment ago, or are far apart, and one is lost: what it led
  // has other owners soon.
  [[nodiscard]] bool LoseOwner();

  // A node misses what the logs forget, or a link is cut for some seconds. At the first moment at
  // which all nodes say that they are ready, that is true: any one is stopped, and every key is
  // served without it.
  [[nodiscard]] bool StopWhenReady();

  // Every owner has damaged blocks, and no node may start empty: every node serves every key. Or
  // the node with a group's last sound replica is the first to find damage: it starts empty last.
  [[nodiscard]] bool DamageSeveral();

  // An applier, the readers or a shard of one node hang. A few seconds after work has met them,
  // every partition with a working majority serves, and the other nodes name the cause.
  [[nodiscard]] bool HangOnePart();

 private:
  [[nodiscard]] Duration Allow(Duration near) const;
  [[nodiscard]] std::vector<Machine*> Running() const;
  [[nodiscard]] Machine* FindSystemLeader() const;
  [[nodiscard]] bool HasGroupOf(size_t voters) const;
  void CutAnyPair();
  void ExpectServedEverywhere(Duration within, std::string_view though);
  void ExpectServedAt(Machine& machine, Duration within, std::string_view though);
  [[nodiscard]] bool UseEveryKey(Machine& machine);
  void ExpectStallKnown(Machine& stalled, node::Stall part);
  void ExpectDone(Machine& machine, const std::string& key, OpKind kind, Duration within,
                  std::string_view though);
  void LetOneFallBehind();
  [[nodiscard]] bool AreAllReady(bool by_lag_of_first_shard = false) const;
  [[nodiscard]] std::string WhyNotReady() const;
  void ExpectJobs(Machine& machine, Duration within, std::string_view though);
  void ExpectDistanceKnown();
  void WriteUnderPressure();
  [[nodiscard]] bool IsServedWithout(const Machine& lost, PartitionId partition) const;

  const Surroundings& around_;
  Machines& machines_;
  Clients& clients_;
  Overload& overload_;
  BitRot& rot_;
};

}  // namespace kvd::simulation
