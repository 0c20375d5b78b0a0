// Converts the messages of watches: those of clients, and the polls between nodes.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <variant>

#include <utility>
#include "server/node/core/watch.h"
#include "server/rpc/codec/convert.h"

namespace kvd::rpc {

// BAD_REQUEST if no cluster could accept the request.
[[nodiscard]] std::variant<node::WatchRequest, Refusal> WatchFromProto(pb::WatchRequest& in);

// Cuts an update into responses of about kResponseBytes. A larger event has a response of its own.
class UpdateWriter {
 public:
  static constexpr size_t kResponseBytes = 1U << 20U;

  explicit UpdateWriter(node::WatchUpdate update) : update_(std::move(update)) {}

  // Fills the empty `out` with the next response. The last one has `more` only if the update has.
  void WriteNext(pb::WatchResponse& out);

  // Whether the response that was written is the last one.
  [[nodiscard]] bool is_done() const { return page_ == update_.pages.size(); }

 private:
  node::WatchUpdate update_;
  size_t page_ = 0;  // The next event is `event_` of page `page_`.
  size_t event_ = 0;
};

// nullopt: the message is malformed.
[[nodiscard]] std::optional<node::WatchPoll> ReadWatch(const peer_pb::WatchPoll& in);
[[nodiscard]] std::optional<node::WatchPage> ReadWatch(peer_pb::WatchPage& in);
void WriteWatch(const node::WatchPoll& in, peer_pb::WatchPoll& out);
void WriteWatch(const node::WatchPage& in, peer_pb::WatchPage& out);

}  // namespace kvd::rpc
