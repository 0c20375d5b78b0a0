// Learns the outcome of commits that pop or put back elements. Such a commit has a request id, and
// is repeated under that id for as long as its round waits.
//
// When the round stops waiting, its clients get UNKNOWN, and applying the commit would only do
// harm. The settler then *fences* the commit: it sends a write that always fails under the same id.
// If the partition records that write, the commit can never be applied. If it refuses the id as
// reused, the commit was decided before, and one more repetition fetches the recorded outcome.
// Neither step writes a key, so both also work after the access rules have changed.
//
// The commits that an earlier process has left in the PopNotes are fenced in the same way.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "server/resp/notes/pop_notes.h"
#include "server/resp/rounds/put_backs.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class Settler {
 public:
  // How long a round, and with it the clients of its keys, wait for the outcome.
  static constexpr Duration kWaitTimeout = std::chrono::seconds(10);

  // `answered` is called once, and last. If it is to get OUTCOME_UNKNOWN, `take_stakes` precedes
  // it.
  struct Callbacks {
    Backend::Answered answered;
    absl::AnyInvocable<void()> on_delay;  // The first try has ended without an outcome.
    absl::AnyInvocable<Stakes()> take_stakes;
  };

  Settler(Backend& backend, PopNotes& notes, PutBacks& put_backs)
      : backend_(backend), notes_(notes), put_backs_(put_backs) {}

  void Commit(node::Command command, const PopNotes::Moves& moves, Callbacks round);

  // Settles the pops that an earlier process has left in `memory`, and notes all further pops
  // there. See NoteStore::Open() for the arguments.
  void Resume(NoteMemory& memory, uint64_t cluster, uint64_t salt);

  // Sets the base of new request ids, see node::ClusterView::base. Call it a few times a second.
  void SetBase(uint64_t base) { base_ = base; }

  // The rounds that are waiting now end after their next try.
  void StopWaiting();

  // Logs and counts the pops of all commits, whose notes stay for the next process. REQUIRES: the
  // backend runs no more callbacks.
  void Stop();

  [[nodiscard]] bool empty() const { return open_.empty(); }

 private:
  enum class State : uint8_t {
    kFirstTry,   // No earlier try can have been applied, so a refusal is the outcome.
    kRepeating,  // A refusal says nothing about the earlier tries.
    kFencing,
    kFetching,  // The partition has recorded the outcome.
  };

  struct Open {
    node::Command command;
    Callbacks round;  // Empty once the round has its answer.
    Instant wait_until;
    State state = State::kFirstTry;
    Refusal unknown = {};  // The result of the first try.
    Stakes stakes = {};
    PopNotes::Commit notes = {};
    uint64_t held_bytes = 0;
    uint32_t base_refusals = 0;  // Of the tries after the first.
  };
  using Place = std::map<uint64_t, Open>::iterator;

  void Send(Place place);
  void OnFirstAnswer(Place place, node::Result result);
  void OnLaterAnswer(Place place, node::Result result);
  void Retry(Place place);
  static void ReleaseRound(Open& open);
  [[nodiscard]] bool HoldMemory(Place place);
  void Settle(Place place, node::Result outcome);
  void GiveUp(Place place, std::string_view why);

  Backend& backend_;
  PopNotes& notes_;
  PutBacks& put_backs_;
  std::map<uint64_t, Open> open_;  // By the sequence of their ids.
  uint64_t base_ = 0;
  uint64_t client_ = 0;          // Of new ids; 0: it is yet to be drawn.
  uint64_t first_sequence_ = 0;  // Of `client_`.
  uint64_t last_sequence_ = 0;
};

}  // namespace kvd::resp
