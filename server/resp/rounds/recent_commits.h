// The keys as this node's commits of the last moments have left them. The next round on these keys
// runs on them without a read. They are only a guess: its commit checks every version, and a round
// that writes nothing reads after all. Time decides only whether a guess is worth making.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>

#include "server/resp/collections/lru_map.h"
#include "server/resp/commands/key_table.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class RecentCommits final : public GuessSource {
 public:
  static constexpr Duration kKeptFor = std::chrono::milliseconds(250);

  // A wrong guess costs a log entry, so a key that others write too is read for this long.
  static constexpr Duration kDistrustFor = std::chrono::seconds(10);

  explicit RecentCommits(Backend& backend) : backend_(backend) {}

  [[nodiscard]] static bool Fits(const Value& value) {
    constexpr size_t kMaxBytes = size_t{64} << 10U;
    return !value.is_set() || value.size() <= kMaxBytes;
  }

  void Put(std::string_view key, KeyGuess state);
  void Forget(std::string_view key);
  void Distrust(std::string_view key);

  [[nodiscard]] const KeyGuess* GuessOf(std::string_view key) override;

  // Loads all of `keys` into `table`, or none and returns false. A key with an expiry time is
  // better read at once, because most writes keep that time, and so have to know it.
  [[nodiscard]] bool Load(std::span<const std::string_view> keys, KeyTable& table);

 private:
  struct Entry {
    std::optional<KeyGuess> state;  // nullopt: the key is distrusted.
    Instant until;
  };

  [[nodiscard]] bool IsDistrusted(std::string_view key);
  void Keep(std::string_view key, Entry entry);

  Backend& backend_;
  LruMap<Entry> entries_;
};

}  // namespace kvd::resp
