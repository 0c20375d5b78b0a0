#include "server/node/core/unaccepted_parts.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <variant>

#include "common/bytes.h"

namespace kvd::node {
namespace {

[[gnu::cold]] Refusal PartsNotAccepted(const std::string& key) {
  return BadRequest(
      "accepts_parts",
      fmt::format("key {} is a large collection or string of the Redis port, whose value this "
                  "call cannot return; read it with a Redis client. To list, watch or copy the "
                  "key, use a kvctl or library newer than 0.9.0",
                  Quoted(key)));
}

// Null if there is none.
const std::string* FindUnacceptedKey(const Operation& operation, const Result& result) {
  if (const auto* found = std::get_if<Found>(&result)) {
    const auto* get = found->has_parts ? std::get_if<Get>(&operation) : nullptr;
    return get == nullptr || get->omit_value || get->accepts_parts ? nullptr : &get->key;
  }
  if (const auto* read = std::get_if<Values>(&result)) {
    const auto& asked = std::get<AtomicRead>(operation);
    if (asked.omit_values || asked.accepts_parts) return nullptr;
    for (size_t i = 0; i < read->values.size(); ++i) {
      if (read->values[i].has_parts) return &asked.keys[i];
    }
  }
  const auto* page = std::get_if<ScanPage>(&result);
  const auto* scan = page != nullptr ? std::get_if<Scan>(&operation) : nullptr;
  if (scan == nullptr || scan->query.want != ScanWant::kValues || scan->accepts_parts)
    return nullptr;
  const auto entry = std::ranges::find_if(page->entries, &ScanEntry::has_parts);
  return entry != page->entries.end() ? &entry->key : nullptr;
}

}  // namespace

void WithholdParts(const Operation& operation, Result& result) {
  if (const auto* key = FindUnacceptedKey(operation, result)) result = PartsNotAccepted(*key);
}

std::optional<Refusal> RefuseIfHasParts(const WatchUpdate& update) {
  for (const auto& page : update.pages) {
    const auto event = std::ranges::find_if(page->events, &WatchEvent::has_parts);
    if (event != page->events.end()) return PartsNotAccepted(event->key);
  }
  return std::nullopt;
}

}  // namespace kvd::node
