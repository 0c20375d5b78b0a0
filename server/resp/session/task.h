// One request of a connection, from its arrival to its reply.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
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
#include "server/resp/session/memory_pool.h"

namespace kvd::resp {

// The keys of a connection's WATCH, with their versions. nullopt: not read yet, or the read failed.
using Watched = std::map<std::string, std::optional<Version>, std::less<>>;

struct Task {
  enum class Kind : uint8_t {
    kAnswered,  // It has its reply from the start.
    kCall,      // The one in `calls`.
    kExec,      // All in `calls`, unless a key of `watched` has changed.
    kWatch,     // Notes the versions of `keys` in `watched`.
  };

  [[nodiscard]] static Task Answered(Reply reply) { return {.reply = std::move(reply)}; }
  [[nodiscard]] static Task Of(Call call);
  [[nodiscard]] static Task Exec(std::vector<Call> calls, std::shared_ptr<Watched> watched);

  // Adds `keys` to `watched`.
  [[nodiscard]] static Task Watch(std::span<const std::string> keys,
                                  std::shared_ptr<Watched> watched);

  // REQUIRES: the workspace has loaded `reads`, and each walk has its reply in `walked`.
  [[nodiscard]] Reply Run(Workspace& workspace) const;

  [[nodiscard]] bool has(Flags any) const { return (flags & any) != 0; }

  Kind kind = Kind::kAnswered;
  std::vector<Call> calls = {};
  std::shared_ptr<Watched> watched = nullptr;
  std::vector<Reply> walked = {};  // What the walks among `calls` have found.
  MemoryPool::Share walk_memory = {};
  gateway::Caller caller = {};  // Of a walk. The rights of other tasks are judged at their arrival.
  Instant arrived_at = {};      // Of a flush.
  bool client_has_left = false;

  std::vector<std::string_view> keys = {};   // Without repetitions.
  std::vector<std::string_view> reads = {};  // Those that have to be read.
  Flags flags = 0;                           // Of all its calls.

  bool runs_alone = false;  // It was refused together with others, and may not be the cause.
  bool is_part = false;     // Its reply is a count, to which that of the next task is added.

  std::optional<Reply> reply = {};
  bool is_unknown = false;  // Its writes may or may not have been applied.
};

void SortUnique(std::vector<std::string_view>& keys);

}  // namespace kvd::resp
