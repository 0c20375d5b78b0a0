// Charges commands to their clients: for fair admission, `kvctl top` and the audit lines. The
// gateway cannot do that by itself, because one operation of a round may serve many clients.
//
// Threading: confined to the port's thread.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "server/gateway/activity.h"
#include "server/gateway/audit.h"
#include "server/gateway/fair_queue.h"
#include "server/resp/session/client.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class Accounting {
 public:
  using Turn = gateway::FairQueue::Turn;

  // Has work done on the port's thread. Called on any thread.
  using Post = std::function<void(absl::AnyInvocable<void()>)>;

  Accounting(Backend& backend, gateway::FairQueue& queue, gateway::ActivitySampler& activity,
             gateway::AuditLog& audit, Post post)
      : backend_(backend),
        queue_(queue),
        activity_(activity),
        audit_(audit),
        post_(std::move(post)) {}

  // As in FairQueue, for tasks that begin together. `start` is never called within Wait().
  [[nodiscard]] std::optional<Turn> TryEnter(const Client& client, std::span<Task* const> tasks);
  void Wait(const Client& client, std::span<Task* const> tasks, gateway::FairQueue::Start start);
  void Leave(const Turn& turn) { queue_.Leave({&turn, 1}, backend_.Now()); }

  // Logs the start of a flush, unless its client lacks the right. Call it before the first
  // deletion.
  void RecordStartOfFlush(const Client& client, const Task& task);

  // Call it once for each task, when it has its reply.
  void Record(const Client& client, const Task& task);

 private:
  void Sample(const Client& client, const Task& task, std::string_view key, uint64_t weight);
  void Audit(const Client& client, const Task& task);

  Backend& backend_;
  gateway::FairQueue& queue_;
  gateway::ActivitySampler& activity_;
  gateway::AuditLog& audit_;
  const Post post_;
};

}  // namespace kvd::resp
