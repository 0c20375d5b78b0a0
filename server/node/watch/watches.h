// The watches that clients have opened at this node. A watch is a set of cursors and has no queue:
// it takes events only while its client has read the last update, and otherwise falls behind.
//
// Updates that clients have not read may take a quarter of RequestLimits::max_inflight_bytes. From
// half of that on, pages and updates are small. Beyond it, pages that are large nevertheless have
// to wait, and end the watches that have left a large update unread for kUnreadFor.
//
// Pure. Threading: confined to the node's first shard.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/lookup_map.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/subrequests.h"
#include "server/node/watch/aligner.h"
#include "server/node/watch/coarse_time.h"
#include "server/node/watch/first_pages.h"
#include "server/node/watch/shared_moments.h"
#include "server/node/watch/shared_polls.h"
#include "server/node/watch/watcher.h"

namespace kvd::node {

class Watches {
 public:
  static constexpr Duration kUnreadFor = std::chrono::seconds(2);
  static constexpr Duration kRenewalsWait = std::chrono::seconds(1);  // In an atomic watch.

  Watches(const Context& context, Effects& effects, const Admission& admission,
          Subrequests& subrequests, SharedMoments& moments, FirstPages& first_pages)
      : context_(context),
        effects_(effects),
        admission_(admission),
        moments_(moments),
        first_pages_(first_pages),
        polls_(context, admission, subrequests,
               [this](const SharedPolls::Ended& ended) { OnPolled(ended); }) {}

  // See the methods of Node that call these.
  void Open(WatchId id, const WatchRequest& request);
  void OnSent(WatchId id);
  void Close(WatchId id);

  // Collects and sends updates, and sends polls.
  void Settle();

  void Advance();
  [[nodiscard]] Instant NextWakeAt() const;

  void AddTo(Counts& counts) const;

 private:
  struct Watch {
    std::optional<Watcher> watcher;  // nullopt: the watch has ended, and waits for Close().
    Duration progress{};
    Instant sent_at;      // When the last update was sent, or the watch opened.
    Instant timer = {};   // The watch's key in `timers_`.
    uint64_t unread = 0;  // The bytes of the update that is being collected or sent.
    bool refuses_parts = false;
    bool is_sending = false;
    bool is_ready = false;  // It is in `ready_`.
    bool is_held = false;   // It is in `held_`.

    // Only of an atomic watch.
    std::optional<Aligner> aligner = {};
    std::optional<uint64_t> asked_after = {};  // It waits for a moment, and this one had begun.
    Duration interval = {};                    // As in WatchRequest.
    bool awaits_first_page = false;
    bool is_renewed = false;  // It is in `renewed_`.

    void Take(size_t place, const LaneStep& step) {
      aligner ? aligner->Take(*watcher, place, step) : watcher->Take(place, step);
    }
    [[nodiscard]] Instant DueAfter(Instant from) const { return Coarse(from + progress, progress); }
  };

  [[nodiscard]] std::optional<Refusal> RefuseOneMore(WatchId id) const;
  [[nodiscard]] Watch* FindOpen(WatchId id);
  void MarkReady(WatchId id, Watch& watch);
  void OnFirstPage(WatchId id, const WatchRequest& request, std::optional<WatchPage> state);
  void OnPolled(const SharedPolls::Ended& ended);
  void OnMoment(WatchId id, Watch& watch, const SharedMoments::Ended& ended);
  void Serve(WatchId id, Watch& watch);
  [[nodiscard]] bool AwaitsMoment(WatchId id, Watch& watch);
  [[nodiscard]] const LaneStep* FindOrAsk(WatchId id, const Watch& watch, Watcher::Slot& slot);
  void ServeAligned(WatchId id, Watch& watch);
  void EndRenewalsWait();
  [[nodiscard]] bool MayTake(WatchId id, Watch& watch, const LaneStep& step);
  void Send(WatchId id, Watch& watch);
  void End(WatchId id, Watch& watch, Refusal why);
  void EndUnread();
  void SetTimer(WatchId id, Watch& watch, Instant from);

  [[nodiscard]] Aligner::Need NeedOf(const Watch& watch) const;
  [[nodiscard]] uint64_t budget() const { return admission_.limits().max_inflight_bytes / 4; }
  [[nodiscard]] uint32_t PageBytes() const;

  const Context& context_;
  Effects& effects_;
  const Admission& admission_;
  SharedMoments& moments_;
  FirstPages& first_pages_;
  SharedPolls polls_;
  LookupMap<WatchId, Watch> watches_;
  size_t port_watches_ = 0;     // How many of them are the Redis port's.
  std::vector<WatchId> ready_;  // Watches that may be able to take events.
  std::deque<WatchId> held_;    // Watches with a large page, for which the budget has no room.
  Instant end_unread_at_ = Instant::max();
  std::vector<WatchId> renewed_;  // Atomic watches whose renewals wait, to share their holds.
  Instant renewals_due_at_ = Instant::max();

  // When to see whether a watch is due an update without events. Sending does not move the timer.
  std::set<std::pair<Instant, WatchId>> timers_;
  uint64_t unread_ = 0;
  uint64_t events_ = 0;
  uint64_t restarts_ = 0;
};

}  // namespace kvd::node
