// Decides whether a client may do what it asks for. Every operation of a client passes here before
// the node sees it, whichever service it came by. If clients need no certificate, everything is
// allowed and nothing is looked at.
//
// Operations that another node forwards are not judged again: the node that the client called has
// done it.
//
// Each refusal is logged (see Refusals).
//
// Threading: thread-safe.
#pragma once

#include <grpcpp/server_context.h>

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "config/cluster_file.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/refusals.h"
#include "server/security/rules.h"

namespace kvd::rpc {

class Authorizer {
 public:
  Authorizer(const Credentials& credentials, std::vector<config::AuthRule> rules,
             Refusals& refusals);

  // Applies to what is asked from now on, on open connections and streams too.
  void SetRules(std::vector<config::AuthRule> rules) ABSL_LOCKS_EXCLUDED(mu_);

  // Who calls, to be kept for as long as the call lasts; nullopt: it does not matter.
  using Caller = std::optional<security::Identity>;
  [[nodiscard]] Caller CallerOf(const grpc::ServerContext& call) const;

  // Makes a refusal of an operation that the caller may not do; a change that it may make is known
  // to be the caller's from then on.
  void Judge(const Caller& caller, Asked& asked) const {
    if (caller) JudgeKnown(*caller, asked);
  }

  // Why the caller may not look at the cluster, which takes a right of any kind. `what`: as in "may
  // not look at the ring".
  [[nodiscard]] std::optional<Refusal> WhyNotLook(const grpc::ServerContext& call,
                                                  std::string_view what) const;

  // Why the caller may not change how this node works, which takes an admin. `what`: likewise.
  [[nodiscard]] std::optional<Refusal> WhyNotTune(const Caller& caller,
                                                  std::string_view what) const;

 private:
  [[nodiscard]] std::shared_ptr<const security::Rules> rules() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::optional<Refusal> WhyNot(const security::Rules& rules,
                                              const security::Identity& who,
                                              const security::AccessRequest& access) const;
  void JudgeKnown(const security::Identity& caller, Asked& asked) const;

  const Credentials& credentials_;
  Refusals& refusals_;
  mutable absl::Mutex mu_;
  std::shared_ptr<const security::Rules> rules_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::rpc
