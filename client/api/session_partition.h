// Decides what a Session sends for its keys of one partition, and what the answers mean.
//
// One request is in flight at a time: each Next() is followed by one of the On...() methods.
//
// Pure: the caller passes the time. Threading: a value.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/client.h"

namespace kvd::client {

class SessionPartition {
 public:
  // A put or, without a value, a deletion that the program asks for.
  struct Write {
    std::string key{};
    std::optional<std::string> value{};
    bool is_claim = false;  // The put writes only if the key is absent.
  };

  // Exactly one of `items`, `versions_of` and `key` is set.
  struct Request {
    std::vector<BatchItem> items{};  // A batch, which is answered by OnAnswer().
    std::optional<RequestId> id{};
    std::vector<std::string> versions_of{};  // A read of versions, for OnVersions().
    std::string key{};                       // A get, for OnRead().
  };

  struct Notice {
    std::string key;
    bool is_restored = false;  // Otherwise it is dropped.
  };

  explicit SessionPartition(std::chrono::milliseconds ttl) : ttl_(ttl) {}

  // Unless is_settled(), returns the request that settles an earlier write. Otherwise it returns
  // `write` if there is one, or else the renewal. REQUIRES: a key to delete is of the session.
  [[nodiscard]] Request Next(Duration now, const std::optional<Write>& write = {});

  void OnAnswer(const BatchAnswer& answer, Duration now);
  // `versions` are in the order of Request::versions_of. An absent key has 0.
  void OnVersions(const std::vector<Version>& versions, Duration now);
  void OnRead(const std::optional<Entry>& entry);
  void OnError(const Error& error, Duration now);

  // From now on the keys are deleted instead of renewed.
  void Close();

  [[nodiscard]] std::vector<Notice> TakeNotices();

  // When to call Next() without a write; Duration::max() if nothing is left to do.
  [[nodiscard]] Duration due_at() const;

  [[nodiscard]] bool is_settled() const { return !sent_ && doubted_.empty() && !needs_versions_; }
  [[nodiscard]] bool Has(const std::string& key) const { return keys_.contains(key); }

  // Includes a key whose first put may be applied.
  [[nodiscard]] size_t size() const;

  [[nodiscard]] uint64_t BytesWithout(const std::string& key) const;

 private:
  struct Key {
    std::string value;
    Version version = 0;
    Duration renewed_at{};     // When its last successful write was first sent.
    bool has_expired = false;  // As far as is known. It is to be put again.
    bool is_claim = false;
  };

  [[nodiscard]] std::vector<BatchItem> ItemsOf(const Write& write) const;
  [[nodiscard]] std::vector<BatchItem> Renewal() const;
  [[nodiscard]] std::vector<BatchItem> Deletion() const;
  void OnProgramsAnswer(const Write& write, const BatchAnswer& answer);
  void OnFailedCondition(const std::string& key, Version actual, Duration now);

  // Keeps, drops or restores a key, which was found with the version `actual`.
  void Judge(const std::string& key, Version actual, Duration now);
  [[nodiscard]] bool MayHaveExpired(const Key& own, Duration now) const;
  void Add(const Write& put, Version version);
  void Adopt(const std::string& key, Version version);

  std::chrono::milliseconds ttl_;
  std::map<std::string, Key> keys_;
  Duration renew_at_{};
  Duration settle_at_{};  // When to send the next request unless is_settled().
  bool is_closing_ = false;

  std::optional<Request> sent_;  // Until its outcome is known, or can no longer be asked for.
  Duration sent_at_{};
  std::optional<Write> write_;     // Of the latest batch.
  std::set<std::string> doubted_;  // That batch may have written these, so they are to be read.
  bool needs_versions_ = false;    // A condition has failed, and others may fail too.
  bool may_read_ = true;           // False after a refusal, until the next renewal succeeds.
  std::vector<Notice> notices_;
};

}  // namespace kvd::client
