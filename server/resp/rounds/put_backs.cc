#include "server/resp/rounds/put_backs.h"

#include <chrono>
#include <memory>
#include <string>
#include <variant>

#include "common/check.h"
#include "common/sabotage.h"
#include "server/resp/commands/key_names.h"

namespace kvd::resp {
namespace {

// False for an error of the command itself, such as WRONGTYPE, for a write that is too large, and
// for a standby.
bool MaySucceedLater(const Task& task) {
  return task.refused_for && task.refused_for != Reason::kBadRequest &&
         task.refused_for != Reason::kKeyTooLarge && task.refused_for != Reason::kValueTooLarge &&
         task.refused_for != Reason::kPermissionDenied;
}

}  // namespace

void PutBacks::Add(Pop pop) {
  if (!pop.is_reversible) return GiveUp(pop, "the reply to a script or EXEC could not be sent");
  if (IsBroken(Rule::kRedisSkipPutBack)) return;
  const Command& command = *FindCommand(pop.undo.front());
  Task task = Task::Of(std::get<Call>(Call::Make(command, pop.undo, pop.database)));
  task.undoes = std::make_unique<Pop>(std::move(pop));
  Run(pending_.insert(pending_.end(), Pending{std::move(task)}));
}

void PutBacks::Run(Place pending) {
  pending->task.reply.reset();
  pending->task.refused_for.reset();
  run_(pending->task, [this, pending] { OnEnded(pending); });
}

// A task that has lost its pop was in a commit of unknown outcome, and the Settler has the pop.
void PutBacks::OnEnded(Place pending) {
  const Task& task = pending->task;
  if (task.undoes != nullptr) {
    if (!task.reply) return Run(pending);
    if (!task.reply->is_error()) {
      ++counts_.put_back;
    } else if (!MaySucceedLater(task)) {
      // The rest of the error may name the key, which log.keys may hide.
      const std::string& error = task.reply->text;
      GiveUp(*task.undoes, "putting it back failed with " + error.substr(0, error.find(' ')));
    } else if (RetryLater(pending)) {
      return;
    } else {
      GiveUp(*task.undoes, kNoMemory);
    }
  }
  Release(pending->held_bytes);
  pending_.erase(pending);
}

bool PutBacks::RetryLater(Place pending) {
  constexpr Duration kPause = std::chrono::milliseconds(250);
  if (pending->held_bytes == 0) {
    const uint64_t bytes = sizeof(Pending) + 2 * pending->task.undoes->bytes();
    if (!TryHold(bytes)) return false;
    pending->held_bytes = bytes;
  }
  backend_.After(kPause, [this, pending] { Run(pending); });
  return true;
}

void PutBacks::GiveUp(const Pop& pop, std::string_view why) {
  CountUnsettled(pop, why);
  notes_.Erase(pop.note);
}

void PutBacks::LeaveToNextStart(const Pop& pop) {
  CountUnsettled(pop, "the node stops; it tries again if it starts before its machine restarts");
}

void PutBacks::CountUnsettled(const Pop& pop, std::string_view why) {
  ++counts_.unsettled;
  const std::string key = StoredName(pop.database, pop.key());
  backend_.Log("unsettled " + key,
               {LogLevel::kWarn,
                "resp",
                "a popped element may be lost; check the queue for a missing job",
                {LogField::StoredKey("key", key), {"reason", std::string(why)}}});
}

void PutBacks::Stop() {
  for (Pending& pending : pending_) {
    if (const auto pop = std::move(pending.task.undoes)) LeaveToNextStart(*pop);
  }
}

bool PutBacks::TryHold(uint64_t bytes) {
  const uint64_t capacity = backend_.settings().limits.max_inflight_bytes / 8;
  if (held_bytes_ > 0 && held_bytes_ + bytes > capacity) return false;
  held_bytes_ += bytes;
  return true;
}

void PutBacks::Release(uint64_t bytes) {
  KVD_CHECK_OP(>=, held_bytes_, bytes);
  held_bytes_ -= bytes;
}

}  // namespace kvd::resp
