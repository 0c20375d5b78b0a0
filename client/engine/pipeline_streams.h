// Keeps a pipeline's gRPC streams, one per address, and chooses the stream for each operation: the
// stream to the owner of its key if that is open, else any open stream, else a stream that can be
// opened. An owner's address that is silent or leads to another cluster thus delays nothing. A node
// that is out of service is avoided until an answer shows that it serves again.
//
// Threading: confined to its owner; the streams themselves are thread-safe.
#pragma once

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/engine/cluster_guard.h"
#include "client/engine/pipeline_stream.h"
#include "client/engine/routes.h"
#include "client/net/access.h"
#include "client/net/answer_time.h"
#include "client/net/handshake.h"
#include "client/net/hearing.h"
#include "common/machine/host.h"
#include "config/host_port.h"

namespace kvd::client {

class PipelineStreams {
 public:
  // How long an address is skipped after a failed connection attempt.
  static constexpr Duration kLeftAlone = std::chrono::milliseconds(500);

  // How long a node may leave a stream without an answer before the stream is cancelled.
  static constexpr Duration kBrokenAfter = std::chrono::seconds(1);

  // How long TCP may take to connect. Its own retries soon become rare.
  static constexpr Duration kConnectedWithin = std::chrono::seconds(2);

  // `guard`, `queue` and `listener` must outlive this object.
  PipelineStreams(Access access, ClusterGuard& guard, grpc::CompletionQueue& queue,
                  PipelineStreamListener& listener)
      : access_(std::move(access)), guard_(guard), queue_(queue), listener_(listener) {}

  // Returns a stream that is not in `passed_over`, and is open or has just begun to open; nullptr
  // if there is none.
  [[nodiscard]] PipelineStream* Choose(std::string_view key, const std::set<size_t>& passed_over,
                                       Deadline now);

  // Returns the nearest open stream if `chosen` is much farther away, and otherwise `chosen`. A get
  // that a replica forwards takes one long round trip. Sent straight to the owner, it takes two.
  [[nodiscard]] PipelineStream* NearerThan(PipelineStream& chosen,
                                           const std::set<size_t>& passed_over, Deadline now);

  [[nodiscard]] bool Admits(const PipelineStream& stream, const v1::PingResponse& ping,
                            Deadline now);
  void OnOpen(const PipelineStream& stream, Deadline now);
  void OnClosed(const PipelineStream& stream, bool was_open, const grpc::Status& status,
                Deadline now);

  // Marks the stream as unresponsive. It is then used only as a last resort, and is cancelled after
  // kBrokenAfter.
  void OnSilence(PipelineStream& stream, Deadline now);
  void OnOutOfService(const PipelineStream& stream, Deadline now) { Find(stream).refused_at = now; }

  // Records that the node of `stream` has served an operation. Returns false if it was forwarded
  // to an owner that the ring lacks.
  bool OnServed(const PipelineStream& stream, const v1::Served& served);

  // Records that responses arrived. `sent_at`: when the newest answered operation was sent.
  void OnAnswers(const PipelineStream& stream, Deadline sent_at, Deadline now);

  // Returns the record of when the stream delivered responses, used to detect a silent node.
  [[nodiscard]] const Hearing& HearingOf(const PipelineStream& stream) {
    return Find(stream).hearing;
  }

  // Extends the timeout `limit` if the stream's node has been slow to respond, or for a `delay`.
  [[nodiscard]] Duration TimeoutOf(const PipelineStream& stream, Duration limit, Duration delay) {
    return Find(stream).answer_time.Extend(limit, delay);
  }

  [[nodiscard]] Routes& routes() { return routes_; }
  [[nodiscard]] bool has_connected() const { return has_connected_; }

  // Whether a lookup, a connection attempt or the diagnosis of a failed one is in progress.
  [[nodiscard]] bool IsAnyOpening() const;

  // Whether a node has just been refused as too old, and every other one has been refused or has
  // failed to connect. Waiting for a stream is then of no use.
  [[nodiscard]] bool HasOnlyOldNodes() const;

  // Returns an error that lists why each address is unreachable. The message has the same form as
  // for unary calls: "no endpoint answered: 127.0.0.1:7400 connection refused, ...". If a
  // given endpoint was not admitted and no stream is open, returns that refusal instead.
  [[nodiscard]] Error WhyNobody() const;

  // The streams that have something to send now. They live until DropDeparted().
  [[nodiscard]] std::vector<PipelineStream*> DueForFlush();
  void HurryAll();

  // Drops the closed streams of nodes that have left the ring, with their channels, unless they are
  // `in_use`. Returns their numbers.
  [[nodiscard]] std::vector<size_t> DropDeparted(const std::set<const PipelineStream*>& in_use);

  void CancelAll();
  [[nodiscard]] bool AreClosed() const;

 private:
  struct Place {
    Place(Endpoint where, std::shared_ptr<PipelineStream> to)
        : endpoint(std::move(where)),
          host(endpoint.at.host, endpoint.at.port),
          stream(std::move(to)) {}

    [[nodiscard]] bool is_too_old() const {
      return refusal && refusal->reason == Reason::kNodeTooOld;
    }

    const Endpoint endpoint;
    machine::Host host;
    bool is_sought = false;  // The lookup of the host name is pending.
    std::shared_ptr<PipelineStream> stream;
    Deadline left_alone_until = Deadline::min();
    Duration open_timeout = kBrokenAfter;  // Time allowed for opening; grows after a timeout.
    Deadline dialled_at = {};
    Deadline open_by = {};
    Duration min_rtt{};  // Of the stream's opening and its answers.
    uint64_t rtt_samples = 0;
    bool has_failed = false;    // The stream did not open at the last attempt.
    bool is_redialled = false;  // The stream was cancelled before it opened: slow, or shed.
    std::optional<Deadline> silent_since = {};
    std::optional<Deadline> refused_at = {};  // The last time, while the node is out of service.
    Hearing hearing = {};
    AnswerTime answer_time = {};
    std::string why_closed;  // Why connecting failed. If empty, see `trouble`.
    std::shared_future<Trouble> trouble = {};
    bool is_judged = false;             // The guard has seen the node of the current call.
    uint64_t admitted_in = 0;           // See ClusterGuard::generation().
    std::optional<Error> refusal = {};  // Why the node was not admitted at the last attempt.
  };

  // From best to worst.
  enum class Rank : uint8_t { kServing, kOutOfService, kOpening, kSilent, kUnusable };

  [[nodiscard]] Rank RankOf(const Place& place, const std::set<size_t>& passed_over,
                            Deadline now) const;
  void DialNext(const std::set<size_t>& passed_over, Deadline now);
  // Opens the stream if it is closed, and gives up one that is slow to open, silent or outdated.
  void Dial(Place& place, Deadline now);
  void FollowGuard();
  [[nodiscard]] Place* PlaceAt(const std::string& address);
  void Open(Place& place, Deadline now);
  static void Redial(Place& place);
  [[nodiscard]] static Trouble WhyNot(const Place& place);
  [[nodiscard]] Place& Find(const PipelineStream& stream) {
    return places_.find(stream.address())->second;
  }

  const Access access_;
  ClusterGuard& guard_;
  uint64_t generation_ = 0;  // Of the guard, when FollowGuard() last looked.
  grpc::CompletionQueue& queue_;
  PipelineStreamListener& listener_;
  std::map<std::string, Place> places_;
  size_t next_number_ = 0;
  Routes routes_;
  bool has_connected_ = false;
};

}  // namespace kvd::client
