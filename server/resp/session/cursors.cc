#include "server/resp/session/cursors.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "common/reserved_keys.h"
#include "config/cluster_file.h"
#include "server/resp/codec/reply.h"

namespace kvd::resp {
namespace {

// A stored place is this byte, and then the next key.
constexpr char kStoredPlaceFormat = 1;

uint64_t DrawnCursor(uint32_t partition, uint64_t drawn) {
  constexpr uint64_t kTags = (uint64_t{1} << 46U) / config::kMaxPartitions;
  return (drawn % (kTags - 1) + 1) * config::kMaxPartitions + partition;
}

// Places lie among the rosters, which every release hides from clients, backups and subscribers. No
// node has a slash in its name.
std::string KeyOfCursor(uint64_t cursor) {
  return fmt::format("{}roster:/cursor/{}", kMessagePrefix, cursor);
}

constexpr Duration kRetryPlaceFor = std::chrono::seconds(5);
constexpr Duration kRetryPlaceEvery = std::chrono::milliseconds(100);

// Reads or writes a place. Losing it repeats a whole partition, so this outlasts a failover or a
// brief overload.
void AskAboutPlace(Backend& backend, const node::Operation& operation, Instant until,
                   Backend::Answered then) {
  auto answered = [&backend, operation, until,
                   then = std::move(then)](node::Result result) mutable {
    const auto* refusal = std::get_if<Refusal>(&result);
    if (refusal == nullptr) return then(std::move(result));
    const bool may_pass = IsOutage(ErrorOf(*refusal)) || refusal->reason == Reason::kOutcomeUnknown;
    if (may_pass && backend.Now() < until) {
      return backend.After(kRetryPlaceEvery,
                           [&backend, operation, until, then = std::move(then)]() mutable {
                             AskAboutPlace(backend, operation, until, std::move(then));
                           });
    }
    backend.Log("cursor", {LogLevel::kWarn,
                           "resp",
                           "cannot share a cursor of SCAN with other nodes, so the scan may repeat "
                           "keys; send all its calls to one node",
                           {{"reason", refusal->message}}});
    then(std::move(result));
  };
  backend.Ask(std::nullopt, operation, std::move(answered));
}

}  // namespace

uint64_t Cursors::Make(Position position, uint64_t drawn) {
  if (position.start.empty()) return position.partition;
  const uint64_t cursor = DrawnCursor(position.partition, drawn);
  starts_[cursor] = std::move(position.start);
  oldest_first_.push_back(cursor);
  if (oldest_first_.size() > kMaxPlaces) {
    starts_.erase(oldest_first_.front());
    oldest_first_.pop_front();
  }
  return cursor;
}

void Cursors::Store(const Position& position, Backend& backend,
                    absl::AnyInvocable<void(std::optional<uint64_t>)> stored) {
  const uint64_t cursor = DrawnCursor(position.partition, backend.Draw());
  node::KeyWrite write{.key = KeyOfCursor(cursor), .value = kStoredPlaceFormat + position.start};
  write.lifetime = {partition::Lifetime::Kind::kTtl,
                    static_cast<uint64_t>(Milliseconds(kStoredFor))};
  AskAboutPlace(
      backend, node::Command{.mutation = std::move(write)}, backend.Now() + kRetryPlaceFor,
      [cursor, stored = std::move(stored)](const node::Result& result) mutable {
        stored(std::holds_alternative<Refusal>(result) ? std::nullopt : std::optional(cursor));
      });
}

void Cursors::Find(uint64_t cursor, Backend& backend,
                   absl::AnyInvocable<void(Position)> found) const {
  Position position{.partition = static_cast<uint32_t>(cursor % config::kMaxPartitions)};
  if (cursor == position.partition) return found(position);
  if (const auto own = starts_.find(cursor); own != starts_.end()) {
    return found(Position{position.partition, own->second});
  }
  position.is_foreign = true;
  AskAboutPlace(backend, node::Get{.key = KeyOfCursor(cursor)}, backend.Now() + kRetryPlaceFor,
                [position, found = std::move(found)](const node::Result& result) mutable {
                  const auto* place = std::get_if<node::Found>(&result);
                  if (place != nullptr && place->value.starts_with(kStoredPlaceFormat)) {
                    position.start = place->value.substr(1);
                  }
                  found(std::move(position));
                });
}

}  // namespace kvd::resp
