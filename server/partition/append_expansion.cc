#include "server/partition/append_expansion.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string_view>
#include <utility>
#include <vector>

#include "common/event_log.h"
#include "server/partition/append.h"

namespace kvd::partition {
namespace {

bool NamesEventIn(std::span<const KeyWrite> items, std::string_view log, uint64_t first,
                  uint64_t last) {
  return std::ranges::any_of(items, [&](const KeyWrite& item) {
    const auto position = EventPositionOf(item.key, log);
    return position && first <= *position && *position <= last;
  });
}

class AppendExpander {
 public:
  AppendExpander(std::span<const KeyWrite> items, std::span<const KeyWrite> prepared,
                 KeySpace& keys)
      : items_(items), prepared_(prepared), keys_(keys) {}

  Status Expand(KeyWrite& append) {
    const std::vector<std::string_view> values = EventsOf(append);
    KVD_ASSIGN_OR_RETURN(const auto counter, keys_.Find(append.key, KeySpace::Need::kValue));
    const auto before = counter.exists ? ParseEventCounter(counter.value) : uint64_t{0};
    if (!before || values.size() > kMaxEventPosition - *before) {
      return Refuse(Decision::Kind::kBadCounter, append);
    }
    const uint64_t last = *before + values.size();
    if (NamesEventIn(items_, append.key, *before + 1, last) ||
        NamesEventIn(prepared_, append.key, *before + 1, last)) {
      return Refuse(Decision::Kind::kNamesNewEvent, append);
    }
    bool is_taken = false;
    for (size_t i = 0; i < values.size(); ++i) {
      std::string key = EventKey(append.key, *before + 1 + i);
      KVD_ASSIGN_OR_RETURN(const auto event, keys_.Find(key, KeySpace::Need::kHead));
      is_taken = is_taken || event.exists;
      keys_.CountTouched(key.size());  // The log entry does not contain this key.
      events_.push_back(
          {.key = std::move(key), .value = std::string(values[i]), .lifetime = append.lifetime});
    }
    positions_.push_back(last);
    append.action = KeyWrite::Action::kPut;
    append.value = std::to_string(last);
    append.lifetime = {};
    return is_taken ? Refuse(Decision::Kind::kEventExists, append) : OkStatus();
  }

  Expansion MoveEventsTo(Mutation& mutation) && {
    std::ranges::move(events_, std::back_inserter(mutation.writes));
    mutation.is_batch = true;
    return {EncodePositions(positions_), std::move(refusal_)};
  }

 private:
  Status Refuse(Decision::Kind why, const KeyWrite& append) {
    if (!refusal_) refusal_ = Decision{.kind = why, .bytes = append.key};
    return OkStatus();
  }

  const std::span<const KeyWrite> items_;
  const std::span<const KeyWrite> prepared_;
  KeySpace& keys_;
  std::vector<KeyWrite> events_;
  std::vector<uint64_t> positions_;
  std::optional<Decision> refusal_;
};

}  // namespace

StatusOr<Expansion> ExpandAppends(Mutation& mutation, KeySpace& keys,
                                  std::span<const KeyWrite> prepared) {
  if (!mutation.has_appends()) return Expansion();
  AppendExpander expander(mutation.writes, prepared, keys);
  for (KeyWrite& write : mutation.writes) {
    if (write.is_append()) KVD_RETURN_IF_ERROR(expander.Expand(write));
  }
  return std::move(expander).MoveEventsTo(mutation);
}

}  // namespace kvd::partition
