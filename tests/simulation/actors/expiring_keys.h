// What clients do with keys that expire: every action of a KeyWrite, with every kind of expiry and
// condition, alone and in batches. The keys are few, so that operations meet their ends.
//
// Threading: one world, one thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/node/core/operation.h"
#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/rules/key_rules.h"

namespace kvd::simulation {

class ExpiringKeys {
 public:
  explicit ExpiringKeys(const Surroundings& around) : around_(around) {}

  // Two registers of one partition, and a counter.
  void Add(const std::string& key, const std::string& sibling, const std::string& counter);
  [[nodiscard]] const std::vector<std::string>& keys() const { return keys_; }

  // REQUIRES: there are keys.
  [[nodiscard]] node::Operation Draw(bool stale);

 private:
  [[nodiscard]] partition::KeyWrite DrawWrite(const std::string& key, bool in_batch);
  [[nodiscard]] partition::Lifetime DrawLifetime(bool may_keep);
  void DrawCondition(partition::KeyWrite& write);

  const Surroundings& around_;
  std::vector<std::string> keys_;
  std::map<std::string, std::string> siblings_;  // Of the registers.
  uint64_t last_value_ = 0;
};

}  // namespace kvd::simulation
