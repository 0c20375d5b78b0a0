#include "client/api/session_partition.h"

#include <algorithm>
#include <utility>

namespace kvd::client {

SessionPartition::Request SessionPartition::Next(Duration now, const std::optional<Write>& write) {
  if (sent_) return *sent_;
  if (!doubted_.empty()) return {.key = *doubted_.begin()};
  if (needs_versions_) {
    Request read;
    for (const auto& [key, own] : keys_) read.versions_of.push_back(key);
    return read;
  }
  write_ = write;
  sent_at_ = now;
  if (write) return sent_.emplace(Request{.items = ItemsOf(*write)});
  return sent_.emplace(Request{.items = is_closing_ ? Deletion() : Renewal()});
}

std::vector<BatchItem> SessionPartition::ItemsOf(const Write& write) const {
  if (!write.value) return {{.key = write.key, .if_version = keys_.at(write.key).version}};
  BatchItem put{.key = write.key, .value = write.value, .expiry = Expiry::Ttl(ttl_)};
  if (write.is_claim) put.if_exists = false;
  return {put};
}

std::vector<BatchItem> SessionPartition::Renewal() const {
  const Expiry expiry = Expiry::Ttl(ttl_);
  std::vector<BatchItem> items;
  for (const auto& [key, own] : keys_) {
    if (!own.has_expired) {
      items.push_back({.key = key,
                       .if_version = own.version,
                       .expiry = expiry,
                       .action = BatchItem::Action::kTouch});
    } else {
      items.push_back({.key = key, .value = own.value, .if_version = 0, .expiry = expiry});
    }
  }
  return items;
}

std::vector<BatchItem> SessionPartition::Deletion() const {
  std::vector<BatchItem> items;
  for (const auto& [key, own] : keys_) items.push_back({.key = key, .if_version = own.version});
  return items;
}

void SessionPartition::OnAnswer(const BatchAnswer& answer, Duration now) {
  const Request sent = std::exchange(sent_, std::nullopt).value_or(Request());
  if (write_) return OnProgramsAnswer(*write_, answer);
  if (answer.actual_version) {
    return OnFailedCondition(answer.failed_key, *answer.actual_version, now);
  }
  const bool was_deletion = sent.items.front().expiry.kind == Expiry::Kind::kUnset;
  if (was_deletion) return keys_.clear();
  for (auto& [key, own] : keys_) {
    Adopt(key, answer.version);
    own.renewed_at = sent_at_;
  }
  may_read_ = true;
  if (!is_closing_) renew_at_ = sent_at_ + Duration(ttl_) / 3;
}

// A deletion whose condition has failed shows that the key is no longer of the session.
void SessionPartition::OnProgramsAnswer(const Write& write, const BatchAnswer& answer) {
  if (!write.value) {
    keys_.erase(write.key);
  } else if (answer.written()) {
    Add(write, answer.version);
  }
}

void SessionPartition::Add(const Write& put, Version version) {
  const Duration due = sent_at_ + Duration(ttl_) / 3;
  if (!is_closing_) renew_at_ = keys_.empty() ? due : std::min(renew_at_, due);
  keys_[put.key] = {.value = put.value.value_or(""),
                    .version = version,
                    .renewed_at = sent_at_,
                    .is_claim = put.is_claim};
}

// An answer names only one key. Finding the others by further renewals could take longer than their
// TTL, so they are read at once. A session that may not read assumes that one key which has expired
// stands for all. If that is wrong for a key, its put finds the session's own version.
void SessionPartition::OnFailedCondition(const std::string& key, Version actual, Duration now) {
  Judge(key, actual, now);
  if (Has(key) && keys_.at(key).has_expired) {
    for (auto& [name, own] : keys_) own.has_expired = MayHaveExpired(own, now);
  }
  needs_versions_ = may_read_ && keys_.size() > (Has(key) ? 1U : 0U);
  renew_at_ = settle_at_ = now;
}

void SessionPartition::OnVersions(const std::vector<Version>& versions, Duration now) {
  const Request read = Next(now);
  needs_versions_ = false;
  for (size_t i = 0; i < versions.size(); ++i) Judge(read.versions_of[i], versions[i], now);
}

void SessionPartition::Judge(const std::string& key, Version actual, Duration now) {
  const auto own = keys_.find(key);
  if (own == keys_.end()) return;
  if (actual == own->second.version) {
    own->second.has_expired = false;
  } else if (actual == 0 && !is_closing_ && MayHaveExpired(own->second, now)) {
    own->second.has_expired = true;
  } else {
    keys_.erase(own);
    if (!is_closing_) notices_.push_back({key});
  }
}

bool SessionPartition::MayHaveExpired(const Key& own, Duration now) const {
  return now >= own.renewed_at + Duration(ttl_) / 10 * 9;
}

void SessionPartition::Adopt(const std::string& key, Version version) {
  Key& own = keys_.at(key);
  if (std::exchange(own.has_expired, false) && own.version != version) {
    notices_.push_back({key, /*is_restored=*/true});
  }
  own.version = version;
}

// A key that is absent or has another value is left to the next renewal. So is a claimed key,
// because another client may have claimed it since, with the same value.
void SessionPartition::OnRead(const std::optional<Entry>& entry) {
  const std::string key = std::move(doubted_.extract(doubted_.begin()).value());
  const auto value = entry ? std::optional(entry->value) : std::nullopt;
  if (write_ && write_->key == key && write_->value == value) {
    keys_.erase(key);
    if (entry) Add(*write_, entry->version);
  } else if (entry && Has(key) && keys_.at(key).value == value && !keys_.at(key).is_claim) {
    Adopt(key, entry->version);
  }
}

// A repetition that is refused for good says nothing about the first attempt, like a forgotten id.
void SessionPartition::OnError(const Error& error, Duration now) {
  const bool may_pass = IsOutage(error);
  const Duration pause = may_pass ? std::chrono::milliseconds(50) : std::chrono::seconds(1);
  settle_at_ = now + std::min(pause, Duration(ttl_) / 10);
  if (!sent_) {
    if (may_pass) return;
    doubted_.clear();
    if (std::exchange(needs_versions_, false)) may_read_ = false;
  } else if (!sent_->id && error.kind != ErrorKind::kOutcomeUnknown) {
    sent_.reset();
    if (!write_) renew_at_ = settle_at_;  // The program's write must not put off the renewal.
  } else if (const auto id = IdForRetry(error, sent_->id); id && may_pass) {
    sent_->id = id;
  } else {
    // Reading cannot settle a claim, because another client may have put the same value.
    if (!write_ || !write_->is_claim) {
      for (const BatchItem& item : sent_->items) doubted_.insert(item.key);
    }
    sent_.reset();
    if (!write_) renew_at_ = settle_at_;
  }
}

void SessionPartition::Close() {
  is_closing_ = true;
  renew_at_ = settle_at_ = {};
}

std::vector<SessionPartition::Notice> SessionPartition::TakeNotices() {
  return std::exchange(notices_, {});
}

Duration SessionPartition::due_at() const {
  if (!is_settled()) return settle_at_;
  return keys_.empty() ? Duration::max() : renew_at_;
}

size_t SessionPartition::size() const {
  return keys_.size() + (!is_settled() && write_ && !Has(write_->key) ? 1 : 0);
}

uint64_t SessionPartition::BytesWithout(const std::string& key) const {
  uint64_t bytes = 0;
  for (const auto& [name, own] : keys_) bytes += name == key ? 0 : name.size() + own.value.size();
  return bytes;
}

}  // namespace kvd::client
