// Tracks the attempts of one operation: its deadline, its request id, the nodes already tried, and
// its final error. Unary calls and streams share these rules. The class Retry classifies errors.
//
// Pure: the time comes from the caller. Threading: confined to its owner.
#pragma once

#include <optional>
#include <set>
#include <string_view>

#include "client/engine/bases.h"
#include "client/engine/events.h"
#include "client/engine/retry.h"
#include "client/engine/write_ids.h"

namespace kvd::client {

// The state from which a client builds the request ids of its writes.
struct WriteNames {
  WriteIds ids;
  Bases bases{};
};

class Attempts {
 public:
  // `given_id`: the caller's id for a write. Without one, ChooseId() takes an id from `names`.
  Attempts(const Retry::Options& options, const std::optional<RequestId>& given_id,
           WriteNames& names, Instant now);

  [[nodiscard]] Instant deadline() const { return deadline_; }
  [[nodiscard]] const RequestId& id() const { return id_; }
  [[nodiscard]] bool owns_id() const { return options_.writes && !options_.sent_before; }
  [[nodiscard]] bool is_unanswered() const { return retry_ && retry_->is_unanswered(); }

  // The nodes that this operation skips until all others have been tried.
  [[nodiscard]] std::set<NodeIndex>& passed_over() { return passed_over_; }

  // How long the next attempt may take; zero: no limit.
  [[nodiscard]] Duration TryTimeout() const {
    return retry_ ? retry_->TryTimeout() : options_.try_timeout;
  }

  // Whether another attempt may begin; see Retry::LeastTime().
  [[nodiscard]] bool HasTimeAt(Instant now) const {
    return now + (retry_ ? retry_->LeastTime() : Duration::zero()) < deadline_;
  }

  // Returns the retry state, which is created on first use: most operations succeed at once.
  [[nodiscard]] Retry& retry();

  // Takes an id unless the write has one, and sets its base (see bases.h). Call it just before
  // sending, so that a waiting write does not keep nodes from forgetting later ones.
  // REQUIRES: owns_id(), and it is certain that no attempt of the write was applied.
  void ChooseId(std::string_view key);

  // Records a failed attempt and returns what to do next. If that is kNewBase, id().base now holds
  // the base that the refusing node suggested, or 0 if it suggested none.
  [[nodiscard]] Retry::Step OnError(const Error& error, NodeIndex node, Instant now);

  // Records that a node was reached but not admitted, so that nothing was sent to it. Returns false
  // if its refusal rules out further attempts.
  [[nodiscard]] bool OnNotAdmitted(const Error& error, NodeIndex node);

  // Lets the operation try all nodes again, except those that are not kvd.
  void BeginRound() { passed_over_ = never_there_; }

  // Call exactly one of these two to end the operation. GiveUp() REQUIRES: an attempt has failed.
  void OnAnswered();
  [[nodiscard]] Error GiveUp();

 private:
  Retry::Options options_;
  WriteNames& names_;
  const Instant began_;
  const Instant deadline_;
  RequestId id_;
  std::optional<Retry> retry_;
  std::set<NodeIndex> passed_over_;
  std::set<NodeIndex> never_there_;
  bool has_reached_node_ = false;  // An attempt at an admitted node has failed.
};

}  // namespace kvd::client
