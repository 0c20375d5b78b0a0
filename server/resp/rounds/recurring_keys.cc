#include "server/resp/rounds/recurring_keys.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/hash.h"

namespace kvd::resp {
namespace {

std::string SignatureOf(const Task& task) {
  uint64_t hash = 0;
  const auto add = [&hash](uint64_t part) { hash = hash * 31 + part; };
  for (const Call& call : task.calls) {
    if ((call.flags & kRunsScript) != 0) add(Hash64(call.words[1]) + call.database);
  }
  for (const std::string_view key : task.keys) add(Hash64(key));
  return std::to_string(hash) + (task.caller ? task.caller->uri : "");
}

}  // namespace

std::shared_ptr<const RecurringKeys::Keys> RecurringKeys::Predict(const Task& task) {
  const History* history = histories_.Find(SignatureOf(task));
  return history != nullptr ? history->recurring : nullptr;
}

void RecurringKeys::Learn(const Task& task, std::vector<std::string_view> found) {
  constexpr size_t kCapacity = size_t{2} << 20U;
  if (found.empty() && task.recurring == nullptr) return;
  found.resize(std::min(found.size(), kMostKeys));
  std::ranges::sort(found);
  const std::string signature = SignatureOf(task);
  Keys last(found.begin(), found.end());
  auto recurring = std::make_shared<Keys>();
  if (const History* before = histories_.Find(signature)) {
    std::ranges::set_intersection(before->last, last, std::back_inserter(*recurring));
  }
  size_t bytes = 0;
  for (const std::string& key : last) bytes += 2 * (sizeof(std::string) + key.size());
  histories_.Put(signature, {std::move(last), std::move(recurring)}, bytes, kCapacity);
}

}  // namespace kvd::resp
