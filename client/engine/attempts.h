// Tracks the attempts of one operation: its deadline, its request id, the nodes already tried, and
// its final error. Unary calls and streams share these rules. The class Retry classifies errors.
//
// Pure: the time comes from the caller. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string_view>

#include "client/engine/bases.h"
#include "client/engine/retry.h"
#include "client/engine/write_ids.h"
#include "client/net/resolve.h"

namespace kvd::client {

// The state from which a client builds the request ids of its writes. Thread-safe.
struct WriteNames {
  WriteIds ids{DrawClientNumber};
  Bases bases;
};

class Attempts {
 public:
  // `given_id`: the caller's id for a write. Without one, ChooseId() takes an id from `names`.
  Attempts(const Retry::Options& options, const std::optional<RequestId>& given_id,
           WriteNames& names, Deadline now);

  [[nodiscard]] Deadline deadline() const { return deadline_; }
  [[nodiscard]] const RequestId& id() const { return id_; }
  [[nodiscard]] bool owns_id() const { return options_.writes && !options_.sent_before; }
  [[nodiscard]] bool is_unanswered() const { return retry_ && retry_->is_unanswered(); }

  // The nodes that this operation skips until all others have been tried. Each node is identified
  // by the number that was passed to OnError() as `node`.
  [[nodiscard]] std::set<size_t>& passed_over() { return passed_over_; }

  // How long the next attempt may take; zero: no limit.
  [[nodiscard]] Duration TryTimeout() const {
    return retry_ ? retry_->TryTimeout() : options_.try_timeout;
  }

  // Whether another attempt may begin; see Retry::LeastTime().
  [[nodiscard]] bool HasTimeAt(Deadline now) const {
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
  [[nodiscard]] Retry::Step OnError(const Error& error, size_t node, Deadline now);

  // Records that the ClusterGuard did not admit a node, to which nothing was sent.
  void OnNotAdmitted(const Error& error, size_t node);

  // Call when no node is left to try. Returns whether to try all nodes again after Retry::Pause().
  // Pass true for `may_connect` if the client has connected before, or is connecting right now.
  [[nodiscard]] bool OnUnreachable(const Error& error, bool may_connect);

  // Call exactly one of these two to end the operation. GiveUp() REQUIRES: an attempt has failed.
  void OnAnswered();
  [[nodiscard]] Error GiveUp();

 private:
  Retry::Options options_;
  WriteNames& names_;
  const Deadline began_;
  const Deadline deadline_;
  RequestId id_;
  std::optional<Retry> retry_;
  std::set<size_t> passed_over_;
  std::set<size_t> never_there_;
};

}  // namespace kvd::client
