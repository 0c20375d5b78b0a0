// Counts the keys of a database that is too large for one page, for DBSIZE. It goes through the
// partitions one by one, which moves no keys between nodes.
//
// The callers that arrive during a count share the next one. Every page of a caller's count is thus
// read after it has asked, so it sees all earlier writes. A count stops when it has no caller.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/key_range.h"
#include "server/resp/session/walk_snapshot.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class KeyCounter {
 public:
  using Counted = absl::AnyInvocable<void(Reply)>;

  explicit KeyCounter(Backend& backend) : backend_(backend) {}

  // Calls `counted` with an integer or an error, never within this call. With `is_atomic`, the keys
  // are counted in a snapshot. After each page, the count fails if `task` is cancelled or its
  // caller may not read the database.
  // REQUIRES: the cluster is known; `task` lives until `counted` is called.
  void Count(const Task& task, uint32_t database, bool is_atomic, Counted counted);

 private:
  struct Member {
    const Task* task;
    Counted counted;
  };

  struct SharedCount {
    uint32_t database;
    bool is_atomic;
    WalkSnapshot snapshot;
    std::vector<Member> members = {};
    std::vector<Member> waiting = {};      // They have asked after this count began.
    std::vector<KeyRange> uncounted = {};  // The last one is being counted.
    uint64_t keys = 0;
  };
  using CountAt = std::list<SharedCount>::iterator;
  using OnPage = absl::AnyInvocable<void(const node::ScanPage&)>;

  void Begin(CountAt count);
  void ChooseRanges(CountAt count);
  void CountNextRangeInOrder(CountAt count);
  void CountPartition(CountAt count, PartitionId partition, std::string start);
  void EndRange(CountAt count);
  void Fetch(CountAt count, node::ScanRequest request, OnPage on_page);
  void DismissLeavers(uint32_t database, std::vector<Member>& members);
  void End(CountAt count, const Reply& reply);
  void Answer(Member& member, Reply reply);

  Backend& backend_;
  std::list<SharedCount> counts_;
};

}  // namespace kvd::resp
