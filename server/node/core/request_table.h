// Holds every operation that a node has accepted and not yet answered, with its origin, stage and
// deadline, and counts the memory of all of them.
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

#include <memory>
#include "absl/container/btree_set.h"
#include "common/lookup_map.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/node/core/shard.h"
#include "server/topology/reports.h"

namespace kvd::node {

// Identifies an accepted operation.
using Ticket = Id<struct TicketTag, uint64_t>;

// Identifies a client's call. The caller of Node::OnCall() chooses the value.
using CallId = Id<struct CallIdTag, uint64_t>;

struct ForwardOrigin {
  NodeId peer;
  uint64_t id = 0;
  bool relay = false;  // This node may forward the request again, to the owner.
  Voucher voucher = {};
};

// This node has made the request itself; see requests/subrequests.h.
struct LocalOrigin {
  uint32_t shard = 0;  // The shard that awaits the result.
  uint64_t number = 0;
};

enum class Stage : uint8_t {
  kWaiting,     // No node that can serve the request is known and reachable; retried soon.
  kForwarded,   // Sent to the presumed owner.
  kQueued,      // Waits for a locked key, or for the other partitions of its transaction or read.
  kLog,         // Proposed to the local Raft log.
  kConfirming,  // A read waits for a majority to confirm this node's leadership.
  kReading,     // The store is being read.
};
inline constexpr size_t kStages = static_cast<size_t>(Stage::kReading) + 1;

// The search for a node that keeps a partition's state of a cut or of a snapshot of ranges.
struct KeeperSearch {
  std::vector<NodeId> asked = {};      // The nodes that have refused.
  bool is_reported_lost = false;       // One of them has said that the state is lost or damaged.
  bool is_one_behind = false;          // One of them has yet to apply the entry of the state.
  std::optional<Refusal> damage = {};  // The refusal of one that has it, but cannot read it.
};

struct Request {
  std::variant<CallId, ForwardOrigin, LocalOrigin> origin;
  Operation operation;
  PartitionId partition{};
  uint64_t bytes = 0;
  Duration budget{};  // The caller's timeout, for error messages.
  Duration waited{};  // Time spent queued before the request was accepted.
  Instant accepted;
  Instant deadline;

  Stage stage = Stage::kWaiting;
  Instant since = {};                        // When the current stage began.
  std::array<Duration, kStages> stood = {};  // Time spent in each stage before `since`.
  Index entry = 0;                           // The log index of the latest proposal; 0: none.
  NodeId owner = {};                         // The latest node to serve the request; 0: none yet.
  uint32_t tries = 0;                        // How often the request was forwarded.
  bool maybe_applied = false;                // An earlier attempt may have been applied.
  bool relayed = false;                      // The last forward went through a relay node.
  bool own_id = false;                       // This node, not the client, chose the request id.
  bool has_own_timeout = true;               // Otherwise its caller may give up at any time.
  bool met_damage = false;                   // The state that is kept here is unreadable.
  uint16_t probed = 0;                       // How many keys of a write were found readable.
  bool answered = false;                     // Timed out and answered; disk work is still pending.
  std::optional<Duration> stale_by = {};

  // For reads. `read_at` is the timestamp of the last applied entry when the store was read. If the
  // read has waited for that timestamp to reach the key's expiry time, `awaited_expiry` is that
  // expiry time; otherwise it is 0.
  UnixMillis read_at = 0;
  UnixMillis awaited_expiry = 0;

  Age age = {};                                  // Set when it first waits for a key.
  std::optional<PartitionId> awaited_home = {};  // Of the transaction whose lock it has met.
  bool is_hurried = false;                       // See RequestTable::Hurry().

  // For an errand in kConfirming: its result, if this node turns out to own the partition in
  // `term`.
  struct IfOwner {
    Term term = 0;
    Result result;
  };
  std::shared_ptr<IfOwner> if_owner = {};

  // If the request reads_kept_state(): what other nodes have said since the search began.
  std::shared_ptr<KeeperSearch> search = {};

  [[nodiscard]] bool is_write() const { return std::holds_alternative<Command>(operation); }
  [[nodiscard]] bool is_scan() const { return std::holds_alternative<Scan>(operation); }
  [[nodiscard]] bool is_scan_part() const { return std::holds_alternative<ScanPart>(operation); }
  [[nodiscard]] bool is_poll() const { return std::holds_alternative<WatchPoll>(operation); }
  [[nodiscard]] bool is_errand() const { return std::holds_alternative<Errand>(operation); }

  // Whether any node serves it, by requests of its own to the owners.
  [[nodiscard]] bool is_gathered() const {
    return is_scan() || std::holds_alternative<AtomicRead>(operation) ||
           std::holds_alternative<Cut>(operation) || std::holds_alternative<RangeRead>(operation) ||
           EventLogOf(operation) != nullptr;
  }

  // Whether a refusal says that nothing was written, rather than read.
  [[nodiscard]] bool would_write() const {
    const auto* errand = std::get_if<Errand>(&operation);
    if (errand == nullptr) return is_write();
    const auto* hold = std::get_if<RangeHold>(&errand->step);
    return hold != nullptr ? hold->attempt.number != 0
                           : std::holds_alternative<partition::Prepare>(errand->step);
  }

  // The cut that a part of a scan reads; nullptr for all other requests.
  [[nodiscard]] const BackupCut* cut() const {
    const auto* part = std::get_if<ScanPart>(&operation);
    return part != nullptr ? std::get_if<BackupCut>(&part->query.view) : nullptr;
  }

  // Whether it is the part of a scan that any node with the right state in KeptCuts can serve.
  [[nodiscard]] bool reads_kept_state() const {
    const auto* part = std::get_if<ScanPart>(&operation);
    return part != nullptr && (std::holds_alternative<BackupCut>(part->query.view) ||
                               std::holds_alternative<RangeSnapshot>(part->query.view));
  }

  [[nodiscard]] bool is_stale_read() const {
    if (const auto* get = std::get_if<Get>(&operation)) return get->stale;
    if (const auto* part = std::get_if<ScanPart>(&operation)) return part->stale;
    const auto* get = std::get_if<GetParts>(&operation);
    return get != nullptr && get->stale;
  }

  // The request id, which makes a write safe to retry; nullptr if there is none.
  [[nodiscard]] const RequestId* id() const {
    const auto* command = std::get_if<Command>(&operation);
    return command != nullptr && command->id ? &*command->id : nullptr;
  }

  [[nodiscard]] bool is_forward() const { return std::holds_alternative<ForwardOrigin>(origin); }
  [[nodiscard]] bool is_relay() const {
    const auto* from = std::get_if<ForwardOrigin>(&origin);
    return from != nullptr && from->relay;
  }
  [[nodiscard]] bool is_local() const { return std::holds_alternative<LocalOrigin>(origin); }

  // Whether the request comes from the system group's leader on this node. It is never forwarded.
  [[nodiscard]] bool is_system() const {
    return is_local() && partition == topology::kSystemPartition;
  }

  [[nodiscard]] Duration TimeAt(Stage which, Instant now) const {
    const Duration before = stood.at(static_cast<size_t>(which));
    return which == stage ? before + (now - since) : before;
  }
};

// Whether the partition has recorded `result`, so that every attempt of the request gets the same.
// If not, and an earlier attempt may have been applied, the outcome is unknown.
[[nodiscard]] bool IsDecision(const Request& request, const Result& result);

class RequestTable {
 public:
  // Tickets encode `shard` and start above `last_ticket`. A forwarded request uses its ticket as
  // its id, so a ticket reused after a restart could match a late reply to the wrong request.
  explicit RequestTable(Shard shard = {}, uint64_t last_ticket = 0)
      : shards_(shard.count), next_ticket_(shard.NumberAbove(last_ticket)) {}

  Ticket Add(Request&& request);

  // Returns the request, which stays valid until it is removed; nullptr if it has been removed.
  [[nodiscard]] Request* Find(Ticket ticket);

  void Move(Ticket ticket, Stage stage, Instant now);

  // Charges `bytes` of additional memory to the request until it is removed.
  void Reserve(Ticket ticket, uint64_t bytes);

  // Exempts the request from Expire(). The caller must answer it in time.
  void ClearDeadline(Ticket ticket) { deadlines_.erase({requests_.at(ticket).deadline, ticket}); }
  void RestoreDeadline(Ticket ticket) { deadlines_.emplace(requests_.at(ticket).deadline, ticket); }

  // Moves the deadline of a forwarded request forward, once, so that a refusal at the deadline
  // reaches the sender before it gives up. `round_trip`: to that sender.
  void Hurry(Ticket ticket, Duration round_trip, Instant now);

  // Allocates the sequence number of a request id that this node makes up for a write. Numbers
  // count up from 1. A number is in use until its request is removed from the table.
  [[nodiscard]] uint64_t UseOwnId(Ticket ticket);

  // The lowest number from UseOwnId() still in use. No write with a lower one will be sent again.
  [[nodiscard]] uint64_t DoneBelow() const;

  // Removes and returns a request; nullopt if it is not in the table. The caller must answer it
  // unless Request::answered is set.
  [[nodiscard]] std::optional<Request> Take(Ticket ticket);

  // Returns the next few requests whose deadline is at or before `now`, earliest first, for the
  // caller to answer. Waiting, queued and forwarded requests are removed. The others stay, marked
  // as answered, until their local work is done, because their memory must still be counted.
  [[nodiscard]] std::vector<Request> Expire(Instant now);

  // The requests in the stage kWaiting, in ticket order: all, or those for one partition.
  [[nodiscard]] std::vector<Ticket> Waiting() const;
  [[nodiscard]] std::vector<Ticket> WaitingFor(PartitionId partition) const;

  [[nodiscard]] std::vector<Ticket> ForwardedTo(NodeId peer) const;

  [[nodiscard]] uint64_t bytes() const { return bytes_; }

  // Whether there are no requests but polls and this node's own errands. Those may go on for as
  // long as nothing changes, or another partition is down.
  [[nodiscard]] bool IsIdle() const { return requests_.size() == background_; }

  // The earliest deadline of any request; Instant::max() if no request has one.
  [[nodiscard]] Instant NextDeadline() const;

 private:
  LookupMap<Ticket, Request> requests_;
  absl::btree_set<std::pair<PartitionId, Ticket>> waiting_;
  absl::btree_set<std::pair<Instant, Ticket>> deadlines_;
  std::map<Ticket, uint64_t> own_ids_;
  std::set<uint64_t> own_sequences_;
  uint64_t next_sequence_ = 1;
  uint64_t bytes_ = 0;
  size_t background_ = 0;
  const uint32_t shards_;
  uint64_t next_ticket_;
};

}  // namespace kvd::node
