#include "tests/simulation/actors/expiring_keys.h"

#include <fmt/format.h>
#include "tests/support/mutations.h"

namespace kvd::simulation {

using partition::KeyWrite;
using partition::Lifetime;

void ExpiringKeys::Add(const std::string& key, const std::string& sibling,
                       const std::string& counter) {
  keys_.insert(keys_.end(), {key, sibling, counter});
  siblings_[key] = sibling;
  siblings_[sibling] = key;
}

node::Operation ExpiringKeys::Draw(bool stale) {
  Random& random = around_.world.random();
  const std::string& key = keys_[random.Below(keys_.size())];
  if (random.Chance(400'000)) return node::Get{.key = key, .stale = stale};
  const bool is_counter = !siblings_.contains(key);
  if (random.Chance(100'000)) {  // As clients write that do not know expiry.
    if (is_counter) return node::Command{.mutation = partition::Increment{key, 1}};
    return node::Command{.mutation = partition::Put{key, fmt::format("e{}", ++last_value_)}};
  }
  if (is_counter) {
    return node::Command{.mutation = KeyWrite{.key = key,
                                              .action = KeyWrite::Action::kIncrement,
                                              .by = 1,
                                              .lifetime = DrawLifetime(/*may_keep=*/true)}};
  }
  if (random.Chance(750'000)) return node::Command{.mutation = DrawWrite(key, /*in_batch=*/false)};
  partition::Batch batch;
  for (const std::string& each : {key, siblings_.at(key)}) {
    batch.items.emplace_back(DrawWrite(each, /*in_batch=*/true));
  }
  return node::Command{.mutation = std::move(batch)};
}

KeyWrite ExpiringKeys::DrawWrite(const std::string& key, bool in_batch) {
  Random& random = around_.world.random();
  KeyWrite write{.key = key};
  const uint64_t dice = random.Below(in_batch ? 130 : 100);
  if (dice < 60) {
    write.value = fmt::format("e{}", ++last_value_);
    write.lifetime = DrawLifetime(/*may_keep=*/true);
  } else if (dice < 90) {
    write.action = KeyWrite::Action::kTouch;
    write.lifetime = DrawLifetime(/*may_keep=*/false);
    if (random.Chance(500'000))
      write.if_expiry = static_cast<KeyWrite::IfExpiry>(random.Between(1, 4));
  } else {
    write.action = dice < 100 ? KeyWrite::Action::kDelete : KeyWrite::Action::kCheck;
  }
  if (write.action == KeyWrite::Action::kCheck) DrawCondition(write);
  while (random.Chance(300'000)) DrawCondition(write);
  return write;
}

Lifetime ExpiringKeys::DrawLifetime(bool may_keep) {
  constexpr uint64_t kBeyondTheRunMs = 86'400'000;
  Random& random = around_.world.random();
  const auto longest = static_cast<uint64_t>(Milliseconds(around_.swarm.ttl_max));
  const uint64_t ms = random.Chance(50'000) ? kBeyondTheRunMs : random.Between(1, longest);
  const uint64_t dice = random.Below(may_keep ? 100 : 65);
  if (dice < 10) return {};
  if (dice < 50) return {Lifetime::Kind::kTtl, ms};
  if (dice < 65) return {Lifetime::Kind::kUntil, around_.clocks.TrueTime() + ms - longest / 4};
  if (dice < 90) return {Lifetime::Kind::kTtlIfNew, ms};
  return {Lifetime::Kind::kKeep, 0};
}

// A version or value is the one in the log now. It holds unless the key ends or is written first.
void ExpiringKeys::DrawCondition(KeyWrite& write) {
  Random& random = around_.world.random();
  const KeyStates& present =
      around_.truth.present(around_.ledger.key_placement().PartitionOf(write.key));
  const KeyState state = present.contains(write.key) ? present.at(write.key) : KeyState{};
  const uint64_t dice = random.Below(3);
  if (dice == 0) write.if_version = state.version;
  if (dice == 1) write.if_value = state.value;
  if (dice == 2) write.if_exists = random.Chance(500'000);
}

}  // namespace kvd::simulation
