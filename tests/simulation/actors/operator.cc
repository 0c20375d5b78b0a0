#include "tests/simulation/actors/operator.h"

#include <algorithm>
#include <limits>

#include "common/sabotage.h"
#include "server/node/readiness.h"

namespace kvd::simulation {
namespace {

// It was, or could still be, the only voter of its group.
bool IsAlone(const raft::Replica& replica) {
  const raft::Configuration& configuration = replica.configuration();
  return configuration.voters.size() < 2 || configuration.IsJoint() ||
         replica.configuration_index() > replica.commit();
}

}  // namespace

void Operator::Start() {
  if (!around_.swarm.operations.strikes()) return;
  ActLater();
  TendLater();
  if (around_.swarm.disk_changes_every > Duration::zero()) ReplaceDisksLater();
  if (around_.swarm.replication_changes_every > Duration::zero()) ChangeReplicationLater();
}

void Operator::Stop() {
  stopped_ = true;
  if (around_.swarm.operations.strikes()) Tend();
  for (const auto& machine : machines_) {
    if (machine->is_off() && machine->run() > 0) machine->TurnOn();
    // Those whom it was told to ask may have moved since.
    const bool is_blank = StandingOf(*machine) == Standing::kBlank && IsLate(*machine);
    if (is_blank || StandingOf(*machine) == Standing::kRemoved) {
      machine->Restart(Duration::zero());
    }
  }
}

void Operator::ActLater() {
  const Duration every = around_.swarm.operations.every;
  around_.world.After(around_.world.Between(Duration::zero(), 2 * every), [this] {
    if (stopped_) return;
    Act();
    ActLater();
  });
}

// Also when everything else is over: nobody else does it.
void Operator::TendLater() {
  around_.world.After(around_.world.Between(std::chrono::seconds(1), std::chrono::seconds(3)),
                      [this] {
                        Tend();
                        TendLater();
                      });
}

void Operator::Tend() {
  CopySomeDisk();
  if (stopped_ && around_.swarm.damage.strikes()) {
    AbortReplicationJob();
    AbortJobsThatWaitForDamage();
  }
  for (const auto& machine : machines_) {
    const bool gave_up = machine->runs() && !machine->disk().topology() &&
                         StandingOf(*machine) == Standing::kRemoved;
    if (gave_up) machine->TurnOff();
    if (!gave_up && !machine->disk().is_condemned()) continue;
    machine->Wipe();
    machine->TurnOn();
  }
}

// Not of one that would serve alone: nobody could tell it in time that it is not alone any more.
void Operator::CopySomeDisk() {
  Machine* machine = AnyWhere([](const Machine& each) {
    if (!each.runs() || each.node().topology() == nullptr) return false;
    for (uint32_t p = 0; p < each.node().topology()->partitions(); ++p) {
      const raft::Replica* replica = each.FindReplica(PartitionId{p});
      if (replica != nullptr && IsAlone(*replica)) return false;
    }
    const raft::Replica* system = each.FindReplica(topology::kSystemPartition);
    return system == nullptr || !IsAlone(*system);
  });
  if (machine == nullptr) return;
  if (!machine->has_copy() || around_.world.random().Chance(200'000)) machine->CopyDisk();
}

void Operator::ReplaceDisksLater() {
  around_.world.After(around_.swarm.disk_changes_every, [this] {
    if (stopped_) return;
    ReplaceSomeDisk();
    ReplaceDisksLater();
  });
}

// Whoever should run is asked, and who does not answer is not whole.
void Operator::ReplaceSomeDisk() {
  const bool may_go = std::ranges::all_of(machines_, [this](const auto& machine) {
    const bool is_asked = !machine->is_off() || StandingOf(*machine) == Standing::kMember;
    return !is_asked || SaysThatItIsWhole(*machine);
  });
  Machine* machine = may_go ? AnyWhere([](const Machine& each) { return each.runs(); }) : nullptr;
  if (machine == nullptr) return;
  machine->TurnOff();
  machine->Wipe();
  machine->TurnOn();
}

// With fewer than three replicas of everything no disk can be spared.
bool Operator::SaysThatItIsWhole(const Machine& machine) const {
  if (!machine.runs()) return false;
  node::ClusterView view = machine.process()->View();
  if (view.replication < 3) return false;
  if (IsBroken(Rule::kCountLearners)) {
    view.joining = false;
    view.missing = 0;
    for (uint32_t p = 0; p < view.partitions; ++p) {
      const auto& ring = machine.node().topology()->ring[p];
      const bool is_desired =
          std::ranges::any_of(ring, [&](const raft::ReplicaDescriptor& replica) {
            return machine.node().topology()->Find(replica.node)->card.uuid == view.self.uuid;
          });
      if (is_desired && machine.FindReplica(PartitionId{p}) == nullptr) ++view.missing;
    }
  }
  return std::ranges::all_of(node::CheckReadiness(view),
                             [](const node::Check& check) { return check.wrong.empty(); });
}

void Operator::ChangeReplicationLater() {
  around_.world.After(around_.swarm.replication_changes_every, [this] {
    if (stopped_) return;
    World& world = around_.world;
    const auto replicas =
        static_cast<uint32_t>(world.random().Between(around_.swarm.min_replication, 5));
    Ask([replicas] {
      return node::Administer{node::StartChange{node::SetReplicas{replicas, true}, "operator"}};
    });
    if (world.random().Chance(300'000)) {
      world.After(world.Between(Duration::zero(), std::chrono::seconds(1)), [this] {
        if (!stopped_) AbortReplicationJob();
      });
    }
    ChangeReplicationLater();
  });
}

void Operator::AbortReplicationJob() {
  const auto& newest = around_.ledger.newest();
  const topology::Job* job = newest ? newest->FindReplicationJob() : nullptr;
  if (job == nullptr || !MayAbort(job->id)) return;
  Ask([id = job->id] { return node::Administer{node::AbortJob{id}}; });
}

// As their reason advises.
void Operator::AbortJobsThatWaitForDamage() {
  Machine* asked = AnyWhere([](const Machine& each) { return each.runs(); });
  if (asked == nullptr) return;
  asked->process()->Call(
      node::Administer{node::ListJobs{}}, std::chrono::seconds(2),
      [this](const std::optional<node::Answer>& answer) {
        const auto* listed = answer ? std::get_if<node::Jobs>(&answer->result) : nullptr;
        if (listed == nullptr) return;
        for (const node::JobView& job : listed->jobs) {
          if (job.reason.find("abort the job") == std::string::npos || !MayAbort(job.id)) continue;
          Ask([id = job.id] { return node::Administer{node::AbortJob{id}}; });
        }
      });
}

// The abort of a join may leave too few nodes for a repair. That of a raise drops replicas, and
// cannot be taken back if it has to wait for damaged ones.
bool Operator::MayAbort(topology::JobId id) const {
  if (!around_.swarm.damage.strikes()) return true;
  const auto& newest = around_.ledger.newest();
  const topology::Job* job = newest ? newest->FindJob(id) : nullptr;
  return job != nullptr && job->kind != topology::JobKind::kJoin &&
         job->replication_after <= job->replication_before;
}

bool Operator::MayLoseDiskOf(const Machine& machine) const {
  if (around_.swarm.damage.strikes()) return false;
  return around_.swarm.min_replication >= 3 && around_.consensus.CanDoWithout(machine.host());
}

void Operator::Act() {
  const uint64_t dice = around_.world.random().Below(100);
  if (dice < 30) return Admit();
  if (dice < 60) return TakeAway();
  if (dice < 70) return MoveOne();
  if (dice < 80) return PutBack();
  Ask([this] { return DrawRequest(); });
}

// Whatever is asked is safe, or refused; what comes of it, the ledger tells.
void Operator::Ask(const std::function<node::Administer()>& draw_request) {
  Machine* machine = AnyWhere([](const Machine& each) { return !each.is_off(); });
  if (machine == nullptr || machine->process() == nullptr) return;
  const auto judge = [this](const std::optional<node::Answer>& answer) {
    const auto* refusal = answer ? std::get_if<Refusal>(&answer->result) : nullptr;
    if (refusal == nullptr || refusal->reason != Reason::kInternal) return;
    around_.world.Fail(FailureKind::kWrong, "an operator is told: " + refusal->message);
  };
  machine->process()->Call(draw_request(), std::chrono::seconds(5), judge);
}

node::Administer Operator::DrawRequest() {
  Random& random = around_.world.random();
  const auto any_name = [this] { return AnyWhere([](const Machine&) { return true; })->name(); };
  const uint64_t dice = random.Below(100);
  if (dice < 15) {
    const uint64_t jobs = around_.ledger.newest() ? around_.ledger.newest()->next_job.value : 1;
    const topology::JobId job{jobs - random.Below(std::min<uint64_t>(jobs, 3))};
    if (MayAbort(job)) return {node::AbortJob{job}};
  }
  const bool accept_fewer = random.Chance(100'000) && !around_.swarm.damage.strikes();
  node::Change change = node::Rebalance{};
  if (dice < 50) {
    change = node::LeaveNode{any_name(), accept_fewer};
  } else if (dice < 75) {
    change = node::RemoveNode{any_name(), accept_fewer};
  } else if (dice < 95) {
    change = node::ReplaceNode{any_name(), any_name(), ""};
  }
  if (random.Chance(100'000)) return {node::PlanChange{change}};
  return {node::StartChange{change, "operator"}};
}

Operator::Standing Operator::StandingOf(const Machine& machine) const {
  const auto& newest = around_.ledger.newest();
  const bool removed = newest && newest->FindRemoved(machine.disk().node_uuid()) != nullptr;
  if (removed) return Standing::kRemoved;
  return machine.disk().topology() ? Standing::kMember : Standing::kBlank;
}

bool Operator::IsFounder(const Machine& machine) const {
  return machine.host().value < around_.swarm.nodes;
}

bool Operator::IsLate(const Machine& machine) const {
  return !IsFounder(machine) || machine.was_wiped();
}

Machine* Operator::AnyWhere(const std::function<bool(const Machine&)>& fits) {
  std::vector<Machine*> found;
  for (const auto& machine : machines_) {
    if (fits(*machine)) found.push_back(machine.get());
  }
  return found.empty() ? nullptr : found[around_.world.random().Below(found.size())];
}

bool Operator::IsFounded() const {
  return std::ranges::any_of(
      machines_, [this](const auto& each) { return StandingOf(*each) == Standing::kMember; });
}

// A decision is not enough: its leader may crash before any node has stored it. If that leader then
// moves too, the two may never find each other.
bool Operator::AreAddressesKnown() const {
  const auto& newest = around_.ledger.newest();
  const auto has_all_addresses = [this](const topology::Topology& topology) {
    return std::ranges::all_of(machines_, [&](const auto& machine) {
      const topology::Member* member = topology.Find(machine->disk().node_uuid());
      return member == nullptr || member->card.peer_address == machine->peer_address();
    });
  };
  const auto has_stored_them = [&](const auto& machine) {
    const auto& record = machine->disk().topology();
    return record && has_all_addresses(*topology::DecodeTopology(*record));
  };
  return newest && has_all_addresses(*newest) && std::ranges::any_of(machines_, has_stored_them);
}

// A spare machine joins. One that was removed has to come back empty; if it does not, it is told.
void Operator::Admit() {
  Machine* machine = AnyWhere([this](const Machine& each) {
    return each.is_off() && !each.runs() && StandingOf(each) != Standing::kMember;
  });
  if (machine == nullptr || !IsFounded()) return;
  const bool was_removed = StandingOf(*machine) == Standing::kRemoved;
  if (was_removed && around_.world.random().Chance(700'000)) machine->Wipe();
  machine->TurnOn();
}

// One at a time, or now and then two.
void Operator::TakeAway() {
  const auto is_away = [this](const auto& each) {
    return each->is_off() && StandingOf(*each) == Standing::kMember;
  };
  const auto away = std::ranges::count_if(machines_, is_away);
  if (away > 1 || (away == 1 && !around_.world.random().Chance(200'000))) return;
  Machine* machine = AnyWhere([this](const Machine& each) {
    return !each.is_off() && !each.is_rolled_back() && StandingOf(each) == Standing::kMember;
  });
  if (machine == nullptr) return;
  machine->TurnOff();
  const Duration longest = around_.swarm.operations.at_most;
  around_.world.After(around_.world.Between(longest / 8, longest), [this, machine] {
    if (!stopped_ && machine->is_off()) BringBack(*machine);
  });
}

void Operator::BringBack(Machine& machine) {
  Random& random = around_.world.random();
  if (MayLoseDiskOf(machine) && random.Chance(500'000)) {
    if (const auto remembered = RememberedOf(machine); machine.IsCopyBefore(remembered)) {
      machine.RollBack(remembered);
    } else {
      machine.Wipe();
    }
  } else if (AreAddressesKnown() && random.Chance(200'000)) {
    machine.Move();
  }
  machine.TurnOn();
}

// By every member, whomever it reaches first.
Machine::Remembered Operator::RememberedOf(const Machine& machine) const {
  const Uuid& uuid = machine.disk().node_uuid();
  const auto heard = [&uuid](const Disk& disk) -> uint64_t {
    const auto topology = topology::DecodeTopology(*disk.topology());
    const auto& record = disk.Kept(storage::KeptRecord::kIncarnations);
    if (!topology.ok() || !record) return 0;
    const auto incarnations = topology::IncarnationTable::Decode(*record, topology->cluster_id);
    const auto incarnation = incarnations.ok() ? incarnations->Find(uuid) : std::nullopt;
    return incarnation ? incarnation->counter : 0;
  };
  constexpr uint64_t kAll = std::numeric_limits<uint64_t>::max();
  Machine::Remembered least{.incarnations = kAll, .batches = kAll};
  for (const auto& other : machines_) {
    if (other.get() == &machine || StandingOf(*other) != Standing::kMember) continue;
    least.incarnations = std::min(least.incarnations, heard(other->disk()));
    const uint64_t batches = other->runs() ? other->process()->HeardLogOf(uuid) : 0;
    least.batches = std::min(least.batches, batches);
  }
  return least;
}

// As a virtual machine is to a snapshot: its process ends at once, and starts with what there was.
void Operator::PutBack() {
  Machine* machine = AnyWhere([this](const Machine& each) {
    return each.runs() && !each.is_rolled_back() && StandingOf(each) == Standing::kMember &&
           each.IsCopyBefore(RememberedOf(each)) && MayLoseDiskOf(each);
  });
  if (machine == nullptr) return;
  const Machine::Remembered remembered = RememberedOf(*machine);
  machine->TurnOff();
  machine->RollBack(remembered);
  machine->TurnOn();
}

void Operator::NoteStart(const Machine& machine) {
  for (const auto& other : machines_) {
    if (other.get() != &machine) other->NoteForgotten();
  }
}

void Operator::MoveOne() {
  Machine* machine = AnyWhere([this](const Machine& each) {
    return !each.is_off() && !each.is_rolled_back() && StandingOf(each) == Standing::kMember;
  });
  if (machine == nullptr || !AreAddressesKnown()) return;
  machine->TurnOff();
  machine->Move();
  machine->TurnOn();
}

// Who founds lists the founders. Whoever comes later asks members; one that lost its disk may as
// well have the old list, if somebody on it knows better than to found. Addresses are kept up: who
// was away finds those that moved, also after it has moved itself.
Machine::Others Operator::OthersOf(const Machine& machine) {
  Machine::Others members;
  Machine::Others founders;
  bool somebody_knows = !IsLate(machine);
  for (const auto& each : machines_) {
    if (each.get() == &machine) continue;
    const bool is_member = StandingOf(*each) == Standing::kMember;
    if (is_member) members.join.push_back(each->peer_address());
    if (!IsFounder(*each)) continue;
    founders.peers.push_back({each->name(), each->peer_address()});
    somebody_knows = somebody_knows || is_member;
  }
  const bool is_blank = StandingOf(machine) == Standing::kBlank;
  if (!is_blank || !IsFounder(machine) || !somebody_knows) return members;
  return IsLate(machine) && around_.world.random().Chance(500'000) ? members : founders;
}

}  // namespace kvd::simulation
