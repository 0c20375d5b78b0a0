#include "tests/unit/client/fake_store.h"

#include <algorithm>
#include <chrono>
#include <limits>

#include "common/hash.h"

namespace kvd::client {
namespace {

v1::KeyWrite AsKeyWrite(const v1::BatchItem& item) {
  v1::KeyWrite write = item.write();
  if (item.has_put()) write.mutable_put()->set_value(item.put().value());
  if (item.has_delete_()) write.mutable_delete_();
  if (item.has_if_version()) write.set_if_version(item.if_version());
  return write;
}

bool EndFits(v1::KeyWrite::Touch::IfEnd condition, UnixMillis end, UnixMillis new_end) {
  const auto order = [](UnixMillis at) {
    return at == 0 ? std::numeric_limits<UnixMillis>::max() : at;
  };
  switch (condition) {
    case v1::KeyWrite::Touch::IF_END_NONE:
      return end == 0;
    case v1::KeyWrite::Touch::IF_END_SET:
      return end != 0;
    case v1::KeyWrite::Touch::IF_END_BEFORE:
      return order(end) < order(new_end);
    case v1::KeyWrite::Touch::IF_END_AFTER:
      return order(end) > order(new_end);
    default:
      return true;
  }
}

// What the tokens of a scan begin with. The key to go on at follows.
std::string TokenPrefix(const v1::ScanRequest& request) {
  const std::string partition = request.has_partition() ? std::to_string(request.partition()) : "";
  return std::to_string(Checksum32(request.prefix() + "/" + request.start() + "/" + request.end() +
                                   "/" + partition)) +
         "\xff";
}

}  // namespace

uint64_t FakeKvd::Store::VersionOf(const std::string& key) const {
  const auto it = entries.find(key);
  return it == entries.end() ? 0 : it->second.version;
}

bool FakeKvd::Store::Holds(const std::string& key, const v1::KeyWrite& write) const {
  if (write.has_if_version() && write.if_version() != VersionOf(key)) return false;
  if (write.has_if_exists() && write.if_exists() != entries.contains(key)) return false;
  if (!entries.contains(key)) return !write.has_if_value();
  const Entry& entry = entries.at(key);
  if (write.has_if_value() && write.if_value() != entry.value) return false;
  return EndFits(write.touch().if_end(), entry.expires_at, EndAfter(entry, write));
}

UnixMillis FakeKvd::Store::EndAfter(const Entry& entry, const v1::KeyWrite& write) const {
  if (write.has_ttl_ms()) return now_ + static_cast<UnixMillis>(write.ttl_ms());
  if (write.has_expires_at_ms()) return static_cast<UnixMillis>(write.expires_at_ms());
  if (write.has_ttl_if_new_ms() && entry.version == 0) {
    return now_ + static_cast<UnixMillis>(write.ttl_if_new_ms());
  }
  const bool keeps = write.keep_ttl() || write.has_ttl_if_new_ms() || write.has_increment();
  return keeps ? entry.expires_at : 0;
}

void FakeKvd::Store::Apply(const std::string& key, const v1::KeyWrite& write, int64_t sum) {
  if (write.has_check()) return;
  Entry& entry = entries[key];
  entry.expires_at = EndAfter(entry, write);
  entry.version = version;
  if (write.has_put()) entry.value = write.put().value();
  if (write.has_increment()) entry.value = std::to_string(sum);
  if (write.has_delete_() || (entry.expires_at != 0 && entry.expires_at <= now_))
    entries.erase(key);
}

std::optional<Refusal> FakeKvd::Store::Write(const std::string& key, const v1::KeyWrite& write,
                                             v1::WriteResponse& response) {
  if (!Holds(key, write)) {
    response.set_actual_version(VersionOf(key));
    return std::nullopt;
  }
  if ((write.has_delete_() || write.has_touch()) && !entries.contains(key)) return std::nullopt;
  if (write.has_increment()) {
    const std::string value = entries.contains(key) ? entries.at(key).value : "";
    if (value.find_first_not_of("-0123456789") == 0) {
      return Refusal{.reason = Reason::kBadRequest,
                     .message = "the value is not a number",
                     .metadata = {{"field", "value"}}};
    }
    response.set_sum((value.empty() ? 0 : std::stoll(value)) + write.increment().by());
  }
  response.set_written(true);
  response.set_version(++version);
  Apply(key, write, response.sum());
  return std::nullopt;
}

void FakeKvd::Store::Batch(const v1::BatchRequest& request, v1::BatchResponse& response) {
  for (const v1::BatchItem& item : request.items()) {
    const bool nothing_to_touch = item.write().has_touch() && !entries.contains(item.key());
    if (!nothing_to_touch && Holds(item.key(), AsKeyWrite(item))) continue;
    response.set_actual_version(VersionOf(item.key()));
    response.set_failed_key(item.key());
    return;
  }
  response.set_written(true);
  response.set_version(++version);
  for (const v1::BatchItem& item : request.items()) {
    const bool adds = item.write().has_increment() && entries.contains(item.key());
    const int64_t before = adds ? std::stoll(entries.at(item.key()).value) : 0;
    Apply(item.key(), AsKeyWrite(item), before + item.write().increment().by());
  }
}

std::string FakeKvd::Store::KeepState() {
  std::string token = "snapshot " + std::to_string(++snapshots_taken_);
  if (snapshots_to_lose > 0) {
    --snapshots_to_lose;
    return token;
  }
  Store& kept = *(snapshots[token] = std::make_unique<Store>());
  kept.entries = entries;
  kept.now_ = now_;
  return token;
}

const FakeKvd::Store* FakeKvd::Store::StateFor(const std::string& token) const {
  if (token.empty()) return this;
  const auto kept = snapshots.find(token);
  return kept == snapshots.end() ? nullptr : kept->second.get();
}

std::optional<Refusal> FakeKvd::Store::Scan(const v1::ScanRequest& request,
                                            const KeyPlacement& placement, size_t most_keys,
                                            v1::ScanResponse& response) const {
  const std::string token_prefix = TokenPrefix(request);
  std::string from = std::max(request.prefix(), request.start());
  if (request.after().starts_with(token_prefix)) {
    from = request.after().substr(token_prefix.size());
  } else if (!request.after().empty()) {
    return Refusal{.reason = Reason::kBadRequest,
                   .message = "the token is of another scan",
                   .metadata = {{"field", "after"}}};
  }
  const int limit = request.limit() == 0 ? 1000 : static_cast<int>(request.limit());
  size_t looked_at = 0;
  for (auto it = entries.lower_bound(from); it != entries.end(); ++it, ++looked_at) {
    const std::string& key = it->first;
    if (!key.starts_with(request.prefix()) || (!request.end().empty() && key >= request.end()))
      break;
    if (looked_at == most_keys || response.entries_size() == limit) {
      response.set_next(token_prefix + key);
      break;
    }
    if (request.has_partition() && placement.PartitionOf(key).value != request.partition())
      continue;
    AddToPage(key, request.want(), response);
  }
  return std::nullopt;
}

void FakeKvd::Store::AddToPage(const std::string& key, v1::ScanRequest::Want want,
                               v1::ScanResponse& page) const {
  page.set_count(page.count() + 1);
  if (want == v1::ScanRequest::WANT_COUNT) return;
  v1::ScanResponse::Entry& told = *page.add_entries();
  told.set_key(key);
  if (want == v1::ScanRequest::WANT_KEYS) return;
  const Entry& entry = entries.at(key);
  told.set_version(entry.version);
  told.set_value_bytes(entry.value.size());
  TellEnd(entry, told);
  if (want != v1::ScanRequest::WANT_HEADS) told.set_value(entry.value);
}

void FakeKvd::Store::ReadPartition(const v1::ReadPartitionRequest& request,
                                   const KeyPlacement& placement,
                                   v1::ReadPartitionResponse& response) const {
  v1::ScanResponse page;
  for (const auto& [key, entry] : entries) {
    if (!key.starts_with(request.prefix())) continue;
    if (placement.PartitionOf(key).value != request.partition()) continue;
    const bool is_known = entry.version <= request.known();
    AddToPage(key, is_known ? v1::ScanRequest::WANT_HEADS : v1::ScanRequest::WANT_VALUES, page);
    if (is_known) page.mutable_entries()->rbegin()->set_value_hash(Hash64(entry.value));
  }
  *response.mutable_entries() = page.entries();
  response.set_index(version);
}

void FakeKvd::Store::AdvanceClock(Duration time) {
  now_ += static_cast<UnixMillis>(time / std::chrono::milliseconds(1));
  std::erase_if(entries, [this](const auto& stored) {
    return stored.second.expires_at != 0 && stored.second.expires_at <= now_;
  });
}

}  // namespace kvd::client
