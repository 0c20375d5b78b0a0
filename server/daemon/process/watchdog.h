// The watchdog: tells the service manager that the node works, as long as all its parts move, and
// what it waits for.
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
  // With what the node waits for, if the part knows it: "waiting for n2 to found ...".
  using Answer = std::function<void(std::string waiting_for)>;

  // A part without which the node does not work. It gets the answer as a function, and calls it
  // when it runs: later, at once, or never.
  struct Part {
    std::string name;
    std::function<void(Answer)> ask;
  };

  // Asks all of them.
  explicit Watchdog(std::vector<Part> parts);

  // A watchdog notification if every part has answered, and then all are asked again. Otherwise the
  // parts that have not. In both cases with the status, if it has changed.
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
  bool settled_ = false;  // Every part answers, and the node waits for nothing.
  std::jthread thread_;   // Uses all of the above, and nobody else does once it runs.
};

// The shards of a node, and the writer of its log.
[[nodiscard]] std::vector<Watchdog::Part> PartsOf(runtime::Runtime& runtime);

}  // namespace kvd::daemon
