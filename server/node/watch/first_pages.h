// Reads the first state of an atomic watch as one atomic page, if its prefix is small. That takes
// no lock, and one look at the key index instead of a seek in every partition.
//
// The readers of the page prove that the prefix has not changed since the page's bounds
// (scan/read_bounds.h). The watch can therefore follow from these indexes, and neither repeats nor
// skips a change.
//
// Pure. Threading: confined to the node's first shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "server/node/core/context.h"
#include "server/node/core/watch.h"
#include "server/node/peers/clocks.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/subrequests.h"

namespace kvd::node {

class FirstPages {
 public:
  static constexpr uint32_t kMaxKeys = 1000;

  // A page goes on when its watch is closed, so the limit of watches does not bound their number.
  static constexpr size_t kMaxRunning = 256;

  // Gets the state as puts, with the cursors of all partitions. Gets nullopt if the prefix is too
  // large or too busy, or the page has failed. The owners then have to be polled for the state.
  using Done = std::function<void(std::optional<WatchPage>)>;

  FirstPages(const Context& context, const Admission& admission, const Clocks& clocks,
             Subrequests& subrequests)
      : context_(context), admission_(admission), clocks_(clocks), subrequests_(subrequests) {}

  // Returns false, and never calls `done`, if the watch cannot begin with a page.
  [[nodiscard]] bool Read(const WatchRequest& request, Done done);

 private:
  [[nodiscard]] bool MayServe(const WatchRequest& request) const;
  void Try(const WatchQuery& query, uint32_t tries_left, Done done);

  const Context& context_;
  const Admission& admission_;
  const Clocks& clocks_;
  Subrequests& subrequests_;
  size_t running_ = 0;
};

}  // namespace kvd::node
