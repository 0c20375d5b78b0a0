// A writer that knows all it has done to the keys below "w/", and a watcher of these keys that
// keeps all it is sent, so that watch_history.h can judge one by the other.
//
// Threading: each owns a thread. The methods are for the test's main thread.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "client/client.h"
#include "client/mirror.h"
#include "client/watch.h"
#include "common/random.h"
#include "tests/support/cluster.h"
#include "tests/support/watch_history.h"

namespace kvd::testing {

// A client of all nodes, which asks `first` first.
[[nodiscard]] client::Client ClientOfAll(const Cluster& cluster, int first = 1);

// The keys below `prefix` and their values, by a scan.
[[nodiscard]] std::map<std::string, std::string> ValuesBelow(const client::Client& client,
                                                             const std::string& prefix);

// Whether the mirror of "w/" comes to equal a scan.
[[nodiscard]] bool EqualsAScan(const client::Mirror& mirror, const client::Client& client);

// A second cluster, into which kvctl replicate copies "w/" from the nodes at `endpoints`.
class SecondCluster {
 public:
  explicit SecondCluster(std::string endpoints);

  [[nodiscard]] bool EqualsAScan(const client::Client& source) const;

  // Sets the copy up, again if it was before, and waits until it follows.
  void SetUp();
  [[nodiscard]] Process& process() { return *process_; }

 private:
  const std::string source_;
  const Cluster target_{{.nodes = 1, .partitions = 32}};
  std::unique_ptr<Process> process_;
};

class KnownWrites {
 public:
  explicit KnownWrites(client::Client client);

  // Waits for so many further writes.
  void Await(int writes) const;

  // Ends the writing, and returns what was written.
  const TrueKeys& Stop();

 private:
  void WriteOne();

  const client::Client client_;
  Random random_{1};
  TrueKeys truth_;
  std::atomic<int> done_ = 0;
  std::jthread thread_;
};

class KeptWatch {
 public:
  explicit KeptWatch(const client::Client& client, bool from_now = false);

  void AwaitCaughtUp() const;

  // Stops watching, goes on from its token until it has caught up, and returns what is wrong with
  // all that it was sent; empty if nothing is. REQUIRES: nothing is written any more.
  [[nodiscard]] std::string Judge(const client::Client& client, const TrueKeys& truth);

  // Stops watching. The methods below may be called afterwards.
  void Stop();
  [[nodiscard]] size_t Count(SeenEvent::Kind kind, bool catching_up) const;

 private:
  void Keep(const client::WatchUpdate& update);

  const bool from_now_;
  client::Watcher watcher_;
  std::vector<SeenUpdate> seen_;
  std::string token_;
  std::atomic<bool> caught_up_ = false;
  std::jthread thread_;
};

}  // namespace kvd::testing
