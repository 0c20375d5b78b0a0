// Runs the tasks of a round once, on what has been read so far. After each task it serves the
// waiters of the keys that the task has written. It changes no task, so it can be discarded.
//
// Pure. Threading: any one thread, while no other touches the table or changes the tasks' calls.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/commands/workspace.h"
#include "server/resp/tasks/task.h"
#include "server/resp/waiting/waiters.h"

namespace kvd::resp {

struct Pass {
  // No further task is run after this much, so that other connections get their turn.
  static constexpr uint64_t kEnoughWork = uint64_t{2} << 20U;
  static constexpr uint64_t kEnoughPageBytes = uint64_t{8} << 20U;
  static constexpr size_t kEnoughKeys = 4000;
  static constexpr Duration kEnoughTime = std::chrono::milliseconds(5);

  struct Input {
    std::span<Task* const> tasks;
    std::span<const Waiters::Line> lines;
    Workspace::Surroundings around;
    Duration script_time;  // For each task.
  };

  struct Outcome {
    Task* task;
    Reply reply;
    std::optional<Workspace::Wait> wait = {};         // If set, the reply does not count.
    std::optional<Workspace::Listing> unlisted = {};  // The same.
    bool is_too_long = false;  // The same. The task is to run as a LongReply.
    // As in Workspace::TaskState.
    bool has_whole_listing = false;
    std::unique_ptr<Pop> pop = nullptr;
    std::vector<std::string_view> found = {};    // The undeclared keys that its scripts have read.
    std::vector<std::string> mass_deleted = {};  // As in Task.
    // The size of `pop` with its elements, which it keeps only if it is reversible.
    uint64_t popped_bytes = 0;
  };

  [[nodiscard]] static Pass Run(KeyTable& table, const Input& input);

  std::vector<Outcome> outcomes;  // Of the first tasks, and of the waiters that were served.
  std::vector<Task*> unserved;    // The waiters that were tried in vain.
  std::vector<size_t> drained;    // The lines whose key was absent.
  Workspace::Effects effects;
  size_t tasks_run = 0;
  size_t sure_tasks = 0;  // Those that had ended before the first unread key or page.
  bool is_out_of_time = false;
  bool needs_worker = false;    // It was too long for the port's thread, and does not count.
  bool moves_elements = false;  // A task pops, moves or puts back an element of a queue.
};

}  // namespace kvd::resp
