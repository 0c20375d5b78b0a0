#include "server/partition/operation.h"

#include <type_traits>

namespace kvd::partition {
namespace {

struct AddKeys {
  KeyUses& out;

  void operator()(const Batch& batch) const {
    out.reserve(batch.items.size());
    for (const Batch::Item& item : batch.items) std::visit(*this, item);
  }

  void operator()(const KeyWrite& write) const {
    out.push_back(
        {.key = write.key,
         .value_bytes = write.value.size(),
         .takes_room = write.action == KeyWrite::Action::kPut ||
                       write.action == KeyWrite::Action::kIncrement ||
                       write.action == KeyWrite::Action::kTouch,
         .also_reads = write.if_value || write.action == KeyWrite::Action::kIncrement,
         .only_reads = write.action == KeyWrite::Action::kCheck,
         .condition_bytes = static_cast<uint32_t>(write.if_value ? write.if_value->size() : 0)});
  }

  template <typename Write>
  void operator()(const Write& write) const {
    KeyUse use{.key = write.key, .takes_room = !std::is_same_v<Write, Delete>};
    if constexpr (requires { write.value; }) use.value_bytes = write.value.size();
    out.push_back(use);
  }
};

}  // namespace

KeyUses KeysOf(const Mutation& mutation) {
  KeyUses keys;
  std::visit(AddKeys{keys}, mutation);
  return keys;
}

absl::InlinedVector<const KeyWrite*, 1> KeyWritesOf(const Mutation& mutation) {
  if (const auto* write = std::get_if<KeyWrite>(&mutation)) return {write};
  const auto* batch = std::get_if<Batch>(&mutation);
  if (batch == nullptr) return {};
  absl::InlinedVector<const KeyWrite*, 1> writes;
  for (const Batch::Item& item : batch->items) {
    if (const auto* write = std::get_if<KeyWrite>(&item)) writes.push_back(write);
  }
  return writes;
}

}  // namespace kvd::partition
