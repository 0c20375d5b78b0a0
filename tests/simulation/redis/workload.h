// What simulated Redis clients send, and how they read the replies. Each job and each message has a
// name of its own. Jobs move between the lists, but never to a collection of another type.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/random.h"

namespace kvd::simulation {

struct RedisRequest {
  enum class Kind : uint8_t {
    kOther,
    kPush,
    kPop,
    kLook,  // Its reply shows jobs that stay in the queues.
    kSum,   // Of all accounts, which is always 0.
    kPublish,
    kSubscribe,
    kCreateGroup,
    kAddEntry,
    kReadNew,
    kReadAgain,  // Pending entries, of its own consumer or of others.
    kAcknowledge,
    kListPending,  // All of them, at the end.
    kInventory     // All jobs of a queue, at the end.
  };
  static constexpr uint32_t kMostPops = 2;

  Kind kind = Kind::kOther;
  std::string line;  // An inline command.
  std::string key = {};
  std::vector<std::string> names = {};  // What it pushes or publishes.
  uint32_t pops = 0;                    // At most.
  bool blocks = false;
  bool is_reversible = true;
  std::string entry = {};  // The id that it acknowledges.
};

// A reply without its nesting.
struct RedisReply {
  // Removes the first reply from `bytes`, if it is complete.
  [[nodiscard]] static std::optional<RedisReply> Take(std::string& bytes);

  [[nodiscard]] bool is_unknown() const { return error.starts_with("UNKNOWN"); }

  std::vector<std::string> values = {};
  std::string error = {};
};

// "list" for the key "list:1", and for its job "list:job:00000017".
[[nodiscard]] std::string QueueTypeOf(std::string_view name);
[[nodiscard]] bool IsJob(std::string_view value);

// A blob is a large string or field. It has its name at least kNamesInBlob times, and nothing else.
inline constexpr size_t kBlobNameBytes = 16;
inline constexpr size_t kNamesInBlob = 140;
[[nodiscard]] bool IsBlob(std::string_view value);

class RedisWorkload {
 public:
  RedisWorkload(uint64_t seed, bool has_large_values)
      : random_(seed), has_large_values_(has_large_values) {}

  // One command, or those of a transaction.
  [[nodiscard]] std::vector<RedisRequest> Draw();

  [[nodiscard]] static RedisRequest Subscribe();
  [[nodiscard]] static std::vector<RedisRequest> Inventory();

  // If not, each job stays in the list that it was pushed to, and each pop names one list.
  [[nodiscard]] bool mixes_lists() const { return mixes_lists_; }

 private:
  [[nodiscard]] std::string AnyList();
  [[nodiscard]] std::string TwoLists(const std::string& first);
  [[nodiscard]] std::string AnyTimeout();
  [[nodiscard]] RedisRequest Push();
  [[nodiscard]] RedisRequest Pop();
  [[nodiscard]] RedisRequest BlockingPop();
  [[nodiscard]] RedisRequest Move();
  [[nodiscard]] RedisRequest Transfer();
  [[nodiscard]] RedisRequest UseBlob();
  [[nodiscard]] std::vector<RedisRequest> IrreversiblePop();

  Random random_;
  const bool has_large_values_;  // Blobs, and jobs with long names.

  // Small pushes leave waiters at empty queues, and large ones make deep trees of pages.
  const uint64_t largest_push_ = uint64_t{1} << random_.Below(6);
  const bool has_irreversible_pops_ = random_.Below(3) == 0;
  const bool mixes_lists_ = random_.Below(2) == 0;
  uint64_t last_name_ = 0;
};

}  // namespace kvd::simulation
