#include "server/partition/parts/ledger.h"

#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::partition {
namespace {

constexpr uint32_t kLedgerNote = 1000;  // Above the pages of removals.h.
constexpr char kStuckCounter = 127;

}  // namespace

// The top bits of a hash are equal within a partition.
size_t OwnerFilter::CounterOf(std::string_view key) {
  return Hash64(key) % kCounters;
}

void OwnerFilter::Add(std::string_view key) {
  if (keys++ == 0) counters.assign(kCounters, 0);
  char& counter = counters[CounterOf(key)];
  if (counter != kStuckCounter) ++counter;
}

void OwnerFilter::Remove(std::string_view key) {
  if (!MayHave(key)) return;
  char& counter = counters[CounterOf(key)];
  if (counter != kStuckCounter) --counter;
  if (--keys == 0) counters.clear();
}

StatusOr<PartLedger> PartLedger::Load(const storage::RangeReader& reader,
                                      const storage::AppliedRecord& applied) {
  if (!applied.parts) return PartLedger();
  KVD_ASSIGN_OR_RETURN(const std::string bytes, reader.Note(applied.generation, kLedgerNote));
  return Decode(bytes);
}

StatusOr<PartLedger> PartLedger::Decode(std::string_view bytes) {
  ByteReader in(bytes);
  const auto number = [&] { return in.U64().value_or(0); };
  const auto text = [&] { return std::string(in.String().value_or("")); };
  PartLedger ledger{.last_id = number(), .trash = {number(), number(), number()}};
  ledger.owners = {number(), text()};
  while (in.ok() && !in.exhausted()) {
    const Index index = number();
    ledger.drafts[index] = {text(), number(), number()};
  }
  const size_t counters = ledger.owners.keys == 0 ? 0 : OwnerFilter::kCounters;
  if (in.ok() && ledger.owners.counters.size() == counters) return ledger;
  return MakeStatus(StatusCode::kDataLoss, "the ledger of parts is missing or malformed");
}

std::string PartLedger::Encode() const {
  ByteWriter out;
  out.Integers(last_id, trash.first, trash.end, trash.next, owners.keys).String(owners.counters);
  for (const auto& [index, draft] : drafts) {
    out.U64(index).String(draft.key).Integers(draft.id, draft.expires_at);
  }
  return out.Take();
}

storage::StoreBatch::SetNote PartLedger::Note(PartitionId partition,
                                              storage::Generation generation) const {
  return {partition, generation, kLedgerNote, Encode()};
}

const Draft* PartLedger::FindDraft(Index draft, std::string_view key) const {
  const auto found = drafts.find(draft);
  return found != drafts.end() && found->second.key == key ? &found->second : nullptr;
}

}  // namespace kvd::partition
