// Every operation a node has accepted and not yet answered: what it is, whose it is, where it
// stands, when its time is up, and how many bytes all of them hold.
//
// Pure. Threading: confined to the node.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/btree_set.h"
#include "common/lookup_map.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/node/core/shard.h"

namespace kvd::node {

// An accepted operation.
using Ticket = Id<struct TicketTag, uint64_t>;

// A client call, named by whoever posted it.
using CallId = Id<struct CallIdTag, uint64_t>;

// A peer's forward.
struct ForwardOrigin {
  NodeId peer;
  uint64_t id = 0;
  bool relay = false;  // This node is to find the owner, as for a client.
};

// The leader of the system group itself: served here, or not at all.
struct SystemOrigin {
  uint64_t number = 0;
};

// A scan that this node gathers.
struct ScanOrigin {
  Ticket scan;
};

// Where a request stands.
enum class Stage : uint8_t {
  kWaiting,     // Nobody who could serve it is known or reachable: tried again soon.
  kForwarded,   // With the owner, as far as we know.
  kLog,         // Proposed here.
  kConfirming,  // That its owner, this node, still is it.
  kReading,     // Its value is on the way.
};
inline constexpr size_t kStages = static_cast<size_t>(Stage::kReading) + 1;

struct Request {
  std::variant<CallId, ForwardOrigin, SystemOrigin, ScanOrigin> origin;
  Operation operation;
  PartitionId partition{};
  uint64_t bytes = 0;
  Duration budget{};  // What the caller allowed, for messages.
  Duration waited{};  // Until it was accepted.
  Instant accepted;
  Instant deadline;

  Stage stage = Stage::kWaiting;
  Instant since = {};                        // It stands there,
  std::array<Duration, kStages> stood = {};  // and before that, at each.
  Index entry = 0;                           // That was proposed for it last; 0: none was.
  NodeId owner = {};                         // Who works on it, or did last; 0: nobody yet.
  uint32_t tries = 0;                        // Forwards, so far.
  bool maybe_applied = false;                // A try was lost: it may have been applied.
  bool relayed = false;                      // The last forward went by way of another node.
  bool own_id = false;                       // Its request id is the node's, not the client's.
  bool met_damage = false;                   // The replica here cannot serve it.
  bool answered = false;                     // Its time was up while the disk was at it.
  std::optional<Duration> stale_by = {};

  // Of a read: the partition's time when it went to the store, and the end of a value that it has
  // had to wait for; 0: none.
  UnixMillis read_at = 0;
  UnixMillis awaited_expiry = 0;

  [[nodiscard]] bool is_write() const { return std::holds_alternative<Command>(operation); }
  [[nodiscard]] bool is_scan() const { return std::holds_alternative<Scan>(operation); }
  [[nodiscard]] bool is_scan_part() const { return std::holds_alternative<ScanPart>(operation); }
  [[nodiscard]] bool is_stale_read() const {
    if (const auto* part = std::get_if<ScanPart>(&operation)) return part->stale;
    const auto* get = std::get_if<Get>(&operation);
    return get != nullptr && get->stale;
  }

  // What makes it safe to send a write again; nullptr: there is no such id.
  [[nodiscard]] const RequestId* id() const {
    const auto* command = std::get_if<Command>(&operation);
    return command != nullptr && command->id ? &*command->id : nullptr;
  }

  [[nodiscard]] bool is_forward() const { return std::holds_alternative<ForwardOrigin>(origin); }
  [[nodiscard]] bool is_relay() const {
    const auto* from = std::get_if<ForwardOrigin>(&origin);
    return from != nullptr && from->relay;
  }
  [[nodiscard]] bool is_system() const { return std::holds_alternative<SystemOrigin>(origin); }

  // How long it has been at a stage, all in all.
  [[nodiscard]] Duration TimeAt(Stage which, Instant now) const {
    const Duration before = stood.at(static_cast<size_t>(which));
    return which == stage ? before + (now - since) : before;
  }
};

// Whether a partition has decided: its record answers every copy of the request that is still on
// its way in the same way. Anything else, while an earlier try may be applied, is no answer.
[[nodiscard]] bool IsDecision(const Request& request, const Result& result);

class RequestTable {
 public:
  // Tickets are numbers of `shard` and count up from above `last_ticket`: ids of forwards, which
  // must not repeat across restarts, or a late reply to an earlier run would answer this one.
  explicit RequestTable(Shard shard = {}, uint64_t last_ticket = 0)
      : shards_(shard.count), next_ticket_(shard.NumberAbove(last_ticket)) {}

  // Accepts a request. It waits.
  Ticket Add(Request request);

  // nullptr: it was answered. The pointer is good until it is taken out.
  [[nodiscard]] Request* Find(Ticket ticket);

  // Moves a request to another stage.
  void Move(Ticket ticket, Stage stage, Instant now);

  // The request holds so many bytes more, until it is taken out.
  void Reserve(Ticket ticket, uint64_t bytes);

  // Expire() passes the request by. The caller answers it in time.
  void ClearDeadline(Ticket ticket) { deadlines_.erase({requests_.at(ticket).deadline, ticket}); }

  // Gives a write the sequence under which this node may retry it until it is taken out. Sequences
  // count up from 1 in the order in which they are used: what is said to be done was used before.
  [[nodiscard]] uint64_t UseOwnId(Ticket ticket);

  // Nobody will send anything again under a sequence below.
  [[nodiscard]] uint64_t DoneBelow() const;

  // Takes out what is done; nullopt if it is not there (any more). It is to be answered unless it
  // says that it was.
  [[nodiscard]] std::optional<Request> Take(Ticket ticket);

  // What is to be answered because its deadline is at or before `now`, in order of deadline. What
  // the disk is at stays, answered, until that is done: it still holds memory, which must be
  // counted. The rest is taken out. These are copies, so they come a few at a time.
  [[nodiscard]] std::vector<Request> Expire(Instant now);

  // Everything that waits, in order of ticket; or what waits for one partition.
  [[nodiscard]] std::vector<Ticket> Waiting() const;
  [[nodiscard]] std::vector<Ticket> WaitingFor(PartitionId partition) const;

  [[nodiscard]] std::vector<Ticket> ForwardedTo(NodeId peer) const;

  [[nodiscard]] uint64_t bytes() const { return bytes_; }
  [[nodiscard]] bool empty() const { return requests_.empty(); }

  // Instant::max() if there is none.
  [[nodiscard]] Instant NextDeadline() const;

 private:
  LookupMap<Ticket, Request> requests_;
  absl::btree_set<std::pair<PartitionId, Ticket>> waiting_;
  absl::btree_set<std::pair<Instant, Ticket>> deadlines_;
  std::map<Ticket, uint64_t> own_ids_;
  std::set<uint64_t> own_sequences_;  // The same.
  uint64_t next_sequence_ = 1;
  uint64_t bytes_ = 0;
  const uint32_t shards_;
  uint64_t next_ticket_;
};

}  // namespace kvd::node
