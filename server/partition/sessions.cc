#include "server/partition/sessions.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"

namespace kvd::partition {
namespace {

constexpr uint8_t kFormatWithoutPurposes = 1;
constexpr uint8_t kFormatWithPurposes = 2;
constexpr uint8_t kFormatWithBytes = 3;
constexpr uint8_t kFormatWithSilence = 4;
constexpr size_t kLoadedAtOnce = 256;

Status Malformed(uint64_t client) {
  return MakeStatus(
      StatusCode::kDataLoss,
      fmt::format("session of client {:016x}: fields are missing or make no sense", client));
}

}  // namespace

// Uses the oldest format that can hold the records, so that earlier releases can read them.
std::string Sessions::Encode(const Client& client) {
  constexpr size_t kHeadBytes = 21;
  constexpr size_t kPastBytes = 37;
  uint8_t format = kFormatWithoutPurposes;
  for (const Past& past : client.past) {
    if (past.purpose.what != 0) format = std::max(format, kFormatWithPurposes);
    if (!past.decision.bytes.empty()) format = kFormatWithBytes;
  }
  if (client.silent_since != 0) format = kFormatWithSilence;
  ByteWriter out;
  out.Reserve(kHeadBytes + client.past.size() * kPastBytes);
  out.Integers(format, client.done_below, client.touched,
               static_cast<uint32_t>(client.past.size()));
  for (const Past& past : client.past) {
    out.Integers(past.sequence, past.index, static_cast<uint8_t>(past.decision.kind),
                 past.decision.item, past.decision.value);
    if (format >= kFormatWithPurposes) out.Integers(past.purpose.what, past.purpose.who);
    if (format >= kFormatWithBytes) out.String(past.decision.bytes);
  }
  if (format >= kFormatWithSilence) out.U64(client.silent_since);
  return out.Take();
}

StatusOr<Sessions::Client> Sessions::Decode(std::string_view state) {
  const Status damaged = MakeStatus(StatusCode::kDataLoss, "no session");
  ByteReader in(state);
  const uint8_t format = in.U8().value_or(0);
  if (format > kFormatWithSilence) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("written in format {}, this kvd reads up to format {}; start the "
                                  "newer kvd that wrote it",
                                  format, kFormatWithSilence));
  }
  Client client;
  client.done_below = in.U64().value_or(0);
  client.touched = in.U64().value_or(0);
  const uint32_t count = in.U32().value_or(0);
  if (!in.ok() || format == 0 || count > kMaxRecords) return damaged;
  Index previous = 0;
  for (uint32_t i = 0; i < count && in.ok(); ++i) {
    Past past;
    past.sequence = in.U64().value_or(0);
    past.index = in.U64().value_or(0);
    const uint8_t kind = in.U8().value_or(0);
    past.decision = {.kind = static_cast<Decision::Kind>(kind), .item = in.U32().value_or(0)};
    past.decision.value = in.U64().value_or(0);
    if (format != kFormatWithoutPurposes) {
      past.purpose = {.what = in.U32().value_or(0), .who = in.U32().value_or(0)};
    }
    if (format >= kFormatWithBytes) past.decision.bytes = in.String().value_or("");
    const bool known = kind >= 1 && past.decision.kind <= Decision::Kind::kLast &&
                       past.decision.bytes.size() <= Decision::kMaxBytes;
    if (!known || past.index <= previous || past.index > client.touched) return damaged;
    previous = past.index;
    client.past.push_back(std::move(past));
  }
  if (format >= kFormatWithSilence) client.silent_since = in.U64().value_or(0);
  if (!in.exhausted()) return damaged;
  return client;
}

Status Sessions::Restore(const storage::StoredSession& stored, Index applied) {
  auto client = Decode(stored.state);
  if (!client.ok()) {
    if (client.status().code() == StatusCode::kDataLoss) return Malformed(stored.client);
    return Annotate(client.status(), fmt::format("session of client {:016x}", stored.client));
  }
  if (client->touched > applied) return Malformed(stored.client);
  const bool fresh = !clients_.contains(stored.client) &&
                     by_touched_.try_emplace(client->touched, stored.client).second;
  if (!fresh) return Malformed(stored.client);
  for (const Past& past : client->past) Count(past);
  clients_.emplace(stored.client, *std::move(client));
  return OkStatus();
}

void Sessions::Expire(Index now) {
  while (!by_touched_.empty() && by_touched_.begin()->first + forget_after_ <= now) {
    ForgetOldestClient();
  }
}

void Sessions::Age(UnixMillis now) {
  for (auto& [id, client] : clients_) {
    if (client.silent_since != 0) continue;
    client.silent_since = now;
    if (!std::exchange(client.changed, true)) changed_.push_back(id);
  }
  while (!by_touched_.empty() &&
         clients_.at(by_touched_.begin()->second).silent_since + kForgetAfterMs <= now) {
    ForgetOldestClient();
  }
}

void Sessions::ForgetOldestClient() {
  const auto oldest = by_touched_.begin();
  Raise(oldest->first);
  changed_.push_back(oldest->second);
  const auto client = clients_.find(oldest->second);
  for (const Past& past : client->second.past) Uncount(past);
  clients_.erase(client);
  by_touched_.erase(oldest);
}

void Sessions::Raise(Index floor) {
  floor_ = std::max(floor_, floor);
}

void Sessions::Count(const Past& past) {
  ++records_;
  result_bytes_ += past.decision.bytes.size();
}

void Sessions::Uncount(const Past& past) {
  --records_;
  result_bytes_ -= past.decision.bytes.size();
}

void Sessions::Touch(uint64_t id, Client& client, Index now) {
  KVD_CHECK_OP(<=, client.touched, now);
  if (client.touched == now) return;
  auto place = by_touched_.extract(client.touched);
  client.touched = now;
  client.silent_since = 0;
  if (place) {
    place.key() = now;
    by_touched_.insert(std::move(place));
  } else {
    by_touched_.emplace(now, id);
  }
  if (!std::exchange(client.changed, true)) changed_.push_back(id);
}

Sessions::CheckResult Sessions::Judge(const RequestId& id, const Purpose& purpose, Index now) {
  uint64_t done_below = id.done_below;
  const auto found = clients_.find(id.client);
  if (found != clients_.end()) {
    Client& client = found->second;
    client.done_below = done_below = std::max(client.done_below, id.done_below);
    std::erase_if(client.past, [&](const Past& past) {
      if (past.sequence < done_below) Uncount(past);
      return past.sequence < done_below;
    });
    Touch(id.client, client, now);
    const auto past = std::ranges::find(client.past, id.sequence, &Past::sequence);
    if (past != client.past.end()) {
      if (!past->purpose.Agrees(purpose)) return Reused{};
      return Known{past->index, past->decision};
    }
  }
  if (id.sequence < done_below) return Stale{done_below};
  if (id.base < floor_) return BaseTooOld{floor_};
  return Execute{};
}

void Sessions::Record(const RequestId& id, const Purpose& purpose, Index now,
                      const Decision& decision) {
  KVD_CHECK_OP(<=, decision.bytes.size(), Decision::kMaxBytes);
  Client& client = clients_[id.client];
  client.done_below = std::max(client.done_below, id.done_below);
  Touch(id.client, client, now);
  client.past.push_back(
      {.sequence = id.sequence, .index = now, .decision = decision, .purpose = purpose});
  Count(client.past.back());
  if (client.past.size() > kMaxRecords) {
    Raise(client.past.front().index);
    Uncount(client.past.front());
    client.past.erase(client.past.begin());
  }
  while (clients_.size() > kMaxClients || result_bytes_ > kMaxResultBytes) ForgetOldestClient();
}

uint64_t Sessions::bytes() const {
  constexpr size_t kNode = 4 * sizeof(void*) + sizeof(uint64_t);
  return clients_.size() * (sizeof(Client) + sizeof(uint64_t) + 2 * kNode) +
         records_ * sizeof(Past) + result_bytes_;
}

void Sessions::AddChangesTo(storage::StoreBatch& batch, PartitionId partition,
                            storage::Generation generation) {
  std::ranges::sort(changed_);
  changed_.erase(std::unique(changed_.begin(), changed_.end()), changed_.end());
  for (const uint64_t id : changed_) {
    const auto found = clients_.find(id);
    if (found == clients_.end()) {
      batch.Add(storage::StoreBatch::DeleteSession{partition, generation, id});
    } else {
      found->second.changed = false;
      batch.Add(storage::StoreBatch::PutSession{
          partition, generation, {.client = id, .state = Encode(found->second)}});
    }
  }
  changed_.clear();
}

StatusOr<Sessions> LoadSessions(const storage::Store& store, PartitionId partition,
                                const storage::AppliedRecord& applied) {
  Sessions sessions(applied.floor);
  uint64_t from = 0;
  while (true) {
    KVD_ASSIGN_OR_RETURN(const auto stored,
                         store.ScanSessions(partition, applied.generation, from, kLoadedAtOnce));
    for (const storage::StoredSession& session : stored) {
      KVD_RETURN_IF_ERROR(sessions.Restore(session, applied.index));
    }
    if (stored.size() < kLoadedAtOnce) return sessions;
    from = stored.back().client + 1;
    if (from == 0) return sessions;
  }
}

}  // namespace kvd::partition
