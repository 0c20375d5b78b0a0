// How WriteBackStore reads a range: it lays a copy of the writes in memory over the store behind.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/storage/range_reader.h"
#include "server/storage/write_back.h"

namespace kvd::storage {
namespace {

// Copied beyond the keys that are asked for, because some writes are deletions.
constexpr uint64_t kSpareWrites = 256;

struct OverlayWrite {
  std::string key;
  std::optional<StoredHead> head = {};  // nullopt: deleted.
  std::string value = {};
};

struct Overlay {
  std::vector<OverlayWrite> writes;  // In order of key.
  std::string cut;
};

struct KeptWrite {
  std::string_view key;
  const std::optional<StoredValue>* value;
};

// Copies the first of `kept` in order of key, one at least.
Overlay CopyFirst(std::vector<KeptWrite> kept, const RangeOptions& options) {
  const size_t most = options.max_keys + kSpareWrites;
  const auto sorted = static_cast<ptrdiff_t>(std::min(kept.size(), most + 1));
  std::ranges::partial_sort(kept, kept.begin() + sorted, {}, &KeptWrite::key);
  Overlay overlay;
  uint64_t bytes = 0;
  for (const auto& [key, value] : kept) {
    if (overlay.writes.size() == most || bytes > options.max_bytes) {
      overlay.cut = key;
      break;
    }
    OverlayWrite write{.key = std::string(key)};
    if (*value) write.head = RangeRecordOf(key, **value).head;
    if (*value && options.values) write.value = (*value)->value;
    bytes += write.key.size() + write.value.size();
    overlay.writes.push_back(std::move(write));
  }
  return overlay;
}

class OverlayReader final : public RangeReader {
 public:
  OverlayReader(AppliedRecord applied, Overlay overlay, std::unique_ptr<RangeReader> behind)
      : applied_(std::move(applied)), overlay_(std::move(overlay)), behind_(std::move(behind)) {}

  [[nodiscard]] StatusOr<AppliedRecord> Applied() const override { return applied_; }
  [[nodiscard]] std::string_view cut() const override { return overlay_.cut; }

  [[nodiscard]] Status Visit(Generation generation, const Visitor& visit) const override {
    auto next = overlay_.writes.begin();
    const auto end = overlay_.writes.end();
    bool goes_on = true;
    const auto show_next = [&] {
      if (next->head) goes_on = visit({next->key, next->head, next->value});
      ++next;
    };
    const auto merge = [&](const RangeRecord& older) {
      while (goes_on && next != end && next->key < older.key) show_next();
      const bool is_replaced = next != end && next->key == older.key;
      if (goes_on && !is_replaced) goes_on = visit(older);
      return goes_on;
    };
    KVD_RETURN_IF_ERROR(behind_->Visit(generation, merge));
    while (goes_on && next != end) show_next();
    return OkStatus();
  }

 private:
  const AppliedRecord applied_;
  const Overlay overlay_;
  const std::unique_ptr<RangeReader> behind_;
};

}  // namespace

// The lock makes the copy and the store behind one moment. It is shared, so gets go on.
std::unique_ptr<RangeReader> WriteBackStore::OpenRange(PartitionId partition,
                                                       const RangeOptions& options) const {
  const absl::ReaderMutexLock lock(&mu_);
  const auto found = kept_.find(partition);
  // Values that came without an applied record are of a snapshot that is not in use yet.
  if (found == kept_.end() || !found->second.applied) return behind_.OpenRange(partition, options);
  const AppliedRecord& applied = *found->second.applied;
  std::vector<KeptWrite> in_range;
  for (const auto& [name, value] : found->second.values) {
    if (name.first != applied.generation || !options.range.Contains(name.second)) continue;
    in_range.push_back({name.second, &value});
  }
  Overlay overlay = CopyFirst(std::move(in_range), options);
  RangeOptions below_cut = options;
  if (!overlay.cut.empty()) below_cut.range.end = overlay.cut;
  return std::make_unique<OverlayReader>(applied, std::move(overlay),
                                         behind_.OpenRange(partition, below_cut));
}

}  // namespace kvd::storage
