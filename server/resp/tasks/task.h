// One request of a connection, from its arrival to its reply.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "server/gateway/authorizer.h"
#include "server/resp/codec/reply.h"
#include "server/resp/commands/command.h"
#include "server/resp/tasks/listed_ranges.h"
#include "server/resp/tasks/memory_pool.h"

namespace kvd::resp {

// The keys of a connection's WATCH, with their versions. nullopt: not read yet, or the read failed.
using Watched = std::map<std::string, std::optional<Version>, std::less<>>;

// What a command that may block keeps between its attempts.
struct Blocking {
  std::function<bool()> is_wanted;        // False once its client has left or lost its identity.
  std::vector<std::string> awaited = {};  // Stored names. Empty until it has found nothing.
  Instant deadline = Instant::max();
  Instant tried_at = {};  // It has seen all writes that were applied before then.
  uint64_t ticket = 0;    // Its place among the waiters.
  bool must_park = false;
};

struct Task {
  enum class Kind : uint8_t {
    kAnswered,  // It has its reply from the start.
    kCall,      // The one in `calls`.
    kExec,      // All in `calls`, unless a key of `watched` has changed.
    kWatch,     // Notes the versions of `keys` in `watched`.
    kWake,      // Does nothing, but its round serves the waiters of its key.
    kSweep,     // Removes pages that were trimmed off its key.
  };

  [[nodiscard]] static Task Answered(Reply reply) { return {.reply = std::move(reply)}; }
  [[nodiscard]] static Task Of(Call call);
  [[nodiscard]] static Task Exec(std::vector<Call> calls, std::shared_ptr<Watched> watched);

  // Adds `keys` to `watched`.
  [[nodiscard]] static Task Watch(std::span<const std::string> keys,
                                  std::shared_ptr<Watched> watched);

  // REQUIRES: each walk has its reply in `walked`.
  [[nodiscard]] Reply Run(Workspace& workspace) const;

  [[nodiscard]] bool has(Flags any) const { return (flags & any) != 0; }
  [[nodiscard]] bool is_abandoned() const { return blocking != nullptr && !blocking->is_wanted(); }

  // Nobody can get its reply, and it has no other effect.
  [[nodiscard]] bool is_cancelled() const { return is_disconnected && !has(kWrites); }

  // Whether it is a script that lists keys, or an EXEC that lists keys and may write.
  [[nodiscard]] bool relies_on_listings() const {
    return has(kWalks) && has(kWrites | kRunsScript) && !has(kFlushes);
  }

  // Whether a LongReply can run it: it only reads the keys that it names, and has not waited yet.
  [[nodiscard]] bool may_stream() const {
    if (has(kWrites | kWalks | (kOpenEnded & ~kBlocks))) return false;
    return (kind == Kind::kCall || kind == Kind::kExec) && (!blocking || blocking->awaited.empty());
  }

  // It is too long for a round, and is to run as a LongReply when it is its connection's first.
  void MarkLong() {
    is_long = true;
    flags |= kBarrier;
  }

  Kind kind = Kind::kAnswered;
  const Command* command = nullptr;  // As the client has named it; nullptr if it is unknown.
  std::vector<Call> calls = {};
  std::shared_ptr<Watched> watched = nullptr;
  std::vector<Workspace::Listing> listings = {};  // The walks that its scripts have asked for.
  std::vector<Reply> walked = {};  // What the walks among `calls` have found, and then these.
  std::unique_ptr<ListedRanges> listed_ranges = nullptr;  // Set by walks if relies_on_listings().
  // A round sets this after a range conflict. The next walks ask for it, and their round takes it.
  std::unique_ptr<RangeReservation> range_reservation = nullptr;
  MemoryPool::Share walk_memory = {};
  gateway::Caller caller = {};
  Instant arrived_at = {};
  bool client_has_left = false;  // It sends no more, but may still read.
  bool is_disconnected = false;
  bool is_withdrawn = false;    // See Session::Withdraw().
  bool is_delayed = false;      // It has waited for a commit that had to be repeated.
  uint8_t range_conflicts = 0;  // How often a listed range has changed before its commit.
  std::unique_ptr<Blocking> blocking = nullptr;  // Of a single call with kBlocks.

  std::vector<std::string_view> keys = {};   // Stored names, without repetitions.
  std::vector<std::string_view> reads = {};  // Those that have to be read.
  Flags flags = 0;                           // Of all its calls.

  // The undeclared keys that its scripts are expected to use, or nullptr.
  std::shared_ptr<const std::vector<std::string>> recurring = nullptr;
  bool has_yielded = false;  // Its round has found a key in use, and has set `recurring`.

  // It shares no round: it was refused together with others and may not be the cause, or its
  // listings would lack what the others write.
  bool runs_alone = false;

  // A round of the group commit has ended without its reply. It takes part in no further one, so
  // that the conflicts of other connections cannot starve it.
  bool has_left_shared_round = false;

  bool is_long = false;
  bool is_part = false;  // Its reply is a count, to which that of the next task is added.

  std::optional<Reply> reply = {};
  bool is_unknown = false;                     // Its writes may or may not have been applied.
  std::optional<Reason> refused_for = {};      // Set if the reply is the refusal of its round.
  std::vector<PartitionId> committed_in = {};  // Only set if `keys` may lack some that it writes.
  std::unique_ptr<Pop> pop = nullptr;          // What is lost unless the reply is sent.
  std::unique_ptr<Pop> undoes = nullptr;       // What the task puts back.
  std::vector<std::string> mass_deleted = {};  // What its scripts have deleted, if that is audited.
};

void SortUnique(std::vector<std::string_view>& keys);

}  // namespace kvd::resp
