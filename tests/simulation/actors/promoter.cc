#include "tests/simulation/actors/promoter.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <variant>

#include "common/hash.h"
#include "common/sabotage.h"
#include "common/standby.h"

namespace kvd::simulation {
namespace {

constexpr uint64_t kIdOfStandbyCopy = 7;
constexpr uint64_t kStandbyJobs = 4;
constexpr const char* kKeyOfStandbyCopy = "standby/copied";
constexpr const char* kKeyOfStrayClient = "standby/stray";

std::string KeyOfStandbyJob(uint64_t number) {
  return fmt::format("standby/job/{}", number);
}

}  // namespace

Promoter::Promoter(const Surroundings& around, const Machines& machines, uint64_t seed)
    : around_(around), random_(seed ^ Hash64("promoter")) {
  for (const auto& machine : machines) {
    if (machine->runs() && machine->node().topology() != nullptr) members_.push_back(machine.get());
  }
}

void Promoter::Run(const std::function<void()>& recover) {
  const bool is_wanted =
      IsBroken(Rule::kCopyLacksId) || (!around_.swarm.is_sabotaged && random_.Below(3) == 0);
  if (!is_wanted || around_.world.failure()) return;
  BeginStandby();
  if (around_.world.failure()) return;
  PromoteUnderFault();
  WriteBesideTheCopy();
  recover();
  if (!around_.world.failure()) Judge();
}

void Promoter::BeginStandby() {
  Repeat(
      "a standby is not confirmed", [this] { SetStandby(/*is_promoted=*/false); },
      [this] { return IsConfirmed(1); });
  const auto write = [this] {
    Write(kKeyOfStrayClient, node::KeyWrite::Action::kPut, /*copy_id=*/0);
    Write(kKeyOfStandbyCopy, node::KeyWrite::Action::kPut, kIdOfStandbyCopy);
  };
  Repeat("a copy cannot write its standby", write,
         [this] { return calls_->written.contains(kKeyOfStandbyCopy); });
  AwaitAnswers();
}

void Promoter::PromoteUnderFault() {
  const auto promote = [this] {
    EraseAsCopy();
    SetStandby(/*is_promoted=*/true);
    SetStandby(/*is_promoted=*/true);
  };
  Machine& victim = *members_[random_.Below(members_.size())];
  around_.world.Trace("promoter", victim.name() + " is disturbed during a promotion");
  if (random_.Below(2) == 0) promote();
  Disturb(victim);
  const Duration heals_at = around_.world.now() + std::chrono::milliseconds(random_.Below(1500));
  Repeat("a fault does not end", promote, [&] { return around_.world.now() >= heals_at; });
  around_.network.Heal();
  victim.TurnOn();
  Repeat("a promotion is not confirmed", promote, [this] { return IsConfirmed(2); });
}

void Promoter::WriteBesideTheCopy() {
  for (uint64_t job = 0; job < kStandbyJobs; ++job) {
    const std::string key = KeyOfStandbyJob(job);
    const auto write = [&] {
      Write(key, node::KeyWrite::Action::kPut, /*copy_id=*/0);
      EraseAsCopy();
    };
    Repeat("a client cannot write after a promotion", write,
           [&] { return calls_->written.contains(key); });
  }
  AwaitAnswers();
}

void Promoter::Judge() {
  if (IsPresent(kKeyOfStrayClient)) {
    return around_.world.Fail(FailureKind::kWrong, "a client has written to a standby");
  }
  for (uint64_t job = 0; job < kStandbyJobs; ++job) {
    if (IsPresent(KeyOfStandbyJob(job))) continue;
    return around_.world.Fail(
        FailureKind::kWrong,
        fmt::format("a copy has erased {} after its promotion", KeyOfStandbyJob(job)));
  }
}

void Promoter::Disturb(Machine& machine) {
  const uint64_t fault = random_.Below(3);
  if (fault == 0) return machine.TurnOff();
  if (fault == 1) return machine.StallDisk(std::chrono::milliseconds(random_.Below(2000)));
  for (const Machine* other : members_) {
    if (other == &machine) continue;
    around_.network.Cut(machine.host(), other->host());
    around_.network.Cut(other->host(), machine.host());
  }
}

void Promoter::SetStandby(bool is_promoted) {
  const Standby standby{"standby/", kIdOfStandbyCopy, Uuid{{1}}, "source", is_promoted};
  Call(node::Administer{node::SetStandby{standby}}, "");
}

// Some writes are transactions, whose home has a key outside the standby. They end after 30 s of a
// step: between distant nodes they arrive faster than one key takes them, and if clocks drift by
// more than 2 %, they can seem older than every put and starve it.
void Promoter::Write(const std::string& key, node::KeyWrite::Action action, uint64_t copy_id) {
  const bool is_transaction = random_.Below(4) == 0 && around_.world.now() < transacts_until_;
  node::Command command{.mutation = {}, .is_transaction = is_transaction, .copy_id = copy_id};
  command.mutation.is_batch = is_transaction;
  if (is_transaction) command.mutation.writes.push_back({.key = "beside-" + key});
  command.mutation.writes.push_back({.key = key, .action = action});
  // A transaction is acknowledged before its keys are stored, so nobody waits for one.
  const bool is_awaited = action == node::KeyWrite::Action::kPut && !is_transaction;
  Call(std::move(command), is_awaited ? key : "");
}

void Promoter::EraseAsCopy() {
  Write(KeyOfStandbyJob(random_.Below(kStandbyJobs)), node::KeyWrite::Action::kDelete,
        IsBroken(Rule::kCopyLacksId) ? 0 : kIdOfStandbyCopy);
}

void Promoter::Call(node::Operation operation, const std::string& label) {
  Process* asked = AnyProcess();
  if (asked == nullptr) return;
  ++calls_->open;
  asked->Call(std::move(operation), std::chrono::seconds(5),
              [calls = calls_, label](const std::optional<node::Answer>& answer) {
                --calls->open;
                if (answer && std::holds_alternative<node::Written>(answer->result)) {
                  calls->written.insert(label);
                }
              });
}

Process* Promoter::AnyProcess() {
  return members_[random_.Below(members_.size())]->process();
}

// As kvctl learns it: from the status of one node. A higher revision would be one too many.
bool Promoter::IsConfirmed(uint32_t revision) {
  const Process* asked = AnyProcess();
  if (asked == nullptr) return false;
  const node::ClusterView view = asked->View();
  return std::ranges::all_of(view.nodes, [revision](const node::NodeView& each) {
    return each.load && each.load->standby_revision == revision;
  });
}

bool Promoter::IsPresent(const std::string& key) const {
  return around_.truth.present(around_.ledger.key_placement().PartitionOf(key)).contains(key);
}

void Promoter::Repeat(const std::string& what, const std::function<void()>& step,
                      const std::function<bool()>& until) {
  World& world = around_.world;
  const Duration deadline = world.now() + std::chrono::seconds(60);
  transacts_until_ = world.now() + std::chrono::seconds(30);
  while (!world.failure() && !until()) {
    if (world.now() >= deadline) return world.Fail(FailureKind::kNoProgress, what);
    step();
    world.RunFor(std::chrono::milliseconds(50));
  }
}

void Promoter::AwaitAnswers() {
  Repeat(
      "a call to a standby gets no answer", [] {}, [this] { return calls_->open == 0; });
}

}  // namespace kvd::simulation
