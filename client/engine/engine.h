// Decides where and when each call of a client is sent, and how it ends, by the rules in
// proto/README.md. Transports report events, and carry out the actions. The library's transports
// use gRPC, and the simulator has its own.
//
// A call travels in one of two ways, under the same rules:
//  - The thread of a unary call asks Poll() what to do next, until the call has ended.
//  - The attempts of a streamed call wait in a queue for each node. An attempt is sent once
//    TakeMessage() has returned it. Until then the engine can withdraw it, so a write that has
//    failed for certain is never sent afterwards.
//
// The first definite answer ends a call, whichever attempt it belongs to. After each method that
// takes the time, the transport must carry out TakeActions() and send to DueStreams().
//
// Pure: it has no gRPC, clock or thread. Threading: confined to its owner.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "client/answers.h"
#include "client/engine/call.h"
#include "client/engine/events.h"
#include "client/engine/node_table.h"
#include "client/engine/send_queue.h"
#include "client/result.h"

namespace kvd::client {

class Engine {
 public:
  // The longest time that an attempt waits for a fuller message.
  static constexpr Duration kCoalescingLimit = std::chrono::milliseconds(20);

  struct Options {
    NodeTable::Options nodes;
    Duration try_timeout{};                 // As in client::Options.
    std::function<uint64_t()> draw_client;  // Draws the client numbers of request ids.
  };

  explicit Engine(const Options& options);
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  // Starts a call. A unary call does nothing before its first Poll(). It does not begin at the
  // nodes in `passed_over`.
  CallId Start(const CallTraits& traits, Instant now, std::set<NodeIndex> passed_over = {});

  // Returns the next step of a unary call: make the attempt and report its end, wait until that
  // time or an action::Wake, or return the error, which has ended the call.
  using Step = std::variant<Attempt, Instant, Error>;
  [[nodiscard]] Step Poll(CallId id, Instant now);

  // Reports that the connection of a unary attempt was found broken before anything was sent.
  void OnNotSent(CallId id, Instant now);

  // Ends a unary call without blaming a node, and returns its error. If its attempt has not been
  // reported, a write has an unknown outcome.
  Error Cancel(CallId id, Instant now);

  // The connections whose streams have a message to send.
  [[nodiscard]] std::vector<ConnectionId> DueStreams() const;

  // Returns the attempts of the next message, if one is due. From now on they count as sent.
  [[nodiscard]] std::vector<Attempt> TakeMessage(ConnectionId connection);

  // Ends the waits and attempts of streamed calls that are due. Call it at next_tick().
  void Tick(Instant now);
  [[nodiscard]] Instant next_tick() const { return next_tick_; }

  // Reports a node's answer, which ends the call. Returns nullopt if it had ended before.
  struct Answered {
    Duration took{};            // The time since the last attempt began.
    bool ends_attempt = false;  // False if the answer came between two attempts.
  };
  std::optional<Answered> OnAnswer(CallId id, ConnectionId connection, const ServedBy& served,
                                   Instant now);

  // Reports the failure of a unary attempt, or a refusal on a stream. A refusal may be late: its
  // attempt or its call may have ended.
  void OnError(CallId id, ConnectionId connection, const Error& error, Instant now);

  // Reports the end of a connection's stream. `of_write` is the error of the writes that were
  // sent on it, and `of_read` that of all other attempts.
  void OnDisconnected(ConnectionId connection, const Error& of_read, const Error& of_write,
                      Instant now);

  // Reports how far an action::Connect has come. `why` is what to say if a call gives up now.
  // `round_trip` is set once TCP has connected.
  void OnConnecting(ConnectionId connection, std::string why, std::optional<Duration> round_trip);

  // These report the results of actions.
  void OnConnected(ConnectionId connection, const PingResult& ping, Instant now);
  void OnConnectFailed(ConnectionId connection, ConnectFailure failure, Instant now);
  void OnBase(ConnectionId connection, const Result<PingResult>& ping, Instant now);
  void OnRing(ConnectionId connection, const Result<Ring>& ring, Instant now);

  // Learns the members and owners from a ring that a call has fetched on `connection`.
  void LearnRing(ConnectionId connection, const Ring& ring, Instant now);

  // Reports why a watch on `connection` has ended.
  void OnWatchFailed(ConnectionId connection, const Error& error, Instant now);

  [[nodiscard]] bool IsRunning(CallId id) const { return calls_.contains(id); }
  [[nodiscard]] Actions TakeActions() { return std::exchange(actions_, {}); }
  [[nodiscard]] const NodeTable& nodes() const { return nodes_; }

 private:
  using State = Call::State;

  // These are in route.cc. They take a call to its next attempt, to a wait or to its failure.
  void Route(Call& call, Instant now);
  [[nodiscard]] NodeSearch SearchOf(Call& call) const;
  void OnNoNode(Call& call, Instant now);
  [[nodiscard]] bool EnterWindow(Call& call, NodeIndex node, Instant now);
  void LeaveWindow(Call& call, SendWindow::Feedback feedback, Instant now);
  [[nodiscard]] bool ChooseBase(Call& call, Instant now);
  void BeginAttempt(Call& call, Instant now);
  void OnAttemptFailed(Call& call, const Error& error, Instant now);
  void FetchRing(ConnectionId connection, Instant now);
  void Wait(Call& call, State state, Instant until);
  void Fail(Call& call, Instant now);

  // How long the node may be silent during the call's attempt. Zero means no limit.
  [[nodiscard]] Duration SilenceLimit(const Call& call) const;

  // Takes the call's attempt out of its queue. Returns false if the attempt may have been sent.
  bool Withdraw(Call& call);

  // Handles what an event has changed for other calls: connections, and room in send windows.
  void Settle(Instant now);
  void OnConnectionsChanged(const NodeTable::Changes& changes, Instant now);
  void ForgetBasesOfOldCluster();
  void Resume(Call& call, Instant now);
  void CheckAttempt(Call& call, Instant now);
  [[nodiscard]] Call* Find(CallId id);
  [[nodiscard]] SendQueue* QueueOf(ConnectionId connection);

  // Returns the calls that pass `test`, oldest first, so that no result depends on a hash order.
  [[nodiscard]] std::vector<CallId> Select(const std::function<bool(const Call&)>& test) const;

  const Duration try_timeout_;
  Actions actions_;
  NodeTable nodes_;
  WriteNames names_;
  uint64_t generation_of_bases_ = 0;  // The NodeTable::generation() that the bases belong to.
  absl::flat_hash_map<CallId, std::unique_ptr<Call>> calls_;
  CallId last_call_ = 0;
  std::vector<SendQueue> queues_;           // One for each node that has had a stream.
  std::vector<NodeIndex> changed_windows_;  // Their waiting writes may now be admitted.
  // The Pings for a base that are in flight, with the time of sending and the timeout of each.
  std::map<ConnectionId, std::pair<Instant, Duration>> fetching_base_;
  bool is_fetching_ring_ = false;
  Instant ring_fetched_at_ = Instant::min();
  Instant next_tick_ = Instant::max();
};

}  // namespace kvd::client
