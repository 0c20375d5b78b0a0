#include "tests/simulation/actors/transactors.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <sstream>
#include <utility>
#include <variant>

#include "common/hash.h"
#include "tests/simulation/actors/bankers.h"

namespace kvd::simulation {
namespace {

constexpr uint32_t kMostTransactions = 200;
constexpr const char* kFleetingKey = "x";

std::vector<std::string> KeysNamed(char kind, uint64_t count) {
  std::vector<std::string> keys;
  for (uint64_t i = 0; i < count; ++i) keys.push_back(fmt::format("{}{}", kind, i));
  return keys;
}

int64_t BalanceIn(const node::Found& account) {
  return std::strtoll(account.value.c_str(), nullptr, 10);
}

testing::NumberList NumbersIn(const node::Found& list) {
  testing::NumberList numbers;
  std::istringstream text(list.value);
  for (uint64_t number = 0; text >> number;) numbers.push_back(number);
  return numbers;
}

}  // namespace

struct Transactors::Backup {
  std::vector<std::string> tokens;
  Duration began{};
  Duration ended{};
  Then then;
  State state = {};
  uint32_t partition = 0;
  std::string after = {};
  uint32_t refusals = 0;

  // Between distant nodes, each refusal of a lost cut takes seconds.
  bool TriesAgain(Duration now) {
    return ++refusals < 20 && now < ended + std::chrono::seconds(40);
  }
};

Transactors::Transactors(const Surroundings& around, TransactionCalls::Machines& machines,
                         uint64_t seed)
    : around_(around),
      random_(seed ^ Hash64("transactions")),
      calls_(around, machines, random_, seed),
      accounts_(KeysNamed('a', random_.Between(2, 4))),
      lists_(KeysNamed('q', random_.Between(2, 5))),
      twins_(KeysNamed('t', 2)),
      focus_(random_.Below(2) == 0 ? Focus::kAll : static_cast<Focus>(random_.Between(1, 2))) {}

void Transactors::Start() {
  if (!around_.swarm.transacts) return;
  for (uint64_t clients = random_.Between(2, 8); clients > 0; --clients) ThinkAndAsk();
}

void Transactors::ThinkAndAsk() {
  // They begin in bursts, so that they meet one another.
  const Duration beat = around_.swarm.safety_phase / 40;
  const Duration pause =
      random_.Below(3) == 0 ? beat - around_.world.now() % beat : Duration::zero();
  around_.world.After(
      pause + around_.world.Between(Duration::zero(), around_.swarm.delay_max), [this] {
        if (stopped_ || asked_ >= kMostTransactions) return;
        AskSomething([this](bool has_worked) {
          asked_ += has_worked ? 1 : 0;
          around_.world.After(has_worked ? Duration::zero() : around_.swarm.safety_phase / 200,
                              [this] { ThinkAndAsk(); });
        });
      });
}

void Transactors::AskSomething(const Then& then) {
  if (around_.swarm.expiring_ppm != 0 && (focus_ == Focus::kOneKey || random_.Below(4) == 0)) {
    return random_.Below(2) == 0 ? WriteExpiring(then) : Get(kFleetingKey, then);
  }
  const uint64_t dice = random_.Below(100);
  const bool dies = random_.Below(8) == 0;
  if (focus_ == Focus::kTwins)
    return dice < 35 ? WriteTwins(then) : Look(twins_, /*reserves=*/dies, then);
  if (focus_ == Focus::kOneKey) return dice < 50 ? WriteTwins(then) : TouchTwin(then);
  if (dice < 4) return TransferBlindly(then);
  if (dice < 14) return Transfer(/*reserves=*/dice < 10, then);
  if (dice < 37) return Append(then);
  if (dice < 57) return WriteTwins(then);
  if (dice < 62) return Look(accounts_, /*reserves=*/dies, then);
  if (dice < 70) return Look(twins_, /*reserves=*/dies, then);
  if (dice < 75) return Look(DrawSome(lists_, lists_.size()), /*reserves=*/dies, then);
  if (dice < 88) return Get(DrawSome(dice < 79 ? lists_ : twins_, 1).front(), then);
  dice < 95 ? ScanLists(DrawSome(lists_, 1).front(), then) : BackUp(then);
}

// After a failure, a reserving client may try again in its place.
void Transactors::Transfer(bool reserves, const Then& then, node::Age earlier) {
  const Keys two = DrawSome(accounts_, 2);
  Read({.keys = two, .reserves = reserves, .reservation = earlier}, then,
       [this, two, then](const State& state, node::Age reservation) {
         auto amount = static_cast<int64_t>(random_.Between(1, 99));
         std::vector<node::KeyWrite> items;
         for (const std::string& key : two) {
           const node::Found& account = state.at(key);
           items.push_back({.key = key,
                            .value = std::to_string(BalanceIn(account) + amount),
                            .if_version = account.version});
           amount = -amount;
         }
         const auto on_written = [this, then, reservation](bool has_worked) {
           if (has_worked || reservation.stamp == 0 || random_.Below(3) == 0)
             return then(has_worked);
           Transfer(/*reserves=*/true, then, reservation);
         };
         Write(std::move(items), on_written, reservation);
       });
}

void Transactors::TransferBlindly(const Then& then) {
  const Keys two = DrawSome(accounts_, 2);
  const auto amount = static_cast<int64_t>(random_.Between(1, 99));
  Write({{.key = two[0], .action = node::KeyWrite::Action::kIncrement, .by = amount},
         {.key = two[1], .action = node::KeyWrite::Action::kIncrement, .by = -amount}},
        then);
}

// Without reservations, this would starve the transfers that read. A node with room for only a
// few requests would admit no others.
void Transactors::KeepAccountsBusy() {
  if (unfinished_transfers_ == 0 || around_.swarm.max_inflight_bytes < 100'000) return;
  TransferBlindly([this](bool has_worked) {
    if (has_worked) KeepAccountsBusy();
  });
}

// It appends to some lists on the condition that none of those that it has read has changed.
// Mostly it then looks for its append, which may not be finished yet.
void Transactors::Append(const Then& then) {
  const Keys keys = DrawSome(lists_, random_.Between(1, std::min<uint64_t>(3, lists_.size())));
  Read({.keys = keys, .reserves = random_.Below(3) == 0}, then,
       [this, keys, then](const State& state, node::Age reservation) {
         testing::AppendTransaction appender{.number = ++last_number_,
                                             .began = around_.world.now()};
         appender.appends.insert(keys[random_.Below(keys.size())]);
         partition::Mutation items;
         for (const std::string& key : keys) {
           const node::Found& list = state.at(key);
           appender.reads[key] = NumbersIn(list);
           if (random_.Below(2) == 0) appender.appends.insert(key);
           node::KeyWrite item{
               .key = key, .action = node::KeyWrite::Action::kCheck, .if_version = list.version};
           if (appender.appends.contains(key)) {
             item.action = node::KeyWrite::Action::kPut;
             item.value = fmt::format("{} {}", list.value, appender.number);
           }
           items.writes.push_back(std::move(item));
         }
         items.is_batch = keys.size() > 1 || reservation.stamp != 0;
         calls_.Write(
             {.mutation = items, .is_transaction = items.is_batch, .reservation = reservation},
             [this, appender, then](TransactionCalls::Outcome outcome) {
               history_.push_back(appender);
               history_.back().ended = around_.world.now();
               history_.back().outcome = outcome;
               const bool is_committed = outcome == TransactionCalls::Outcome::kCommitted;
               done_ += is_committed ? 1 : 0;
               if (!is_committed || random_.Below(3) == 0) return then(is_committed);
               const std::string& written = *appender.appends.rbegin();
               random_.Below(2) == 0 ? Get(written, then) : ScanLists(written, then);
             });
       });
}

void Transactors::WriteTwins(const Then& then) {
  const std::string value = std::to_string(++last_number_);
  std::vector<node::KeyWrite> items;
  for (const std::string& key : DrawSome(twins_, 2)) items.push_back({.key = key, .value = value});
  if (random_.Below(8) == 0) {
    for (node::KeyWrite& item : items)
      item = {.key = item.key, .action = node::KeyWrite::Action::kDelete};
  }
  Write(std::move(items), then);
}

// A plain write that meets the locks of transactions, and keeps the value.
void Transactors::TouchTwin(const Then& then) {
  const node::KeyWrite touch{.key = DrawSome(twins_, 1).front(),
                             .action = node::KeyWrite::Action::kTouch};
  calls_.Call(node::Command{.mutation = touch}, [then](const node::Result& result) {
    then(!std::holds_alternative<Refusal>(result));
  });
}

void Transactors::WriteExpiring(const Then& then) {
  using Kind = partition::Lifetime::Kind;
  const Duration longest = std::min<Duration>(around_.swarm.ttl_max, 20 * around_.swarm.delay_max);
  const partition::Lifetime ttl{
      Kind::kTtl, random_.Below(static_cast<uint64_t>(Milliseconds(longest)) + 1) + 1};
  const std::string value = std::to_string(++last_number_);
  std::vector<node::KeyWrite> items = {{.key = kFleetingKey, .value = value, .lifetime = ttl}};
  const uint64_t dice = random_.Below(10);
  if (dice < 2) return Write(std::move(items), then);
  if (dice == 2)
    items[0] = {.key = kFleetingKey, .action = node::KeyWrite::Action::kTouch, .lifetime = ttl};
  if (dice == 3 || dice > 7)
    items[0] = {.key = kFleetingKey, .action = node::KeyWrite::Action::kCheck, .if_exists = true};
  if (dice == 4) items[0].lifetime.kind = Kind::kTtlIfNew;
  if (dice == 5) items[0].lifetime = {Kind::kKeep};
  if (dice == 6) items[0] = {.key = kFleetingKey, .action = node::KeyWrite::Action::kDelete};
  for (const std::string& key : twins_) items.insert(items.begin(), {.key = key, .value = value});
  Write(std::move(items), then);
}

void Transactors::Write(std::vector<node::KeyWrite> items, const Then& then,
                        node::Age reservation) {
  calls_.Write({.mutation = partition::Mutation(std::move(items)),
                .is_transaction = true,
                .reservation = reservation},
               [this, then](TransactionCalls::Outcome outcome) {
                 const bool is_committed = outcome == TransactionCalls::Outcome::kCommitted;
                 done_ += is_committed ? 1 : 0;
                 then(is_committed);
               });
}

void Transactors::Look(const Keys& keys, bool reserves, const Then& then) {
  Read({.keys = keys, .reserves = reserves}, then, [then](const State&, node::Age) { then(true); });
}

void Transactors::Read(const node::AtomicRead& asked, const Then& failed,
                       std::function<void(const State&, node::Age)> use) {
  calls_.Call(asked, [this, keys = asked.keys, failed, then = std::move(use),
                      began = around_.world.now()](const node::Result& result) {
    const auto* read = std::get_if<node::Values>(&result);
    if (read == nullptr) return failed(false);
    State state;
    for (size_t i = 0; i < keys.size(); ++i) state[keys[i]] = read->values[i];
    Observe(state, began, around_.world.now());
    then(state, read->reservation);
  });
}

void Transactors::Get(const std::string& key, const Then& then) {
  calls_.Call(
      node::Get{key}, [this, key, then, began = around_.world.now()](const node::Result& result) {
        if (std::holds_alternative<Refusal>(result)) return then(false);
        const auto* found = std::get_if<node::Found>(&result);
        Observe({{key, found != nullptr ? *found : node::Found()}}, began, around_.world.now());
        then(true);
      });
}

void Transactors::ScanLists(const std::string& beside, const Then& then) {
  const KeyPlacement placement = around_.ledger.key_placement();
  const PartitionId partition = placement.PartitionOf(beside);
  State state;
  for (const std::string& key : lists_) {
    if (placement.PartitionOf(key) == partition) state[key];
  }
  const auto scan = std::get<node::Scan>(node::MakeScan({.prefix = "q", .partition = partition}));
  calls_.Call(scan,
              [this, state, then, began = around_.world.now()](const node::Result& result) mutable {
                const auto* page = std::get_if<node::ScanPage>(&result);
                if (page == nullptr || !page->next.empty()) return then(false);
                for (const node::ScanEntry& entry : page->entries)
                  state[entry.key] = {entry.value, entry.version};
                Observe(state, began, around_.world.now());
                then(true);
              });
}

void Transactors::BackUp(const Then& then) {
  calls_.Call(node::Cut{}, [this, then, began = around_.world.now()](const node::Result& result) {
    const auto* cut = std::get_if<node::CutTokens>(&result);
    if (cut == nullptr) return then(false);
    const auto backup =
        std::make_shared<Backup>(Backup{cut->tokens, began, around_.world.now(), then});
    for (const std::string& key : AllKeys()) backup->state[key];
    ReadOn(backup);
  });
}

void Transactors::ReadOn(const std::shared_ptr<Backup>& backup) {
  if (backup->partition == backup->tokens.size()) {
    int64_t sum = 0;
    for (const auto& [key, found] : backup->state)
      sum += key.starts_with(Bankers::kPrefix) ? BalanceIn(found) : 0;
    if (sum != 0)
      around_.world.Fail(FailureKind::kWrong, fmt::format("a backup of the bank sums to {}", sum));
    Observe(backup->state, backup->began, backup->ended);
    return backup->then(true);
  }
  const node::ScanRequest request{.after = backup->after,
                                  .limit = static_cast<uint32_t>(random_.Between(1, 20)),
                                  .partition = PartitionId{backup->partition},
                                  .backup = node::BackupQuery{},
                                  .cut = backup->tokens[backup->partition],
                                  .accepts_parts = true};
  calls_.Call(
      std::get<node::Scan>(node::MakeScan(request)), [this, backup](const node::Result& result) {
        const auto* page = std::get_if<node::ScanPage>(&result);
        if (page == nullptr)
          return backup->TriesAgain(around_.world.now()) ? ReadOn(backup) : backup->then(false);
        for (const node::ScanEntry& entry : page->entries)
          backup->state[entry.key] = {entry.value, entry.version};
        backup->after = page->next;
        if (page->next.empty()) ++backup->partition;
        ReadOn(backup);
      });
}

void Transactors::Observe(const State& state, Duration began, Duration ended) {
  ++done_;
  const auto has_all = [&](const Keys& keys) {
    return std::ranges::all_of(keys, [&](const std::string& key) { return state.contains(key); });
  };
  if (has_all(accounts_)) {
    int64_t sum = 0;
    for (const std::string& key : accounts_) sum += BalanceIn(state.at(key));
    if (sum != 0)
      around_.world.Fail(FailureKind::kWrong, fmt::format("the accounts sum to {}", sum));
  }
  if (has_all(twins_) && state.at(twins_[0]).value != state.at(twins_[1]).value) {
    around_.world.Fail(FailureKind::kWrong, "the twins differ");
  }
  testing::AppendTransaction reader{.number = ++last_number_, .began = began, .ended = ended};
  for (const std::string& key : lists_) {
    if (state.contains(key)) reader.reads[key] = NumbersIn(state.at(key));
  }
  if (!reader.reads.empty()) history_.push_back(std::move(reader));
}

Transactors::Keys Transactors::DrawSome(const Keys& keys, size_t count) {
  Keys drawn = keys;
  for (size_t i = 0; i < count; ++i) std::swap(drawn[i], drawn[i + random_.Below(keys.size() - i)]);
  drawn.resize(count);
  return drawn;
}

Transactors::Keys Transactors::AllKeys() const {
  Keys keys = accounts_;
  for (const Keys* more : {&lists_, &twins_}) keys.insert(keys.end(), more->begin(), more->end());
  return keys;
}

bool Transactors::Finish() {
  if (!around_.swarm.transacts || around_.world.failure()) return false;
  calls_.BePatient();
  calls_.Persist([this](const Then& then) { Look(accounts_, /*reserves=*/true, then); });
  for (int client = 0; client < 12; ++client)
    calls_.Persist([this](const Then& then) { WriteTwins(then); });
  for (int client = 0; client < 4; ++client) {
    ++unfinished_transfers_;
    KeepAccountsBusy();
    calls_.Persist([this](const Then& then) {
      Transfer(/*reserves=*/true, [this, then](bool has_worked) {
        if (has_worked) --unfinished_transfers_;
        then(has_worked);
      });
    });
  }
  calls_.Persist([this](const Then& then) { BackUp(then); });
  calls_.AwaitAll();
  calls_.Persist([this](const Then& then) { Look(AllKeys(), /*reserves=*/false, then); });
  calls_.AwaitAll();
  const std::string wrong = testing::JudgeAppends(history_);
  if (!wrong.empty()) around_.world.Fail(FailureKind::kWrong, "the lists: " + wrong);
  return true;
}

}  // namespace kvd::simulation
