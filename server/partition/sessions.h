// The requests that a partition has already decided. A retry gets the recorded answer and is not
// applied again (after RIFL, Lee et al., SOSP 2015). They are part of the partition's state like
// its values: decided in log order, written in the same batch, and carried by snapshots.
//
// What is kept, and for how long, follows from the log alone, so that replicas agree:
// - Every decision of a command with an id is recorded, also "nothing was written". Otherwise a
//   late copy of a request whose client was told "absent" or "condition failed" could still find
//   its condition true, and write.
// - A client's `done_below` frees its records. Requests below it are never executed.
// - A client that writes nothing for kForgetAfter entries, or for kForgetAfterMs, is forgotten.
// - If kMaxClients or kMaxResultBytes is exceeded, the client that has been silent longest is
//   forgotten.
// - A client with more than kMaxRecords records loses the oldest.
// - The floor is the highest log index whose record may have been forgotten. A request's `base` is
//   below the index at which it was executed. So if a request has no record and its base is below
//   the floor, it is unknown whether the request ran.
//
// A record also keeps what the request id was used for, if the entry says so. An id that comes with
// another operation, or from another user, is refused, so that no result is disclosed.
//
// RIFL has leases, which need a clock. The floor takes their place.
//
// Pure. Threading: confined to the thread that applies.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/outcome.h"
#include "server/partition/request_id.h"
#include "server/storage/store.h"

namespace kvd::partition {

class Sessions {
 public:
  static constexpr Index kForgetAfter = 100'000;
  static constexpr UnixMillis kDayMs = 86'400'000;
  static constexpr UnixMillis kForgetAfterMs = 7 * kDayMs;
  static constexpr size_t kMaxRecords = 1024;  // The most recorded decisions per client.
  static constexpr size_t kMaxClients = 4096;
  // Limits the total size of Decision::bytes over all records.
  static constexpr size_t kMaxResultBytes = size_t{4} << 20U;

  explicit Sessions(Index floor = 0) : floor_(floor) {}

  // Loads one session that AddChangesTo() stored. `applied` is the partition's applied index.
  // Returns DATA_LOSS if the session is malformed, and FAILED_PRECONDITION if a newer kvd wrote it.
  [[nodiscard]] Status Restore(const storage::StoredSession& stored, Index applied);

  // Forgets the clients that have been silent too long at entry `now`. Call first, for every entry.
  void Expire(Index now);

  // Forgets the clients that have been silent since a call at least kForgetAfterMs ago. Otherwise a
  // quiet partition would keep each short-lived client for years. `now` is the partition's time.
  void Age(UnixMillis now);

  // Lets the simulator forget clients sooner. All replicas must use the same value.
  void set_forget_after(Index entries) { forget_after_ = entries; }

  // The request is new: execute it, then Record().
  struct Execute {};
  // The request is a retry of the one that the entry at `index` decided.
  struct Known {
    Index index = 0;
    Decision decision;
  };
  using CheckResult = std::variant<Execute, Known, Stale, BaseTooOld, Reused>;

  // Decides whether the request in the log entry at index `now` is new, a retry, or to be refused.
  // Also drops the client's records of requests below `id.done_below`.
  [[nodiscard]] CheckResult Judge(const RequestId& id, const Purpose& purpose, Index now);

  // REQUIRES: Judge() of the same request and entry just returned Execute.
  void Record(const RequestId& id, const Purpose& purpose, Index now, const Decision& decision);

  [[nodiscard]] Index floor() const { return floor_; }
  [[nodiscard]] size_t clients() const { return clients_.size(); }
  [[nodiscard]] size_t records() const { return records_; }

  // An estimate of the memory in use.
  [[nodiscard]] uint64_t bytes() const;

  void AddChangesTo(storage::StoreBatch& batch, PartitionId partition,
                    storage::Generation generation);

 private:
  struct Past {
    uint64_t sequence = 0;
    Index index = 0;
    Decision decision;
    Purpose purpose;
  };
  struct Client {
    uint64_t done_below = 0;
    Index touched = 0;
    UnixMillis silent_since = 0;  // The first Age() after `touched`; 0: there was none.
    bool changed = false;         // The client is listed in changed_.
    std::vector<Past> past;       // The client's decided requests, ordered by log index.
  };

  static std::string Encode(const Client& client);
  static StatusOr<Client> Decode(std::string_view state);

  void Touch(uint64_t id, Client& client, Index now);
  void ForgetOldestClient();
  void Raise(Index floor);
  void Count(const Past& past);
  void Uncount(const Past& past);

  Index floor_;
  Index forget_after_ = kForgetAfter;
  std::map<uint64_t, Client> clients_;
  size_t records_ = 0;
  size_t result_bytes_ = 0;
  // Maps the log index of each client's latest request to the client's id.
  std::map<Index, uint64_t> by_touched_;
  std::vector<uint64_t> changed_;  // Clients changed since AddChangesTo(); may repeat.
};

[[nodiscard]] StatusOr<Sessions> LoadSessions(const storage::Store& store, PartitionId partition,
                                              const storage::AppliedRecord& applied);

}  // namespace kvd::partition
