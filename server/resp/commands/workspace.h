// The keys that commands work on: as they were read from the cluster, with the changes of the
// commands so far. Afterwards it yields the writes that make these changes real, on the condition
// that nothing that was read has changed.
//
// A command need not test for a key of the wrong type or a value that is too large. The workspace
// notes such a failure, and Attempt() undoes the command.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/clock.h"
#include "server/node/core/operation.h"
#include "server/resp/codec/reply.h"
#include "server/resp/commands/hash_value.h"

namespace kvd::resp {

class Sandbox;

struct Expiry {
  partition::Lifetime lifetime = {};  // What a write says. A TTL counts from when that is applied.
  UnixMillis at = 0;                  // 0: never.
  int64_t left_ms = 0;

  [[nodiscard]] bool has_passed() const { return at != 0 && left_ms <= 0; }
};

class Workspace {
 public:
  // The work of one command, script or EXEC, in bytes that it reads and writes.
  static constexpr uint64_t kMaxWork = uint64_t{64} << 20U;

  struct Surroundings {
    UnixMillis now = 0;  // The cluster's time.
    uint64_t max_value_bytes = 0;
    uint64_t seed = 0;
    Sandbox* sandbox = nullptr;
  };

  explicit Workspace(const Surroundings& around) : around_(around) {}

  // Adds a key as it was read. Version 0: it is absent. Keys must outlive the workspace, here and
  // below. A key that was not loaded may only be overwritten.
  void Load(std::string_view key, node::Found found);

  // Runs `command`, which may change `keys`. If it fails, the workspace is left as it was.
  [[nodiscard]] Reply Attempt(std::span<const std::string_view> keys,
                              absl::FunctionRef<Reply()> command);

  // Makes the running command fail with `error`, whatever it returns. The first failure counts.
  void Fail(std::string error);
  [[nodiscard]] bool has_failed() const { return failure_.has_value(); }

  // nullptr if the key is absent. The value stays valid until the command has ended.
  [[nodiscard]] const std::string* Find(std::string_view key);
  [[nodiscard]] bool Exists(std::string_view key) { return Use(key).exists(); }
  [[nodiscard]] Expiry ExpiryOf(std::string_view key) {
    return Exists(key) ? Use(key).expiry : Expiry();
  }

  // The version that was read; nullopt if a command has changed the key since.
  [[nodiscard]] std::optional<Version> VersionOf(std::string_view key);

  // These fail the command at a key of the other type. An absent hash is empty.
  [[nodiscard]] const std::string* FindString(std::string_view key);
  [[nodiscard]] Hash FindHash(std::string_view key);

  // The key keeps its expiry time, unless `expiry` is set. An empty hash deletes it.
  void Put(std::string_view key, std::string value, std::optional<Expiry> expiry = {});
  void PutString(std::string_view key, std::string value, std::optional<Expiry> expiry = {});
  void PutHash(std::string_view key, const Hash& hash);
  void Erase(std::string_view key);

  // If that time has passed, the key counts as absent. Only its owner's clock may delete it,
  // though. REQUIRES: the key exists.
  void SetExpiry(std::string_view key, const Expiry& expiry);

  // Whether a value of this size may be stored. If not, the command fails.
  [[nodiscard]] bool Fits(uint64_t value_bytes);

  // Counts work. Beyond kMaxWork the command fails.
  void Spend(uint64_t bytes);
  [[nodiscard]] uint64_t work() const { return work_; }

  [[nodiscard]] const Surroundings& around() const { return around_; }

  // The writes, with checks of the keys that were only read. Empty if nothing is to be written.
  [[nodiscard]] std::vector<node::KeyWrite> Changes() const;

 private:
  enum class Change : uint8_t { kNone, kExpiry, kValue };
  struct State {
    std::shared_ptr<const std::string> value = nullptr;
    Expiry expiry = {};
    Change change = Change::kNone;

    [[nodiscard]] bool exists() const { return value != nullptr && !expiry.has_passed(); }
  };
  struct Slot : State {
    std::optional<Version> version = {};  // As read.
    bool is_used = false;
  };

  [[nodiscard]] Slot& Use(std::string_view key);
  [[nodiscard]] static node::KeyWrite WriteOf(std::string_view key, const Slot& slot);

  const Surroundings around_;
  std::map<std::string_view, Slot> slots_;
  std::optional<std::string> failure_;
  uint64_t work_ = 0;
  uint64_t work_limit_ = 0;
  int depth_ = 0;  // Of calls of Attempt().
};

}  // namespace kvd::resp
