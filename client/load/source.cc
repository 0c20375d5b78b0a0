#include "client/load/source.h"

namespace kvd::load {

Source::Source(const Options& options, RecordCount& records)
    : mix_(options.workload.mix),
      records_(records),
      choice_(options.workload.distribution, records.count()),
      random_(Scatter(options.seed) + Scatter(options.caller)) {}

LoadOperation Source::Next() {
  const Kind kind = mix_.Pick(random_);
  if (kind == Kind::kInsert) return {.kind = kind, .record = records_.BeginInsert()};
  LoadOperation operation{.kind = kind, .record = choice_.Pick(records_.count(), random_)};
  if (kind == Kind::kScan) {
    operation.length = static_cast<uint32_t>(random_.Between(1, kMaxScanLength));
  }
  return operation;
}

}  // namespace kvd::load
