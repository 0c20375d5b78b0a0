// Decides whether a client may do what it asks for, and logs each refusal.
//
// Operations that another node forwards are not checked again: the node that the client called has
// checked them, and has noted under which revision (node/cluster/access_fence.h).
//
// Threading: thread-safe. A thread takes the lock only for its first check under new rules.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/log.h"
#include "config/cluster_file.h"
#include "server/node/core/operation.h"
#include "server/security/rules.h"

namespace kvd::gateway {

// The proven identity of a client. nullopt: clients need no certificate, and may do everything.
using Caller = std::optional<security::Identity>;

class Authorizer {
 public:
  // A callback that logs a refusal. Equal refusals have the same `key`, so repeats can be omitted.
  using LogRefusal = std::function<void(const std::string& key, LogLine line)>;

  Authorizer(std::shared_ptr<const security::Rules> rules, LogRefusal log);

  // Replaces the access rules for all further requests, also on open connections and streams.
  void SetRules(std::shared_ptr<const security::Rules> rules) ABSL_LOCKS_EXCLUDED(mu_);

  // Returns a refusal if the caller lacks a right. Otherwise records the caller in `operation`, if
  // that is a write with a request id or starts a cluster change. A change of the access
  // must also pass security::RefuseChange().
  [[nodiscard]] std::optional<Refusal> Authorize(const security::Identity& caller,
                                                 node::Operation& operation) const;

  // Checks a request that is not a node::Operation, such as reading the ring.
  [[nodiscard]] std::optional<Refusal> Authorize(const security::Identity& caller,
                                                 const security::AccessRequest& access) const {
    return WhyNot(*CachedRules(), caller, access);
  }

  [[nodiscard]] std::shared_ptr<const security::Rules> rules() const { return CachedRules(); }

 private:
  // The present rules. The reference is valid until this thread calls any Authorizer again.
  [[nodiscard]] const std::shared_ptr<const security::Rules>& CachedRules() const
      ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] std::optional<Refusal> WhyNot(const security::Rules& rules,
                                              const security::Identity& who,
                                              const security::AccessRequest& access) const;

  const LogRefusal log_;
  std::atomic<const security::Rules*> current_;  // What `rules_` points to.
  mutable absl::Mutex mu_;
  std::shared_ptr<const security::Rules> rules_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::gateway
