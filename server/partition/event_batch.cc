#include "server/partition/event_batch.h"

namespace kvd::partition {

void EventBatch::Builder::Add(const EventView& event) {
  packed_
      .Integers(static_cast<uint8_t>(event.kind), static_cast<uint8_t>(event.has_parts),
                static_cast<uint8_t>(event.change), event.version, event.expires_at,
                static_cast<uint32_t>(event.key.size()), static_cast<uint32_t>(event.value.size()))
      .Raw(event.key)
      .Raw(event.value);
}

EventBatch EventBatch::Builder::Build() const {
  EventBatch batch;
  batch.packed_ = SharedBytes::CopyOf(packed_.bytes());
  return batch;
}

std::optional<EventView> EventBatch::Reader::Next() {
  const auto kind = rest_.U8();
  if (!kind) return std::nullopt;
  EventView event{.kind = static_cast<WatchEvent::Kind>(*kind)};
  event.has_parts = rest_.U8() == 1;
  event.change = static_cast<WatchEvent::Change>(rest_.U8().value_or(0));
  event.version = rest_.U64().value_or(0);
  event.expires_at = rest_.U64().value_or(0);
  const uint32_t key_bytes = rest_.U32().value_or(0);
  const uint32_t value_bytes = rest_.U32().value_or(0);
  event.key = rest_.Raw(key_bytes).value_or("");
  event.value = rest_.Raw(value_bytes).value_or("");
  return event;
}

SharedBytes EventBatch::ValueOf(const EventView& event) const {
  const bool is_most = 2 * event.value.size() >= packed_.size();
  return is_most ? packed_.Part(event.value) : SharedBytes::CopyOf(event.value);
}

}  // namespace kvd::partition
