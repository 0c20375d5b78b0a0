#include "server/resp/rounds/delivery.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/check.h"
#include "server/resp/commands/key_names.h"

namespace kvd::resp {
namespace {

Call CallOf(Words words, uint32_t database) {
  const Command& command = *FindCommand(words.front());
  return std::get<Call>(Call::Make(command, std::move(words), database));
}

void BeginWaiting(Task& task, Workspace::Wait wait, Instant now) {
  Blocking& blocking = *task.blocking;
  std::ranges::sort(wait.keys);
  wait.keys.erase(std::unique(wait.keys.begin(), wait.keys.end()), wait.keys.end());
  blocking.awaited = std::move(wait.keys);
  if (wait.timeout > Duration::zero() && wait.timeout < Instant::max() - now) {
    blocking.deadline = now + wait.timeout;
  }
  if (wait.again.empty()) return;
  Call& call = task.calls.front();
  call = CallOf(std::move(wait.again), call.database);
  task.keys = task.reads = call.keys;
  SortUnique(task.keys);
}

// Whether fewer tasks might not be refused.
bool MayBeOfOneTask(Reason reason) {
  return reason == Reason::kBadRequest || reason == Reason::kKeyTooLarge ||
         reason == Reason::kValueTooLarge || reason == Reason::kDiskFull ||
         reason == Reason::kDataDamaged || reason == Reason::kNodeTooOld ||
         reason == Reason::kPermissionDenied;
}

bool HasSeveralCallers(std::span<Task* const> tasks, std::span<const Waiters::Line> lines) {
  std::vector<std::string_view> callers;
  const auto add = [&callers](const Task* task) {
    if (task->kind == Task::Kind::kWake || task->kind == Task::Kind::kSweep) return;
    callers.push_back(task->caller ? std::string_view(task->caller->uri) : "");
  };
  std::ranges::for_each(tasks, add);
  for (const Waiters::Line& line : lines) std::ranges::for_each(line.tasks, add);
  SortUnique(callers);
  return callers.size() > 1;
}

// Messages put keys in quotes.
std::string WithoutKeys(std::string message) {
  constexpr std::string_view kQuotes = "\"'";
  const size_t first = message.find_first_of(kQuotes);
  const size_t last = message.find_last_of(kQuotes);
  if (first != last) message.replace(first, last - first + 1, "(of this or another client)");
  return message;
}

std::optional<Refusal> WhyForbidden(const Task& task, const security::Rules& rules) {
  for (const Call& call : task.calls) {
    for (const std::string_view key : call.keys) {
      auto refusal = rules.WhyNot(*task.caller, {call.command->name, RightsFor(call.flags), key});
      if (refusal) return refusal;
    }
  }
  return std::nullopt;
}

}  // namespace

PopNotes::Moves MovesOf(const Pass& pass) {
  PopNotes::Moves moves;
  for (const Pass::Outcome& outcome : pass.outcomes) {
    if (outcome.pop != nullptr) moves.popped.push_back(outcome.pop.get());
    if (outcome.task->undoes != nullptr && !outcome.reply.is_error()) {
      moves.undone.push_back(outcome.task->undoes.get());
    }
  }
  return moves;
}

void DeliverOutcome(Pass::Outcome outcome, Instant tried_at) {
  Task& task = *outcome.task;
  KVD_CHECK(!task.reply && task.pop == nullptr, "a task takes effect once");
  if (outcome.wait) {
    task.blocking->must_park = true;
    task.blocking->tried_at = tried_at;
    if (task.blocking->awaited.empty()) BeginWaiting(task, *std::move(outcome.wait), tried_at);
    return;
  }
  if (outcome.is_too_long) return task.MarkLong();
  if (outcome.unlisted) {
    const size_t place = outcome.unlisted->place;
    if (place == task.listings.size()) task.listings.emplace_back();
    task.listings[place] = *std::move(outcome.unlisted);
    task.flags |= kWalks | kBarrier;
    return;
  }
  task.reply = std::move(outcome.reply);
  task.pop = std::move(outcome.pop);
  if (!outcome.mass_deleted.empty()) task.mass_deleted = std::move(outcome.mass_deleted);
}

void LogEffects(const Workspace::Effects& effects, Backend& backend) {
  for (const auto& [level, text] : effects.log) {
    backend.Log("script log " + std::to_string(static_cast<int>(level)),
                {level, "resp", "a script has logged", {{"text", text}}});
  }
  for (const auto& [caller, access, key] : effects.denials) {
    (void)backend.Authorize(*caller, {access.verb, RightsFor(access.flags), key});
  }
  if (effects.undone_scripts == 0) return;
  backend.Log("script undone",
              {LogLevel::kWarn,
               "resp",
               "the writes of a script were undone, because it exceeded a limit, or ended in an "
               "error under resp.script_errors: undo; Redis would keep them",
               {}});
}

void DeliverRefusal(Refusal refusal, std::span<Task* const> tasks,
                    std::span<const Waiters::Line> lines, const Pass* pass) {
  const bool is_unknown = refusal.reason == Reason::kOutcomeUnknown;
  if ((tasks.size() > 1 || !lines.empty()) && MayBeOfOneTask(refusal.reason)) {
    for (Task* task : tasks) task->runs_alone = true;
    return;
  }
  if (refusal.reason == Reason::kValueTooLarge && tasks.size() == 1 && tasks.front()->may_stream())
    return tasks.front()->MarkLong();
  if (HasSeveralCallers(tasks, lines)) refusal.message = WithoutKeys(std::move(refusal.message));
  const auto answer = [&, error = ErrorOf(refusal)](Task* task) {
    task->reply = error;
    task->is_unknown = is_unknown;
    task->refused_for = refusal.reason;
  };
  std::ranges::for_each(tasks, answer);
  if (is_unknown && pass != nullptr) {
    for (const Pass::Outcome& outcome : pass->outcomes) {
      answer(outcome.task);
      outcome.task->mass_deleted = outcome.mass_deleted;
    }
  }
}

std::optional<uint32_t> JudgeAgain(std::span<Task* const> tasks, Backend& backend) {
  std::shared_ptr<const security::Rules> rules;
  bool all_may = true;
  for (Task* task : tasks) {
    if (task->is_withdrawn) {
      task->reply =
          Reply::Error("ERR not applied: the connection ended while this node was paused");
      all_may = false;
    }
    if (!task->caller) continue;
    if (rules == nullptr) rules = backend.access_rules();
    if (const auto refusal = WhyForbidden(*task, *rules)) {
      task->reply = ErrorOf(*refusal);
      all_may = false;
    }
  }
  if (!all_may) return std::nullopt;
  return rules != nullptr ? rules->revision() : 0;
}

}  // namespace kvd::resp
