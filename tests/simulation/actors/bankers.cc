#include "tests/simulation/actors/bankers.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <utility>
#include <variant>

#include "common/features.h"
#include "common/hash.h"

namespace kvd::simulation {
namespace {

using Action = node::KeyWrite::Action;

constexpr std::array kBranches = {"b/a/", "b/c/", "b/{t}/", "b/{u}/"};

node::KeyWrite Booking(const std::string& account, int64_t balance) {
  return {.key = account, .value = std::to_string(balance)};
}

int64_t SumOf(const std::map<std::string, int64_t>& balances) {
  int64_t sum = 0;
  for (const auto& [account, balance] : balances) sum += balance;
  return sum;
}

// Whether a client that has reserved a range must commit, even if others never stop writing it.
// Beside such writers an aged partition forgets so fast that it refuses every request id. A node
// without peers knows of no distance, so its reservations lapse before a distant client is back.
bool MustTurnsWin(const Surroundings& around) {
  const Swarm& swarm = around.swarm;
  const bool may_be_alone = swarm.nodes == 1 || swarm.operations.strikes();
  return around.ledger.Permits(Feature::kReservedRanges) && !swarm.is_aged() &&
         (swarm.distance == Duration::zero() || !may_be_alone);
}

}  // namespace

Bankers::Bankers(const Surroundings& around, TransactionCalls::Machines& machines, uint64_t seed)
    : around_(around),
      random_(seed ^ Hash64("bank")),
      calls_(around, machines, random_, seed),
      snapshots_(around, calls_, random_, kPrefix),
      habits_{&Bankers::TakeCut} {
  for (const auto habit :
       {&Bankers::Rebook, &Bankers::CloseBranch, &Bankers::Report, &Bankers::Audit,
        &Bankers::OpenIfEmpty, &Bankers::TransferBlindly, &Bankers::WritePass, &Bankers::Browse}) {
    habits_.insert(habits_.end(), size_t{1} << (2 * random_.Below(3)), habit);
  }
  habits_.insert(habits_.end(), 4, &Bankers::WritePass);
  habits_.insert(habits_.end(), 4, &Bankers::Browse);
  if (around.swarm.renews_leases) habits_.insert(habits_.end(), 8, &Bankers::WriteLease);
  if (around.swarm.reserves_ranges) habits_.insert(habits_.end(), 6, &Bankers::RebookInTurn);
  if (!around.swarm.reads_atomic_pages && !around.swarm.reads_named_keys) return;
  if (around.swarm.reads_atomic_pages) habits_.insert(habits_.end(), 8, &Bankers::ReadAtomicPage);
  habits_.insert(habits_.end(), size_t{2} << (2 * random_.Below(3)), &Bankers::ReadBesideWriters);
}

void Bankers::Start() {
  if (around_.swarm.bank_operations == 0) return;
  for (uint64_t clients = random_.Between(2, 6); clients > 0; --clients) ThinkAndAsk();
}

void Bankers::Stop() {
  stopped_ = true;
  snapshots_.Stop();
}

// They begin in bursts, so that they meet one another, and spread these over the run.
void Bankers::ThinkAndAsk() {
  World& world = around_.world;
  const Duration beat = around_.swarm.safety_phase / 12;
  const bool is_ahead =
      answered_ * around_.swarm.safety_phase > around_.swarm.bank_operations * (world.now() + beat);
  const Duration pause = is_ahead ? beat - world.now() % beat : Duration::zero();
  world.After(pause + world.Between(Duration::zero(), around_.swarm.delay_max), [this, &world] {
    if (stopped_ || answered_ >= around_.swarm.bank_operations) return;
    AskSomething([this, &world](bool has_worked) {
      answered_ += has_worked ? 1 : 0;
      world.After(has_worked ? Duration::zero() : around_.swarm.safety_phase / 60,
                  [this] { ThinkAndAsk(); });
    });
  });
}

void Bankers::AskSomething(const Then& then) {
  (this->*habits_[random_.Below(habits_.size())])(then);
}

void Bankers::Rush() {
  if (answered_++ >= around_.swarm.bank_operations) return;
  AskSomething([this](bool /*has_worked*/) { Rush(); });
}

std::string Bankers::DrawBranch() {
  return kBranches[random_.Below(kBranches.size())];
}

std::string Bankers::DrawPrefix() {
  return random_.Below(2) == 0 ? kPrefix : DrawBranch();
}

std::string Bankers::DrawAccount(const std::string& prefix) {
  const std::string branch = prefix == kPrefix ? DrawBranch() : prefix;
  return branch + std::to_string(random_.Below(2));
}

void Bankers::Rebook(const Then& then) {
  const std::string prefix = DrawPrefix();
  Scan(prefix, then, [this, prefix, then](const Books& books) { RebookWith(prefix, books, then); });
}

// Either account may be opened by this, and the first may be closed.
void Bankers::RebookWith(const std::string& prefix, const Books& books, const Then& then) {
  const std::string from = DrawAccount(prefix);
  std::string to = from;
  while (to == from) to = DrawAccount(prefix);
  std::map<std::string, int64_t> balances = books.balances;
  const bool closes = random_.Below(2) == 0;
  const int64_t amount = closes ? balances[from] : static_cast<int64_t>(random_.Between(1, 99));
  Items items = {Booking(from, balances[from] - amount), Booking(to, balances[to] + amount)};
  if (closes) items.front() = {.key = from, .action = Action::kDelete};
  Commit(books, std::move(items), then);
}

void Bankers::RebookInTurn(const Then& then) {
  const std::string prefix = DrawPrefix();
  node::AtomicRead turn{.keys = {},
                        .reserves = true,
                        .ranges = {{KeyRange::OfPrefix(prefix)}},
                        .excludes_writers = random_.Below(2) == 0};
  if (random_.Below(3) == 0) turn.keys.push_back(DrawAccount(prefix));
  if (random_.Below(8) != 0) return TakeTurn(prefix, turn, then);
  // This client dies in its turn, and leaves its reservation to lapse.
  calls_.Call(turn, [then](const node::Result& /*result*/) { then(true); });
}

// After a failure it either tries again in its place and keeps writers out, or releases the range.
void Bankers::TakeTurn(const std::string& prefix, const node::AtomicRead& turn, const Then& then) {
  // This ends a starving run long before its deadline, which would take many minutes to reach.
  if (awaited_turns_ > 0 && ++turns_among_writers_ > 200) {
    around_.world.Fail(FailureKind::kNoProgress, "after healing, writers starve a reserved range");
  }
  calls_.Call(turn, [this, prefix, turn, then](const node::Result& result) {
    const auto* read = std::get_if<node::Values>(&result);
    if (read == nullptr) return then(false);
    node::AtomicRead next = turn;
    next.reservation = read->reservation;
    const Then on_end = [this, prefix, next, then](bool has_worked) mutable {
      if (has_worked) return then(true);
      next.reserves = random_.Below(3) != 0;
      if (!next.reserves) return calls_.Call(next, [then](const node::Result&) { then(false); });
      next.excludes_writers = true;
      TakeTurn(prefix, next, then);
    };
    Scan(prefix, on_end, [this, prefix, age = read->reservation, on_end](Books books) {
      books.reservation = age;
      RebookWith(prefix, books, on_end);
    });
  });
}

// Most writes renew the lease, by a touch or by a put of its usual value.
void Bankers::WriteLease(const Then& then) {
  constexpr uint64_t kThirtyDaysMs = uint64_t{30} * 24 * 3600 * 1000;
  node::KeyWrite write = Booking(DrawBranch() + "l", 0);
  const uint64_t dice = random_.Below(8);
  if (dice < 3) write = {.key = write.key, .action = Action::kTouch};
  if (dice > 5) write.value += fmt::format(" for {}", random_.Below(1000));
  write.lifetime = {partition::Lifetime::Kind::kTtl, kThirtyDaysMs};
  calls_.Call(node::Command{.mutation = write}, [then](const node::Result& result) {
    then(!std::holds_alternative<Refusal>(result));
  });
}

void Bankers::CloseBranch(const Then& then) {
  const std::string branch = DrawBranch();
  Scan(branch, then, [this, branch, then](const Books& books) {
    std::string heir = branch;
    while (heir.starts_with(branch)) heir = DrawAccount(kPrefix);
    Items items;
    for (const auto& [key, balance] : books.balances)
      items.push_back({.key = key, .action = Action::kDelete});
    items.push_back({.key = heir, .action = Action::kIncrement, .by = SumOf(books.balances)});
    Commit(books, std::move(items), then);
  });
}

// It writes nothing in its ranges, so others may do that as soon as they are checked.
void Bankers::Report(const Then& then) {
  Scan(DrawPrefix(), then, [this, then](const Books& books) {
    Items items = {Booking(fmt::format("m{}", random_.Below(4)), SumOf(books.balances))};
    if (random_.Below(2) == 0) items.push_back(Booking("m", 0));
    Commit(books, std::move(items), then);
  });
}

void Bankers::Audit(const Then& then) {
  const std::string prefix = DrawPrefix();
  Scan(prefix, then, [this, prefix, then](const Books& books) {
    const RangeTransaction asked{books.sights, around_.truth.step()};
    const int64_t sum = prefix == kPrefix ? SumOf(books.balances) : 0;
    calls_.Call(node::RangeRead{node::HoldPurpose::kCheck, books.checks},
                [this, asked, sum, then](const node::Result& result) {
                  const auto* read = std::get_if<node::RangesRead>(&result);
                  if (read == nullptr) return then(false);
                  ++checked_;
                  if (!read->failed_start && sum != 0)
                    Judge(fmt::format("confirms the sum {}", sum));
                  Judge(JudgeChecks(AllMoments(), asked, around_.truth.step(), read->failed_start));
                  then(true);
                });
  });
}

void Bankers::OpenIfEmpty(const Then& then) {
  const std::string branch = DrawBranch();
  const KeyRange accounts{branch + "0", branch + "9"};
  Books books{.checks = {{accounts}}, .sights = {{accounts}}};
  if (random_.Below(2) == 0) {
    const KeyRange passes = KeyRange::OfPrefix(DrawBranch() + "p");
    books.checks.push_back({passes});
    books.sights.push_back({passes});
  }
  Commit(books, {Booking(DrawAccount(branch), 0)}, then);
}

// Some depend on a pass, which keeps that from expiring, or fails the transfer after other votes.
void Bankers::TransferBlindly(const Then& then) {
  const std::string from = DrawAccount(kPrefix);
  std::string to = from;
  while (to == from) to = DrawAccount(kPrefix);
  const auto amount = static_cast<int64_t>(random_.Between(1, 99));
  Items items = {{.key = from, .action = Action::kIncrement, .by = -amount},
                 {.key = to, .action = Action::kIncrement, .by = amount}};
  if (random_.Below(2) == 0)
    items.push_back({.key = DrawBranch() + "p", .action = Action::kCheck, .if_exists = true});
  Write(std::move(items), then);
}

void Bankers::WritePass(const Then& then) {
  const Swarm& swarm = around_.swarm;
  node::KeyWrite write = Booking(DrawBranch() + "p", 0);
  if (random_.Below(3) == 0) {
    write = {.key = write.key, .action = Action::kDelete};
  } else if (swarm.expiring_ppm != 0) {
    const Duration longest = std::min(swarm.ttl_max, 40 * (swarm.delay_max + swarm.distance));
    write.lifetime = {partition::Lifetime::Kind::kTtl,
                      random_.Below(static_cast<uint64_t>(Milliseconds(longest)) + 1) + 1};
  }
  calls_.Call(node::Command{.mutation = write}, [then](const node::Result& result) {
    then(!std::holds_alternative<Refusal>(result));
  });
}

void Bankers::Browse(const Then& then) {
  std::vector<KeyRange> ranges = {KeyRange::OfPrefix(DrawPrefix())};
  while (ranges.size() < 3 && random_.Below(3) == 0)
    ranges.push_back(KeyRange::OfPrefix(DrawBranch()));
  snapshots_.Browse(ranges, then);
}

void Bankers::ReadAtomicPage(const Then& then) {
  pages_.Read(DrawPrefix(), then);
}

void Bankers::ReadBesideWriters(const Then& then) {
  pages_.ReadBesideWriters(then);
}

// Only its Marks matter here. The Transactors read cuts.
void Bankers::TakeCut(const Then& then) {
  calls_.Call(node::Cut{}, [then](const node::Result& /*result*/) { then(true); });
}

void Bankers::Scan(const std::string& prefix, const Then& failed, const Use& use) {
  const uint64_t limit = random_.Below(3) == 0 ? random_.Between(2, 6) : 0;
  ScanOn({.prefix = prefix,
          .limit = static_cast<uint32_t>(limit),
          .direction = random_.Below(2) == 0 ? Direction::kForward : Direction::kReverse,
          .wants_stamp = true,
          .atomic = around_.swarm.reads_atomic_pages && random_.Below(2) == 0},
         {}, failed, use);
}

void Bankers::ScanOn(const node::ScanRequest& request, const Books& books, const Then& failed,
                     const Use& use) {
  const Truth::Step began = around_.truth.step();
  const auto on_answer = [this, request, began, books, failed, use](const node::Result& result) {
    const auto* page = std::get_if<node::ScanPage>(&result);
    if (page == nullptr || books.checks.size() == node::kMaxRanges) return failed(false);
    if (request.atomic) pages_.Judge(request, began, *page);
    Books more = books;
    more.checks.push_back(node::DecodeStamp(page->stamp).value());
    if (!more.checks.back().compares_values && !around_.swarm.begins_old) {
      Judge("would fail at the renewal of a key, because its stamp does not compare values");
    }
    more.sights.push_back(SightOf(request, *page));
    for (const node::ScanEntry& entry : page->entries) {
      more.balances[entry.key] = std::strtoll(entry.value.c_str(), nullptr, 10);
    }
    if (page->next.empty()) return use(more);
    node::ScanRequest next = request;
    next.after = page->next;
    ScanOn(next, more, failed, use);
  };
  calls_.Call(std::get<node::Scan>(node::MakeScan(request)), on_answer);
}

void Bankers::Commit(const Books& books, Items items, const Then& then) {
  node::Command command{.id = calls_.DrawId(!books.checks.empty()),
                        .mutation = partition::Mutation(std::move(items)),
                        .is_transaction = true,
                        .ranges = books.checks};
  command.reservation = books.reservation;
  RangeTransaction& asked =
      transactions_.emplace_back(RangeTransaction{books.sights, around_.truth.step(), command});
  calls_.Write(std::move(command), [this, &asked, then](TransactionCalls::Outcome outcome) {
    asked.outcome = outcome;
    const bool is_committed = outcome == TransactionCalls::Outcome::kCommitted;
    checked_ += is_committed ? 1 : 0;
    then(is_committed);
  });
}

void Bankers::Write(Items items, const Then& then) {
  calls_.Write({.mutation = partition::Mutation(std::move(items)), .is_transaction = true},
               [then](TransactionCalls::Outcome outcome) {
                 then(outcome == TransactionCalls::Outcome::kCommitted);
               });
}

Moments Bankers::AllMoments() const {
  return {around_.truth, {.key = kPrefix}, around_.swarm.partitions};
}

void Bankers::Judge(const std::string& wrong) {
  if (!wrong.empty()) around_.world.Fail(FailureKind::kWrong, "a range check " + wrong);
}

void Bankers::Enlist(const std::string& branch, int client, const Then& then) {
  Scan(branch, then, [=, this](const Books& books) {
    Commit(books, {Booking(branch + std::to_string(client), 0)}, then);
  });
}

void Bankers::CrowdOneRange() {
  const std::string branch = DrawBranch() + "q";
  for (int client = 0; client < 16; ++client)
    calls_.Persist([=, this](const Then& then) { Enlist(branch, client, then); });
  calls_.AwaitAll();
}

// Without reservations that exclude writers, the others would starve these clients.
void Bankers::TakeTurnsAmongWriters() {
  const std::string branch = DrawBranch();
  const node::AtomicRead turn{
      .keys = {}, .reserves = true, .ranges = {{KeyRange::OfPrefix(branch)}}};
  for (awaited_turns_ = 0; awaited_turns_ < 4; ++awaited_turns_) {
    calls_.Persist([=, this](const Then& then) {
      TakeTurn(branch, turn, [this, then](bool has_worked) {
        if (has_worked) --awaited_turns_;
        then(has_worked);
      });
    });
  }
  for (int writer = 0; writer < 2; ++writer) KeepBranchBusy(branch);
  calls_.AwaitAll();
}

void Bankers::KeepBranchBusy(const std::string& branch) {
  if (awaited_turns_ == 0) return;
  calls_.Call(node::Command{.mutation = Booking(branch + "p", 0)},
              [this, branch](const node::Result& result) {
                if (!std::holds_alternative<Refusal>(result)) KeepBranchBusy(branch);
              });
}

// The next snapshot comes before any sweep, and no other entry moves the partition's time.
void Bankers::LetAPassExpire() {
  constexpr uint64_t kTtlMs = 20;
  node::KeyWrite pass = Booking(DrawBranch() + "p", 0);
  pass.lifetime = {partition::Lifetime::Kind::kTtl, kTtlMs};
  Write({pass}, [](bool /*has_worked*/) {});
  calls_.AwaitAll();
  around_.world.RunFor(SnapshotReaders::CalmLag(around_) + std::chrono::milliseconds(2 * kTtlMs));
}

bool Bankers::Finish() {
  const Swarm& swarm = around_.swarm;
  if (swarm.bank_operations == 0 || around_.world.failure()) return false;
  calls_.BePatient();
  // Ranges count as large requests, for which a tiny limit leaves no room beside open watches.
  if (swarm.max_inflight_bytes >= 100'000) {
    for (int client = 0; client < 6; ++client) Rush();
    calls_.AwaitAll();
    // Each of its rounds has one winner, and all others fail in turn. Far apart, that takes
    // minutes.
    if (random_.Below(3) == 0 && swarm.distance == Duration::zero()) CrowdOneRange();
    if (swarm.reserves_ranges && MustTurnsWin(around_)) TakeTurnsAmongWriters();
    if (swarm.expiring_ppm != 0) LetAPassExpire();
    for (const bool is_replicated : {false, true}) {
      calls_.Persist([=, this](const Then& then) { snapshots_.ReadAll(is_replicated, then); });
      calls_.AwaitAll();
    }
  }
  const Moments moments = AllMoments();
  for (const RangeTransaction& asked : transactions_) {
    const PartitionId home =
        around_.ledger.key_placement().PartitionOf(asked.command.mutation.writes.front().key);
    Judge(JudgeDecision(around_.truth, moments, home, asked));
  }
  return true;
}

}  // namespace kvd::simulation
