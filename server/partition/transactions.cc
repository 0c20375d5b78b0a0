#include "server/partition/transactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/sabotage.h"
#include "server/partition/command.h"

namespace kvd::partition {
namespace {

constexpr uint8_t kTransactionFormat = 1;

std::string EncodeStored(bool flag, const Command& command) {
  return ByteWriter().U8(kTransactionFormat).U8(flag ? 1 : 0).Take() + EncodeCommand(command);
}

Status MalformedTransaction(Index index) {
  return MakeStatus(
      StatusCode::kDataLoss,
      fmt::format("transaction of entry {}: fields are missing or make no sense", index));
}

}  // namespace

// A write that keeps an expiry time, or names one, erases its key if that time has passed.
Mutation Intent::Names() const {
  Mutation names;
  for (const KeyWrite& item : items) {
    if (!item.writes()) continue;
    const bool may_erase = item.action == KeyWrite::Action::kDelete || item.traits().computes ||
                           item.lifetime.kind != Lifetime::Kind::kUnset;
    names.writes.push_back(
        {.key = item.key,
         .action = may_erase ? KeyWrite::Action::kDelete : KeyWrite::Action::kPut,
         .is_plain = true});
  }
  return names;
}

Index Record::VoteOf(PartitionId partition) const {
  const auto vote = std::ranges::find(votes, partition, &Vote::partition);
  return vote == votes.end() ? 0 : vote->index;
}

std::string EncodeIntent(Intent& intent) {
  Command prepare{.mutation = Mutation(std::move(intent.items)),
                  .phase = Prepare{intent.attempt, intent.age}};
  std::string encoded = EncodeStored(intent.locks_expiring, prepare);
  intent.items = std::move(prepare.mutation.writes);
  return encoded;
}

std::string EncodeRecord(const Record& record) {
  return EncodeStored(false, {.mutation = {}, .phase = Decide{record.attempt, {}, record.votes}});
}

StatusOr<Transactions> Transactions::Load(const storage::RangeReader& reader,
                                          const storage::AppliedRecord& applied) {
  Transactions loaded;
  const storage::TransactionCounts expected = applied.transactions.value_or(loaded.counts());
  if (expected == loaded.counts()) return loaded;
  KVD_ASSIGN_OR_RETURN(const auto all, reader.Transactions(applied.generation));
  for (const storage::StoredTransaction& stored : all) KVD_RETURN_IF_ERROR(loaded.Restore(stored));
  if (expected == loaded.counts()) return loaded;
  return MakeStatus(StatusCode::kDataLoss,
                    fmt::format("{} transactions are open, and {} can be read",
                                expected.intents + expected.records, all.size()));
}

Status Transactions::Restore(const storage::StoredTransaction& stored) {
  ByteReader in(stored.state);
  const uint8_t format = in.U8().value_or(0);
  const uint8_t flag = in.U8().value_or(0);
  if (format > kTransactionFormat) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("a transaction has format {}, this kvd reads up to format {}; "
                                  "start the newer kvd that wrote it",
                                  format, kTransactionFormat));
  }
  KVD_ASSIGN_OR_RETURN(Command command, DecodeCommand(in.rest()));
  if (format == 0 || flag > 1 || !command.phase || list_.intents.contains(stored.index)) {
    return MalformedTransaction(stored.index);
  }
  if (const auto* prepare = std::get_if<Prepare>(&*command.phase)) {
    Add(std::make_shared<const Intent>(Intent{prepare->attempt, prepare->age, stored.index,
                                              std::move(command.mutation.writes), flag == 1}));
    return OkStatus();
  }
  auto* decide = std::get_if<Decide>(&*command.phase);
  if (decide == nullptr) return MalformedTransaction(stored.index);
  Add(std::make_shared<const Record>(
      Record{decide->attempt, stored.index, std::move(decide->votes)}));
  return OkStatus();
}

void Transactions::Add(std::shared_ptr<const Intent> intent) {
  for (const KeyWrite& item : intent->items) {
    intent_bytes_ += item.bytes();
    if (!item.writes() && IsBroken(Rule::kCheckTakesNoLock)) continue;
    if (item.is_append() && IsBroken(Rule::kAppliedAtFinish)) continue;
    locks_.emplace(item.key, Lock{intent.get(), item.writes()});
  }
  const Index vote = intent->vote;
  list_.intents.emplace(vote, std::move(intent));
}

void Transactions::Add(std::shared_ptr<const Record> record) {
  const Attempt attempt = record->attempt;
  list_.records.emplace(attempt, std::move(record));
}

std::shared_ptr<const Intent> Transactions::RemoveIntent(Index vote) {
  std::shared_ptr<const Intent> intent = std::move(list_.intents.extract(vote).mapped());
  for (const KeyWrite& item : intent->items) {
    intent_bytes_ -= item.bytes();
    for (auto [at, end] = locks_.equal_range(item.key); at != end;) {
      at = at->second.intent == intent.get() ? locks_.erase(at) : std::next(at);
    }
  }
  return intent;
}

void Transactions::Follow(const TransactionList& list) {
  for (auto at = list_.intents.begin(); at != list_.intents.end();) {
    const Index vote = (at++)->first;
    if (!list.intents.contains(vote)) RemoveIntent(vote);
  }
  for (const auto& [vote, intent] : list.intents) {
    if (!list_.intents.contains(vote)) Add(intent);
  }
  list_.records = list.records;
}

storage::TransactionCounts Transactions::counts() const {
  return {static_cast<uint32_t>(list_.intents.size()), static_cast<uint32_t>(list_.records.size())};
}

const Intent* Transactions::IntentOf(const Attempt& attempt) const {
  for (const auto& [vote, intent] : list_.intents) {
    if (intent->attempt == attempt) return intent.get();
  }
  return nullptr;
}

const Record* Transactions::RecordOf(const Attempt& attempt) const {
  const auto found = list_.records.find(attempt);
  return found == list_.records.end() ? nullptr : found->second.get();
}

const Intent* Transactions::LockOn(std::string_view key) const {
  const auto found = locks_.lower_bound(key);
  return found == locks_.end() || found->first != key ? nullptr : found->second.intent;
}

// A written key has no other lock.
const Intent* Transactions::WriterOf(std::string_view key) const {
  const auto found = locks_.find(key);
  return found != locks_.end() && found->second.writes ? found->second.intent : nullptr;
}

}  // namespace kvd::partition
