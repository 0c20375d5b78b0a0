#include "tests/simulation/event_logs/log_clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/features.h"
#include "common/hash.h"
#include "common/sabotage.h"

namespace kvd::simulation {

LogClients::LogClients(const Surroundings& around, TransactionCalls::Machines& machines,
                       uint64_t seed)
    : around_(around),
      machines_(machines),
      random_(seed ^ Hash64("event logs")),
      calls_(around, machines, random_, seed),
      habits_{&LogClients::AppendAlone, &LogClients::ReadPage} {
  habits_.insert(habits_.end(), 6, &LogClients::AppendWithKeys);
  // This sabotage gets no other traffic, so that the order of the events is what gives it away.
  if (IsBroken(Rule::kAppliedAtFinish)) return;
  habits_.insert(habits_.end(), {&LogClients::Trim, &LogClients::ReadCut,
                                 &LogClients::LockNextEvent, &LogClients::TouchEvent});
  for (const Habit habit :
       {&LogClients::AppendAlone, &LogClients::AppendAfterRead, &LogClients::AppendAfterScan,
        &LogClients::ReadPage, &LogClients::ReadAtomically, &LogClients::BrowseSnapshot}) {
    habits_.insert(habits_.end(), 1 + 2 * random_.Below(3), habit);
  }
}

// Under a tiny limit of requests, a node has no room for others beside a follower's watch.
void LogClients::Start() {
  const Swarm& swarm = around_.swarm;
  if (swarm.log_operations == 0) return;
  for (uint64_t clients = random_.Between(3, 7); clients > 0; --clients) ThinkAndAsk();
  if (swarm.max_inflight_bytes < 100'000) return;
  for (uint64_t count = random_.Below(3); count > 0; --count) {
    LogFollower& follower =
        followers_.emplace_back(around_, machines_, random_, readers_, DrawLog());
    around_.world.After(around_.world.Between(Duration::zero(), swarm.safety_phase / 2),
                        [&follower] { follower.Start(); });
  }
}

void LogClients::Stop() {
  stopped_ = true;
  readers_.Stop();
}

// They begin in bursts, so that they meet one another, and spread these over the run.
void LogClients::ThinkAndAsk() {
  World& world = around_.world;
  const Swarm& swarm = around_.swarm;
  const Duration beat = swarm.safety_phase / 8;
  const bool is_ahead =
      answered_ * swarm.safety_phase > swarm.log_operations * (world.now() + beat);
  const Duration pause = is_ahead ? beat - world.now() % beat : Duration::zero();
  world.After(pause + world.Between(Duration::zero(), swarm.delay_max), [this, &world] {
    if (stopped_ || answered_ >= around_.swarm.log_operations) return;
    AskSomething([this, &world](bool has_worked) {
      answered_ += has_worked ? 1 : 0;
      world.After(has_worked ? Duration::zero() : around_.swarm.safety_phase / 60,
                  [this] { ThinkAndAsk(); });
    });
  });
}

void LogClients::AskSomething(const Then& then) {
  (this->*habits_[random_.Below(habits_.size())])(then);
}

void LogClients::Rush() {
  if (answered_++ >= around_.swarm.log_operations) return;
  AskSomething([this](bool /*has_worked*/) { Rush(); });
}

// Most operations use the first log, so that they meet.
std::string LogClients::DrawLog() {
  return kLogNames[random_.Below(5) == 0 ? 1 : 0];
}

LogClients::Plan LogClients::DrawAppends(const std::string& log) {
  Plan plan{.write = {.number = ++last_number_},
            .command = {.mutation = {}, .is_transaction = true}};
  AddAppend(log, plan);
  if (random_.Below(5) == 0) AddAppend(kLogNames[log == kLogNames[0] ? 1 : 0], plan);
  return plan;
}

void LogClients::AddAppend(const std::string& log, Plan& plan) {
  const uint64_t count = random_.Below(4) == 0 ? random_.Between(2, 3) : 1;
  std::vector<std::string> values;
  while (values.size() < count) values.push_back(plan.write.ValueOfEvent(values.size()));
  plan.write.appends[log] = count;
  node::KeyWrite& append = plan.command.mutation.writes.emplace_back(AppendOf(log, values));
  if (around_.swarm.expiring_ppm == 0 || random_.Below(3) != 0) return;
  const auto longest = static_cast<uint64_t>(Milliseconds(around_.swarm.ttl_max));
  append.lifetime = {partition::Lifetime::Kind::kTtl, random_.Between(1, longest)};
}

void LogClients::AddPut(const std::string& key, Plan& plan) {
  if (!plan.write.keys.insert(key).second) return;
  plan.command.mutation.writes.push_back({.key = key, .value = plan.write.value()});
}

void LogClients::AddSharedPuts(Plan& plan) {
  for (uint64_t count = random_.Between(1, 2); count > 0; --count) {
    AddPut(kSharedKeys[random_.Below(kSharedKeys.size())], plan);
  }
}

void LogClients::AppendAlone(const Then& then) {
  Plan plan = DrawAppends(DrawLog());
  plan.command.is_transaction = false;
  plan.command.mutation.is_batch = plan.write.appends.size() > 1 || random_.Below(4) == 0;
  Send(std::move(plan), then);
}

// Some also delete an old event, as a consumer does.
void LogClients::AppendWithKeys(const Then& then) {
  const std::string log = DrawLog();
  Plan plan = DrawAppends(log);
  AddSharedPuts(plan);
  if (IsBroken(Rule::kAppliedAtFinish)) {
    MoveHomeAway(plan);
  } else if (random_.Below(8) == 0) {
    const std::string event = KeyOfEvent(log, random_.Below(LastPositionOf(around_, log) + 1));
    history_.deletable.insert(event);
    plan.command.mutation.writes.push_back(
        {.key = event, .action = node::KeyWrite::Action::kDelete});
  }
  Send(std::move(plan), then);
}

// Puts a key of another partition before the appends, which only a sabotaged node accepts.
void LogClients::MoveHomeAway(Plan& plan) const {
  for (int attempt = 0; attempt < 16; ++attempt) {
    const std::string key = fmt::format("{}home/{}/{}", kLogsPrefix, plan.write.number, attempt);
    if (around_.ledger.key_placement().PartitionOf(key) == PartitionOfLogs(around_)) continue;
    AddPut(key, plan);
    std::vector<node::KeyWrite>& items = plan.command.mutation.writes;
    std::rotate(items.begin(), items.end() - 1, items.end());
    return;
  }
}

// It commits only if the keys are unchanged, among which the counter may be.
void LogClients::AppendAfterRead(const Then& then) {
  const std::string log = DrawLog();
  std::vector<std::string> keys = {kSharedKeys[random_.Below(kSharedKeys.size())]};
  if (random_.Below(3) == 0) keys.push_back(log);
  const node::AtomicRead asked{.keys = keys, .reserves = random_.Below(3) != 0};
  calls_.Call(asked, [this, log, keys, then](const node::Result& result) {
    const auto* read = std::get_if<node::Values>(&result);
    if (read == nullptr) return then(false);
    Plan plan = DrawAppends(log);
    plan.command.reservation = read->reservation;
    random_.Below(2) == 0 ? AddPut(keys.front(), plan) : AddSharedPuts(plan);
    plan.write.seen[keys.front()] = read->values.front().value;
    std::vector<node::KeyWrite>& items = plan.command.mutation.writes;
    for (size_t i = 0; i < keys.size(); ++i) {
      auto item = std::ranges::find(items, keys[i], &node::KeyWrite::key);
      if (item == items.end()) {
        item = items.insert(item, {.key = keys[i], .action = node::KeyWrite::Action::kCheck});
      }
      item->if_version = read->values[i].version;
    }
    Send(std::move(plan), then);
  });
}

// It scans the shared keys, or the end of the log to which it then appends.
void LogClients::AppendAfterScan(const Then& then) {
  const std::string log = DrawLog();
  const KeyRange range = random_.Below(4) == 0 ? EventsFrom(log, LastPositionOf(around_, log))
                                               : KeyRange::OfPrefix(kSharedPrefix);
  const node::ScanRequest request{.start = range.start, .end = range.end, .wants_stamp = true};
  const auto on_page = [this, log, request, then](const node::Result& result) {
    const auto* page = std::get_if<node::ScanPage>(&result);
    if (page == nullptr) return then(false);
    Plan plan = DrawAppends(log);
    plan.command.ranges = {node::DecodeStamp(page->stamp).value()};
    plan.sights = {SightOf(request, *page)};
    for (const char* key : kSharedKeys) {
      if (plan.sights.front().range.Contains(key)) plan.write.seen[key];
    }
    for (const node::ScanEntry& entry : page->entries) plan.write.seen[entry.key] = entry.value;
    const uint64_t dice = random_.Below(4);
    if (dice == 1) AddSharedPuts(plan);
    if (dice > 1) AddPut(fmt::format("{}report{}", kLogsPrefix, random_.Below(4)), plan);
    Send(std::move(plan), then);
  };
  calls_.Call(std::get<node::Scan>(node::MakeScan(request)), on_page);
}

// Only the applier can notice that this lock is in the way of an append. With a range check, which
// mostly fails, the holder of the lock in turn waits for the transactions that append.
void LogClients::LockNextEvent(const Then& then) {
  const std::string log = DrawLog();
  const uint64_t position = LastPositionOf(around_, log) + random_.Between(1, 2);
  std::vector<node::KeyWrite> items = {
      {.key = fmt::format("{}waiter{}", kLogsPrefix, random_.Below(4))},
      {.key = KeyOfEvent(log, position),
       .action = node::KeyWrite::Action::kCheck,
       .if_version = 0}};
  node::Command command{.mutation = partition::Mutation(std::move(items)), .is_transaction = true};
  if (random_.Below(2) == 0) command.ranges = {{KeyRange::OfPrefix(kSharedPrefix)}};
  calls_.Write(std::move(command),
               [then](LogWrite::Outcome outcome) { then(outcome != LogWrite::Outcome::kUnknown); });
}

// The event then has a higher version than later ones, which a watch that catches up must bear.
void LogClients::TouchEvent(const Then& then) {
  const std::string log = DrawLog();
  const uint64_t last = LastPositionOf(around_, log);
  const node::KeyWrite touch{
      .key = KeyOfEvent(log, last - random_.Below(std::min<uint64_t>(last, 8) + 1)),
      .action = node::KeyWrite::Action::kTouch};
  calls_.Call(node::Command{.mutation = touch}, [then](const node::Result& result) {
    then(!std::holds_alternative<Refusal>(result));
  });
}

void LogClients::Send(Plan plan, const Then& then) {
  const uint64_t number = plan.write.number;
  LogWrite& write = history_.writes[number] = std::move(plan.write);
  write.began = around_.world.now();
  if (!plan.sights.empty()) {
    plan.command.id = calls_.DrawId();
    ranges_[number] = {plan.sights, around_.truth.step(), plan.command};
  }
  const auto on_answer = [this, &write, items = plan.command.mutation, then](
                             LogWrite::Outcome outcome, const node::Result& result) {
    write.ended = around_.world.now();
    write.outcome = outcome;
    const bool checks_ranges = ranges_.contains(write.number);
    if (checks_ranges) ranges_.at(write.number).outcome = outcome;
    if (std::holds_alternative<node::Mismatch>(result) && write.seen.empty() && !checks_ranges) {
      around_.world.Fail(FailureKind::kWrong, "an append without a condition meets a conflict");
    }
    if (const auto* written = std::get_if<node::Written>(&result))
      OnWritten(*written, items, write);
    then(outcome == LogWrite::Outcome::kCommitted);
  };
  calls_.WriteForResult(std::move(plan.command), on_answer);
}

void LogClients::OnWritten(const node::Written& written, const partition::Mutation& items,
                           LogWrite& write) {
  if (!items.writes.front().is_append()) return;  // After MoveHomeAway() nobody knows positions.
  const std::vector<uint64_t> positions = PositionsIn(written);
  if (positions.size() != write.appends.size()) {
    return around_.world.Fail(FailureKind::kWrong, "an append is answered without its position");
  }
  for (size_t i = 0; i < positions.size(); ++i) write.positions[items.writes[i].key] = positions[i];
}

bool LogClients::TakesAppends() const {
  return std::ranges::all_of(machines_, [](const auto& machine) {
    const Process* process = machine->process();
    return process == nullptr || process->node().topology() == nullptr ||
           process->Permits(Feature::kEventLogs);
  });
}

bool LogClients::Finish() {
  const Swarm& swarm = around_.swarm;
  if (swarm.log_operations == 0) return false;
  calls_.BePatient();
  // Ranges count as large requests, for which a tiny limit leaves no room beside open watches.
  if (swarm.max_inflight_bytes >= 100'000) {
    for (int client = 0; client < 6; ++client) Rush();
    calls_.AwaitAll();
    const int crowd = TakesAppends() ? 12 : 0;
    for (int client = 0; client < crowd; ++client) {
      calls_.Persist([this](const Then& then) { AppendWithKeys(then); });
    }
    calls_.AwaitAll();
  }
  AwaitFollowers();
  return true;
}

// It also ends their watches in a run that has failed, because no watch may outlive its client.
void LogClients::AwaitFollowers() {
  World& world = around_.world;
  const Duration deadline = world.now() + std::chrono::seconds(60);
  for (LogFollower& follower : followers_) {
    while (!follower.is_at_end() && world.now() < deadline && world.Step()) {
    }
    if (!follower.is_at_end()) {
      world.Fail(FailureKind::kNoProgress,
                 fmt::format("after healing a follower of {} stays at position {}",
                             Quoted(follower.log()), follower.position()));
    }
    follower.Stop();
  }
}

std::string LogClients::FindNeedlessLock() const {
  for (const Intents::Intent& intent : around_.truth.intents().Of(PartitionOfLogs(around_))) {
    const std::vector<node::KeyWrite>& items = intent.items.writes;
    if (items.empty() || std::ranges::count(kLogNames, items.front().key) == 0) continue;
    const uint64_t number = std::strtoull(items.back().value.c_str(), nullptr, 10);  // An event's.
    if (ranges_.contains(number)) continue;
    return fmt::format("write {} locks its counter, although it checks no range", number);
  }
  return "";
}

void LogClients::Judge() {
  if (around_.swarm.log_operations == 0 || around_.world.failure()) return;
  const node::WatchQuery all{.key = kLogsPrefix};
  std::string wrong = JudgeLogs(around_.truth.History(all, around_.swarm.partitions), history_);
  if (wrong.empty()) wrong = FindNeedlessLock();
  const Moments moments(around_.truth, all, around_.swarm.partitions);
  for (const auto& [number, asked] : ranges_) {
    const std::string why = JudgeDecision(around_.truth, moments, PartitionOfLogs(around_), asked);
    if (wrong.empty() && !why.empty()) wrong = fmt::format("the check of write {} {}", number, why);
  }
  if (!wrong.empty()) around_.world.Fail(FailureKind::kWrong, "the event logs: " + wrong);
}

}  // namespace kvd::simulation
