#include "client/api/session_partition.h"

#include <algorithm>
#include <utility>

namespace kvd::client {

SessionPartition::Request SessionPartition::Next(Duration now, const std::optional<Write>& write) {
  if (sent_) return *sent_;
  if (!doubted_.empty()) return {.key = *doubted_.begin()};
  write_ = write;
  sent_at_ = now;
  const bool deletes = write ? !write->value : is_closing_;
  return sent_.emplace(Request{.items = deletes ? Deletion() : Renewal()});
}

std::vector<BatchItem> SessionPartition::Renewal() const {
  const Expiry expiry = Expiry::Ttl(ttl_);
  std::vector<BatchItem> items;
  if (write_) items.push_back({.key = write_->key, .value = write_->value, .expiry = expiry});
  for (const auto& [key, own] : keys_) {
    if (write_ && write_->key == key) continue;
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
  for (const auto& [key, own] : keys_) {
    if (!write_ || write_->key == key) items.push_back({.key = key, .if_version = own.version});
  }
  return items;
}

void SessionPartition::OnAnswer(const BatchAnswer& answer, Duration now) {
  const Request sent = std::exchange(sent_, std::nullopt).value_or(Request());
  if (!answer.actual_version) return OnWritten(sent.items, answer.version);
  const bool was_deletion = sent.items.front().expiry.kind == Expiry::Kind::kUnset;
  if (was_deletion) return (void)keys_.erase(answer.failed_key);
  OnFailedCondition(answer.failed_key, *answer.actual_version, now);
  due_at_ = now;
}

void SessionPartition::OnWritten(const std::vector<BatchItem>& items, Version version) {
  if (items.front().expiry.kind == Expiry::Kind::kUnset) {
    for (const BatchItem& item : items) keys_.erase(item.key);
    return;
  }
  if (write_) keys_[write_->key] = {write_->value.value_or(""), version};
  for (const BatchItem& item : items) Adopt(item.key, version);
  renewed_at_ = sent_at_;
  due_at_ = is_closing_ ? sent_at_ : sent_at_ + Duration(ttl_) / 3;
}

// The keys share their expiry time, so one that has expired stands for all. If that guess is wrong
// for a key, its put finds the session's own version.
void SessionPartition::OnFailedCondition(const std::string& key, Version actual, Duration now) {
  const auto own = keys_.find(key);
  if (own == keys_.end()) return;
  if (actual == own->second.version) {
    own->second.has_expired = false;
  } else if (actual == 0 && now >= renewed_at_ + Duration(ttl_) / 10 * 9) {
    for (auto& [name, each] : keys_) each.has_expired = true;
  } else {
    keys_.erase(own);
    notices_.push_back({key});
  }
}

void SessionPartition::Adopt(const std::string& key, Version version) {
  Key& own = keys_.at(key);
  if (std::exchange(own.has_expired, false) && own.version != version) {
    notices_.push_back({key, /*is_restored=*/true});
  }
  own.version = version;
}

// A key that is absent or has another value is left to the next renewal.
void SessionPartition::OnRead(const std::optional<Entry>& entry) {
  const std::string key = std::move(doubted_.extract(doubted_.begin()).value());
  const auto value = entry ? std::optional(entry->value) : std::nullopt;
  if (write_ && write_->key == key && write_->value == value) {
    keys_.erase(key);
    if (entry) keys_[key] = {entry->value, entry->version};
  } else if (entry && Has(key) && keys_.at(key).value == value) {
    Adopt(key, entry->version);
  }
}

// A repetition that is refused for good says nothing about the first attempt, like a forgotten id.
void SessionPartition::OnError(const Error& error, Duration now) {
  const bool may_pass = IsOutage(error);
  const Duration pause = may_pass ? std::chrono::milliseconds(50) : std::chrono::seconds(1);
  const Duration retry_at = now + std::min(pause, Duration(ttl_) / 10);
  if (!sent_) {
    if (!may_pass) doubted_.clear();
  } else if (!sent_->id && error.kind != ErrorKind::kOutcomeUnknown) {
    sent_.reset();
    if (write_) return;  // The program's write must not put off the renewal.
  } else if (const auto id = IdForRetry(error, sent_->id); id && may_pass) {
    sent_->id = id;
  } else {
    for (const BatchItem& item : sent_->items) doubted_.insert(item.key);
    sent_.reset();
  }
  due_at_ = retry_at;
}

void SessionPartition::Close() {
  is_closing_ = true;
  due_at_ = {};
}

std::vector<SessionPartition::Notice> SessionPartition::TakeNotices() {
  return std::exchange(notices_, {});
}

Duration SessionPartition::due_at() const {
  return keys_.empty() && is_settled() ? Duration::max() : due_at_;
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
