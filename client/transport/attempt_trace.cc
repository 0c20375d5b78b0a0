#include "client/transport/attempt_trace.h"

#include <chrono>

#include "client/transport/catch.h"

namespace kvd::client {

std::unique_ptr<AttemptTrace> AttemptTrace::Of(const Op& op, const Options& options) {
  if (!options.on_attempt) return nullptr;
  return std::make_unique<AttemptTrace>(
      options, op.name(), op.context.has_value() ? op.context : CurrentContext(options));
}

std::any AttemptTrace::CurrentContext(const Options& options) {
  std::any context;
  if (options.attempt_context) (void)Catch([&] { context = options.attempt_context(); });
  return context;
}

AttemptInfo AttemptTrace::End(const std::string& endpoint, Duration took,
                              std::optional<Error> error) {
  return {.operation = operation_,
          .endpoint = endpoint,
          .number = ++attempts_,
          .began = std::chrono::system_clock::now() - took,
          .took = took,
          .error = std::move(error),
          .context = {}};
}

void AttemptTrace::Report(AttemptInfo attempt) const {
  (void)Catch([&] {
    attempt.context = context_;
    relay_ ? relay_(std::move(attempt)) : options_.on_attempt(attempt);
  });
}

void AttemptTrace::CallHook(const Options& options, const AttemptInfo& attempt) {
  (void)Catch([&] { options.on_attempt(attempt); });
}

}  // namespace kvd::client
