// Numbers the attempts of one operation, and reports them to Options::on_attempt. Exceptions of the
// program's callbacks end here.
//
// Threading: confined to the operation.
#pragma once

#include <any>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/client.h"
#include "client/codec/op.h"

namespace kvd::client {

class AttemptTrace {
 public:
  // Returns null if `options`, which must outlive the trace, have no hook.
  [[nodiscard]] static std::unique_ptr<AttemptTrace> Of(const Op& op, const Options& options);

  // The AttemptInfo::context of the calling thread.
  [[nodiscard]] static std::any CurrentContext(const Options& options);

  AttemptTrace(const Options& options, std::string_view operation, std::any context)
      : options_(options), operation_(operation), context_(std::move(context)) {}

  // Describes the attempt that ends now. Runs no code of the program, so a lock may be held.
  [[nodiscard]] AttemptInfo End(const std::string& endpoint, Duration took,
                                std::optional<Error> error);

  void Report(AttemptInfo attempt) const;

  // Makes Report() pass the attempts to `relay`, which sees to CallHook().
  void RelayTo(std::function<void(AttemptInfo)> relay) { relay_ = std::move(relay); }
  static void CallHook(const Options& options, const AttemptInfo& attempt);

 private:
  const Options& options_;
  const std::string_view operation_;
  const std::any context_;
  std::function<void(AttemptInfo)> relay_;
  int attempts_ = 0;
};

}  // namespace kvd::client
