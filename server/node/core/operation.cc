#include "server/node/core/operation.h"

#include <fmt/format.h>

#include <algorithm>

namespace kvd::node {
namespace {

struct FitsTo {
  const Result& result;

  bool operator()(const Get&) const {
    return std::holds_alternative<Found>(result) || std::holds_alternative<Absent>(result);
  }

  bool operator()(const GetParts& asked) const {
    const auto* found = std::get_if<FoundParts>(&result);
    if (found == nullptr || found->parts.empty()) return false;
    return std::ranges::mismatch(found->parts, asked.numbers, {}, &Part::number).in1 ==
           found->parts.end();
  }

  bool operator()(const CountReplicas&) const {
    const auto* counted = std::get_if<Written>(&result);
    return counted != nullptr && counted->number.has_value();
  }

  bool operator()(const Command& command) const {
    const KeyWrite* single = command.mutation.is_batch ? nullptr : &command.mutation.writes.front();
    const bool computes = single != nullptr && single->traits().computes;
    if (const auto* written = std::get_if<Written>(&result)) {
      return written->number.has_value() == computes;
    }
    // A plain increment has no condition.
    if (std::holds_alternative<Mismatch>(result)) return !computes || !single->is_plain;
    return std::holds_alternative<Absent>(result) && single != nullptr &&
           !single->traits().has_value && !computes;
  }

  bool operator()(const Scan&) const { return std::holds_alternative<ScanPage>(result); }

  bool operator()(const ScanPart& part) const {
    const auto* page = std::get_if<ScanPage>(&result);
    return page != nullptr && IsPageOf(part, *page);
  }

  bool operator()(const WatchPoll& poll) const {
    const auto* page = std::get_if<WatchPage>(&result);
    return page != nullptr && IsPageOf(poll, *page);
  }

  bool operator()(const AtomicRead&) const { return std::holds_alternative<Values>(result); }
  bool operator()(const Cut&) const { return std::holds_alternative<CutTokens>(result); }

  bool operator()(const RangeRead&) const { return std::holds_alternative<RangesRead>(result); }

  bool operator()(const EventLogRead&) const {
    return std::holds_alternative<EventLogPage>(result);
  }
  bool operator()(const EventLogTrim&) const {
    return std::holds_alternative<EventLogTrimmed>(result);
  }

  bool operator()(const Errand& errand) const {
    const bool is_absent = std::holds_alternative<Absent>(result);
    const auto* held = std::get_if<Held>(&result);
    if (const auto* hold = std::get_if<Hold>(&errand.step)) {
      if (held == nullptr) return is_absent;
      return held->values.size() ==
             (held->bytes > hold->max_bytes ? 0 : errand.items.writes.size());
    }
    if (const auto* hold = std::get_if<RangeHold>(&errand.step)) {
      if (held == nullptr) return is_absent;
      if (hold->replicated_as) return held->index != 0;
      return hold->purpose != HoldPurpose::kCheck || held->digests.size() == hold->ranges.size();
    }
    if (std::holds_alternative<ReadKept>(errand.step)) {
      return held != nullptr && held->values.size() <= errand.items.writes.size();
    }
    if (std::holds_alternative<partition::Mark>(errand.step)) return held != nullptr || is_absent;
    if (std::holds_alternative<Written>(result)) return true;
    if (std::holds_alternative<partition::Finish>(errand.step)) return false;
    const bool prepares = std::holds_alternative<partition::Prepare>(errand.step);
    return prepares ? std::holds_alternative<Mismatch>(result) : is_absent;
  }

  bool operator()(const Administer& asked) const {
    if (std::holds_alternative<StandbyProgress>(asked.request)) {
      return std::holds_alternative<StandbyState>(result) ||
             std::holds_alternative<Written>(result);
    }
    if (asked.is_of_copies()) return std::holds_alternative<CopyClaims>(result);
    if (asked.is_setting()) return std::holds_alternative<Written>(result);
    if (std::holds_alternative<VerifyPartition>(asked.request)) {
      return std::holds_alternative<Verification>(result);
    }
    if (std::holds_alternative<PlanChange>(asked.request)) {
      return std::holds_alternative<PlanView>(result);
    }
    if (const auto* list = std::get_if<ListGroups>(&asked.request)) {
      const auto* groups = std::get_if<Groups>(&result);
      return groups != nullptr && (!list->partition || groups->groups.size() == 1);
    }
    const auto* jobs = std::get_if<Jobs>(&result);
    if (jobs == nullptr) return false;
    const auto* list = std::get_if<ListJobs>(&asked.request);
    return (list != nullptr && !list->job) || jobs->jobs.size() == 1;
  }
};

}  // namespace

Kind KindOf(const Operation& operation) {
  if (std::holds_alternative<Get>(operation)) return Kind::kGet;
  if (std::holds_alternative<Administer>(operation)) return Kind::kAdmin;
  const auto* command = std::get_if<Command>(&operation);
  if (command == nullptr) {
    if (std::holds_alternative<GetParts>(operation)) return Kind::kGet;
    if (std::holds_alternative<CountReplicas>(operation)) return Kind::kGet;
    if (std::holds_alternative<AtomicRead>(operation)) return Kind::kRead;
    if (std::holds_alternative<RangeRead>(operation)) return Kind::kRead;
    if (std::holds_alternative<Errand>(operation)) return Kind::kTransact;
    if (std::holds_alternative<EventLogTrim>(operation)) return Kind::kDelete;
    return std::holds_alternative<WatchPoll>(operation) ? Kind::kWatch : Kind::kScan;
  }
  if (command->mutation.is_batch) return command->is_transaction ? Kind::kTransact : Kind::kBatch;
  const KeyWrite& write = command->mutation.writes.front();
  if (!write.is_plain) return Kind::kWrite;
  if (write.action == KeyWrite::Action::kPut) return Kind::kPut;
  return write.action == KeyWrite::Action::kDelete ? Kind::kDelete : Kind::kIncrement;
}

std::span<const KeyWrite> WritesOf(const Operation& operation) {
  if (const auto* command = std::get_if<Command>(&operation)) return command->mutation.writes;
  if (const auto* errand = std::get_if<Errand>(&operation)) return errand->items.writes;
  return {};
}

std::span<const RangeCheck> RangesOf(const Operation& operation) {
  if (const auto* command = std::get_if<Command>(&operation)) return command->ranges;
  if (const auto* read = std::get_if<RangeRead>(&operation)) return read->ranges;
  if (const auto* read = std::get_if<AtomicRead>(&operation)) return read->ranges;
  return {};
}

const std::string* EventLogOf(const Operation& operation) {
  if (const auto* read = std::get_if<EventLogRead>(&operation)) return &read->log;
  const auto* trim = std::get_if<EventLogTrim>(&operation);
  return trim != nullptr ? &trim->log : nullptr;
}

std::string_view KeyOf(const Operation& operation) {
  if (const auto* get = std::get_if<Get>(&operation)) return get->key;
  const auto writes = WritesOf(operation);
  if (!writes.empty()) return writes[0].key;
  if (const auto* get = std::get_if<GetParts>(&operation)) return get->key;
  if (const std::string* log = EventLogOf(operation)) return *log;
  if (const auto ranges = RangesOf(operation); !ranges.empty()) return ranges[0].range.start;
  const auto* read = std::get_if<AtomicRead>(&operation);
  return read == nullptr || read->keys.empty() ? std::string_view() : read->keys.front();
}

uint64_t SizeOf(const Operation& operation) {
  const auto of_query = [](const ScanQuery& query) {
    return kOverheadPerKey + query.range.start.size() + query.range.end.size();
  };
  if (const auto* get = std::get_if<Get>(&operation)) return kOverheadPerKey + get->key.size();
  if (const auto* scan = std::get_if<Scan>(&operation))
    return of_query(scan->query) + sizeof(Index) * scan->marks.size();
  if (const auto* part = std::get_if<ScanPart>(&operation)) {
    return of_query(part->query) + sizeof(PartitionId) * part->partitions.size() +
           sizeof(Index) * (part->bounds.size() + part->marks.size());
  }
  if (const auto* poll = std::get_if<WatchPoll>(&operation)) {
    return kOverheadPerKey + poll->query.key.size() + sizeof(WatchCursor) * poll->cursors.size();
  }
  if (const auto* get = std::get_if<GetParts>(&operation)) {
    return kOverheadPerKey + get->key.size() + sizeof(Part) * get->numbers.size();
  }
  if (const std::string* log = EventLogOf(operation)) return kOverheadPerKey + log->size();
  uint64_t bytes = 0;
  if (const auto* read = std::get_if<AtomicRead>(&operation)) {
    for (const std::string& key : read->keys) bytes += kOverheadPerKey + key.size();
  }
  for (const KeyWrite& write : WritesOf(operation)) bytes += kOverheadPerKey + write.bytes();
  constexpr uint64_t kUsualPartitions = 256;  // Each may get a copy of the range.
  for (const RangeCheck& check : RangesOf(operation)) {
    bytes += kUsualPartitions * (sizeof(check) + check.range.start.size() + check.range.end.size());
  }
  return std::max(bytes, kOverheadPerKey);
}

uint64_t DataBytesOf(std::span<const Found> values) {
  constexpr uint64_t kPerValue = 32;
  uint64_t bytes = 0;
  for (const Found& found : values) bytes += kPerValue + found.value.size();
  return bytes;
}

uint64_t DataBytesOf(std::span<const Part> parts) {
  uint64_t bytes = 0;
  for (const Part& part : parts) bytes += part.bytes();
  return bytes;
}

Refusal UntilUpgraded(std::string_view requests, Feature feature) {
  return {.reason = Reason::kNodeTooOld,
          .message = fmt::format(
              "{} are refused until every node runs a release that has them; finish the upgrade",
              requests),
          .metadata = {{"expected", fmt::to_string(static_cast<uint32_t>(feature))}}};
}

Refusal RefusalOf(Reason reason, PartitionId partition, std::string message,
                  std::map<std::string, std::string> metadata) {
  metadata["partition"] = std::to_string(partition.value);
  return {.reason = reason, .message = std::move(message), .metadata = std::move(metadata)};
}

bool Fits(const Operation& operation, const Result& result) {
  return std::holds_alternative<Refusal>(result) || std::visit(FitsTo{result}, operation);
}

}  // namespace kvd::node
