// Serves the claims of copies on the leader of the system group. It takes all waiting requests as
// one batch: it reads the table of claims linearizably, evaluates them, and writes the table on
// condition of the version that it has read. Nothing is kept between batches, so a change of the
// leader needs no care: a batch that fails is routed again.
//
// Pure. Threading: confined to the node.
#pragma once

#include <vector>

#include "server/node/core/context.h"
#include "server/node/peers/clocks.h"
#include "server/node/requests/request_router.h"
#include "server/node/requests/subrequests.h"

namespace kvd::node {

class CopyClaimExecutor {
 public:
  CopyClaimExecutor(const Context& context, const Clocks& clocks, Subrequests& subrequests,
                    RequestRouter& router)
      : context_(context), clocks_(clocks), subrequests_(subrequests), router_(router) {}

  // Queues a ClaimCopy, ListCopyClaims or StandbyProgress request.
  void Add(Ticket ticket) { waiting_.push_back(ticket); }

  [[nodiscard]] bool HasWork() const { return batch_.empty() && !waiting_.empty(); }
  void Settle();

 private:
  struct Asked {
    Ticket ticket;
    Result result = CopyClaims{};  // To be given once the table is written.
  };

  void OnTableRead(const Result& result);
  void Evaluate(const Found& stored, UnixMillis now);
  void FinishBatch();
  void RetryBatch();

  const Context& context_;
  const Clocks& clocks_;
  Subrequests& subrequests_;
  RequestRouter& router_;
  std::vector<Ticket> waiting_;
  std::vector<Asked> batch_;  // Unless it is empty, one read or write of the table is in flight.
};

}  // namespace kvd::node
