#include "tests/simulation/actors/watchers.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"
#include "common/sabotage.h"
#include "tests/simulation/actors/bankers.h"
#include "tests/simulation/event_logs/log_keys.h"

namespace kvd::simulation {

Watchers::Watchers(const Surroundings& around, Machines& machines, uint64_t seed)
    : around_(around), machines_(machines), random_(seed ^ Hash64("watches")) {}

void Watchers::Start() {
  if (!around_.swarm.watches) return;
  for (uint64_t count = random_.Between(2, 6); count > 0; --count) {
    const Duration delay =
        around_.swarm.safety_phase / 200 * static_cast<int64_t>(random_.Below(100));
    around_.world.After(delay, [this] {
      Client& client =
          clients_.emplace_back(Client{DrawRequest(), /*is_slow=*/random_.Below(2) == 0});
      if (around_.swarm.bank_operations != 0 && random_.Below(3) == 0) MakeAtomic(client.request);
      Call(client);
    });
  }
  if (around_.swarm.log_operations != 0) WatchEventLogs();
}

// An append's entry does not name its events, so a watcher that catches up has to search for them.
void Watchers::WatchEventLogs() {
  const std::string log = kLogNames.front();
  for (const std::string& prefix :
       {std::string(kLogsPrefix), random_.Below(2) == 0 ? log : log + "/"}) {
    const Duration delay =
        around_.swarm.safety_phase / 200 * static_cast<int64_t>(random_.Below(50));
    around_.world.After(delay, [this, prefix] {
      const node::WatchRequest request{.query = {.key = prefix}, .atomic = random_.Below(2) == 0};
      Call(clients_.emplace_back(Client{request, /*is_slow=*/random_.Below(3) != 0}));
    });
  }
}

// Mostly all keys, so that watchers share their polls. Otherwise a key or its beginning.
node::WatchRequest Watchers::DrawRequest() {
  node::WatchRequest request{.query = {}, .from_now = random_.Below(4) == 0, .accepts_parts = true};
  request.progress = random_.Below(2) == 0 ? std::chrono::seconds(1) : std::chrono::seconds(30);
  const PartitionId partition{static_cast<uint32_t>(random_.Below(around_.swarm.partitions))};
  const std::vector<std::string> keys = around_.truth.Keys(partition);
  if (keys.empty() || random_.Below(3) != 0) return request;
  const std::string& key = keys[random_.Below(keys.size())];
  request.query.is_prefix = random_.Below(2) == 0;
  request.query.key = request.query.is_prefix ? key.substr(0, random_.Between(1, key.size())) : key;
  return request;
}

// Mostly of the bank, or of its branch that has a tag. Without the state, none could be judged.
void Watchers::MakeAtomic(node::WatchRequest& request) {
  request.atomic = true;
  request.from_now = false;
  const uint64_t dice = random_.Below(6);
  if (dice < 4) request.query = {.key = std::string(Bankers::kPrefix) + (dice == 0 ? "{t}" : "")};
}

// A slow client now and then sleeps past the end of the log.
Duration Watchers::DrawPause(const Client& client) {
  const Duration longest = !client.is_slow || is_finishing_ ? std::chrono::milliseconds(2)
                           : random_.Below(6) != 0          ? std::chrono::milliseconds(200)
                                                            : around_.swarm.safety_phase / 2;
  return longest / 100 * static_cast<int64_t>(random_.Below(100));
}

void Watchers::Call(Client& client) {
  Close(client);
  if (is_over_) return;
  Machine& machine = *machines_[random_.Below(machines_.size())];
  if (machine.process() == nullptr) return CallLater(client);
  for (uint32_t p = 0; p < around_.swarm.partitions; ++p) {
    client.committed[PartitionId{p}] = around_.truth.committed(PartitionId{p});
  }
  if (IsBroken(Rule::kResumeTooEarly)) client.request.resume = client.token_before;
  client.began = around_.truth.step();
  client.at = &machine;
  client.id = machine.process()->Watch(
      client.request, [this, &client](const auto& update) { OnUpdate(client, update); });
}

void Watchers::CallLater(Client& client) {
  around_.world.After(std::chrono::milliseconds(100) + DrawPause(client),
                      [this, &client, call = client.calls] {
                        if (client.calls == call) Call(client);
                      });
}

void Watchers::Close(Client& client) {
  ++client.calls;
  client.has_caught_up = false;
  client.unfinished = {};
  if (Machine* at = std::exchange(client.at, nullptr)) at->process()->CloseWatch(client.id);
}

void Watchers::OnUpdate(Client& client, const std::optional<node::WatchUpdate>& update) {
  if (!update) client.at = nullptr;
  if (update && update->end) {
    client.refusal = update->end->message;
    around_.world.Trace("watcher", client.refusal);
    const Reason why = update->end->reason;
    if (why == Reason::kInternal || why == Reason::kBadRequest || why == Reason::kNotOwner) {
      around_.world.Fail(FailureKind::kWrong, "a watch is refused: " + client.refusal);
    }
  }
  // An update may also be lost with the connection.
  if (!update || update->end || (!is_finishing_ && random_.Below(40) == 0)) {
    Close(client);
    return CallLater(client);
  }
  client.request.atomic ? RecordPart(client, *update) : Record(client, *update);
  around_.world.After(DrawPause(client), [&client, call = client.calls] {
    if (client.calls == call) client.at->process()->OnWatchSent(client.id);
  });
}

void Watchers::Record(Client& client, const node::WatchUpdate& update) {
  client.seen.emplace_back();
  for (const auto& page : update.pages) {
    for (const node::WatchEvent& event : page->events) {
      around_.world.Trace("watcher", fmt::format("kind {} of {} at {}, catching up: {}",
                                                 static_cast<int>(event.kind), Quoted(event.key),
                                                 event.version, event.catching_up));
      ++events_;
      const auto is_so = [&](const KeyState& state) {
        return event.has_parts != state.parts.empty();
      };
      if (event.kind == node::WatchEvent::Kind::kPut &&
          !around_.truth.Was(event.partition, event.key, event.version, event.version, is_so)) {
        around_.world.Fail(FailureKind::kWrong,
                           "an event is wrong about the parts of " + event.key);
      }
      if (IsBroken(Rule::kSplitUpdates)) client.seen.emplace_back();
      client.seen.back().events.push_back({static_cast<testing::SeenEvent::Kind>(event.kind),
                                           event.partition, event.key, event.version,
                                           std::string(event.value), event.catching_up});
    }
  }
  if (around_.clocks.are_all_right()) {
    client.seen.back().as_of = update.as_of - std::min(update.as_of, 2 * around_.clocks.Drift());
  }
  client.token_before = std::exchange(client.request.resume, update.token);
  const bool says_so = update.caught_up || IsBroken(Rule::kCatchUpTooSoon);
  if (says_so && !std::exchange(client.has_caught_up, true))
    client.seen.back().must_know = client.committed;
}

void Watchers::RecordPart(Client& client, const node::WatchUpdate& part) {
  if (!part.atomic) around_.world.Fail(FailureKind::kWrong, "an atomic watch does not say so");
  node::WatchUpdate update = part;
  const auto before = std::exchange(client.unfinished, {});
  update.pages.insert(update.pages.begin(), before.begin(), before.end());
  if (update.more) {
    client.unfinished = std::move(update.pages);
    return;
  }
  around_.world.Trace("watcher",
                      fmt::format("state {} of {} at step {}", client.states.size(),
                                  Quoted(client.request.query.key), around_.truth.step()));
  const bool catches_up = update.caught_up && !client.has_caught_up;
  client.states.Add(update, catches_up ? client.began : 0, around_.truth.step());
  Record(client, update);
}

void Watchers::Finish() {
  World& world = around_.world;
  is_finishing_ = true;
  if (world.failure()) is_over_ = true;
  // One at a time: under a tiny max_inflight_bytes, a node has no room beside open watches.
  for (Client& client : clients_) Close(client);
  for (Client& client : clients_) {
    Call(client);
    const Duration deadline = world.now() + std::chrono::seconds(60);
    client.refusal.clear();
    while (!world.failure() && !client.has_caught_up && world.now() < deadline && world.Step()) {
    }
    if (!client.has_caught_up) {
      world.Fail(FailureKind::kNoProgress,
                 "after healing a watch does not catch up: " + client.refusal);
    }
    Close(client);
  }
  is_over_ = true;
  for (const Client& client : clients_) Judge(client);
}

void Watchers::Judge(const Client& client) {
  const node::WatchQuery& query = client.request.query;
  std::string wrong = testing::JudgeWatch(around_.truth.History(query, around_.swarm.partitions),
                                          client.seen, client.request.from_now);
  if (wrong.empty() && client.request.atomic) {
    const KeyPlacement placement = around_.ledger.key_placement();
    const bool is_in_one_partition = placement.partitions == 1 || !query.is_prefix ||
                                     placement.PartitionOfPrefix(query.key).has_value();
    wrong = client.states.Judge({around_.truth, query, placement.partitions}, is_in_one_partition);
    states_ += static_cast<uint32_t>(client.states.size());
  }
  if (wrong.empty()) return;
  around_.world.Fail(FailureKind::kWrong,
                     fmt::format("the watch of {}: {}", Quoted(query.key), wrong));
}

}  // namespace kvd::simulation
