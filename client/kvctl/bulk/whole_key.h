// Reads a key with all its parts as of one moment, or the roots of many keys, also through a
// failover.
//
// Threading: confined to the main thread.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/retrier.h"
#include "client/kvctl/cli/session.h"
#include "client/parts.h"
#include "common/clock.h"
#include "common/types.h"

namespace kvd::kvctl {

class WholeKeyReader {
 public:
  // Returns whether to read on.
  using Visitor = std::function<Result<bool>(client::PartsPage& page)>;

  // Gets the position of a key, and its root. The parts of a collection are not counted: it has 1.
  using RootVisitor = std::function<Result<>(size_t position, client::KeyRoot root)>;

  // `retrier` decides about errors, and begins a new wait after each page. `tick` is called for
  // each page, and may end the read.
  WholeKeyReader(Session& session, Retrier retrier, std::function<Result<>()> tick)
      : session_(session), retrier_(std::move(retrier)), tick_(std::move(tick)) {}

  static constexpr size_t kKeysAtOnce = 16;

  using Request = std::pair<std::string, Version>;  // The arguments of a Read().

  // Lets later reads of parts show the state of this snapshot, and fail if it is lost. With an
  // empty token, each key is read as it is when its turn comes.
  void UseSnapshot(std::string token) { snapshot_ = std::move(token); }

  // Fetches the first pages of up to kKeysAtOnce reads side by side, on a thread each. Drops those
  // of the last call.
  void Prefetch(const std::vector<Request>& requests);

  // Whether Prefetch() has fetched all of this read.
  [[nodiscard]] bool HasAllOf(const Request& request) const;

  // Visits the pages of the key, or of its difference `since` a version, and returns its root. If
  // the snapshot is lost, a first page comes again, and those before it are void.
  Result<client::KeyRoot> Read(const std::string& key, Version since, const Visitor& visit);

  // Returns the key with a hash of all its parts as its value, or nullopt if it is absent.
  Result<std::optional<client::ScanEntry>> ReadHashed(const std::string& key);

  // Visits the keys in their order. A key that is too long for the cluster is absent.
  Result<> ReadRoots(const std::vector<std::string_view>& keys, const RootVisitor& visit);

 private:
  struct Begun {
    client::PartsReader reader;
    client::Result<client::PartsPage> page;
  };

  [[nodiscard]] size_t MaxReadsInFlight() const;
  Result<> Pause(std::string_view key, client::Error error);
  [[nodiscard]] client::PartsReader NewReader(const Request& request) const;
  static Begun Begin(client::PartsReader reader);

  Session& session_;
  Retrier retrier_;
  const std::function<Result<>()> tick_;
  std::string snapshot_;
  std::map<Request, Begun> prefetched_;
  size_t answered_ = 0;  // Roots since the last error.
  size_t largest_value_bytes_ = 1;
};

// A reader that retries like the other steps of a command on many keys (bulk.h).
[[nodiscard]] WholeKeyReader BulkKeyReader(Session& session);

// It has a value only if the scan has read values.
[[nodiscard]] client::KeyRoot StateOf(const client::ScanEntry& entry);

// The key as a scan returns it, but without its remaining lifetime. nullopt if it is absent.
[[nodiscard]] std::optional<client::ScanEntry> EntryOfRoot(const std::string& key,
                                                           client::KeyRoot root);

}  // namespace kvd::kvctl
