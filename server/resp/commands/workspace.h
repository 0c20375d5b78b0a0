// What commands work on during one pass of a round: the keys of the selected database, with the
// changes of the commands so far. A pass may be discarded, so a command must have no effect but
// through the workspace.
//
// A command may use any key, and need not test for a missing right, a key of the wrong type or a
// value that is too large. The workspace notes such a failure, and Attempt() undoes the command.
// Nor need it test for a page that is damaged or was not read.
//
// Pure. Threading: confined to one thread at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "common/clock.h"
#include "common/log.h"
#include "server/resp/codec/message.h"
#include "server/resp/codec/reply.h"
#include "server/resp/codec/words.h"
#include "server/resp/collections/paging.h"
#include "server/resp/commands/flags.h"
#include "server/resp/commands/key_table.h"
#include "server/resp/commands/pop.h"
#include "server/security/rules.h"

namespace kvd::resp {

class Audience;
class Sandbox;

class Workspace {
 public:
  // The limits of one command, script or EXEC. Work is in bytes that it reads and writes, and
  // Surroundings::max_work may allow more.
  static constexpr uint64_t kMaxWork = uint64_t{64} << 20U;
  static constexpr size_t kMaxKeys = 16'000;

  // A task with more work than this and one value has to leave the port's thread.
  static constexpr uint64_t kWorkOnPort = uint64_t{4} << 20U;

  // How long scripts go on after the first unread key. A wrong guess can make them loop.
  static constexpr Duration kTimeToGuess = std::chrono::milliseconds(50);

  struct Surroundings {
    UnixMillis now = 0;       // The cluster's time.
    uint64_t now_micros = 0;  // About the same, and later than any that the node has told.
    uint64_t seed = 0;
    uint64_t max_key_bytes = 0;
    uint64_t max_value_bytes = 0;
    uint64_t max_work = kMaxWork;
    uint32_t databases = 1;
    bool knows_cluster = true;
    bool keeps_script_errors = false;
    bool is_on_port = false;
    Sandbox* sandbox = nullptr;
    const Audience* audience = nullptr;
    const security::Rules* rules = nullptr;
    Paging paging = {};
    PageCache* page_cache = nullptr;
  };

  // What a command does to keys, as rules judge it.
  struct Access {
    std::string_view verb = {};
    Flags flags = 0;
  };

  // Both are unset if the key is absent.
  struct FoundString {
    std::optional<std::string_view> whole = {};
    std::optional<Collection> pieces = {};  // Of a large string.
  };

  struct Wait {
    std::vector<std::string> keys;  // Stored names.
    Duration timeout;
    Words again;
  };

  // The walk for a script's KEYS, or for consecutive pages of its SCAN.
  struct Listing {
    // A page with this number has all remaining keys, which bounds the runs of a script that loops.
    static constexpr uint32_t kMaxPages = 65;

    uint32_t database = 0;
    std::string pattern = {};
    uint64_t cursor = 0;  // Of the first page.
    int64_t count = 0;
    uint32_t pages = 0;         // 0: it is for KEYS.
    uint32_t place = 0;         // Among the listings of its task.
    uint32_t predecessors = 0;  // In that place.
  };

  // An aggregate in a reply that is too long to be built at once, see sliced_reply.h.
  struct Sliced {
    size_t entries = 0;
    std::function<Reply(Ranks, Workspace&)> read;
  };

  // What is known of the running task. The first three fields are given.
  struct TaskState {
    Flags flags = 0;
    const security::Identity* caller = nullptr;  // nullptr: it has all rights.
    std::span<const std::string> awaited = {};   // Sorted. With another type they count as absent.
    absl::InlinedVector<const KeyTable::Slot*, 2> used = {};
    uint64_t key_bytes = 0;  // Of `used`.
    std::optional<Wait> wait = {};
    std::unique_ptr<Pop> pop = nullptr;      // The latest one.
    bool has_moved = false;                  // An element went to another list or a consumer.
    std::span<const Listing> listings = {};  // Given too, with what their walks have found.
    std::span<const Reply> listed = {};
    uint32_t used_listings = 0;            // A bit for each place.
    std::optional<Listing> unlisted = {};  // If set, the task runs again after this walk.
    // A script has used KEYS, or followed a SCAN from its start to its end. So it may have
    // concluded that some key does not exist.
    bool has_whole_listing = false;

    bool puts_back = false;   // Given: it returns popped elements to their key.
    bool may_stream = false;  // Given: if it is too long, it runs again as a LongReply.
    bool is_too_long = false;

    // Given by a LongReply. It collects what belongs into the gaps of the reply, in their order.
    std::vector<Sliced>* sliced = nullptr;
  };

  // What is to happen beside the writes, if the pass counts.
  struct Effects {
    struct Denial {
      const security::Identity* caller;
      Access access;
      std::string key;
    };

    std::vector<Message> messages = {};
    uint64_t message_bytes = 0;
    std::vector<std::pair<LogLevel, std::string>> log = {};  // Only the first few.
    std::vector<Denial> denials = {};                        // Only the first few.
    uint32_t undone_scripts = 0;
  };

  // `on_guess` is called at the first use of a key or page that was not read.
  Workspace(KeyTable& table, const Surroundings& around, std::function<void()> on_guess)
      : table_(table), around_(around), on_guess_(std::move(on_guess)) {}

  void BeginTask(TaskState task);

  // Runs `command`, whose row names the stored `keys`. If it fails, its changes are undone.
  [[nodiscard]] Reply Attempt(Access access, std::span<const std::string_view> keys,
                              absl::FunctionRef<Reply()> command);

  // Makes the running command fail with `error`, whatever it returns. The first failure counts.
  void Fail(std::string error);

  // The same for the whole script or EXEC, which cannot catch it.
  void FailTask(std::string error);

  // After Attempt() this is true only if the whole task has exceeded a limit.
  [[nodiscard]] bool has_failed() const { return failure_.has_value(); }

  // The database of the keys below. Each Call selects its own.
  void Select(uint32_t database) { database_ = database; }
  [[nodiscard]] uint32_t database() const { return database_; }

  [[nodiscard]] bool Exists(std::string_view key);
  [[nodiscard]] Expiry ExpiryOf(std::string_view key);
  [[nodiscard]] std::string_view TypeNameOf(std::string_view key);

  // The bytes of its stored name and its value, as `kvctl du` counts them. It reads no page.
  [[nodiscard]] std::optional<uint64_t> SizeOf(std::string_view key);

  // Whether the running task has deleted the key, or found it absent. This is no use of the key.
  [[nodiscard]] bool HasSeenAbsent(std::string_view key);

  // The version that was read; nullopt if a command has changed the key since.
  [[nodiscard]] std::optional<Version> VersionOf(std::string_view stored_key);

  // These fail the command at a key of another type. An absent collection is empty. A string is
  // for a StringValue, and stays valid until the command has ended.
  [[nodiscard]] FoundString FindString(std::string_view key);
  [[nodiscard]] Collection FindCollection(std::string_view key, CollectionType type);

  // For changing a part of a string that is one value. A script or EXEC that changes it many times
  // copies it only once. If the command fails after taking it, the whole task may fail.
  [[nodiscard]] std::string TakeString(std::string_view key);
  void ReturnString(std::string_view key, std::string value);

  // The value of any type, with pages of its own, for PutCopy(). Unset if the key is absent.
  [[nodiscard]] Value CopyOf(std::string_view key);
  void PutCopy(std::string_view key, Value value, const Expiry& expiry);

  // Removes some of the pages that trims have left.
  void Sweep(std::string_view stored_key);

  // The key keeps its expiry time, unless `expiry` is set. A void collection deletes it.
  void PutString(std::string_view key, std::string_view value, std::optional<Expiry> expiry = {});
  void PutCollection(std::string_view key, Collection value, std::optional<Expiry> expiry = {});
  void Erase(std::string_view key);

  // If that time has passed, the key counts as absent. Only its owner's clock may delete it,
  // though. REQUIRES: the key exists.
  void SetExpiry(std::string_view key, const Expiry& expiry);

  // Says that a blocking command has found nothing. Outside of MULTI and scripts, its reply is
  // dropped, and it runs again when one of `keys` is written, as `again` if that is set. After
  // `timeout`, unless that is 0, the client gets a null array.
  void Await(std::span<const std::string> keys, Duration timeout, Words again = {});

  // Names the command that undoes a pop whose reply cannot be delivered.
  void IfUndelivered(Words put_back);

  void Publish(Message message);
  void Log(LogLevel level, std::string text);

  // Another one for each script of a pass, and the same ones in the next pass.
  [[nodiscard]] uint64_t NextScriptSeed() { return around_.seed + ++scripts_; }

  // The same for each command that draws members.
  [[nodiscard]] uint64_t NextDrawSeed() { return around_.seed - ++draws_; }

  // What TIME tells. Each script, and each TIME outside of one, has its own microsecond, because
  // limiters and queues name and order their entries by it.
  [[nodiscard]] uint64_t time_in_micros() const {
    return around_.now_micros + scripts_ + times_told_;
  }

  // Whether a string of this size may be stored. If not, the command fails.
  [[nodiscard]] bool Fits(uint64_t value_bytes);

  // Counts work. Beyond Surroundings::max_work the task fails.
  void Spend(uint64_t bytes);

  // Fails the task as if it had exceeded Surroundings::max_work.
  void FailAsTooLong();

  // For a value that is copied into a reply. A task may move a large value and also answer with it,
  // so the size of the largest possible one does not count toward the limit.
  void SpendOnCopy(uint64_t bytes);
  [[nodiscard]] uint64_t work() const { return work_; }

  // Announces that the command will handle so many elements. If that takes too long for the port's
  // thread, the task fails at once. It counts toward no limit.
  void Expect(size_t elements) {
    constexpr uint64_t kWorkPerElement = 256;
    if (work_ + kWorkPerElement * elements > work_limit_) LeavePort();
  }

  // A task was too long for the port's thread, so the pass is void.
  [[nodiscard]] bool needs_worker() const { return needs_worker_; }

  [[nodiscard]] const Surroundings& around() const { return around_; }
  [[nodiscard]] TaskState& task() { return task_; }
  [[nodiscard]] Effects& effects() { return effects_; }

 private:
  using Slot = KeyTable::Slot;

  // These return nullptr if the command has failed.
  [[nodiscard]] Slot* Use(std::string_view key, Extent extent);
  Slot* UseStored(std::string_view key, Extent extent);

  [[nodiscard]] static Value* ValueIn(Slot* slot);
  [[nodiscard]] std::optional<Collection> CollectionIn(Slot& slot);
  [[nodiscard]] bool MayStore(std::string_view key, const Collection& value, bool in_pages);
  bool FailAsTooLarge(std::string_view what, uint64_t bytes, bool is_large, std::string_view rest);
  void LookAtPages(bool was_sure);
  void Store(Slot* slot, Value value, std::optional<Expiry> expiry);
  [[nodiscard]] bool Permits(Access access, std::string_view key);
  [[nodiscard]] bool RequireCluster();  // Fails the command while the node knows no cluster.
  void LeavePort();

  KeyTable& table_;
  const Surroundings around_;
  const std::function<void()> on_guess_;
  TaskState task_;
  uint32_t task_number_ = 0;
  Access access_;  // Of the innermost command.
  uint32_t database_ = 0;
  uint32_t scripts_ = 0;
  uint32_t times_told_ = 0;
  uint32_t draws_ = 0;
  std::optional<std::string> failure_;
  bool has_task_failed_ = false;
  bool has_emptied_slot_ = false;  // The running command cannot be undone by itself.
  bool needs_worker_ = false;
  uint64_t work_ = 0;
  uint64_t work_before_task_ = 0;
  uint64_t free_copies_ = 0;  // In bytes, for the running task.
  uint64_t work_limit_ = 0;
  uint64_t message_limit_ = 0;
  Effects effects_;
};

}  // namespace kvd::resp
