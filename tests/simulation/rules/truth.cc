#include "tests/simulation/rules/truth.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "common/bytes.h"
#include "server/partition/sessions.h"
#include "tests/simulation/rules/append_rules.h"

namespace kvd::simulation {
namespace {

bool HasTtl(const partition::KeyWrite& write) {
  return write.lifetime.kind == partition::Lifetime::Kind::kTtl ||
         write.lifetime.kind == partition::Lifetime::Kind::kTtlIfNew;
}

// 0: nothing was written.
Version VersionWrittenBy(const node::Result& result) {
  const auto* written = std::get_if<node::Written>(&result);
  return written != nullptr ? written->version : 0;
}

}  // namespace

void Truth::Fail(PartitionId partition, const std::string& what) {
  world_.Fail(FailureKind::kWrong, fmt::format("partition {}: {}", partition.value, what));
}

void Truth::Committed(PartitionId partition, Index index) {
  Index& committed = partitions_[partition].committed;
  committed = std::max(committed, index);
}

const Truth::Partition& Truth::At(PartitionId partition) const {
  static const Partition kUnused;
  const auto found = partitions_.find(partition);
  return found == partitions_.end() ? kUnused : found->second;
}

Index Truth::committed(PartitionId partition) const {
  return At(partition).committed;
}

void Truth::Applied(const std::string& who, const partition::ApplyJob& job,
                    const partition::Applied& applied) {
  Partition& known = partitions_[job.partition];
  for (size_t i = 0; i < job.entries.size(); ++i) {
    const storage::LogEntry& entry = job.entries[i];
    const partition::Outcome& outcome = applied.outcomes.at(i);
    if (entry.index == known.entries.size() + 1) {
      Append(job.partition, entry, outcome);
      continue;
    }
    if (entry.index > known.entries.size()) {
      return Fail(job.partition, fmt::format("{} applies entry {} and nobody has entry {}", who,
                                             entry.index, known.entries.size() + 1));
    }
    const Entry& first = known.entries[entry.index - 1];
    if (first.entry != entry) {
      Fail(job.partition, fmt::format("{} applies entry {} of term {}, others one of term {}", who,
                                      entry.index, entry.term, first.entry.term));
    }
    if (first.outcome != outcome) {
      Fail(job.partition, fmt::format("entry {} does something else on {}", entry.index, who));
    }
  }
}

void Truth::Append(PartitionId partition, const storage::LogEntry& entry,
                   const partition::Outcome& outcome) {
  Partition& known = partitions_[partition];
  Entry next{entry, outcome, std::nullopt, ++step_};
  if (entry.kind == storage::EntryKind::kCommand && !entry.payload.empty()) {
    auto command = partition::DecodeCommand(entry.payload);
    if (!command.ok()) {
      return Fail(partition, fmt::format("entry {} is no command", entry.index));
    }
    next.command = *std::move(command);
    PassTime(partition, known, next.command->now, entry.index);
    EndDrafts(partition, known);
  }
  next.time = known.time;
  if (next.command) Execute(partition, known, next);
  if (next.command && next.command->phase) {
    // A Decide that was not the one of its request aborts its attempt.
    const auto* decide = next.command->phase_as<partition::Decide>();
    if (decide != nullptr) Finish(partition, known, next, {decide->attempt});
    PassTime(partition, known, known.time, entry.index);  // For the keys that it has unlocked.
  }
  if (next.command) NoteDoubts(known, next);
  known.entries.push_back(std::move(next));
}

// Replicas note removals once there are reigns. A put with a past expiry time does not look whether
// its key exists.
void Truth::NoteDoubts(Partition& partition, const Entry& entry) {
  if (entry.command->phase_as<partition::BeginReign>() != nullptr) partition.has_reigns = true;
  for (const partition::KeyWrite& write : entry.command->mutation.writes) {
    const bool is_past =
        write.lifetime.kind == partition::Lifetime::Kind::kUntil && write.lifetime.ms <= entry.time;
    if (partition.changes.contains(write.key) && (is_past || !partition.has_reigns)) {
      partition.last_doubtful[write.key] = entry.entry.index;
    }
  }
}

// Each request is decided once, and its repetitions are answered with that.
void Truth::Execute(PartitionId id, Partition& partition, const Entry& entry) {
  const auto& request = entry.command->id;
  const bool stale = std::holds_alternative<partition::Stale>(entry.outcome.what) ||
                     std::holds_alternative<partition::BaseTooOld>(entry.outcome.what) ||
                     std::holds_alternative<partition::Reused>(entry.outcome.what);
  if (stale) return;
  if (std::holds_alternative<partition::Blocked>(entry.outcome.what)) {
    const auto is_locked = [&](const auto& write) { return intents_.Locks(id, write.key); };
    const PlacedAppends placed = PlaceAppends(entry.command->mutation, partition.present);
    if (std::ranges::any_of(placed.puts.writes, is_locked)) return;
    return Fail(id, fmt::format("entry {} is blocked by nothing", entry.entry.index));
  }
  if (!request) return Judge(id, partition, entry);
  const std::pair name(request->client, request->sequence);
  const auto found = partition.decided.find(name);
  const Entry* first =
      found != partition.decided.end() ? &partition.entries[found->second - 1] : nullptr;
  // A partition cannot notice that a client which it has forgotten uses an id for another
  // operation.
  const bool is_reused_unnoticed = first != nullptr && !entry.outcome.duplicate &&
                                   !first->command->purpose.Agrees(entry.command->purpose) &&
                                   first->time + partition::Sessions::kForgetAfterMs <= entry.time;
  if (first == nullptr || is_reused_unnoticed) {
    if (entry.outcome.duplicate) {
      Fail(id, fmt::format("entry {} is called a duplicate and is none", entry.entry.index));
    }
    partition.decided[name] = entry.entry.index;
    return Judge(id, partition, entry);
  }
  if (!entry.outcome.duplicate) {
    Fail(id, fmt::format("entry {} applies request {} of client {:x} a second time",
                         entry.entry.index, request->sequence, request->client));
  } else if (entry.outcome.what != first->outcome.what) {
    Fail(id, fmt::format("entry {} answers request {} of client {:x} otherwise than before",
                         entry.entry.index, request->sequence, request->client));
  }
}

void Truth::Judge(PartitionId id, Partition& partition, const Entry& entry) {
  const partition::Command& command = *entry.command;
  if (command.phase_as<partition::Prepare>() != nullptr) return JudgePrepare(id, partition, entry);
  if (command.phase_as<partition::Decide>() != nullptr) return JudgeDecide(id, partition, entry);
  if (const auto* finish = command.phase_as<partition::Finish>())
    return Finish(id, partition, entry, *finish);
  if (!command.phase) JudgeWrite(id, partition, entry, command.mutation);
}

void Truth::JudgeWrite(PartitionId id, Partition& partition, const Entry& entry,
                       const partition::Mutation& items) {
  const PlacedAppends placed = PlaceAppends(items, partition.present);
  const Version version = entry.entry.index;
  if (intents_.Conflicts(id, placed.puts)) {
    return Fail(id, fmt::format("entry {} uses a locked key", version));
  }
  Expected expected = Expect(placed.puts, partition.present, partition.drafts, version, entry.time);
  auto* written = std::get_if<partition::Written>(&expected.what);
  if (written != nullptr) written->bytes = placed.positions;
  if (entry.outcome.what != expected.what) {
    return Fail(id, fmt::format("entry {} does what it should not", version));
  }
  Take(partition, expected, version, clocks_.TrueTime());
}

void Truth::JudgePrepare(PartitionId id, Partition& partition, const Entry& entry) {
  const Index index = entry.entry.index;
  const partition::Mutation& asked = entry.command->mutation;
  const partition::Attempt& attempt = entry.command->phase_as<partition::Prepare>()->attempt;
  const bool is_home = attempt.home == id;
  const partition::Mutation items =
      is_home ? PlaceAppends(asked, partition.present).puts : SelectItems(asked, /*appends=*/false);
  What expected = Expect(items, partition.present, partition.drafts, index, entry.time).what;
  if (const Intents::Intent* known = intents_.Find(id, attempt)) {
    expected = partition::Prepared{known->vote};
  } else if (intents_.Conflicts(id, items)) {
    expected = partition::Blocked{};
  } else if (std::holds_alternative<partition::Written>(expected)) {
    expected = partition::Prepared{index};
    Intents::Intent intent{attempt, items, index};
    if (!is_home) intent.late_appends = SelectItems(asked, /*appends=*/true);
    intents_.Add(id, std::move(intent));
  }
  if (entry.outcome.what != expected)
    Fail(id, fmt::format("entry {} votes as it should not", index));
}

void Truth::JudgeDecide(PartitionId id, Partition& partition, const Entry& entry) {
  const auto& decide = *entry.command->phase_as<partition::Decide>();
  const partition::Mutation& items = entry.command->mutation;
  if (decide.has_items()) {
    JudgeWrite(id, partition, entry, items);
  } else if (items.has_appends()) {
    // The other items only name the keys of the home's intent.
    JudgeWrite(id, partition, entry, SelectItems(items, /*appends=*/true));
  }
  if (!std::holds_alternative<partition::Written>(entry.outcome.what)) return;
  for (const auto& [of, vote] : decide.votes) {
    Intents::Intent* intent = intents_.Find(of, decide.attempt);
    if (intent == nullptr || intent->vote != vote) {
      return Fail(id, fmt::format("entry {} commits what partition {} has aborted",
                                  entry.entry.index, of.value));
    }
    intent->is_committed = true;
    intent->committed_at = clocks_.TrueTime();
    if (of == id) Finish(id, partition, entry, {decide.attempt, vote});
  }
}

void Truth::Finish(PartitionId id, Partition& partition, const Entry& entry,
                   const partition::Finish& finish) {
  Intents::Intent* intent = intents_.Find(id, finish.attempt);
  if (intent == nullptr) return;
  const Index index = intent->finished = entry.entry.index;
  if (intent->is_committed != (finish.vote == intent->vote)) {
    return Fail(id, fmt::format("entry {} ends a transaction otherwise than its home", index));
  }
  if (!intent->is_committed) return;
  for (const partition::Mutation* items : {&intent->items, &intent->late_appends}) {
    const Expected expected = Expect(PlaceAppends(*items, partition.present).puts,
                                     partition.present, partition.drafts, index, entry.time);
    Take(partition, expected, index, intent->committed_at);
  }
}

void Truth::PassTime(PartitionId id, Partition& partition, UnixMillis time, Index index) {
  if (time > partition.time && clocks_.MustKeepTime(id) &&
      time > clocks_.TrueTime() + clocks_.Drift()) {
    Fail(id,
         fmt::format("entry {} is {} ms ahead of the true time", index, time - clocks_.TrueTime()));
  }
  partition.time = std::max(partition.time, time);
  std::vector<std::string> ended;
  for (const auto& [key, state] : partition.present) {
    if (state.end == 0 || state.end > partition.time) continue;
    if (!intents_.Locks(id, key)) {
      ended.push_back(key);
    } else if (!partition.changes[key].back().by_time) {
      partition.changes[key].push_back({index, std::nullopt, true});  // For watchers it is gone.
    }
  }
  for (const std::string& key : ended) {
    world_.Trace("truth", fmt::format("{} expires at entry {}", Quoted(key), index));
    Set(partition, key, index, {}, /*made_at=*/0);
  }
}

void Truth::EndDrafts(PartitionId id, Partition& partition) const {
  std::erase_if(partition.drafts, [&](const auto& each) {
    const DraftState& draft = each.second;
    return draft.written_at + draft_ms_ <= partition.time &&
           !intents_.WasWriting(id, {draft.key, draft.key + '\0'}, partition.entries.size());
  });
}

void Truth::Take(Partition& partition, const Expected& expected, Index index, UnixMillis made_at) {
  for (const auto& [key, state] : expected.changed) Set(partition, key, index, state, made_at);
  for (const auto& [id, draft] : expected.drafted) partition.drafts[id] = draft;
  for (const Index id : expected.attached) partition.drafts.erase(id);
}

// `made_at` is 0 if the key has expired.
void Truth::Set(Partition& partition, const std::string& key, Index index, const KeyState& state,
                UnixMillis made_at) {
  if (state.version == 0 && !partition.present.contains(key)) return;
  partition.changes[key].push_back({index,
                                    state.version != 0 ? std::optional(state.value) : std::nullopt,
                                    made_at == 0, made_at});
  partition.keys[key].emplace_back(index, state);
  partition.present.erase(key);
  if (state.version != 0) partition.present.emplace(key, state);
}

std::vector<std::string> Truth::Keys(PartitionId partition) const {
  std::vector<std::string> keys;
  for (const auto& [key, states] : At(partition).keys) keys.push_back(key);
  return keys;
}

testing::TrueKeys Truth::History(const node::WatchQuery& query, uint32_t partitions) const {
  testing::TrueKeys keys;
  for (uint32_t p = 0; p < partitions; ++p) {
    const Partition& partition = At(PartitionId{p});
    for (const auto& [key, changes] : partition.changes) {
      if (query.Matches(key)) keys[key] = {PartitionId{p}, changes};
    }
    for (const auto& [key, index] : partition.last_doubtful) {
      if (query.Matches(key)) keys[key].last_doubtful = index;
    }
  }
  return keys;
}

void Truth::Digest(const std::string& who, PartitionId partition, Index index, uint64_t digest) {
  const auto [known, fresh] = partitions_[partition].digests.emplace(index, digest);
  if (fresh || known->second == digest) return;
  Fail(partition, fmt::format("behind entry {} {} differs from others", index, who));
}

bool Truth::Was(PartitionId partition, const std::string& key, Index from, Index to,
                const std::function<bool(const KeyState&)>& fits) const {
  const auto& keys = At(partition).keys;
  const auto found = keys.find(key);
  if (found == keys.end()) return fits({});
  const auto& states = found->second;
  auto at = std::ranges::upper_bound(states, from, {}, [](const auto& each) { return each.first; });
  if (at == states.begin() ? fits({}) : fits(std::prev(at)->second)) return true;
  for (; at != states.end() && at->first <= to; ++at) {
    if (fits(at->second)) return true;
  }
  return false;
}

bool Truth::FitsWrite(const Partition& partition, const node::Operation& operation, Version version,
                      std::optional<int64_t> number) const {
  const auto* asked = std::get_if<partition::Command>(&operation);
  if (asked == nullptr || version == 0 || version > partition.entries.size()) return false;
  const Entry& entry = partition.entries[version - 1];
  if (!entry.command || entry.command->mutation != asked->mutation) return false;
  const auto& id = asked->id;
  if (id && (!entry.command->id || entry.command->id->client != id->client ||
             entry.command->id->sequence != id->sequence)) {
    return false;
  }
  const auto* written = std::get_if<partition::Written>(&entry.outcome.what);
  return written != nullptr && written->number == number && !entry.outcome.duplicate;
}

bool Truth::Fits(PartitionId partition, const node::Operation& operation, Index arrival,
                 const node::Result& result) const {
  const Index now = applied(partition);
  const std::string key(KeyOf(operation));
  const auto was_absent = [](const KeyState& state) { return state.version == 0; };
  if (const auto* found = std::get_if<node::Found>(&result)) {
    return Was(partition, key, arrival, now, [&](const KeyState& state) {
      return state.version != 0 && found->has_parts != state.parts.empty() &&
             state == KeyState{found->version, found->value, found->expires_at, state.parts};
    });
  }
  if (std::holds_alternative<node::Absent>(result)) {
    return Was(partition, key, arrival, now, was_absent);
  }
  if (const auto* mismatch = std::get_if<node::Mismatch>(&result)) {
    return Was(partition, mismatch->key, arrival, now,
               [&](const KeyState& state) { return state.version == mismatch->actual; });
  }
  const auto* written = std::get_if<node::Written>(&result);
  return written == nullptr ||
         FitsWrite(At(partition), operation, written->version, written->number);
}

void Truth::Answered(const node::Operation& operation, Arrival arrival,
                     const node::Answer& answer) {
  const auto* get = std::get_if<node::Get>(&operation);
  const Index from = get != nullptr && get->stale ? 0 : arrival.index;
  if (Fits(answer.partition, operation, from, answer.result))
    return JudgeLag(operation, arrival.time, answer);
  Fail(answer.partition,
       fmt::format("the answer about {} by {}, kind {}, is what was at no index from {} to {}",
                   Quoted(KeyOf(operation)), answer.owner, answer.result.index(), from,
                   applied(answer.partition)));
}

// A TTL that counts from a time long past ends early. A key that is read after its end ends late,
// which only a wrong clock excuses: beside a silent node, the slower of two clocks counts.
void Truth::JudgeLag(const node::Operation& operation, UnixMillis arrived,
                     const node::Answer& answer) {
  if (!clocks_.MustKeepTime(answer.partition)) return;
  const auto expect_recent = [&](UnixMillis time, std::string_view what) {
    if (time < arrived)
      world_.Trace("truth", fmt::format("a key {} {} ms ago", what, arrived - time));
    if (time + kMaxLagMs + clocks_.Drift() >= arrived) return;
    Fail(answer.partition,
         fmt::format("{} at {} {} {} ms before the request arrived", Quoted(KeyOf(operation)),
                     answer.owner, what, arrived - time));
  };
  if (const Version version = VersionWrittenBy(answer.result); version != 0) {
    const Entry& entry = At(answer.partition).entries[version - 1];
    if (std::ranges::none_of(entry.command->mutation.writes, HasTtl)) return;
    return expect_recent(entry.time, "gets a TTL that counts from");
  }
  const auto* found = std::get_if<node::Found>(&answer.result);
  if (found == nullptr || found->expires_at == 0 || !clocks_.are_all_right()) return;
  expect_recent(found->expires_at, "is read, but ended");
}

int64_t Truth::NumberAt(PartitionId partition, const std::string& key) const {
  const KeyStates& keys = present(partition);
  return keys.contains(key) ? std::strtoll(keys.at(key).value.c_str(), nullptr, 10) : 0;
}

}  // namespace kvd::simulation
