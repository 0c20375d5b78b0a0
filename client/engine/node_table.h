// What a client knows about each address: its connections, its health, its response time and its
// send window. This is the only place that dials a node, admits a connection or avoids a node, for
// calls and watches alike.
//
// Pure. Threading: confined to the engine.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/answers.h"
#include "client/engine/answer_time.h"
#include "client/engine/cluster_guard.h"
#include "client/engine/events.h"
#include "client/engine/routes.h"
#include "client/engine/send_window.h"
#include "client/engine/silence_detector.h"

namespace kvd::client {

// What one call asks of the choice of a node.
struct NodeSearch {
  PoolIndex pool = kCallPool;
  bool is_streamed = false;
  bool prefers_near_node = false;
  NodeIndex owner = kNoNode;
  const std::set<NodeIndex>* passed_over = nullptr;
  uint64_t round_began = 0;  // As in Call.
  bool is_first_round = true;
};

class NodeTable {
 public:
  struct Options {
    std::vector<Endpoint> endpoints;        // Those that the user has given.
    std::vector<std::string> learned{};     // Further addresses that are always tried.
    bool may_dial_remote = false;           // Whether learned addresses may be beyond loopback.
    std::optional<KnownCluster> cluster{};  // Unset: the first cluster that an endpoint leads to.
    bool is_pinned = false;                 // The client never follows its endpoints to another.
  };

  // `actions` must outlive this object.
  NodeTable(const Options& options, Actions& actions);

  // The following methods are in node_choice.cc.

  // Returns the connection for an attempt, and dials nodes as needed. Otherwise returns until when
  // to wait for one that is being dialled, or Instant::min() if no node is left in this round.
  struct Choice {
    std::optional<ConnectionId> connection{};
    Instant wait_until = Instant::min();
  };
  [[nodiscard]] Choice Choose(const NodeSearch& search, Instant now);

  // Until when a call that would now give up should still wait for a node that is being dialled.
  [[nodiscard]] Instant LastChance(const NodeSearch& search) const;

  // Says why no node is left. `refusals` are of the nodes that were reached but not admitted.
  struct Unreachable {
    Error error;
    std::vector<std::pair<NodeIndex, Error>> refusals{};
  };
  [[nodiscard]] Unreachable Explain(const NodeSearch& search, Instant now) const;

  // How many of the current addresses are not in `passed_over`.
  [[nodiscard]] size_t CountExcept(const std::set<NodeIndex>& passed_over) const;

  // The following methods are in node_table.cc. The first three are as those of Engine.
  void OnConnecting(ConnectionId id, std::string why, std::optional<Duration> round_trip);
  void OnConnected(ConnectionId id, const PingResult& ping, Instant now);
  void OnConnectFailed(ConnectionId id, ConnectFailure failure, Instant now);

  // Gives up the connection, unless it has been replaced already.
  void Close(ConnectionId id);

  // An attempt that was made on a connection. `sent_at` is Instant() if it is not known.
  struct Sent {
    ConnectionId connection;
    bool is_streamed = false;
    Instant sent_at{};
    Duration silence_limit{};
  };

  // Records that the node has answered or refused an attempt, so it is not silent.
  void OnResponse(const Sent& sent, Instant now);

  // Judges the node and its connection by the error of an attempt.
  void OnFailure(const Sent& sent, const Error& error, Instant now);

  // Records that the node has served a call, which shows that it is in service.
  void OnServed(NodeIndex node, const ServedBy& served);

  // Takes the members and the owners from the ring. Returns false if the ring is outdated.
  bool Learn(ConnectionId id, const Ring& ring);

  // When a streamed attempt counts as lost. If that is after `now`, ask again at that time.
  [[nodiscard]] Instant LostAt(const Sent& sent, Instant now) const;

  // What has happened to connections since the last TakeChanges().
  struct Changes {
    bool has_opened = false;
    bool has_failed = false;
    bool has_closed = false;
  };
  [[nodiscard]] bool has_changes() const {
    return changes_.has_opened || changes_.has_failed || changes_.has_closed;
  }
  [[nodiscard]] Changes TakeChanges() { return std::exchange(changes_, {}); }

  // Whether the connection is admitted, and has not been given up.
  [[nodiscard]] bool IsOpen(ConnectionId id) const;
  [[nodiscard]] bool IsAvoided(NodeIndex node) const { return nodes_[node].avoided_at.has_value(); }
  [[nodiscard]] const Endpoint& endpoint(NodeIndex node) const { return nodes_[node].endpoint; }
  [[nodiscard]] SendWindow& window(NodeIndex node) { return nodes_[node].window; }
  [[nodiscard]] AnswerTime& answer_time(NodeIndex node) { return nodes_[node].answer_time; }
  [[nodiscard]] const AnswerTime& answer_time(NodeIndex node) const {
    return nodes_[node].answer_time;
  }
  [[nodiscard]] const Routes& routes() const { return routes_; }

  // True if there is no ring yet, or if an answer has named an owner that it lacks.
  [[nodiscard]] bool needs_ring() const { return needs_ring_; }

  // Whether the client has ever reached its cluster, or was given addresses learned from it.
  [[nodiscard]] bool has_connected() const { return has_connected_; }

  // Rises whenever the client's cluster changes.
  [[nodiscard]] uint64_t generation() const { return generation_; }

  // The number of dials that have ended. It tells a call which failures are older than its round.
  [[nodiscard]] uint64_t dial_count() const { return dial_count_; }

 private:
  static constexpr Duration kFirstConnectTimeout = std::chrono::seconds(3);

  // The state of one pool's connection to one node.
  struct Slot {
    enum class Phase : uint8_t {
      kClosed,
      kConnecting,
      kAwaitsSurvey,  // The node is in another cluster, which the client may be about to follow.
      kUnfounded,     // The node is in no cluster. Only unary calls that have waited may use it.
      kOpen,
    };

    [[nodiscard]] bool is_pending() const {
      return phase == Phase::kConnecting || phase == Phase::kAwaitsSurvey;
    }

    Phase phase = Phase::kClosed;
    uint64_t serial = 0;

    Instant dialled_at{};
    Duration connect_timeout = kFirstConnectTimeout;  // It grows after each dial that times out.
    std::optional<Duration> tcp_round_trip{};
    std::string progress{};  // What to say about a dial that has not ended.
    PingResult ping{};       // The answer that awaits the survey.

    std::optional<ConnectFailure> failure{};  // Set if the last dial that has ended has failed.
    Instant failed_at{};
    uint64_t dial_number = 0;  // The value of `dial_count_` after that dial.

    // A unary call overtakes a stream's queue, so its answer says nothing about the stream.
    SilenceDetector stream_silence{};
    SilenceDetector any_silence{};
    std::optional<Instant> silent_since{};
    bool has_stream = false;
    Duration shortest_response{};
    uint64_t responses = 0;
  };

  struct Node {
    Endpoint endpoint;
    std::deque<Slot> slots{};             // By pool.
    std::optional<Instant> avoided_at{};  // Its last failure, for as long as it is avoided.
    AnswerTime answer_time{};
    SendWindow window{};
  };

  // From best to worst.
  enum class Rank : uint8_t { kServing, kAvoided, kSilent, kUnusable };

  [[nodiscard]] Rank RankOf(NodeIndex node, const NodeSearch& search) const;
  [[nodiscard]] NodeIndex BestNode(const NodeSearch& search) const;
  [[nodiscard]] NodeIndex NearerThan(NodeIndex chosen, const NodeSearch& search) const;
  [[nodiscard]] Choice Use(NodeIndex node, const NodeSearch& search);
  [[nodiscard]] bool IsAnyOpen(PoolIndex pool) const;
  [[nodiscard]] Instant DialInOrder(const NodeSearch& search, Instant now);
  void DialIfDue(NodeIndex node, const NodeSearch& search, Instant now);

  void Dial(NodeIndex node, PoolIndex pool, Duration timeout, Instant now);
  void Admit(ConnectionId id, const PingResult& ping, Instant now);
  void RecordFailure(Slot& slot, ConnectFailure failure, Instant now);
  void BeginSurvey(NodeIndex except, const KnownCluster& found, Instant now);
  void OnSurveyed(bool has_old_cluster, Instant now);
  void MoveTo(const KnownCluster& found);
  void ReplaceIfSilent(ConnectionId id, Instant now);
  void Avoid(NodeIndex node, Instant now) { nodes_[node].avoided_at = now; }

  // Returns the index of a learned address, or kNoNode if the client may not dial it.
  [[nodiscard]] NodeIndex List(const std::string& address);

  [[nodiscard]] Slot& SlotOf(NodeIndex node, PoolIndex pool);
  [[nodiscard]] const Slot& SlotOf(NodeIndex node, PoolIndex pool) const;
  [[nodiscard]] ConnectionId IdOf(NodeIndex node, PoolIndex pool) const {
    return {node, pool, SlotOf(node, pool).serial};
  }
  [[nodiscard]] Slot* FindIn(ConnectionId id, Slot::Phase phase);

  Actions& actions_;
  const bool may_dial_remote_;
  ClusterGuard guard_;
  std::deque<Node> nodes_;

  // The addresses that may be dialled, in order. The first `fixed_count_` come from the options,
  // and the others from the last ring.
  std::vector<NodeIndex> listed_;
  size_t fixed_count_ = 0;

  NodeIndex current_ = kNoNode;  // Unary calls stay at this node until it fails.
  Routes routes_;
  Epoch epoch_{};
  bool needs_ring_ = true;
  std::optional<KnownCluster> surveyed_for_;  // Set during a survey: the cluster to follow.
  Changes changes_;
  bool has_connected_ = false;
  uint64_t generation_ = 0;
  uint64_t last_serial_ = 0;
  uint64_t dial_count_ = 0;
};

}  // namespace kvd::client
