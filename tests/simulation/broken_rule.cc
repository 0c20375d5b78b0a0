#include "tests/simulation/broken_rule.h"

#include <utility>

namespace kvd {
namespace {

std::optional<Rule> broken_rule;

}  // namespace

BrokenRule::BrokenRule(std::optional<Rule> rule) : previous_(std::exchange(broken_rule, rule)) {}

BrokenRule::~BrokenRule() {
  broken_rule = previous_;
}

// This must stay in the same file as the constructor. The weak definition already satisfies all
// callers, so only the constructor makes the linker take this object from its library.
bool IsBroken(Rule rule) {
  return broken_rule == rule;
}

}  // namespace kvd
