#include "server/resp/types/stream_group.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/bytes.h"

namespace kvd::resp {
namespace {

constexpr size_t kStreamIdBytes = 2 * collection::kNumberBytes;
constexpr uint64_t kUnknownEntriesRead = UINT64_MAX;

// The decoders take any bytes, because guessed ranks can lead to records of another kind.
std::string_view BytesFrom(std::string_view bytes, size_t at) {
  return bytes.substr(std::min(at, bytes.size()));
}

StreamId IdAtEndOf(std::string_view key) {
  return key.size() < kStreamIdBytes ? StreamId()
                                     : StreamId::In(key.substr(key.size() - kStreamIdBytes));
}

PendingEntry DecodePendingEntry(StreamId id, std::string_view value) {
  return {id, BytesFrom(value, 2 * collection::kNumberBytes), collection::NumberIn(value),
          collection::NumberIn(BytesFrom(value, collection::kNumberBytes))};
}

std::string KeyOfGroup(std::string_view name) {
  return std::string(1, collection::kGroupTag).append(name);
}

uint64_t BytesOfPendingEntry(std::string_view group, std::string_view consumer) {
  constexpr uint64_t kBytesBesideNames = 80;
  return kBytesBesideNames + 2 * (group.size() + consumer.size());
}

void CheckNameInGroup(std::string_view what, std::string_view name, Workspace& keys) {
  constexpr size_t kMaxNameBytes = 4096;
  if (name.size() <= kMaxNameBytes) return;
  keys.Fail(fmt::format(
      "ERR the name of the {} {} has {}, and the limit is {}; choose a shorter one", what,
      Cited(name), FormatBytesBeside(name.size(), kMaxNameBytes), FormatBytes(kMaxNameBytes)));
}

// Whether XDEL may have left a gap at `id` or behind it.
bool HasGapFrom(StreamId id, const Collection& stream) {
  const StreamId deleted = StreamAttributes::In(stream.attributes).max_deleted_id;
  return stream.size() > 0 && deleted != StreamId() && id <= deleted;
}

// How many entries were ever added up to `id`. That is known only at the ends of a stream.
std::optional<uint64_t> EntriesAddedThrough(StreamId id, const Collection& stream) {
  const auto attributes = StreamAttributes::In(stream.attributes);
  const uint64_t added = attributes.entries_added;
  if (added > 0 && id > attributes.last_id) return std::nullopt;
  if (id == attributes.last_id || stream.size() == 0) return added;
  if (id != StreamId() && id < attributes.max_deleted_id) return std::nullopt;
  const StreamId first = FirstIdOf(stream);
  if (id > first || HasGapFrom(first, stream)) return std::nullopt;
  return added - stream.size() + (id == first ? 1 : 0);
}

}  // namespace

// The count goes on unless entries were trimmed or deleted before the group has read them. At the
// newest entry it is known anyway, which also mends a wrong count.
void GroupPosition::Advance(StreamId id, const Collection& stream) {
  const bool counts_on = entries_read && last_id >= FirstIdOf(stream) &&
                         !HasGapFrom(last_id, stream) &&
                         id != StreamAttributes::In(stream.attributes).last_id;
  entries_read = counts_on ? *entries_read + 1 : EntriesAddedThrough(id, stream);
  last_id = id;
}

std::optional<uint64_t> GroupPosition::LagIn(const Collection& stream) const {
  const uint64_t added = StreamAttributes::In(stream.attributes).entries_added;
  const bool is_counted = added > 0 && entries_read && !HasGapFrom(last_id, stream);
  const auto read = is_counted ? entries_read : EntriesAddedThrough(last_id, stream);
  if (!read) return std::nullopt;
  return added - *read;
}

int64_t IdleSince(UnixMillis time, const Workspace& keys) {
  const UnixMillis now = keys.around().now;
  return static_cast<int64_t>(now - std::min(time, now));
}

size_t CountGroups(const Collection& stream) {
  return stream.groups.Seek(std::string(1, collection::kInGroupTag));
}

std::vector<std::string_view> GroupNames(const Collection& stream, Workspace& keys) {
  std::vector<std::string_view> names;
  for (const Element& record : ReadElements(stream.groups, {0, CountGroups(stream)}, keys)) {
    names.push_back(BytesFrom(record.key, 1));
  }
  return names;
}

ConsumerGroup::ConsumerGroup(std::string_view key, std::string_view name, Workspace& keys)
    : keys_(keys),
      key_(key),
      name_(name),
      prefix_(ByteWriter().U8(collection::kInGroupTag).String(name).Take()),
      stream_(keys.FindCollection(key, CollectionType::kStream)) {
  const auto value = Find(KeyOfGroup(name));
  if (!value) return;
  position_ = GroupPosition{StreamId::In(*value)};
  exists_ = true;
  const uint64_t read = collection::NumberIn(value->substr(kStreamIdBytes));
  if (read != kUnknownEntriesRead) position_.entries_read = read;
}

void ConsumerGroup::Save() {
  if (is_changed_) keys_.PutCollection(key_, stream_);
}

void ConsumerGroup::SetPosition(const GroupPosition& to) {
  CheckNameInGroup("group", name_, keys_);
  position_ = to;
  exists_ = true;
  Put(KeyOfGroup(name_),
      to.last_id.Key() + collection::NumberKey(to.entries_read.value_or(kUnknownEntriesRead)));
}

void ConsumerGroup::Destroy() {
  stream_.groups.Erase(Between(prefix_, KeyOf(collection::kPendingTag, KeyBehind(kLastStreamId))));
  stream_.groups.Remove(KeyOfGroup(name_));
  position_ = {};
  exists_ = false;
  is_changed_ = true;
}

std::vector<StreamConsumer> ConsumerGroup::Consumers() const {
  std::vector<StreamConsumer> consumers;
  for (const auto& [key, value] : ReadElements(stream_.groups, RanksOfConsumers(), keys_)) {
    consumers.push_back({BytesFrom(key, prefix_.size() + 1), collection::NumberIn(value)});
  }
  return consumers;
}

bool ConsumerGroup::HasConsumer(std::string_view consumer) const {
  return Find(KeyOf(collection::kConsumerTag, consumer)).has_value();
}

void ConsumerGroup::Touch(std::string_view consumer) {
  CheckNameInGroup("consumer", consumer, keys_);
  Put(KeyOf(collection::kConsumerTag, consumer), collection::NumberKey(keys_.around().now));
}

size_t ConsumerGroup::RemoveConsumer(std::string_view consumer) {
  Sequence& records = stream_.groups;
  if (!records.Remove(KeyOf(collection::kConsumerTag, consumer))) return 0;
  is_changed_ = true;
  const Ranks owned = RanksOf({consumer});
  if (const Ranks all = RanksOf({}); all.size() == owned.size()) {
    records.Erase(all);
  } else if (MayHandle(owned.size() * (kWorkOfSeek + prefix_.size()), keys_)) {
    for (const Element& record : ReadElements(records, owned, keys_)) {
      records.Remove(KeyOf(collection::kPendingTag, IdAtEndOf(record.key).Key()));
    }
  }
  records.Erase(owned);  // These come before the others, so their ranks still hold.
  return owned.size();
}

StreamId ConsumerGroup::PendingIdAt(Side end) const {
  return IdAtEndOf(stream_.groups.At(PartOf(RanksOf({}), end, 1).begin).key);
}

std::optional<PendingEntry> ConsumerGroup::FindPending(StreamId id) const {
  const auto value = Find(KeyOf(collection::kPendingTag, id.Key()));
  if (!value) return std::nullopt;
  return DecodePendingEntry(id, *value);
}

void ConsumerGroup::VisitPending(const PendingRange& range,
                                 absl::FunctionRef<bool(const PendingEntry&)> visit) const {
  const Sequence before = stream_.groups;
  VisitElements(before, RanksOf(range), Side::kFront, keys_, [&](const Element& record) {
    if (!MayHandle(record.key.size() + record.value.size(), keys_)) return false;
    const StreamId id = IdAtEndOf(record.key);
    if (!range.consumer) return visit(DecodePendingEntry(id, record.value));
    return visit(FindPending(id).value_or(PendingEntry{id, *range.consumer}));
  });
}

void ConsumerGroup::PutPending(const PendingEntry& entry) {
  const std::string id = entry.id.Key();
  if (const auto old = FindPending(entry.id); old && old->consumer != entry.consumer) {
    stream_.groups.Remove(OwnerPrefix(old->consumer) + id);
  }
  std::string value =
      collection::NumberKey(entry.delivered_at) + collection::NumberKey(entry.deliveries);
  Put(KeyOf(collection::kPendingTag, id), value.append(entry.consumer));
  Put(OwnerPrefix(entry.consumer) + id, "");
}

bool ConsumerGroup::RemovePending(StreamId id) {
  const auto entry = FindPending(id);
  if (!entry) return false;
  stream_.groups.Remove(OwnerPrefix(entry->consumer) + id.Key());
  stream_.groups.Remove(KeyOf(collection::kPendingTag, id.Key()));
  is_changed_ = true;
  return true;
}

DeliveryLimit ConsumerGroup::LimitFor(std::string_view consumer, size_t count,
                                      size_t streams) const {
  constexpr uint64_t kMostPendingBytes = uint64_t{2} << 20U;
  const uint64_t fitting = kMostPendingBytes / BytesOfPendingEntry(name_, consumer);
  const uint64_t most = std::min(DeliveryLimit::kMostEntries, fitting) / streams;
  return {std::clamp<size_t>(most, 1, count), Workspace::kMaxWork / 4 / streams, keys_.work()};
}

size_t ConsumerGroup::RoomForPending(std::string_view consumer) const {
  if (stream_.is_paged() || keys_.around().paging.gives_pages()) return kAllElements;
  const uint64_t each = BytesOfPendingEntry(name_, consumer);
  const uint64_t most = keys_.around().max_value_bytes;
  const uint64_t used = stream_.bytes() + each;  // With the record of a new consumer.
  return (most - std::min(most, used)) / each;
}

std::string ConsumerGroup::KeyOf(char tag, std::string_view rest) const {
  std::string key = prefix_ + tag;
  key += rest;
  return key;
}

std::string ConsumerGroup::OwnerPrefix(std::string_view consumer) const {
  return ByteWriter(KeyOf(collection::kOwnerTag)).String(consumer).Take();
}

std::optional<std::string_view> ConsumerGroup::Find(const std::string& key) const {
  return MayHandle(kWorkOfSeek + key.size(), keys_) ? stream_.groups.Find(key) : std::nullopt;
}

Ranks ConsumerGroup::Between(const std::string& lower, const std::string& upper) const {
  if (!MayHandle(2 * (kWorkOfSeek + upper.size()), keys_)) return {};
  const size_t begin = stream_.groups.Seek(lower);
  return {begin, std::max(begin, stream_.groups.Seek(upper))};
}

Ranks ConsumerGroup::RanksOf(const PendingRange& range) const {
  const std::string base =
      range.consumer ? OwnerPrefix(*range.consumer) : KeyOf(collection::kPendingTag);
  return Between(base + range.lower, base + range.upper);
}

Ranks ConsumerGroup::RanksOfConsumers() const {
  return Between(KeyOf(collection::kConsumerTag), KeyOf(collection::kOwnerTag));
}

void ConsumerGroup::Put(const std::string& key, const std::string& value) {
  if (!MayHandle(key.size() + value.size(), keys_)) return;
  const size_t work = stream_.groups.work();
  stream_.groups.Put({key, value});
  is_changed_ = is_changed_ || stream_.groups.work() != work;  // An equal value costs none.
}

}  // namespace kvd::resp
