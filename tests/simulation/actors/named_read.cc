#include "tests/simulation/actors/named_read.h"

#include <fmt/format.h>

#include <variant>

#include "tests/simulation/rules/moments.h"

namespace kvd::simulation {

void ReadNamedKeys(const Surroundings& around, TransactionCalls& calls, const std::string& prefix,
                   const std::vector<std::string>& keys, const TransactionCalls::Then& then) {
  const Truth::Step began = around.truth.step();
  calls.Call(
      node::AtomicRead{keys}, [&around, prefix, keys, began, then](const node::Result& result) {
        const auto* read = std::get_if<node::Values>(&result);
        if (read == nullptr) return then(false);
        const Moments moments(around.truth, {.key = prefix}, around.swarm.partitions);
        std::vector<Truth::Step> steps = moments.Between(began, around.truth.step());
        for (size_t i = 0; i < keys.size(); ++i) {
          Moments::Sight sight{{keys[i], keys[i] + '\0'}};
          if (read->values[i].version != 0) sight.keys[keys[i]] = read->values[i].version;
          std::erase_if(steps, [&](Truth::Step step) {
            return moments.HasUnfinishedWrite(step, sight.range) ||
                   !moments.Fits(step, sight, Moments::ExpiredAfter(began));
          });
        }
        if (steps.empty()) {
          around.world.Fail(FailureKind::kWrong,
                            fmt::format("an atomic read shows no moment since step {}", began));
        }
        then(true);
      });
}

}  // namespace kvd::simulation
