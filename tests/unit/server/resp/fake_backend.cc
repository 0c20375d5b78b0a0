#include "tests/unit/server/resp/fake_backend.h"

#include <algorithm>
#include <variant>

#include "common/check.h"
#include "common/hash.h"
#include "server/node/core/validation.h"
#include "server/resp/codec/words.h"

namespace kvd::resp {

bool FakeBackend::Step() {
  if (asked_.empty() && timers_.empty()) return false;
  if (asked_.empty()) now_ = std::max(now_, timers_.begin()->first);
  const auto due = std::distance(timers_.begin(), timers_.upper_bound(now_));
  for (auto& [operation, answered] : std::exchange(asked_, {})) {
    now_ += std::chrono::microseconds(1);
    answered(Serve(operation));
  }
  for (auto left = due; left > 0; --left) timers_.extract(timers_.begin()).mapped()();
  return true;
}

std::optional<Refusal> FakeBackend::Authorize(const gateway::Caller& caller,
                                              const security::AccessRequest& access) {
  if (!caller) return std::nullopt;
  return security::Rules(rules, in_effect.uri_prefix).WhyNot(*caller, access);
}

void FakeBackend::Ask(const gateway::Caller& /*caller*/, node::Operation operation,
                      Answered answered) {
  const auto invalid = node::Validate(operation);
  KVD_CHECK(!invalid, invalid->message);
  asked_.emplace_back(std::move(operation), std::move(answered));
}

Workspace::Surroundings FakeBackend::Surroundings() {
  return {time(), in_effect.limits.max_value_bytes, Draw(), &sandbox_};
}

node::Result FakeBackend::Serve(const node::Operation& operation) {
  served.emplace_back(NameOf(KindOf(operation)));
  if (const auto refusal = before ? before(operation) : std::nullopt) return *refusal;
  if (const auto* scan = std::get_if<node::Scan>(&operation)) return Page(*scan);
  if (const auto* get = std::get_if<node::Get>(&operation)) {
    const node::Found found = Find(get->key, get->omit_value);
    return found.version == 0 ? node::Result(node::Absent{}) : found;
  }
  if (const auto* read = std::get_if<node::AtomicRead>(&operation)) {
    KVD_CHECK_OP(<=, read->keys.size(), node::kMaxItems);
    node::Values values;
    if (read->reserves) values.reservation = {.stamp = 1};
    if (read->reserves || read->reservation.stamp != 0)
      served.back() = read->reserves ? "reserve" : "release";
    for (const std::string& key : read->keys) values.values.push_back(Find(key, read->omit_values));
    return values;
  }
  const auto writes = WritesOf(operation);
  KVD_CHECK_OP(<=, writes.size(), node::kMaxItems);
  for (const node::KeyWrite& write : writes) {
    const Version actual = Find(write.key).version;
    if (write.if_version.value_or(actual) != actual) return node::Mismatch{write.key, actual};
  }
  ++version_;
  node::Result result;
  for (const node::KeyWrite& write : writes) result = Write(write);
  return result;
}

node::Found FakeBackend::Find(const std::string& key, bool omits_value) const {
  const auto stored = keys.find(key);
  if (stored == keys.end()) return {};
  node::Found found = stored->second;
  if (found.expires_at != 0 && found.expires_at <= time()) return {};
  if (found.expires_at != 0) found.expires_in_ms = found.expires_at - time();
  if (omits_value) found.value.clear();
  return found;
}

node::Result FakeBackend::Write(const node::KeyWrite& write) {
  using Action = node::KeyWrite::Action;
  const node::Found old = Find(write.key);
  const bool is_ttl = write.lifetime.kind == partition::Lifetime::Kind::kTtl;
  const UnixMillis end = write.lifetime.ms + (is_ttl ? time() : 0);
  if (write.action == Action::kPut) keys[write.key] = {write.value, version_, end};
  if (write.action == Action::kTouch) keys[write.key] = {old.value, version_, end};
  if (write.action == Action::kDelete) keys.erase(write.key);
  if (write.action != Action::kIncrement) return node::Written{version_};
  int64_t sum = 0;
  const auto number = old.version == 0 ? 0 : ToInteger(old.value);
  if (!number || __builtin_add_overflow(*number, write.by, &sum)) {
    return node::BadRequest("value", "no sum");
  }
  keys[write.key] = {std::to_string(sum), version_, old.expires_at};
  return node::Written{version_, sum};
}

node::ScanPage FakeBackend::Page(const node::Scan& scan) const {
  node::ScanPage page;
  if (scan.query.snapshot) page.index = version_;
  for (auto at = keys.lower_bound(scan.query.range.start);
       at != keys.end() && scan.query.range.Contains(at->first); ++at) {
    const auto& [key, stored] = *at;
    if (scan.partition && scan.partition->value != Hash64(key) % kPartitions) continue;
    if (Find(key).version == 0) continue;
    if (page.count++ == scan.query.limit) {
      page.next = ScanToken(scan, key);
      --page.count;
      break;
    }
    if (scan.query.want == node::ScanWant::kCount) continue;
    const bool has_version = scan.query.want != node::ScanWant::kKeys;
    page.entries.push_back({key, stored.value, has_version ? stored.version : 0});
  }
  return page;
}

}  // namespace kvd::resp
