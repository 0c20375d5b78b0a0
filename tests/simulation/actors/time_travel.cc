#include "tests/simulation/actors/time_travel.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/hash.h"

namespace kvd::simulation {
namespace {

constexpr char kTravelPrefix[] = "travel/";
constexpr uint64_t kTravelKeys = 6;

// The rules refer to the world, so they cannot be assigned.
template <typename Rules>
void Rewind(Rules& rules, const Rules& earlier) {
  std::destroy_at(&rules);
  std::construct_at(&rules, earlier);
}

}  // namespace

TimeTravel::TimeTravel(const Surroundings& around, Machines& machines, uint64_t seed,
                       std::function<void()> recover)
    : around_(around),
      machines_(machines),
      random_(seed ^ Hash64("time travel")),
      recover_(std::move(recover)) {}

void TimeTravel::Run() {
  World& world = around_.world;
  if (!around_.swarm.watches || world.failure()) return;
  for (const auto& machine : machines_) {
    if (machine->runs()) running_.push_back(machine.get());
  }
  Follower early;
  Write(random_.Below(8));
  (void)CatchUp(early, /*strict=*/false);
  Write(random_.Below(3));

  std::vector<std::unique_ptr<Disk>> disks;
  for (const Machine* machine : running_) disks.push_back(machine->disk().Copy());
  const Truth truth = around_.truth;
  const Consensus consensus = around_.consensus;
  const Ledger ledger = around_.ledger;
  const Keys copied = TrueKeys();

  // With a restart, both histories are likely to reach the same terms.
  if (random_.Below(2) == 0) Restart([] {});
  Follower late = early;
  Write(random_.Between(1, 6));
  if (!CatchUp(late, /*strict=*/true)) world.Fail(FailureKind::kWrong, "no history is lost yet");

  Restart([&] {
    Rewind(around_.truth, truth);
    Rewind(around_.consensus, consensus);
    Rewind(around_.ledger, ledger);
    for (size_t i = 0; i < disks.size(); ++i) running_[i]->GoBack(std::move(disks[i]));
  });
  Write(random_.Below(24));
  Resume(early, /*must_be_refused=*/false, /*may_be_refused=*/false);
  Resume(late, /*must_be_refused=*/late.keys != copied, /*may_be_refused=*/true);
}

Process& TimeTravel::AnyProcess() {
  return *running_[random_.Below(running_.size())]->process();
}

// A write may be refused, which changes nothing about the rules.
void TimeTravel::Write(uint64_t count) {
  for (; count > 0 && !around_.world.failure(); --count) {
    node::KeyWrite write{.key = kTravelPrefix + std::to_string(random_.Below(kTravelKeys))};
    if (random_.Below(4) == 0) {
      write.action = node::KeyWrite::Action::kDelete;
    } else {
      write.value = std::to_string(++writes_);
    }
    const auto is_done = std::make_shared<bool>(false);
    AnyProcess().Call(node::Command{.mutation = std::move(write)}, std::chrono::seconds(30),
                      [is_done](const auto&) { *is_done = true; });
    while (!*is_done && around_.world.Step()) {
    }
  }
}

void TimeTravel::Restart(const std::function<void()>& meanwhile) {
  if (around_.world.failure()) return;
  for (Machine* machine : running_) machine->TurnOff();
  meanwhile();
  for (Machine* machine : running_) machine->TurnOn();
  recover_();
}

TimeTravel::Keys TimeTravel::TrueKeys() const {
  Keys keys;
  for (uint32_t p = 0; p < around_.swarm.partitions; ++p) {
    for (const auto& [key, state] : around_.truth.present(PartitionId{p})) {
      if (key.starts_with(kTravelPrefix)) keys[key] = {PartitionId{p}, state.value};
    }
  }
  return keys;
}

void TimeTravel::Resume(const Follower& follower, bool must_be_refused, bool may_be_refused) {
  const auto fail = [this](std::string_view what) {
    around_.world.Fail(FailureKind::kWrong, fmt::format("back in time, {}", what));
  };
  for (const bool strict : {false, true}) {
    Follower resumed = follower;
    if (!CatchUp(resumed, strict)) {
      if (!strict || !may_be_refused) fail("a watcher is refused without a reason");
    } else if (strict && must_be_refused) {
      fail("a strict watcher is not told that it has seen lost changes");
    } else if (resumed.keys != TrueKeys()) {
      fail("a watcher has caught up, and knows other keys than there are");
    }
  }
}

bool TimeTravel::CatchUp(Follower& follower, bool strict) {
  World& world = around_.world;
  const Duration deadline = world.now() + std::chrono::seconds(60);
  while (!world.failure()) {
    const std::optional<Refusal> refusal = WatchOnce(follower, strict);
    if (!refusal || refusal->reason == Reason::kHistoryLost) return !refusal;
    if (world.now() >= deadline) {
      world.Fail(FailureKind::kNoProgress, "a watch does not catch up: " + refusal->message);
    }
    world.RunFor(std::chrono::milliseconds(100));
  }
  return true;
}

std::optional<Refusal> TimeTravel::WatchOnce(Follower& follower, bool strict) {
  Process& process = AnyProcess();
  const Duration deadline = around_.world.now() + std::chrono::seconds(30);
  std::optional<Refusal> refusal = Refusal{.message = "no update has caught up"};
  bool is_over = false;
  node::WatchId id;
  id = process.Watch({.query = {kTravelPrefix}, .resume = follower.token, .strict = strict},
                     [&](const std::optional<node::WatchUpdate>& update) {
                       if (is_over || !update) return;
                       if (!update->end) Take(*update, follower);
                       is_over = update->end || update->caught_up;
                       if (is_over) refusal = update->end;
                       if (!is_over) process.OnWatchSent(id);
                     });
  while (!is_over && around_.world.now() < deadline && around_.world.Step()) {
  }
  process.CloseWatch(id);
  return refusal;
}

void TimeTravel::Take(const node::WatchUpdate& update, Follower& follower) {
  for (const auto& page : update.pages) {
    for (const node::WatchEvent& event : page->events) {
      const std::string value(event.value);
      if (event.kind == node::WatchEvent::Kind::kPut) {
        follower.keys[event.key] = {event.partition, value};
      } else if (event.kind != node::WatchEvent::Kind::kRestart) {
        follower.keys.erase(event.key);
      } else {
        std::erase_if(follower.keys, [&](const auto& each) {
          return each.second.partition == event.partition &&
                 KeyRange{event.key, value}.Contains(each.first);
        });
      }
    }
  }
  follower.token = update.token;
}

}  // namespace kvd::simulation
