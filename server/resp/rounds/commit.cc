#include "server/resp/rounds/commit.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "common/hash.h"
#include "common/reserved_keys.h"

namespace kvd::resp {

node::Command CommandOf(std::vector<node::KeyWrite> items, node::Age reservation,
                        std::vector<node::RangeCheck> ranges) {
  if (items.size() > 1 || reservation.stamp != 0 || !ranges.empty()) {
    return {.mutation = partition::Mutation(std::move(items)),
            .is_transaction = true,
            .reservation = reservation,
            .ranges = std::move(ranges)};
  }
  node::KeyWrite& write = items.front();
  write.is_plain = write.action != node::KeyWrite::Action::kTouch && !write.is_patch() &&
                   !write.has_edit() && write.lifetime == partition::Lifetime();
  return {.mutation = std::move(write)};
}

node::KeyWrite ItemOfMessages(std::span<const Message> messages, Backend& backend) {
  const ClusterFacts cluster = backend.cluster();
  std::string key = fmt::format("{}{:016x}", kMessagePrefix, backend.Draw());
  const size_t stem = key.size();
  for (int i = 0; !cluster.has_key_tags && PartitionOf(key, cluster.partitions).value != 0; ++i) {
    key.resize(stem);
    key += fmt::format_int(i).c_str();
  }
  return {.key = std::move(key),
          .value = EncodeMessages(messages),
          .lifetime = {partition::Lifetime::Kind::kTtl,
                       static_cast<uint64_t>(Milliseconds(kMessagesLastFor))}};
}

// Steps of different signs could overflow on the way to a sum that does not.
std::optional<int64_t> SumOfSteps(std::span<Task* const> tasks) {
  int64_t sum = 0;
  for (const Task* task : tasks) {
    const auto step = task->kind == Task::Kind::kCall ? StepOf(task->calls.front()) : std::nullopt;
    if (!step || task->keys != tasks.front()->keys) return std::nullopt;
    if (sum != 0 && (*step < 0) != (sum < 0)) return std::nullopt;
    if (__builtin_add_overflow(sum, *step, &sum)) return std::nullopt;
  }
  return sum;
}

}  // namespace kvd::resp
