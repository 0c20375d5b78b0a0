// A snapshot at the nodes that this process is responsible for. It is released when the object is
// destroyed. Both the class Snapshot and the reads that take a snapshot by themselves use this.
//
// Threading: confined to one thread at a time. A lasting snapshot has a thread that renews it.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "client/client.h"
#include "client/result.h"

namespace kvd::client {

class OwnedSnapshot {
 public:
  // The nodes drop a snapshot after an idle minute, so two renewals in a row may fail.
  static constexpr Duration kRenewalInterval = std::chrono::seconds(20);

  enum class Lifetime : uint8_t {
    // For a caller that reads without a pause, and can start again. Only the owners of the
    // partitions keep the state, which needs no log entries.
    kBrief,
    // Every replica keeps the state, and the snapshot is renewed until it is released or detached.
    kLasting,
  };

  static Result<std::unique_ptr<OwnedSnapshot>> Take(std::shared_ptr<Core> core,
                                                     const std::vector<KeyRange>& ranges,
                                                     Lifetime lifetime, CallOptions options,
                                                     Duration renewal_interval = kRenewalInterval);

  OwnedSnapshot(std::shared_ptr<Core> core, std::string token);
  ~OwnedSnapshot();
  OwnedSnapshot(const OwnedSnapshot&) = delete;
  OwnedSnapshot& operator=(const OwnedSnapshot&) = delete;

  [[nodiscard]] const std::string& token() const { return token_; }

  // Stops the renewals, and keeps the destructor from releasing the snapshot.
  void Detach();

 private:
  void StartRenewing(Duration interval);
  void StopRenewing();

  const std::shared_ptr<Core> core_;
  const std::string token_;
  bool is_detached_ = false;
  std::unique_ptr<std::jthread> renewer_;
};

// Takes half a second at most. If no node answers, the snapshot ends after its idle minute.
void ReleaseSnapshot(Core& core, const std::string& token);

}  // namespace kvd::client
