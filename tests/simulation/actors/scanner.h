// A client that scans, and judges every page by the committed logs. Between the page's start and
// its token, the page must hold exactly what each partition held at one moment of the call. Pages
// adjoin, so a key that is there throughout a scan comes exactly once.
// All pages of a snapshot must hold what the partition held at one moment of the first call.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/random.h"
#include "server/node/core/operation.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class Scanner {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  Scanner(const Surroundings& around, Machines& machines, uint64_t seed);

  // In half of the seeds it scans until Stop(), and asks any node for each page.
  void Start();
  void Stop() { stopped_ = true; }

  // Reads all keys of a whole cluster. Every page must be served.
  void Mirror();

 private:
  // One scan, from page to page.
  struct Walk {
    node::ScanRequest request;
    bool is_waiting = false;
    bool is_done = false;
    std::optional<Refusal> refusal = {};  // Of the last call.
  };
  using WalkPtr = std::shared_ptr<Walk>;

  [[nodiscard]] std::string DrawBound();
  [[nodiscard]] Direction DrawDirection();
  [[nodiscard]] WalkPtr DrawWalk();
  void GoOnLater(const WalkPtr& walk);
  void Ask(const WalkPtr& walk, Duration budget);

  // `arrival`: what was committed in each partition when the call arrived.
  void OnAnswer(Walk& walk, const std::vector<Index>& arrival, const node::Result& result);

  const Surroundings& around_;
  Machines& machines_;
  Random random_;
  bool stopped_ = false;
};

}  // namespace kvd::simulation
