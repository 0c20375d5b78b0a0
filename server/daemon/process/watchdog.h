// Sends watchdog notifications to the service manager as long as all parts of the node respond.
// Also reports what the node is waiting for.
//
// Owns: a thread, once started. Threading: confined to its owner; answers may come on any thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "server/daemon/process/service_manager.h"
#include "server/runtime/runtime.h"

namespace kvd::daemon {

class Watchdog {
 public:
  // The callback by which a Part responds. It passes what the node is waiting for, if it knows.
  using Answer = std::function<void(std::string waiting_for)>;

  // A component without which the node does not work. `ask` makes the component call the Answer
  // when it next runs: immediately, later, or never.
  struct Part {
    std::string name;
    std::function<void(Answer)> ask;
  };

  // Sends each of `parts` its first liveness query.
  explicit Watchdog(std::vector<Part> parts);

  // Returns the next message for the service manager. If all parts have responded, it contains a
  // keep-alive, and the parts are queried again. If the status text has changed, it contains that
  // text, which names any parts that have not responded.
  [[nodiscard]] ServiceManager::Message Next();

  // Sends notifications from now on, three times as often as the manager requires, and every second
  // while the node waits for something. `manager` must outlive this object.
  void Start(const ServiceManager& manager);

 private:
  struct Question;

  void Ask();

  const std::vector<Part> parts_;
  std::shared_ptr<Question> question_;
  std::string status_;
  bool settled_ = false;  // All parts respond, and the node waits for nothing.
  std::jthread thread_;   // Once started, the only user of the members above.
};

// Returns the node's shards and its log writer.
[[nodiscard]] std::vector<Watchdog::Part> PartsOf(runtime::Runtime& runtime);

}  // namespace kvd::daemon
