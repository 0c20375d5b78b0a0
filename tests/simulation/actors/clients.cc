#include "tests/simulation/actors/clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/key_placement.h"
#include "common/sabotage.h"
#include "tests/support/mutations.h"

namespace kvd::simulation {
namespace {

constexpr Duration kTimeout = std::chrono::seconds(2);  // Beyond the budget.
constexpr Duration kTryAgainMax = std::chrono::milliseconds(200);
constexpr uint32_t kMaxTries = 4;  // Of clients that give up.

OpKind KindOf(partition::KeyWrite::Action action) {
  constexpr std::array kKinds = {OpKind::kPut, OpKind::kDelete, OpKind::kIncrement, OpKind::kTouch,
                                 OpKind::kCheck};
  return kKinds.at(static_cast<size_t>(action));
}

OpEnd EndOf(partition::Lifetime::Kind kind) {
  constexpr std::array kEnds = {OpEnd::kUnset, OpEnd::kSet, OpEnd::kSet, OpEnd::kKeep,
                                OpEnd::kSetIfNew};
  return kEnds.at(static_cast<size_t>(kind));
}

std::string KeyName(const Swarm& swarm, char kind, uint32_t number) {
  if (swarm.tagged_keys) return fmt::format("{}{{{}}}", kind, number);
  return fmt::format("{}{}", kind, number);
}

// Another key of the same partition.
std::string SiblingOf(const Swarm& swarm, const std::string& key) {
  const KeyPlacement placement{.partitions = swarm.partitions, .tags = true};
  for (uint32_t i = 0;; ++i) {
    std::string candidate = fmt::format("{}.{}", key, i);
    if (placement.PartitionOf(candidate) == placement.PartitionOf(key)) return candidate;
  }
}

node::Command Writing(partition::Mutation mutation) {
  return {.mutation = std::move(mutation)};
}

}  // namespace

std::vector<Op> OpsOf(const node::Operation& operation) {
  if (const auto* get = std::get_if<node::Get>(&operation)) {
    return {Op{.key = get->key, .kind = OpKind::kGet, .stale = get->stale}};
  }
  const partition::Mutation& mutation = std::get<node::Command>(operation).mutation;
  std::vector<Op> ops;
  for (const partition::KeyWrite& write : mutation.writes) {
    ops.push_back({.key = write.key,
                   .kind = KindOf(write.action),
                   .value = write.value,
                   .by = write.by,
                   .if_version = write.if_version,
                   .in_batch = mutation.is_batch,
                   .end = EndOf(write.lifetime.kind),
                   .if_value = write.if_value,
                   .if_exists = write.if_exists});
  }
  return ops;
}

void NoteAnswer(Op& op, const node::Answer& answer, Duration now) {
  op.partition = answer.partition;
  op.state = OpState::kDone;
  op.ended = now;
  if (const auto* found = std::get_if<node::Found>(&answer.result)) {
    op.found = true;
    op.value = found->value;
    op.version = found->version;
    op.number = std::strtoll(found->value.c_str(), nullptr, 10);
  } else if (const auto* written = std::get_if<node::Written>(&answer.result)) {
    op.found = !written->number;
    op.number = written->number.value_or(op.number);
    op.version = written->version;
  } else if (const auto* mismatch = std::get_if<node::Mismatch>(&answer.result)) {
    op.mismatch = true;
    op.version = mismatch->actual;
    // Of the other keys of its batch nothing is told, and nothing is written.
    if (op.in_batch && op.key != mismatch->key) op.state = OpState::kRefused;
  }
}

struct Clients::Client {
  uint64_t id = 0;
  uint64_t sequence = 0;
  std::map<PartitionId, Index> known;       // For `base`.
  std::map<std::string, Version> versions;  // Last seen, for conditions.
};

struct Clients::Asked {
  node::Operation operation;
  Duration budget{};
  Client* client = nullptr;
  World::Action then = [] {};
  size_t first = 0;  // Its operations, by position in the history.
  size_t count = 0;
  bool persistent = false;
  bool waits_once = false;  // For as long as an overloaded node asks.
  bool reuses = false;      // The id of the operation before.
  bool is_over = false;     // It would be refused again: its id is taken, or its base is too old.
  uint32_t attempt = 0;
  bool maybe_applied = false;
  bool ended = false;
  std::optional<Truth::Arrival> arrival = {};
};

Clients::Clients(const Surroundings& around, Machines& machines)
    : around_(around), machines_(machines) {
  NameKeys();
  for (uint32_t i = 0; i < around_.swarm.clients; ++i) {
    clients_.push_back(std::make_unique<Client>());
    clients_.back()->id = around_.world.random().Next();
  }
}

Clients::~Clients() = default;

void Clients::NameKeys() {
  const Swarm& swarm = around_.swarm;
  for (uint32_t i = 0; i < swarm.keys; ++i) {
    std::string key = KeyName(swarm, 'k', i);
    std::string sibling = SiblingOf(swarm, key);
    siblings_[key] = sibling;
    siblings_[sibling] = key;
    registers_.push_back(std::move(key));
    registers_.push_back(std::move(sibling));
  }
  for (uint32_t i = 0; i < swarm.keys / 3 + 1; ++i) {
    counters_.push_back(KeyName(swarm, 'c', i));
    if (swarm.expiring_ppm == 0) continue;
    const std::string key = KeyName(swarm, 'e', i);
    expiring_.Add(key, SiblingOf(swarm, key), KeyName(swarm, 'l', i));
  }
}

Machine& Clients::AnyMachine() {
  return *machines_[around_.world.random().Below(machines_.size())];
}

void Clients::Start() {
  for (const auto& client : clients_) ThinkAndAsk(*client);
}

void Clients::ThinkAndAsk(Client& client) {
  around_.world.After(around_.world.Between(Duration::zero(), around_.swarm.think_max),
                      [this, &client] {
                        if (!stopped_ && last_id_ < around_.swarm.max_operations)
                          AskSomething(client);
                      });
}

std::string Clients::NewValue() {
  return fmt::format("v{}-{}.", last_id_ + 1, around_.world.random().Below(1'000'000)) +
         std::string(around_.world.random().Below(100), '.');
}

node::Operation Clients::DrawBatch(const std::string& key) {
  Random& random = around_.world.random();
  partition::Batch batch;
  for (const std::string& each : {key, siblings_.at(key)}) {
    if (random.Chance(750'000)) {
      batch.items.emplace_back(partition::Put{each, NewValue()});
    } else {
      batch.items.emplace_back(partition::Delete{each});
    }
  }
  return Writing(std::move(batch));
}

node::Operation Clients::DrawConditional(const Client& client, const std::string& key) {
  Random& random = around_.world.random();
  const auto seen = client.versions.find(key);
  const Version version = seen == client.versions.end() ? 0 : seen->second;
  if (version != 0 && random.Chance(300'000)) return Writing(partition::Delete{key, version});
  return Writing(partition::Put{key, NewValue(), version});
}

node::Operation Clients::DrawOperation(Client& client) {
  Random& random = around_.world.random();
  const bool stale = random.Chance(around_.swarm.stale_ppm);
  const uint32_t expiring_ppm = around_.swarm.expiring_ppm;
  if (expiring_ppm != 0 && random.Chance(expiring_ppm)) return expiring_.Draw(stale);
  if (random.Chance(300'000)) {
    const std::string& key = counters_[random.Below(counters_.size())];
    if (random.Chance(250'000)) return node::Get{.key = key, .stale = stale};
    return Writing(partition::Increment{key, static_cast<int64_t>(random.Between(1, 9))});
  }
  const std::string& key = registers_[random.Below(registers_.size())];
  const uint64_t dice = random.Below(100);
  if (dice < 35) return node::Get{.key = key, .stale = stale};
  if (dice < 60) return Writing(partition::Put{key, NewValue()});
  if (dice < 80) return DrawConditional(client, key);
  if (dice < 90) return DrawBatch(key);
  return Writing(partition::Delete{key});
}

// Each write of unknown outcome doubles the orders that the history of an expiring key may have.
bool Clients::MustLearnOutcome(const node::Operation& operation) const {
  const std::string_view key = KeyOf(operation);
  if (std::ranges::find(expiring(), key) == expiring().end()) return false;
  return std::ranges::count_if(history_, [key](const Op& op) {
           return op.state == OpState::kOpen && op.kind != OpKind::kGet && op.key == key;
         }) >= 2;
}

// An id is used again for puts alone: each has a value of its own, and so is another operation.
void Clients::Name(Client& client, Asked& asked) {
  auto& command = std::get<node::Command>(asked.operation);
  const KeyPlacement placement = around_.ledger.key_placement();
  const std::string_view key = KeyOf(asked.operation);
  const Index known = client.known[placement.PartitionOf(key)];
  asked.reuses = client.sequence > 0 && node::KindOf(asked.operation) == node::Kind::kPut &&
                 around_.world.random().Chance(around_.swarm.reused_ppm);
  if (!asked.reuses) ++client.sequence;
  command.id = node::RequestId{.client = client.id,
                               .sequence = client.sequence,
                               .done_below = client.sequence,
                               .base = placement.BaseFromIndex(key, known)};
  // The others are clients of earlier releases.
  if (around_.swarm.is_aged() && client.id % 4 != 0) command.id->base = AskForBase();
}

uint64_t Clients::AskForBase() {
  Process* process = AnyMachine().process();
  return process == nullptr ? 0 : process->node().ViewCluster(process->Now()).base;
}

// False: the request may have been applied, and nobody can tell any more.
bool Clients::TakeNamedBase(Asked& asked, const Refusal& refusal) {
  auto& id = std::get<node::Command>(asked.operation).id;
  if (!id || (asked.maybe_applied && !IsBroken(Rule::kRenewBase))) return false;
  id->base = std::stoull(refusal.metadata.at("base"));
  return true;
}

void Clients::AskSomething(Client& client) {
  World& world = around_.world;
  const auto asked = std::make_shared<Asked>();
  asked->operation = DrawOperation(client);
  asked->client = &client;
  asked->then = [this, &client] { ThinkAndAsk(client); };
  // Who is far allows for the way to the owner, and from there to a majority; and for some more
  // ways, as long as the nodes that are asked take one another for the owner.
  asked->budget = 24 * around_.swarm.distance +
                  world.Between(std::chrono::milliseconds(5), around_.swarm.budget_max);
  const bool is_write = std::holds_alternative<node::Command>(asked->operation);
  const bool must_learn = is_write && MustLearnOutcome(asked->operation);
  if (must_learn || (is_write && world.random().Chance(around_.swarm.named_ppm))) {
    Name(client, *asked);
    asked->persistent = must_learn || world.random().Chance(around_.swarm.persistent_ppm);
  }
  Begin(asked, AnyMachine());
}

void Clients::Ask(Machine& machine, const std::string& key, OpKind kind, Duration budget,
                  bool waits_once) {
  const auto asked = std::make_shared<Asked>();
  asked->waits_once = waits_once;
  asked->operation = node::Get{.key = key};
  if (kind == OpKind::kPut) asked->operation = Writing(partition::Put{key, NewValue()});
  if (kind == OpKind::kIncrement) asked->operation = Writing(partition::Increment{key, 1});
  asked->budget = budget;
  Begin(asked, machine);
}

void Clients::Await() {
  while (waiting_ > 0 && around_.world.Step()) {
  }
}

void Clients::Begin(const AskedPtr& asked, Machine& machine) {
  asked->first = history_.size();
  ++last_id_;
  for (Op& op : OpsOf(asked->operation)) {
    op.id = last_id_;
    op.node = machine.name();
    op.began = around_.world.now();
    around_.world.Trace("client", Describe(op));
    history_.push_back(std::move(op));
  }
  asked->count = history_.size() - asked->first;
  ++waiting_;
  Try(asked, machine);
}

void Clients::Try(const AskedPtr& asked, Machine& machine) {
  const uint32_t attempt = ++asked->attempt;
  around_.world.After(around_.network.DrawDelay(),
                      [this, &machine, asked, attempt] { Deliver(machine, asked, attempt); });
  around_.world.After(asked->budget + kTimeout, [this, asked, attempt] { Lost(asked, attempt); });
}

void Clients::Deliver(Machine& machine, const AskedPtr& asked, uint32_t attempt) {
  if (asked->ended || asked->attempt != attempt) return;
  if (machine.process() == nullptr) {  // Connection refused: it was never asked.
    last_refusal_ = machine.name() + " does not listen";
    return Refused(asked, attempt, false);
  }
  if (!asked->arrival) {
    const auto partition = around_.ledger.key_placement().PartitionOf(KeyOf(asked->operation));
    asked->arrival = Truth::Arrival{around_.truth.committed(partition), around_.clocks.TrueTime()};
  }
  machine.process()->Call(
      asked->operation, asked->budget, [this, asked, attempt](std::optional<node::Answer> answer) {
        if (answer) around_.truth.Answered(asked->operation, *asked->arrival, *answer);
        Network& network = around_.network;
        if (!network.is_calm() && around_.world.random().Chance(around_.swarm.lost_answer_ppm)) {
          return;
        }
        around_.world.After(network.DrawDelay(),
                            [this, asked, attempt, answer] { Answered(asked, attempt, answer); });
      });
}

void Clients::Answered(const AskedPtr& asked, uint32_t attempt,
                       const std::optional<node::Answer>& answer) {
  if (asked->ended || asked->attempt != attempt) return;
  if (!answer) return Lost(asked, attempt);
  const auto* refusal = std::get_if<Refusal>(&answer->result);
  if (refusal == nullptr) {
    NoteResult(*asked, *answer);
    return End(asked);
  }
  last_refusal_ = refusal->message;
  if (refusal->reason == Reason::kOverloaded && refusal->retry_after &&
      std::exchange(asked->waits_once, false)) {
    return around_.world.After(*refusal->retry_after, [this, asked] { Try(asked, AnyMachine()); });
  }
  // A clock that jumps ahead makes clients seem silent for days.
  const bool may_forget = around_.swarm.is_aged() || around_.swarm.clock_jumps.strikes();
  const bool absurd =
      (refusal->reason == Reason::kDataDamaged && !around_.swarm.damage.strikes()) ||
      refusal->reason == Reason::kInternal || refusal->reason == Reason::kStaleRequest ||
      (refusal->reason == Reason::kBaseTooOld && !may_forget) ||
      refusal->reason == Reason::kBadRequest || refusal->reason == Reason::kNodeTooOld ||
      (refusal->reason == Reason::kRequestIdReused && !asked->reuses);
  if (absurd) {
    around_.world.Fail(FailureKind::kWrong,
                       Describe(history_[asked->first]) + ": " + refusal->message);
  }
  asked->is_over = refusal->reason == Reason::kRequestIdReused ||
                   (refusal->reason == Reason::kBaseTooOld && !TakeNamedBase(*asked, *refusal));
  Refused(asked, attempt, refusal->reason == Reason::kOutcomeUnknown);
}

void Clients::NoteResult(Asked& asked, const node::Answer& answer) {
  for (size_t i = asked.first; i < asked.first + asked.count; ++i) {
    Op& op = history_[i];
    NoteAnswer(op, answer, around_.world.now());
    if (op.partition != around_.ledger.key_placement().PartitionOf(op.key)) {
      around_.world.Fail(FailureKind::kWrong, Describe(op) + ": served by the wrong partition");
    }
    if (asked.client == nullptr) continue;
    asked.client->versions[op.key] =
        op.kind == OpKind::kDelete && !op.mismatch ? 0 : op.version.value_or(0);
    Index& known = asked.client->known[op.partition];
    known = std::max(known, op.version.value_or(0));
  }
}

// No answer: it may have been applied.
void Clients::Lost(const AskedPtr& asked, uint32_t attempt) {
  Refused(asked, attempt, true);
}

void Clients::Refused(const AskedPtr& asked, uint32_t attempt, bool maybe_applied) {
  if (asked->ended || asked->attempt != attempt) return;
  asked->maybe_applied = asked->maybe_applied || maybe_applied;
  const auto* command = std::get_if<node::Command>(&asked->operation);
  const bool named = command != nullptr && command->id.has_value();
  const bool again = named && !asked->is_over && (asked->persistent || asked->attempt < kMaxTries);
  // Whoever was refused for certain may as well leave it at that.
  if (again && (asked->maybe_applied || around_.world.random().Chance(500'000))) {
    const uint32_t next = ++asked->attempt;
    around_.world.After(around_.world.Between(Duration::zero(), kTryAgainMax), [this, asked, next] {
      if (!asked->ended && asked->attempt == next) Try(asked, AnyMachine());
    });
    return;
  }
  for (size_t i = asked->first; i < asked->first + asked->count; ++i) {
    history_[i].state = asked->maybe_applied ? OpState::kOpen : OpState::kRefused;
  }
  End(asked);
}

void Clients::End(const AskedPtr& asked) {
  if (std::exchange(asked->ended, true)) return;
  --waiting_;
  for (size_t i = asked->first; i < asked->first + asked->count; ++i) {
    around_.world.Trace("client", Describe(history_[i]));
  }
  asked->then();
}

}  // namespace kvd::simulation
