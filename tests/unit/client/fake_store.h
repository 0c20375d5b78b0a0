// The keys of fake nodes, and what writes with expiry and scans do with them.
//
// Threading: users hold `mu`.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/key_placement.h"
#include "kvd/v1/kv.pb.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {

class FakeKvd::Store {
 public:
  struct Entry {
    std::string value;
    uint64_t version = 0;
    UnixMillis expires_at = 0;  // 0: never.
  };

  std::mutex mu;
  std::map<std::string, Entry> entries;
  uint64_t version = 0;
  std::map<std::pair<uint64_t, uint64_t>, std::string> applied;  // Answers, by client and sequence.
  std::map<std::string, std::unique_ptr<Store>> snapshots;       // By token.
  std::vector<std::string> snapshot_steps;
  int snapshots_to_lose = 0;

  // Takes a snapshot of all keys, and returns its token.
  std::string KeepState();

  // Returns the snapshot of `token`, this store if that is empty, or null if it is lost.
  [[nodiscard]] const Store* StateFor(const std::string& token) const;

  // The stamp of every range. Any write changes it.
  [[nodiscard]] std::string stamp() const { return std::to_string(version); }

  [[nodiscard]] uint64_t VersionOf(const std::string& key) const;

  // Sets the answer's fields if the condition of `request` does not hold.
  template <typename Request, typename Response>
  [[nodiscard]] bool Mismatches(const Request& request, Response* response) const {
    const uint64_t actual = VersionOf(request.key());
    if (!request.has_if_version() || request.if_version() == actual) return false;
    response->set_actual_version(actual);
    return true;
  }

  template <typename Message>
  void TellEnd(const Entry& entry, Message& message) const {
    if (entry.expires_at == 0) return;
    message.set_expires_at_ms(entry.expires_at);
    message.set_expires_in_ms(entry.expires_at - now_);
  }

  std::optional<Refusal> Write(const std::string& key, const v1::KeyWrite& write,
                               v1::WriteResponse& response);
  void Batch(const v1::BatchRequest& request, v1::BatchResponse& response);

  // A page ends after it has looked at `most_keys`, of whichever partition.
  std::optional<Refusal> Scan(const v1::ScanRequest& request, const KeyPlacement& placement,
                              size_t most_keys, v1::ScanResponse& response) const;

  // All in one page.
  void ReadPartition(const v1::ReadPartitionRequest& request, const KeyPlacement& placement,
                     v1::ReadPartitionResponse& response) const;

  [[nodiscard]] UnixMillis now() const { return now_; }
  void AdvanceClock(Duration time);

 private:
  [[nodiscard]] bool Holds(const std::string& key, const v1::KeyWrite& write) const;
  [[nodiscard]] UnixMillis EndAfter(const Entry& entry, const v1::KeyWrite& write) const;
  void Apply(const std::string& key, const v1::KeyWrite& write, int64_t sum);
  void AddToPage(const std::string& key, v1::ScanRequest::Want want, v1::ScanResponse& page) const;

  UnixMillis now_ = kStartTime;
  int snapshots_taken_ = 0;
};

}  // namespace kvd::client
