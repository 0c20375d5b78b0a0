// Breaks a rule of common/sabotage.h in a test. A program that uses this class thereby links the
// definition of IsBroken() that replaces the product's.
//
// Threading: the broken rule is global, so no other thread may run kvd's code while it changes.
#pragma once

#include <optional>

#include "common/sabotage.h"

namespace kvd {

// While this object lives, `rule` is the only broken rule. With nullopt, no rule is broken.
class BrokenRule {
 public:
  explicit BrokenRule(std::optional<Rule> rule);
  ~BrokenRule();

  BrokenRule(const BrokenRule&) = delete;
  BrokenRule& operator=(const BrokenRule&) = delete;

 private:
  const std::optional<Rule> previous_;
};

}  // namespace kvd
