#include "server/resp/rounds/pass.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

// The keys that a task with scripts has deleted, unless that looks like the work of a job queue. A
// queue deletes a few keys for each job, and trims old jobs in batches while it writes other keys.
std::vector<std::string> MassDeletedBy(const Workspace::TaskState& task) {
  constexpr int64_t kManyAlone = 100;
  constexpr int64_t kManyBesideWrites = 2500;
  const auto is_deleted = [](const KeyTable::Slot* slot) {
    return slot->change.erased_by == slot->used_by && !slot->exists();
  };
  const auto is_written = [](const KeyTable::Slot* slot) {
    return slot->is_changed() && slot->exists();
  };
  const int64_t many = std::ranges::any_of(task.used, is_written) ? kManyBesideWrites : kManyAlone;
  if (task.listings.empty() && std::ranges::count_if(task.used, is_deleted) < many) return {};
  std::vector<std::string> keys;
  for (const KeyTable::Slot* slot : task.used) {
    if (is_deleted(slot)) keys.emplace_back(slot->key);
  }
  return keys;
}

class PassRunner {
 public:
  PassRunner(KeyTable& table, const Pass::Input& input, Pass& pass)
      : table_(table), input_(input), pass_(pass), workspace_(table, input.around, [this] {
          input_.around.sandbox->Shorten(Workspace::kTimeToGuess);
        }) {}

  void Run() {
    for (size_t line = 0; line < input_.lines.size(); ++line) {
      if (input_.lines[line].is_due) fed_.push_back(line);
    }
    ServeFedLines();
    pass_.outcomes.reserve(input_.tasks.size());
    for (Task* task : input_.tasks) {
      pass_.outcomes.push_back(task->has(kRunsScript) ? RunScripts(*task) : RunTask(*task));
      ServeFedLines();
      ++pass_.tasks_run;
      if (!table_.is_guessing()) ++pass_.sure_tasks;
      if (pass_.is_out_of_time || must_rerun_ || HasDoneEnough()) break;
    }
    pass_.needs_worker = workspace_.needs_worker();
    pass_.effects = std::move(workspace_.effects());
  }

 private:
  [[nodiscard]] bool HasDoneEnough() {
    return workspace_.work() >= Pass::kEnoughWork || keys_ >= Pass::kEnoughKeys ||
           time_ >= Pass::kEnoughTime || workspace_.needs_worker() ||
           (table_.pages() != nullptr && table_.pages()->used_bytes() >= Pass::kEnoughPageBytes) ||
           workspace_.effects().message_bytes > input_.around.max_value_bytes / 2;
  }

  Pass::Outcome RunTask(Task& task) {
    workspace_.BeginTask({.flags = task.flags, .caller = task.caller ? &*task.caller : nullptr});
    Workspace::TaskState& state = workspace_.task();
    if (task.blocking != nullptr) state.awaited = task.blocking->awaited;
    state.listings = task.listings;
    state.listed = std::span(task.walked).last(task.listings.size());
    state.puts_back = task.undoes != nullptr;
    state.may_stream = task.may_stream();
    Pass::Outcome outcome{&task, task.Run(workspace_)};
    outcome.is_too_long = state.may_stream && state.is_too_long;
    must_rerun_ = must_rerun_ || outcome.is_too_long;
    keys_ += state.used.size();
    if (task.blocking != nullptr && !outcome.reply.is_error()) outcome.wait = std::move(state.wait);
    NotePop(state, outcome);
    if (!outcome.wait && task.has(kWrites) && !input_.lines.empty()) NoteFedLines();
    return outcome;
  }

  void NotePop(Workspace::TaskState& state, Pass::Outcome& outcome) {
    const Task& task = *outcome.task;
    if (state.pop == nullptr && !state.has_moved && task.undoes == nullptr) return;
    const bool keeps_writes = task.has(kRunsScript) && input_.around.keeps_script_errors;
    if (outcome.reply.is_error() && !keeps_writes) return;
    pass_.moves_elements = true;
    if (state.pop == nullptr) return;
    outcome.pop = std::move(state.pop);
    outcome.popped_bytes = outcome.pop->bytes();
    outcome.pop->is_reversible = task.kind == Task::Kind::kCall && !task.has(kRunsScript);
    if (!outcome.pop->is_reversible) outcome.pop->undo.resize(2);  // The log needs only the key.
  }

  Pass::Outcome RunScripts(Task& task) {
    Sandbox& sandbox = *input_.around.sandbox;
    sandbox.Allow(std::min(input_.script_time,
                           table_.is_guessing() ? Workspace::kTimeToGuess : Duration::max()));
    Workspace::Effects& effects = workspace_.effects();
    const size_t logged = effects.log.size();
    const uint32_t undone = effects.undone_scripts;
    Pass::Outcome outcome = RunTask(task);
    outcome.unlisted = std::move(workspace_.task().unlisted);
    outcome.has_whole_listing = workspace_.task().has_whole_listing;
    if (outcome.unlisted) {
      must_rerun_ = true;
      effects.log.resize(logged);
      effects.undone_scripts = undone;
    }
    outcome.mass_deleted = MassDeletedBy(workspace_.task());
    time_ += sandbox.time_used();
    pass_.is_out_of_time = sandbox.is_out_of_time();
    for (const KeyTable::Slot* slot : workspace_.task().used) {
      if (slot->known == Extent::kNothing && !slot->is_noted) continue;
      if (!std::ranges::binary_search(task.keys, slot->key)) outcome.found.push_back(slot->key);
    }
    return outcome;
  }

  void NoteFedLines() {
    const auto lines = input_.lines;
    for (const KeyTable::Slot* slot : workspace_.task().used) {
      if (!slot->is_changed() || !slot->exists()) continue;
      const auto line = std::ranges::lower_bound(lines, slot->key, {}, &Waiters::Line::key);
      if (line == lines.end() || line->key != slot->key) continue;
      const auto place = static_cast<size_t>(line - lines.begin());
      if (std::ranges::find(fed_, place) == fed_.end()) fed_.push_back(place);
    }
  }

  // A waiter that moves its element feeds a further line.
  void ServeFedLines() {
    while (!fed_.empty()) {
      for (const size_t line : std::exchange(fed_, {})) Serve(line);
    }
  }

  // If this stops early, the key's watch brings another round.
  void Serve(size_t line) {
    const KeyTable::Slot& slot = table_.At(input_.lines[line].key);
    for (Task* waiter : input_.lines[line].tasks) {
      if (!slot.exists() && !input_.lines[line].needs_key) break;
      if (!served_.empty() && HasDoneEnough()) break;
      if (served_.contains(waiter)) continue;
      Pass::Outcome outcome = RunTask(*waiter);
      if (outcome.wait) {
        pass_.unserved.push_back(waiter);
      } else {
        served_.insert(waiter);
        pass_.outcomes.push_back(std::move(outcome));
      }
    }
    const bool is_known = slot.known != Extent::kNothing || slot.is_changed();
    if (is_known && !slot.exists()) pass_.drained.push_back(line);
  }

  KeyTable& table_;
  const Pass::Input& input_;
  Pass& pass_;
  Workspace workspace_;
  std::vector<size_t> fed_;  // The lines that are to be served.
  absl::flat_hash_set<const Task*> served_;
  size_t keys_ = 0;  // With repetitions.
  Duration time_{};
  bool must_rerun_ = false;  // The last task has to run again, and later ones must not overtake it.
};

}  // namespace

Pass Pass::Run(KeyTable& table, const Input& input) {
  Pass pass;
  table.BeginPass();
  PassRunner(table, input, pass).Run();
  return pass;
}

}  // namespace kvd::resp
