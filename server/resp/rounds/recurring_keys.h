// Predicts the undeclared keys of a task: those that its last two runs have both used, with the
// same caller, scripts and declared keys. The scheduler and the first read treat them as declared.
// A wrong prediction costs only time.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/collections/lru_map.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class RecurringKeys {
 public:
  using Keys = std::vector<std::string>;
  static constexpr size_t kMostKeys = 32;

  // nullptr if nothing is known.
  [[nodiscard]] std::shared_ptr<const Keys> Predict(const Task& task);

  // `found` is in the order of use. Only the first few count.
  void Learn(const Task& task, std::vector<std::string_view> found);

 private:
  struct History {
    Keys last;
    std::shared_ptr<const Keys> recurring;
  };

  LruMap<History> histories_;
};

}  // namespace kvd::resp
