#include "client/pipeline.h"

#include <utility>

#include "client/core/core.h"

namespace kvd::client {

Pipeline::Pipeline(std::shared_ptr<Core> core) : core_(std::move(core)) {}
Pipeline::Pipeline(Pipeline&&) noexcept = default;

Pipeline& Pipeline::operator=(Pipeline&& other) noexcept {
  if (core_ != nullptr) AwaitAll();
  core_ = std::move(other.core_);
  return *this;
}

// Waits before releasing core_, because callbacks may still submit operations.
Pipeline::~Pipeline() {
  if (core_ != nullptr) AwaitAll();
}

Result<Pipeline> Pipeline::Open(const Options& options, const PipelineOptions& pipeline) {
  auto core = Core::Open(options, pipeline);
  if (!core.ok()) return core.error();
  (*core)->AwaitSubmitted();  // Starts the thread now, with the signal mask of this caller.
  return Pipeline(*std::move(core));
}

void Pipeline::AwaitAll() {
  core_->AwaitSubmitted();
}

}  // namespace kvd::client
