// Processes of etcd on loopback, in a folder of their own, as Debian's etcd-server has them:
// fsync on, nothing tuned but the limits on the size of a transaction and of the data.
//
// Threading: confined to the program's main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/client.h"
#include "tests/support/files.h"
#include "tests/support/process.h"
#include "tests/support/reserved_port.h"

namespace kvd::bench {

class EtcdCluster {
 public:
  explicit EtcdCluster(size_t members = 3);

  // Writes the puts 0 to `keys` - 1, a thousand in a transaction. Aborts if one fails. Any thread
  // may call it.
  void Fill(uint64_t keys, const std::function<client::BatchItem(uint64_t)>& put_of) const;

  // Its endpoint. Aborts if none is elected.
  [[nodiscard]] std::string AwaitLeader() const;

  [[nodiscard]] std::vector<std::string> endpoints() const;
  [[nodiscard]] std::string log(size_t node) const;
  [[nodiscard]] std::vector<pid_t> pids() const;

 private:
  struct Node {
    testing::ReservedPort port{};
    testing::ReservedPort peer_port{};
    std::unique_ptr<testing::Process> process{};
  };

  [[nodiscard]] std::string log_file(size_t node) const;
  void Start(size_t node);

  testing::TempFolder folder_;
  std::vector<Node> nodes_;
};

}  // namespace kvd::bench
