// Counts keys for DBSIZE, with one shared scan for all callers that count the same range.
//
// The scan goes through the partitions in a circle. A caller joins when the next partition begins,
// and leaves after one full turn. Every page of its count is thus read after it has asked, so it
// sees all earlier writes. The scan stops when it has no caller.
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
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class KeyCounter {
 public:
  using Counted = absl::AnyInvocable<void(Reply)>;

  explicit KeyCounter(Backend& backend) : backend_(backend) {}

  // Calls `counted` with an integer or an error, never within this call. After each page, the count
  // fails if `task` is cancelled or its caller may not read `range`.
  // REQUIRES: the cluster is known; `task` lives until `counted` is called.
  void Count(const Task& task, uint32_t database, const KeyRange& range, Counted counted);

 private:
  struct Member {
    const Task* task;
    Counted counted;
    bool has_joined = false;
    uint32_t partitions = 0;  // Those that it has counted in full.
    uint64_t keys = 0;
  };

  struct SharedScan {
    uint32_t database;
    KeyRange range;
    uint32_t partition = 0;
    std::vector<Member> members = {};
  };
  using ScanAt = std::list<SharedScan>::iterator;

  void BeginPartition(ScanAt scan);
  void Fetch(ScanAt scan, std::string start);
  void OnPage(ScanAt scan, node::Result result);
  [[nodiscard]] std::optional<Reply> ReplyTo(const Member& member, const KeyRange& range);
  void Answer(Member& member, Reply reply);

  Backend& backend_;
  std::list<SharedScan> scans_;
};

}  // namespace kvd::resp
