#include "client/kvctl/watch/told_keys.h"

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::kvctl {
namespace {

using client::BytesOfKnownKey;
using client::CoveredBy;
using client::WatchEvent;

constexpr uint8_t kToldFormat = 2;
constexpr uint64_t kAbsentDigest = 0;
constexpr uint64_t kForeignDigest = 1;  // Of a put that another cluster has sent.
constexpr uint64_t kListedDigest = 2;   // Of a key of which only the name is known.

uint64_t DigestOfEvent(const WatchEvent& event) {
  ByteWriter fields;
  if (event.kind == WatchEvent::Kind::kRestart) {
    fields.U32(event.partition.value).String(event.key).String(event.end);
  } else if (event.kind == WatchEvent::Kind::kPut) {
    fields.U64(event.version)
        .U64(event.expires_at_ms)
        .U64(Hash64(event.has_parts ? event.root : event.value));
  } else {
    return kAbsentDigest;
  }
  return Hash64(fields.bytes());
}

Uuid ReadClusterId(ByteReader& in) {
  return Uuid::FromBytes(in.String().value_or("")).value_or(Uuid());
}

}  // namespace

void ToldKeys::OnCluster(const Uuid& id) {
  if (id.is_nil() || id == cluster_) return;
  const Uuid left = std::exchange(cluster_, id);
  if (left.is_nil()) return;
  former_cluster_ = left;
  may_be_elsewhere_ = true;
  restarts_.clear();
  for (auto& [place, told] : ahead_) {
    told = {.digest = told.digest == kAbsentDigest ? kAbsentDigest : kForeignDigest};
  }
  for (const auto& [place, digest] : std::exchange(known_, {})) {
    stranded_[place.second] = {left, place.first, digest};
  }
  std::erase_if(stranded_, [&](const auto& entry) {
    const auto& [key, origin] = entry;
    if (origin.cluster == id) known_[{origin.partition, key}] = origin.digest;
    return origin.cluster == id;
  });
}

std::optional<ToldKeys::ClusterChange> ToldKeys::TakeClusterChange() {
  if (former_cluster_.is_nil()) return std::nullopt;
  ClusterChange change{std::exchange(former_cluster_, {}), cluster_, {}};
  for (const auto& [key, origin] : stranded_) change.stranded.push_back(key);
  return change;
}

std::vector<WatchEvent> ToldKeys::NewsOf(std::span<const WatchEvent> events) {
  const WatchEvent& event = events.front();
  if (event.kind != WatchEvent::Kind::kRestart) {
    return IsNews(event) ? std::vector{event} : std::vector<WatchEvent>();
  }
  if (options_.tells_restarts && !restarts_.contains(DigestOfEvent(event))) return {event};
  return NewsOfRestart(event, events.subspan(1));
}

bool ToldKeys::CanTellAll(std::span<const WatchEvent> events) const {
  if (!ahead_.empty() || !restarts_.empty()) return false;
  return is_blank() ||
         std::ranges::count(events, WatchEvent::Kind::kRestart, &WatchEvent::kind) == 0;
}

bool ToldKeys::IsNews(const WatchEvent& event) {
  const Place place{event.partition, event.key};
  const uint64_t digest = DigestOfEvent(event);
  const auto known = known_.find(place);
  const bool deletes_unknown = digest == kAbsentDigest && known == known_.end();
  if (const auto at = ahead_.find(place); at != ahead_.end() && !at->second.is_reached) {
    Ahead& told = at->second;
    if (event.version < told.version) return false;
    const bool is_only_lacking =
        deletes_unknown && told.digest == kForeignDigest && event.version == 0;
    told.is_reached = told.digest == digest || is_only_lacking;
    return !told.is_reached;
  }
  if (deletes_unknown) return !knows_all_ || may_lag_ || stranded_.contains(event.key);
  return !options_.has_values || known == known_.end() || known->second != digest;
}

std::vector<WatchEvent> ToldKeys::NewsOfRestart(const WatchEvent& restart,
                                                std::span<const WatchEvent> following) {
  std::set<std::string> gone;
  for (auto [at, end] = CoveredBy(restart, known_); at != end; ++at) gone.insert(at->first.second);
  const bool can_name_key = options_.keys.key && !may_be_elsewhere_;
  if (!knows_all_ && can_name_key) gone.insert(*options_.keys.key);
  for (auto [at, end] = CoveredBy(restart, ahead_); at != end; ++at) {
    Ahead& told = at->second;
    told.version = 0;  // Versions may go down at a restart.
    told.is_reached = false;
    if (told.digest != kAbsentDigest && told.digest != kForeignDigest)
      gone.insert(at->first.second);
  }
  const bool has_the_key =
      options_.keys.key &&
      std::ranges::count(following, WatchEvent::Kind::kPut, &WatchEvent::kind) > 0;
  const bool knows_names = knows_all_ || list_ == List::kComplete;
  if (!knows_names && !can_name_key && !has_the_key && !options_.tells_restarts) {
    may_have_missed_deletions_ = true;
  }
  return client::DeletionsOf(restart, std::move(gone), following);
}

void ToldKeys::OnTold(const WatchEvent& event) {
  const uint64_t digest = DigestOfEvent(event);
  if (event.kind == WatchEvent::Kind::kRestart) {
    restarts_.insert(digest);
    for (auto [at, end] = CoveredBy(event, known_); at != end;) Forget((at++)->first);
    const auto [first, end] = CoveredBy(event, ahead_);
    ahead_.erase(first, end);
    return;
  }
  const Place place{event.partition, event.key};
  knows_all_ |= options_.keys.key && options_.remembers_keys;
  Unstrand(event.key);
  ahead_[place] = {.digest = digest, .version = event.version, .is_reached = true};
  digest == kAbsentDigest ? Forget(place) : Remember(place, digest);
}

void ToldKeys::OnPerhapsTold(const WatchEvent& event) {
  if (event.kind != WatchEvent::Kind::kPut || stranded_.contains(event.key)) return;
  Remember({event.partition, event.key}, kListedDigest);
}

bool ToldKeys::needs_list() const {
  return options_.remembers_keys && !options_.tells_restarts && !options_.keys.key && !knows_all_ &&
         list_ == List::kMissing;
}

void ToldKeys::OnListed(const client::ScanPage& page, const KeyPlacement& placement) {
  for (const client::ScanEntry& entry : page.entries) {
    const Place place{placement.PartitionOf(entry.key), entry.key};
    if (!known_.contains(place) && !stranded_.contains(entry.key)) Remember(place, kListedDigest);
  }
  if (list_ != List::kTooLong) {
    if (page.next.empty()) list_ = List::kComplete;
    return;
  }
  for (auto at = known_.begin(); at != known_.end();) {
    const auto& [place, digest] = *at++;
    if (digest == kListedDigest) Forget(place);
  }
}

void ToldKeys::Remember(const Place& place, uint64_t digest) {
  const size_t bytes = known_.contains(place) ? 0 : BytesOfKnownKey(place.second);
  if (!options_.remembers_keys || known_bytes_ + bytes > client::kMaxKnownKeyBytes) {
    knows_all_ = false;
    list_ = options_.remembers_keys ? List::kTooLong : List::kMissing;
    return;
  }
  known_[place] = digest;
  known_bytes_ += bytes;
}

void ToldKeys::Forget(const Place& place) {
  const auto known = known_.find(place);
  if (known == known_.end()) return;
  known_bytes_ -= BytesOfKnownKey(place.second);
  known_.erase(known);
}

void ToldKeys::Strand(const std::string& key, const Stranded& origin) {
  if (!options_.remembers_keys || !IsWatched(key)) return;
  if (stranded_.emplace(key, origin).second) known_bytes_ += BytesOfKnownKey(key);
}

void ToldKeys::Unstrand(const std::string& key) {
  const auto stranded = stranded_.find(key);
  if (stranded == stranded_.end()) return;
  ahead_.erase({stranded->second.partition, key});  // This cluster may place it elsewhere.
  known_bytes_ -= BytesOfKnownKey(key);
  stranded_.erase(stranded);
}

std::vector<WatchEvent> ToldKeys::Doubts() {
  std::vector<WatchEvent> doubts;
  for (auto& [place, told] : ahead_) {
    if (told.is_reached) continue;
    told.version = 0;
    doubts.push_back(client::DeletionAt(place.first, place.second));
  }
  return doubts;
}

void ToldKeys::OnUpdateDone(bool caught_up) {
  std::erase_if(ahead_, [](const auto& entry) { return entry.second.is_reached; });
  if (!caught_up) return;
  restarts_.clear();
  may_be_elsewhere_ = may_lag_ = false;
}

bool ToldKeys::IsWatched(std::string_view key) const {
  const client::WatchedKeys& keys = options_.keys;
  return keys.key ? key == *keys.key : key.starts_with(keys.prefix);
}

std::string ToldKeys::Encode(bool is_final) const {
  ByteWriter out;
  out.U8(kToldFormat)
      .U8(knows_all_ ? 1 : static_cast<uint8_t>(list_))
      .U8(may_be_elsewhere_ ? 1 : 0)
      .U8(may_lag_ || !is_final ? 1 : 0);
  out.String(cluster_.ToBytes()).String(former_cluster_.ToBytes()).U64(stranded_.size());
  for (const auto& [key, origin] : stranded_) {
    out.String(key).String(origin.cluster.ToBytes()).U32(origin.partition.value).U64(origin.digest);
  }
  out.U64(known_.size());
  for (const auto& [place, digest] : known_) {
    out.U32(place.first.value).String(place.second).U64(digest);
  }
  out.U64(ahead_.size());
  for (const auto& [place, told] : ahead_) {
    out.U32(place.first.value).String(place.second).U64(told.digest).U64(told.version);
  }
  for (const uint64_t digest : restarts_) out.U64(digest);
  return out.Take();
}

// A file without a token may be of a watch of other keys, which nothing else would notice.
bool ToldKeys::Decode(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.U8() != kToldFormat) return false;
  const uint8_t knowledge = in.U8().value_or(0);
  knows_all_ = knowledge == 1 && options_.remembers_keys;
  for (const List list : {List::kComplete, List::kTooLong}) {
    if (knowledge == static_cast<uint8_t>(list) && options_.remembers_keys) list_ = list;
  }
  may_be_elsewhere_ = in.U8() == 1;
  may_lag_ = in.U8() == 1;
  cluster_ = ReadClusterId(in);
  former_cluster_ = ReadClusterId(in);
  for (uint64_t left = in.U64().value_or(0); left > 0; --left) {
    const std::string key(in.String().value_or(""));
    const Uuid cluster = ReadClusterId(in);
    const PartitionId partition{in.U32().value_or(0)};
    const auto digest = in.U64();
    if (!digest) return false;
    Strand(key, {cluster, partition, *digest});
  }
  for (const bool is_ahead : {false, true}) {
    for (uint64_t left = in.U64().value_or(0); left > 0; --left) {
      const PartitionId partition{in.U32().value_or(0)};
      const Place place{partition, in.String().value_or("")};
      const auto digest = in.U64();
      if (!digest) return false;
      const Version version = is_ahead ? in.U64().value_or(0) : 0;
      if (!IsWatched(place.second)) continue;
      if (is_ahead) ahead_[place] = {.digest = *digest, .version = version};
      if (!is_ahead) Remember(place, *digest);
    }
  }
  while (!in.rest().empty()) {
    const auto digest = in.U64();
    if (!digest) return false;
    restarts_.insert(*digest);
  }
  return in.exhausted();
}

}  // namespace kvd::kvctl
