#include "server/partition/snapshot.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "common/hash.h"
#include "common/sabotage.h"
#include "server/partition/history.h"
#include "server/storage/range_reader.h"

namespace kvd::partition {
namespace {

constexpr size_t kReadAtOnce = 64;  // Records per read.
constexpr uint64_t kPartBytesAtOnce = uint64_t{256} << 10U;

uint64_t SizeOf(const storage::StoredSession& session) {
  return 12 + session.state.size();
}

uint64_t SizeOf(const storage::StoredTransaction& transaction) {
  return 12 + transaction.state.size();
}

uint64_t SizeOf(const storage::StoredKey& value) {
  return 16 + value.key.size() + value.value.value.size();
}

uint64_t BytesOf(const storage::StoredKey& value) {
  return value.key.size() + value.value.value.size();
}

// Each read first loads a block of every unmerged file, and a block has at least one value. So a
// read takes many records and many bytes, unless its values would need too much memory.
bool IsEnoughForOneRead(size_t records, uint64_t bytes) {
  constexpr uint64_t kMinBytes = uint64_t{256} << 10U;
  constexpr uint64_t kMaxBytes = uint64_t{8} << 20U;
  return bytes >= (records < kReadAtOnce ? kMaxBytes : kMinBytes);
}

// Adds the values, and then their entries of the expiry index. The store is fastest in that order.
void AddReceivedValues(PartitionId partition, storage::Generation generation,
                       std::vector<storage::StoredKey>&& values, storage::StoreBatch& batch) {
  std::vector<storage::DueKey> expiring;
  batch.changes().reserve(batch.changes().size() + values.size());
  for (auto& [key, value] : values) {
    if (value.expires_at != 0) expiring.push_back({value.expires_at, key});
    batch.Add(storage::StoreBatch::Put{partition, generation, std::move(key), std::move(value)});
  }
  std::ranges::sort(expiring);
  for (storage::DueKey& entry : expiring) {
    batch.Add(storage::StoreBatch::SetDue{partition, generation, std::move(entry)});
  }
}

StatusOr<std::vector<storage::StoredTransaction>> TransactionsIn(
    const storage::PartitionSnapshot& stored) {
  if (!stored.applied().transactions) return std::vector<storage::StoredTransaction>();
  return stored.OpenRange({})->Transactions(stored.applied().generation);
}

StatusOr<std::string> HistoryIn(const storage::PartitionSnapshot& stored) {
  if (!stored.applied().reign_nonce) return std::string();
  KVD_ASSIGN_OR_RETURN(std::string state,
                       stored.OpenRange({})->Note(stored.applied().generation, History::kNote));
  KVD_RETURN_IF_ERROR(History::Decode(state).status());
  return state;
}

// Returns ChunkContents::End::ledger. DATA_LOSS unless `audit` has seen all keys and parts.
StatusOr<std::string> AuditedLedgerIn(PartitionId partition,
                                      const storage::PartitionSnapshot& stored,
                                      const PartAudit& audit) {
  if (!stored.applied().parts) return std::string();
  KVD_ASSIGN_OR_RETURN(const PartLedger ledger,
                       PartLedger::Load(*stored.OpenRange({}), stored.applied()));
  auto found = audit.Finish(ledger);
  if (found.ok() && *found != stored.applied().parts->live) {
    found = MakeStatus(StatusCode::kDataLoss, "a key is lost with all its parts");
  }
  if (!found.ok()) return Annotate(found.status(), fmt::format("partition {}", partition.value));
  return ledger.Replicated().Encode();
}

class Digest {
 public:
  void operator()(const storage::StoredSession& session) {
    Add(ByteWriter().U64(hash_).U64(session.client).String(session.state));
  }
  void operator()(const storage::StoredTransaction& transaction) {
    Add(ByteWriter().U64(hash_).U64(transaction.index).String(transaction.state));
  }
  void operator()(const storage::RangeRecord& record) {
    Add(ByteWriter()
            .Integers(hash_, record.head->version, record.head->expires_at, Hash64(record.value))
            .String(record.key));
    if (record.head->parts != 0) Add(ByteWriter().Integers(hash_, record.head->parts));
  }
  // Omits the generation, `snapshot_index`, the removals and the size estimate, which differ
  // between replicas.
  void operator()(const storage::AppliedRecord& applied) {
    Add(ByteWriter().U64(hash_).U64(applied.index).U64(applied.term));
    Add(ByteWriter().U64(hash_).U64(applied.floor).String(applied.configuration));
    Add(ByteWriter().U64(hash_).U64(applied.time));
    if (const auto& open = applied.transactions) {
      Add(ByteWriter().Integers(hash_, open->intents, open->records));
    }
  }
  void AddNote(std::string_view note) {
    if (!note.empty()) Add(ByteWriter().U64(hash_).Raw(note));
  }

  [[nodiscard]] uint64_t hash() const { return hash_; }

 private:
  void Add(const ByteWriter& bytes) { hash_ = Hash64(bytes.bytes()); }

  uint64_t hash_ = 0;
};

Status DigestAllButValues(const storage::PartitionSnapshot& stored, Digest& digest) {
  KVD_ASSIGN_OR_RETURN(const auto transactions, TransactionsIn(stored));
  for (const storage::StoredTransaction& transaction : transactions) digest(transaction);
  std::optional<uint64_t> client = 0;
  while (client) {
    KVD_ASSIGN_OR_RETURN(const auto sessions, stored.ScanSessions(*client, kReadAtOnce));
    for (const storage::StoredSession& session : sessions) digest(session);
    const bool end = sessions.size() < kReadAtOnce || sessions.back().client == ~uint64_t{0};
    client = end ? std::nullopt : std::optional(sessions.back().client + 1);
  }
  return OkStatus();
}

}  // namespace

Status CheckComplete(PartitionId partition, const storage::AppliedRecord& applied,
                     const storage::KeyCount& found) {
  if (!applied.size_estimate.IsMoreThan(found)) return OkStatus();
  return MakeStatus(StatusCode::kDataLoss,
                    fmt::format("partition {} has {}{} keys, and only {} can be read",
                                partition.value, applied.size_estimate.all ? "" : "about ",
                                applied.size_estimate.total().keys, found.all));
}

SnapshotReader::SnapshotReader(PartitionId partition,
                               std::unique_ptr<storage::PartitionSnapshot> stored)
    : partition_(partition), stored_(std::move(stored)) {}

StatusOr<bool> SnapshotReader::HasTransaction() {
  if (!transactions_) {
    KVD_ASSIGN_OR_RETURN(auto all, TransactionsIn(*stored_));
    transactions_.emplace(std::make_move_iterator(all.begin()), std::make_move_iterator(all.end()));
  }
  return !transactions_->empty() && !IsBroken(Rule::kSnapshotWithoutIntents);
}

StatusOr<bool> SnapshotReader::HasSession() {
  if (!sessions_.empty() || !next_client_) return !sessions_.empty();
  KVD_ASSIGN_OR_RETURN(auto sessions, stored_->ScanSessions(*next_client_, kReadAtOnce));
  const bool end = sessions.size() < kReadAtOnce || sessions.back().client == ~uint64_t{0};
  next_client_ = end ? std::nullopt : std::optional(sessions.back().client + 1);
  std::ranges::move(sessions, std::back_inserter(sessions_));
  return !sessions_.empty();
}

StatusOr<bool> SnapshotReader::HasValue() {
  if (!values_.empty() || !next_key_) return !values_.empty();
  uint64_t bytes = 0;
  const auto take = [&](const storage::RangeRecord& record) {
    if (!record.head) return true;
    values_.push_back(storage::StoredKeyOf(record));
    bytes += SizeOf(values_.back());
    if (IsEnoughForOneRead(values_.size(), bytes)) next_key_ = values_.back().key + '\0';
    return !next_key_;
  };
  const auto rest = stored_->OpenRange({*std::exchange(next_key_, std::nullopt)});
  KVD_RETURN_IF_ERROR(rest->Visit(point().generation, Direction::kForward, take));
  return !values_.empty();
}

StatusOr<bool> SnapshotReader::HasPart() {
  if (!parts_.empty()) return true;
  KVD_ASSIGN_OR_RETURN(auto parts, part_reader_.Next(*stored_, kPartBytesAtOnce));
  std::ranges::move(parts, std::back_inserter(parts_));
  return !parts_.empty();
}

StatusOr<std::string> SnapshotReader::Next(uint64_t max_bytes) {
  KVD_CHECK(!done_, "the last chunk has been read");
  ChunkContents chunk{.partition = partition_,
                      .index = point().index,
                      .term = point().term,
                      .sequence = sequence_++};
  uint64_t bytes = 0;
  const auto fits = [&](const auto& record) {
    const uint64_t with_it = bytes + SizeOf(record);
    return std::exchange(bytes, with_it) == 0 || with_it <= max_bytes;
  };
  while (true) {
    KVD_ASSIGN_OR_RETURN(const bool more, HasTransaction());
    if (!more) break;
    if (!fits(transactions_->front())) return EncodeChunk(chunk);
    chunk.transactions.push_back(std::move(transactions_->front()));
    transactions_->pop_front();
  }
  while (true) {
    KVD_ASSIGN_OR_RETURN(const bool more, HasSession());
    if (!more) break;
    if (!fits(sessions_.front())) return EncodeChunk(chunk);
    chunk.sessions.push_back(std::move(sessions_.front()));
    sessions_.pop_front();
    ++sent_sessions_;
  }
  while (true) {
    KVD_ASSIGN_OR_RETURN(const bool more, HasValue());
    if (!more) break;
    if (!fits(values_.front())) return EncodeChunk(chunk);
    chunk.values.push_back(std::move(values_.front()));
    values_.pop_front();
    sent_keys_.Add(chunk.values.back().key);
    sent_bytes_ += BytesOf(chunk.values.back());
    audit_.AddOwner(chunk.values.back().value.parts);
  }
  while (true) {
    KVD_ASSIGN_OR_RETURN(const bool more, HasPart());
    if (!more) break;
    if (!fits(parts_.front())) return EncodeChunk(chunk);
    audit_.AddRecord(parts_.front().key, parts_.front().value.value);
    chunk.parts.push_back(std::move(parts_.front()));
    parts_.pop_front();
  }
  KVD_ASSIGN_OR_RETURN(chunk.end, End());
  done_ = true;
  return EncodeChunk(chunk);
}

StatusOr<ChunkContents::End> SnapshotReader::End() const {
  KVD_RETURN_IF_ERROR(CheckComplete(partition_, point(), sent_keys_));
  ChunkContents::End end{.keys = sent_keys_.all,
                         .value_bytes = sent_bytes_,
                         .sessions = sent_sessions_,
                         .floor = point().floor,
                         .configuration = point().configuration,
                         .time = point().time,
                         .transactions = point().transactions};
  KVD_ASSIGN_OR_RETURN(end.history, HistoryIn(*stored_));
  KVD_ASSIGN_OR_RETURN(end.ledger, AuditedLedgerIn(partition_, *stored_, audit_));
  if (!transactions_->empty()) end.transactions.emplace();  // Only if the rule is broken.
  return end;
}

SnapshotWriter::SnapshotWriter(storage::Store& store, PartitionId partition,
                               storage::Generation in_use)
    : store_(&store), partition_(partition), generation_(in_use + 1) {}

Status SnapshotWriter::Begin() {
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::DropGeneration{partition_, generation_});
  return store_->Write(std::move(batch));
}

Status SnapshotWriter::Refuse(const ChunkContents& chunk, std::string_view why) const {
  return MakeStatus(StatusCode::kInvalidArgument,
                    fmt::format("chunk {} of the snapshot of partition {} at index {}: {}; begin "
                                "the snapshot again",
                                chunk.sequence, chunk.partition.value, chunk.index, why));
}

Status SnapshotWriter::Check(const ChunkContents& chunk) const {
  if (chunk.partition != partition_) {
    return Refuse(chunk, fmt::format("partition {} is being received", partition_.value));
  }
  if (chunk.index == 0) return Refuse(chunk, "nothing has no snapshot");
  if (next_sequence_ > 0 && (chunk.index != index_ || chunk.term != term_)) {
    return Refuse(chunk, fmt::format("the snapshot at index {} is being received", index_));
  }
  return OkStatus();
}

Status SnapshotWriter::CheckOrder(const ChunkContents& chunk) const {
  if (chunk.sequence != next_sequence_ || end_) {
    return Refuse(chunk, fmt::format("chunk {} should come next", next_sequence_));
  }
  if (!chunk.sessions.empty() && last_key_) return Refuse(chunk, "sessions come before values");
  std::optional<uint64_t> client = last_client_;
  for (const storage::StoredSession& session : chunk.sessions) {
    if (client && session.client <= *client) return Refuse(chunk, "its sessions are out of order");
    client = session.client;
  }
  const std::string* key = last_key_ ? &*last_key_ : nullptr;
  for (const storage::StoredKey& value : chunk.values) {
    if (key != nullptr && value.key <= *key) return Refuse(chunk, "its keys are out of order");
    if (value.value.version > chunk.index) return Refuse(chunk, "a version is above its index");
    key = &value.key;
  }
  return OkStatus();
}

void SnapshotWriter::Count(const ChunkContents& chunk) {
  index_ = chunk.index;
  term_ = chunk.term;
  ++next_sequence_;
  sums_.sessions += chunk.sessions.size();
  sums_.keys += chunk.values.size();
  for (const storage::StoredKey& value : chunk.values) {
    sums_.value_bytes += BytesOf(value);
    size_estimate_.Add(value.key, value.value.value.size());
    audit_.AddOwner(value.value.parts);
    if (value.value.has_parts()) owners_.Add(value.key);
  }
  if (!chunk.sessions.empty()) last_client_ = chunk.sessions.back().client;
  if (!chunk.values.empty()) last_key_ = chunk.values.back().key;
}

Status SnapshotWriter::CheckSums(const ChunkContents& chunk) const {
  if (chunk.end->transactions.value_or(storage::TransactionCounts{}) != open_.counts()) {
    return Refuse(chunk, "it ends with other transactions than have arrived");
  }
  if (sums_.keys == chunk.end->keys && sums_.value_bytes == chunk.end->value_bytes &&
      sums_.sessions == chunk.end->sessions) {
    return OkStatus();
  }
  return Refuse(chunk, fmt::format("it ends with {} keys, {} bytes and {} sessions, and {}, {} and "
                                   "{} have arrived",
                                   chunk.end->keys, chunk.end->value_bytes, chunk.end->sessions,
                                   sums_.keys, sums_.value_bytes, sums_.sessions));
}

Status SnapshotWriter::AddParts(ChunkContents& chunk, storage::StoreBatch& batch) {
  for (auto& [key, part] : chunk.parts) {
    audit_.AddRecord(key, part.value);
    batch.Add(storage::StoreBatch::Put{partition_, storage::PartTableOf(generation_),
                                       std::move(key), std::move(part)});
  }
  if (!chunk.end) return OkStatus();
  if (chunk.end->ledger.empty() && owners_.keys == 0) return audit_.Finish().status();
  KVD_ASSIGN_OR_RETURN(PartLedger sent, PartLedger::Decode(chunk.end->ledger));
  KVD_ASSIGN_OR_RETURN(parts_.emplace().live, audit_.Finish(sent));
  if (IsBroken(Rule::kSnapshotWithoutDrafts)) sent.drafts.clear();
  batch.Add(PartLedger{sent.last_id, sent.drafts, owners_}.Note(partition_, generation_));
  return OkStatus();
}

Status SnapshotWriter::Add(std::string_view bytes) {
  KVD_ASSIGN_OR_RETURN(ChunkContents chunk, DecodeChunk(bytes));
  KVD_RETURN_IF_ERROR(Check(chunk));
  if (chunk.sequence < next_sequence_) return OkStatus();
  KVD_RETURN_IF_ERROR(CheckOrder(chunk));
  for (const storage::StoredSession& session : chunk.sessions) {
    const Status sound = sessions_.Restore(session, chunk.index);
    if (!sound.ok()) return Refuse(chunk, Message(sound));
  }
  for (const storage::StoredTransaction& transaction : chunk.transactions) {
    const Status sound = open_.Restore(transaction);
    if (!sound.ok()) return Refuse(chunk, Message(sound));
  }
  Count(chunk);
  if (chunk.end) KVD_RETURN_IF_ERROR(CheckSums(chunk));

  storage::StoreBatch batch;
  if (const Status sound = AddParts(chunk, batch); !sound.ok()) {
    return Refuse(chunk, Message(sound));
  }
  if (chunk.end && !chunk.end->history.empty()) {
    const auto history = History::Decode(chunk.end->history);
    if (!history.ok()) return Refuse(chunk, Message(history.status()));
    reign_nonce_ = history->At(chunk.index).nonce;
    batch.Add(
        storage::StoreBatch::SetNote{partition_, generation_, History::kNote, chunk.end->history});
  }
  for (auto& [index, state] : chunk.transactions) {
    batch.Add(
        storage::StoreBatch::SetTransaction{partition_, generation_, index, std::move(state)});
  }
  for (storage::StoredSession& session : chunk.sessions) {
    batch.Add(storage::StoreBatch::PutSession{partition_, generation_, std::move(session)});
  }
  AddReceivedValues(partition_, generation_, std::move(chunk.values), batch);
  batch.MarkBulk();
  if (!batch.empty()) KVD_RETURN_IF_ERROR(store_->Write(std::move(batch)));
  end_ = std::move(chunk.end);
  return OkStatus();
}

storage::AppliedRecord SnapshotWriter::received() const {
  KVD_CHECK(complete(), "every chunk has been added");
  return {.index = index_,
          .term = term_,
          .generation = generation_,
          .size_estimate = size_estimate_,
          .configuration = end_->configuration,
          .floor = end_->floor,
          .snapshot_index = index_,
          .time = end_->time,
          .transactions = end_->transactions,
          .reign_nonce = reign_nonce_,
          .parts = parts_};
}

StatusOr<StateDigest> DigestOf(PartitionId partition, const storage::PartitionSnapshot& stored,
                               const storage::IsCancelled& is_cancelled) {
  Digest digest;
  digest(stored.applied());
  KVD_ASSIGN_OR_RETURN(const std::string history, HistoryIn(stored));
  digest.AddNote(history);
  KVD_RETURN_IF_ERROR(DigestAllButValues(stored, digest));
  storage::KeyCount keys;
  PartAudit audit;
  uint64_t bytes = 0;
  const auto add = [&](const storage::RangeRecord& record) {
    if (record.head) {
      digest(record);
      keys.Add(record.key);
      audit.AddOwner(record.head->parts);
      bytes += record.key.size() + record.value.size();
    }
    return !is_cancelled();
  };
  KVD_RETURN_IF_ERROR(
      stored.OpenRange({})->Visit(stored.applied().generation, Direction::kForward, add));
  for (LivePartReader reader; !is_cancelled();) {
    KVD_ASSIGN_OR_RETURN(const auto parts, reader.Next(stored, kPartBytesAtOnce));
    if (parts.empty()) break;
    for (const auto& [key, part] : parts) {
      digest(storage::RangeRecordOf(key, part));
      audit.AddRecord(key, part.value);
    }
  }
  if (is_cancelled()) return MakeStatus(StatusCode::kCancelled, "the node stops");
  KVD_RETURN_IF_ERROR(CheckComplete(partition, stored.applied(), keys));
  KVD_ASSIGN_OR_RETURN(const std::string ledger, AuditedLedgerIn(partition, stored, audit));
  digest.AddNote(ledger);
  if (const auto& parts = stored.applied().parts) bytes += parts->live.bytes;
  return StateDigest{digest.hash(), {keys.all, bytes}};
}

}  // namespace kvd::partition
