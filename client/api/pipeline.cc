#include "client/pipeline.h"

#include <utility>

#include "client/engine/core.h"

namespace kvd::client {

Pipeline::Pipeline(std::shared_ptr<Core> core) : core_(std::move(core)) {}
Pipeline::Pipeline(Pipeline&&) noexcept = default;
Pipeline& Pipeline::operator=(Pipeline&&) noexcept = default;

// Waits before releasing core_, because callbacks may still submit operations.
Pipeline::~Pipeline() {
  if (core_ != nullptr) AwaitAll();
}

Result<Pipeline> Pipeline::Open(const Options& options, const PipelineOptions& pipeline) {
  auto core = Core::Open(options, pipeline);
  if (!core.ok()) return core.error();
  return Pipeline(*std::move(core));
}

void Pipeline::AwaitAll() {
  core_->AwaitSubmitted();
}

}  // namespace kvd::client
