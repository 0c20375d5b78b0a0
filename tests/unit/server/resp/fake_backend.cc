#include "tests/unit/server/resp/fake_backend.h"

#include <algorithm>
#include <variant>

#include "common/check.h"
#include "common/hash.h"
#include "common/key_placement.h"
#include "common/reserved_keys.h"
#include "server/node/cluster/access_fence.h"
#include "server/node/core/validation.h"
#include "server/partition/edit.h"
#include "server/partition/patch.h"
#include "server/resp/codec/words.h"

namespace kvd::resp {

bool FakeBackend::Step(Duration wait) {
  if (SendUpdates()) return true;
  if (asked_.empty() && (timers_.empty() || timers_.begin()->first - now_ > wait)) return false;
  if (asked_.empty()) now_ = std::max(now_, timers_.begin()->first);
  const auto due = std::distance(timers_.begin(), timers_.upper_bound(now_));
  for (auto& [operation, answered] : std::exchange(asked_, {})) {
    now_ += std::chrono::microseconds(1);
    answered(Serve(operation));
  }
  for (auto left = due; left > 0; --left) timers_.extract(timers_.begin()).mapped()();
  return true;
}

void FakeBackend::Put(const std::string& key, const std::string& value) {
  keys[key] = {value, ++version_};
  parts.erase(key);
  Report(key);
}

void FakeBackend::Shuffle(uint64_t seed) {
  random_ = Random(seed);
  shuffles_ = true;
}

Duration FakeBackend::Delay() {
  return std::chrono::microseconds(shuffles_ ? 1 + random_.Below(1000) : 0);
}

std::optional<Refusal> FakeBackend::Authorize(const gateway::Caller& caller,
                                              const security::AccessRequest& access) {
  if (!caller) return std::nullopt;
  return access_rules()->WhyNot(*caller, access);
}

void FakeBackend::Ask(const gateway::Caller& /*caller*/, node::Operation operation,
                      Answered answered) {
  const auto invalid = node::Validate(operation);
  KVD_CHECK(!invalid, invalid->message);
  if (!shuffles_) {
    asked_.emplace_back(std::move(operation), std::move(answered));
    return;
  }
  After(Delay(), [this, asked = std::move(operation), then = std::move(answered)]() mutable {
    After(Delay(), [result = Serve(asked), then = std::move(then)]() mutable { then(result); });
  });
}

void FakeBackend::Offload(Job job, absl::AnyInvocable<void(Sandbox&)> work,
                          absl::AnyInvocable<void()> then) {
  After(worker_delay + Delay(),
        [this, job, work = std::move(work), then = std::move(then)]() mutable {
          if (now_ < job.deadline) work(sandbox_);
          then();
        });
}

// A token is a version. Resuming gives the keys that were written since.
node::WatchId FakeBackend::Watch(node::WatchRequest request, Updated updated) {
  const node::WatchId id{++last_watch_};
  OpenWatch& watch = watches_[id] = {std::move(request.query), std::move(updated)};
  if (!request.from_now || !request.resume.empty()) AddState(watch);
  const auto seen = static_cast<Version>(ToInteger(request.resume).value_or(0));
  std::erase_if(watch.events, [seen](const auto& event) { return event.version <= seen; });
  std::ranges::stable_sort(watch.events, {}, &node::WatchEvent::version);
  return id;
}

void FakeBackend::Acknowledge(node::WatchId id) {
  if (watches_.contains(id)) watches_.at(id).is_acknowledged = true;
}

void FakeBackend::EndWatches(Reason reason) {
  for (const auto& [id, watch] : std::exchange(watches_, {})) {
    watch.updated({.id = id, .end = Refusal{reason, "no"}});
  }
}

void FakeBackend::RestartWatches() {
  for (auto& [id, watch] : watches_) {
    watch.events = {{.kind = node::WatchEvent::Kind::kRestart}};
    AddState(watch);
  }
}

void FakeBackend::AddState(OpenWatch& watch) const {
  const KeyRange range = watch.query.range();
  for (auto at = keys.lower_bound(range.start); at != keys.end() && range.Contains(at->first);
       ++at) {
    watch.events.push_back(EventOf(at->first));
  }
}

void FakeBackend::Report(const std::string& key) {
  for (auto& [id, watch] : watches_) {
    if (watch.query.Matches(key)) watch.events.push_back(EventOf(key));
  }
}

node::WatchEvent FakeBackend::EventOf(const std::string& key) const {
  node::Found found = Find(key);
  if (found.version == 0) return {.kind = node::WatchEvent::Kind::kDeleted, .key = key};
  return {.version = found.version,
          .key = key,
          .value = SharedBytes(std::move(found.value)),
          .expires_at = found.expires_at};
}

bool FakeBackend::SendUpdates() {
  bool has_sent = false;
  for (auto& [id, watch] : watches_) {
    if (holds_updates || !watch.is_acknowledged || (!watch.is_new && watch.events.empty()))
      continue;
    watch.is_new = watch.is_acknowledged = false;
    has_sent = true;
    node::WatchPage page{.events = std::exchange(watch.events, {})};
    const node::WatchUpdate update{.id = id,
                                   .pages = {std::make_shared<node::WatchPage>(std::move(page))},
                                   .token = std::to_string(version_),
                                   .caught_up = true,
                                   .as_of = time()};
    After(Delay(), [this, update, updated = watch.updated] {
      if (watches_.contains(update.id)) updated(update);
    });
  }
  return has_sent;
}

node::Result FakeBackend::Serve(const node::Operation& operation) {
  served.emplace_back(NameOf(KindOf(operation)));
  if (const auto refusal = before ? before(operation) : std::nullopt) return *refusal;
  if (const auto* read = std::get_if<node::RangeRead>(&operation)) return TakeOrRelease(*read);
  if (const auto* scan = std::get_if<node::Scan>(&operation)) {
    if (const auto* snapshot = std::get_if<node::RangeSnapshot>(&scan->query.view)) {
      return PageOfSnapshot(*scan, snapshot->id);
    }
    return scan->query.parts() != nullptr ? LookUp(scan->query) : Page(*scan);
  }
  if (const auto* get = std::get_if<node::Get>(&operation)) {
    const node::Found found = Find(get->key, get->omit_value, get->cached);
    sent_bytes += found.value.size();
    return found.version == 0 ? node::Result(node::Absent{}) : found;
  }
  if (const auto* read = std::get_if<node::AtomicRead>(&operation)) return Read(*read);
  if (const auto* read = std::get_if<node::GetParts>(&operation)) return ReadParts(*read);
  if (const auto* count = std::get_if<node::CountReplicas>(&operation)) {
    return node::Written{count->index != 0 ? count->index : version_,
                         replicas - lagging[count->partition]};
  }
  node::Result result = CommitOnce(std::get<node::Command>(operation));
  if (answers_to_lose == 0) return result;
  --answers_to_lose;
  return Refusal{Reason::kOutcomeUnknown, "no answer"};
}

node::Result FakeBackend::CommitOnce(const node::Command& command) {
  if (command.access_revision != 0 && command.access_revision < access_revision) {
    return node::AccessChanged();
  }
  if (!command.id) return Commit(command);
  uint32_t digest = partition::DigestOf(command.mutation);
  for (const node::RangeCheck& check : command.ranges) {
    digest += static_cast<uint32_t>(Hash64(node::EncodeStamp(check)));
  }
  const auto [known, is_new] = decided_.try_emplace({command.id->client, command.id->sequence});
  if (is_new) known->second = {digest, Commit(command)};
  if (known->second.first != digest) return Refusal{Reason::kRequestIdReused, "another write"};
  return known->second.second;
}

node::FoundParts FakeBackend::ReadParts(const node::GetParts& read) {
  constexpr size_t kMostParts = 500;  // Stands for the limit of an answer.
  served.back() = "parts";
  node::FoundParts found{Find(read.key).version};
  const auto owned = parts.find(read.key);
  for (const PartNumber number : read.numbers) {
    if (found.parts.size() == kMostParts) break;
    found.parts.push_back({number});
    if (owned == parts.end() || !owned->second.contains(number)) continue;
    sent_bytes += found.parts.back().value.emplace(owned->second.at(number)).size();
  }
  return found;
}

void FakeBackend::Edit(const node::KeyWrite& write, UnixMillis end) {
  using Base = partition::Edit::Base;
  using Change = partition::PartChange::Kind;
  const partition::Edit edit = partition::DecodeEdit(write.value).value();
  Parts own;
  if (edit.base == Base::kKey) own = std::move(parts.at(write.key));
  if (edit.base == Base::kDraft) own = std::move(drafts.at(edit.draft));
  for (const auto& [number, kind, bytes] : edit.parts) {
    if (kind == Change::kPut) own[number] = bytes;
    if (kind == Change::kPatch) own[number] = partition::ApplyPatch(bytes, own.at(number)).value();
    if (kind == Change::kRemove) own.erase(number);
    if (kind == Change::kStaged) own[number] = drafts.at(edit.draft).at(number);
  }
  drafts.erase(edit.draft);
  if (write.action == node::KeyWrite::Action::kDraft) {
    if (!edit.parts.empty()) drafts[edit.draft != 0 ? edit.draft : version_] = std::move(own);
    return;
  }
  node::Found& key = keys[write.key];
  key = {edit.is_patch ? partition::ApplyPatch(edit.value, key.value).value()
                       : std::string(edit.value),
         version_, end};
  parts.erase(write.key);
  if (!own.empty()) parts[write.key] = std::move(own);
}

node::Result FakeBackend::Read(const node::AtomicRead& read) {
  if (read.keys.size() > node::kMaxPortItems) return node::BadRequest("keys", "too many");
  node::Values values;
  if (read.reserves) values.reservation = {.stamp = 1};
  if (read.reserves || read.reservation.stamp != 0)
    served.back() = read.reserves ? "reserve" : "release";
  for (size_t i = 0; i < read.keys.size(); ++i) {
    values.values.push_back(
        Find(read.keys[i], read.omit_values, read.cached.empty() ? 0 : read.cached[i]));
  }
  const uint64_t bytes = node::DataBytesOf(values.values);
  if (bytes > node::kMaxReadBytes) return Refusal{Reason::kValueTooLarge, "too much to read"};
  sent_bytes += bytes;
  return values;
}

bool FakeBackend::HasChanged(const node::RangeCheck& check) const {
  node::RangeCheck now{check.range};
  for (auto at = keys.lower_bound(check.range.start);
       at != keys.end() && check.range.Contains(at->first); ++at) {
    const Version version = Find(at->first).version;
    if (version == 0 || IsMessageKey(at->first)) continue;
    now.expected[KeyPlacement{kPartitions}.PartitionOf(at->first)].Add(version);
  }
  return now != check;
}

node::Result FakeBackend::Commit(const node::Command& command) {
  const std::vector<node::KeyWrite>& writes = command.mutation.writes;
  if (!command.ranges.empty()) {
    KVD_CHECK(command.is_transaction, "only a transaction checks ranges");
    const auto refusal = node::RefuseRanges(command.ranges, node::HoldPurpose::kCheck, Uuid());
    if (refusal) return *refusal;
  }
  if (writes.size() > node::kMaxPortItems) return node::BadRequest("items", "too many");
  for (const node::KeyWrite& write : writes) {
    const Version actual = Find(write.key).version;
    if (write.if_version.value_or(actual) != actual) return node::Mismatch{write.key, actual};
  }
  for (const node::RangeCheck& check : command.ranges) {
    if (HasChanged(check)) return node::Mismatch{check.range.start, partition::kRangeChanged};
  }
  ++version_;
  node::Result result;
  for (const node::KeyWrite& write : writes) {
    result = Write(write);
    if (write.writes()) Report(write.key);
  }
  return result;
}

node::Found FakeBackend::Find(const std::string& key, bool omits_value, Version cached) const {
  const auto stored = keys.find(key);
  if (stored == keys.end()) return {};
  node::Found found = stored->second;
  found.has_parts = parts.contains(key);
  if (found.expires_at != 0 && found.expires_at <= time()) return {};
  if (found.expires_at != 0) found.expires_in_ms = found.expires_at - time();
  if (omits_value || found.version == cached) found.value.clear();
  return found;
}

node::Result FakeBackend::Write(const node::KeyWrite& write) {
  using Action = node::KeyWrite::Action;
  const node::Found old = Find(write.key);
  const bool is_ttl = write.lifetime.kind == partition::Lifetime::Kind::kTtl;
  const UnixMillis end = write.lifetime.ms + (is_ttl ? time() : 0);
  if (write.action == Action::kPut) keys[write.key] = {write.value, version_, end};
  if (write.action == Action::kTouch) keys[write.key] = {old.value, version_, end};
  if (write.is_patch()) {
    keys[write.key] = {partition::ApplyPatch(write.value, old.value).value(), version_, end};
  }
  if (write.has_edit()) Edit(write, end);
  if (write.action == Action::kPut || write.action == Action::kDelete) parts.erase(write.key);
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

node::Result FakeBackend::LookUp(const node::ScanQuery& query) {
  const Index index = IndexOf(query.view).value_or(version_);
  if (index == version_ && !snapshots.contains(index)) snapshots[index] = {keys, parts};
  if (!snapshots.contains(index)) return Refusal{Reason::kNotFound, "no such snapshot"};
  Snapshot& snapshot = snapshots.at(index);
  const std::string& key = query.range.start;
  const PartNumber from = query.parts()->from;
  node::ScanPage page{.index = index, .parts = partition::PartsPage()};
  if (from == 0 && snapshot.keys.contains(key)) {
    page.entries.push_back({key, snapshot.keys.at(key).value, snapshot.keys.at(key).version});
  }
  const Parts& own = snapshot.parts[key];
  for (auto at = own.lower_bound(from); at != own.end(); ++at) {
    page.parts->parts.push_back({at->first, at->second});
    if (page.bytes() >= query.max_bytes) break;
  }
  return page;
}

node::RangesRead FakeBackend::TakeOrRelease(const node::RangeRead& read) {
  if (read.purpose == node::HoldPurpose::kCheck) {
    served.back() = "check";
    const auto changed = std::ranges::find_if(
        read.ranges, [this](const node::RangeCheck& check) { return HasChanged(check); });
    if (changed == read.ranges.end()) return {};
    return {.failed_start = changed->range.start};
  }
  served.back() = read.release != 0 ? "drop" : "snapshot";
  if (read.release != 0) {
    range_snapshots.erase(read.release);
    return {};
  }
  node::SnapshotToken token{.id = ++last_range_snapshot_, .cluster = 1};
  for (const node::RangeCheck& each : read.ranges) token.ranges.push_back(each.range);
  range_snapshots[token.id] = keys;
  return {.token = node::EncodeSnapshotToken(token)};
}

node::Result FakeBackend::PageOfSnapshot(const node::Scan& scan, uint64_t id) {
  if (!range_snapshots.contains(id)) return Refusal{Reason::kNotFound, "the snapshot is lost"};
  keys.swap(range_snapshots.at(id));
  node::ScanPage page = Page(scan);
  keys.swap(range_snapshots.at(id));
  return page;
}

node::ScanPage FakeBackend::Page(const node::Scan& scan) const {
  node::ScanPage page;
  page.is_atomic = scan.atomic && has_atomic_pages;
  const uint32_t limit =
      scan.atomic ? std::min(scan.query.limit, max_atomic_keys) : scan.query.limit;
  if (!scan.query.lists_keys()) page.index = version_;
  for (auto at = keys.lower_bound(scan.query.range.start);
       at != keys.end() && scan.query.range.Contains(at->first); ++at) {
    const auto& [key, stored] = *at;
    if (scan.partition && scan.partition->value != Hash64(key) % kPartitions) continue;
    if (Find(key).version == 0 || IsMessageKey(key)) continue;
    if (page.count++ == limit) {
      page.next = ScanToken(scan, key);
      --page.count;
      break;
    }
    const bool has_version = scan.query.want != node::ScanWant::kKeys;
    page.entries.push_back({key, stored.value, has_version ? stored.version : 0});
  }
  // Like a node, this lists the keys of a count that may belong to different databases.
  const auto is_reserved = [](const node::ScanEntry& entry) { return IsReservedKey(entry.key); };
  const bool is_mixed =
      !IsReservedKey(scan.query.range.start) && std::ranges::any_of(page.entries, is_reserved);
  if (scan.query.want != node::ScanWant::kCount || (scan.keeps_listed_keys && is_mixed)) {
    page.count = 0;
  } else {
    page.entries.clear();
  }
  return page;
}

}  // namespace kvd::resp
