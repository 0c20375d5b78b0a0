// Implements EncodeChunk() and DecodeChunk() of snapshot.h.

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"
#include "server/partition/snapshot.h"

namespace kvd::partition {
namespace {

constexpr uint8_t kChunkFormatWithoutTimes = 1;
constexpr uint8_t kChunkFormatWithTimes = 2;
constexpr uint8_t kChunkFormatWithTransactions = 3;
constexpr uint8_t kChunkFormatWithHistory = 4;
constexpr uint8_t kChunkFormat = 5;
constexpr size_t kChecksumBytes = 4;

Status Damaged(std::string_view why) {
  return MakeStatus(StatusCode::kDataLoss,
                    fmt::format("chunk of a snapshot: damaged ({}); send it again", why));
}

bool HasTimes(const ChunkContents& chunk) {
  const auto expires = [](const storage::StoredKey& one) { return one.value.expires_at != 0; };
  return (chunk.end && chunk.end->time != 0) || std::ranges::any_of(chunk.values, expires);
}

bool HasParts(const ChunkContents& chunk) {
  return (chunk.end && !chunk.end->ledger.empty()) || !chunk.parts.empty() ||
         std::ranges::any_of(chunk.values, &storage::StoredValue::has_parts,
                             &storage::StoredKey::value);
}

// The oldest format that can hold the chunk, so that earlier releases can read it.
uint8_t FormatFor(const ChunkContents& chunk) {
  if (HasParts(chunk)) return kChunkFormat;
  if (chunk.end && !chunk.end->history.empty()) return kChunkFormatWithHistory;
  if (!chunk.transactions.empty() || (chunk.end && chunk.end->transactions)) {
    return kChunkFormatWithTransactions;
  }
  return HasTimes(chunk) ? kChunkFormatWithTimes : kChunkFormatWithoutTimes;
}

// Counts are not trusted: memory is allocated only for records that are really present.
template <typename SessionOrTransaction>
void ReadStates(ByteReader& in, std::vector<SessionOrTransaction>& states) {
  const uint32_t count = in.U32().value_or(0);
  for (uint32_t i = 0; i < count && in.ok(); ++i) {
    states.push_back({in.U64().value_or(0), std::string(in.String().value_or(""))});
  }
}

void ReadValues(ByteReader& in, uint8_t format, ChunkContents& chunk) {
  const uint32_t count = in.U32().value_or(0);
  for (uint32_t i = 0; i < count && in.ok(); ++i) {
    storage::StoredKey value;
    value.key = in.String().value_or("");
    value.value.version = in.U64().value_or(0);
    value.value.value = in.String().value_or("");
    if (format >= kChunkFormatWithTimes) value.value.expires_at = in.U64().value_or(0);
    if (format == kChunkFormat) value.value.parts = in.U64().value_or(0);
    chunk.values.push_back(std::move(value));
  }
}

void ReadPartTable(ByteReader& in, ChunkContents& chunk) {
  const uint32_t count = in.U32().value_or(0);
  for (uint32_t i = 0; i < count && in.ok(); ++i) {
    storage::StoredKey& record = chunk.parts.emplace_back();
    record.key = in.String().value_or("");
    record.value.value = in.String().value_or("");
  }
}

// nullopt: the flag is neither 0 nor 1.
std::optional<ChunkContents::End> ReadEnd(ByteReader& in, uint8_t format) {
  ChunkContents::End end;
  end.keys = in.U64().value_or(0);
  end.value_bytes = in.U64().value_or(0);
  end.sessions = in.U64().value_or(0);
  end.floor = in.U64().value_or(0);
  end.configuration = in.String().value_or("");
  if (format >= kChunkFormatWithTimes) end.time = in.U64().value_or(0);
  const uint8_t flag = format >= kChunkFormatWithHistory ? in.U8().value_or(0) : 0;
  if (flag > 1) return std::nullopt;
  if (flag == 1 || format == kChunkFormatWithTransactions) {
    end.transactions = {in.U32().value_or(0), in.U32().value_or(0)};
  }
  if (format >= kChunkFormatWithHistory) end.history = in.String().value_or("");
  if (format == kChunkFormat) end.ledger = in.String().value_or("");
  return end;
}

}  // namespace

std::string EncodeChunk(const ChunkContents& chunk) {
  ByteWriter out;
  const uint8_t format = FormatFor(chunk);
  const bool has_times = format >= kChunkFormatWithTimes;
  out.U8(format);
  out.U32(chunk.partition.value).U64(chunk.index).U64(chunk.term);
  out.U32(chunk.sequence).U8(chunk.end ? 1 : 0);
  if (format >= kChunkFormatWithTransactions)
    out.U32(static_cast<uint32_t>(chunk.transactions.size()));
  for (const auto& [index, state] : chunk.transactions) out.U64(index).String(state);
  out.U32(static_cast<uint32_t>(chunk.sessions.size()));
  for (const auto& session : chunk.sessions) out.U64(session.client).String(session.state);
  out.U32(static_cast<uint32_t>(chunk.values.size()));
  for (const auto& [key, value] : chunk.values) {
    out.String(key).U64(value.version).String(value.value);
    if (has_times) out.U64(value.expires_at);
    if (format == kChunkFormat) out.U64(value.parts);
  }
  if (format == kChunkFormat) out.U32(static_cast<uint32_t>(chunk.parts.size()));
  for (const auto& [key, part] : chunk.parts) out.String(key).String(part.value);
  if (const auto& end = chunk.end) {
    out.U64(end->keys).U64(end->value_bytes).U64(end->sessions).U64(end->floor);
    out.String(end->configuration);
    if (has_times) out.U64(end->time);
    if (format >= kChunkFormatWithHistory) out.U8(end->transactions ? 1 : 0);
    if (const auto& open = end->transactions) out.Integers(open->intents, open->records);
    if (format >= kChunkFormatWithHistory) out.String(end->history);
    if (format == kChunkFormat) out.String(end->ledger);
  }
  out.U32(Checksum32(out.bytes()));
  return out.Take();
}

StatusOr<ChunkContents> DecodeChunk(std::string_view bytes) {
  if (bytes.size() <= kChecksumBytes) return Damaged("too short");
  const std::string_view body = bytes.substr(0, bytes.size() - kChecksumBytes);
  if (Checksum32(body) != *ByteReader(bytes.substr(body.size())).U32()) return Damaged("checksum");

  ByteReader in(body);
  const uint8_t format = *in.U8();
  if (format == 0) return Damaged("format 0");
  if (format > kChunkFormat) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("chunk of a snapshot: in format {}, this kvd reads up to format "
                                  "{}; upgrade this node",
                                  format, kChunkFormat));
  }
  ChunkContents chunk;
  chunk.partition.value = in.U32().value_or(0);
  chunk.index = in.U64().value_or(0);
  chunk.term = in.U64().value_or(0);
  chunk.sequence = in.U32().value_or(0);
  const uint8_t last = in.U8().value_or(0);
  if (format >= kChunkFormatWithTransactions) ReadStates(in, chunk.transactions);
  ReadStates(in, chunk.sessions);
  ReadValues(in, format, chunk);
  if (format == kChunkFormat) ReadPartTable(in, chunk);
  if (last == 1) chunk.end = ReadEnd(in, format);
  if (!in.exhausted() || last != (chunk.end ? 1 : 0))
    return Damaged("fields are missing or too many");
  if (format != FormatFor(chunk)) return Damaged("a newer format than it needs");
  return chunk;
}

}  // namespace kvd::partition
