#include "tests/simulation/actors/atomic_page_readers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "common/bytes.h"
#include "tests/simulation/actors/named_read.h"
#include "tests/simulation/rules/moments.h"

namespace kvd::simulation {
namespace {

constexpr const char* kBusyPrefix = "g/";
constexpr uint64_t kBusyKeys = 6;

// A page is refused if any of its tests fails. A burst therefore has only one kind of write, so
// that a single test is all that stands between it and a wrong page.
enum BurstKind : uint8_t { kPutsOnly, kWithDeletes, kWithExpiry, kInTransactions, kBurstKinds };

}  // namespace

void AtomicPageReaders::Read(const std::string& prefix, const Then& then) {
  node::ScanRequest request{
      .prefix = prefix,
      .limit = static_cast<uint32_t>(random_.Below(4) == 0 ? random_.Between(1, 5) : 0),
      .want = static_cast<node::ScanWant>(random_.Below(2) == 0 ? random_.Below(4) : 1),
      .direction = random_.Below(2) == 0 ? Direction::kForward : Direction::kReverse,
      .atomic = true};
  const Truth::Step began = around_.truth.step();
  calls_.Call(std::get<node::Scan>(node::MakeScan(request)),
              [this, request, began, then](const node::Result& result) {
                const auto* page = std::get_if<node::ScanPage>(&result);
                if (page != nullptr) Judge(request, began, *page);
                then(page != nullptr);
              });
}

void AtomicPageReaders::ReadBesideWriters(const Then& then) {
  const uint64_t kind = random_.Below(kBurstKinds);
  for (uint64_t writers = random_.Between(1, 2); writers > 0; --writers) WriteRepeatedly(3, kind);
  ReadRepeatedly(3, [](bool /*has_worked*/) {});
  ReadRepeatedly(3, then);
}

void AtomicPageReaders::ReadRepeatedly(uint64_t times, const Then& then) {
  const Then go_on = [this, times, then](bool has_worked) {
    if (has_worked && times > 1) return ReadRepeatedly(times - 1, then);
    then(has_worked);
  };
  const Swarm& swarm = around_.swarm;
  if (!swarm.reads_named_keys || (swarm.reads_atomic_pages && random_.Below(2) == 0)) {
    return Read(kBusyPrefix, go_on);
  }
  std::vector<std::string> keys;
  for (uint64_t key = random_.Below(kBusyKeys / 2); key < kBusyKeys; ++key) {
    keys.push_back(fmt::format("{}{}", kBusyPrefix, key));
  }
  ReadNamedKeys(around_, calls_, kBusyPrefix, keys, go_on);
}

node::KeyWrite AtomicPageReaders::DrawWrite(uint64_t key, uint64_t kind) {
  const Swarm& swarm = around_.swarm;
  node::KeyWrite write{.key = fmt::format("{}{}", kBusyPrefix, key % kBusyKeys), .value = "0"};
  if (kind == kWithDeletes && random_.Below(3) != 0) {
    write = {.key = write.key, .action = node::KeyWrite::Action::kDelete};
  }
  if (kind == kWithExpiry && swarm.expiring_ppm != 0) {
    const Duration longest = 10 * (swarm.delay_max + swarm.distance + swarm.write_max);
    const auto longest_ms = static_cast<uint64_t>(Milliseconds(std::min(swarm.ttl_max, longest)));
    write.lifetime = {partition::Lifetime::Kind::kTtl, random_.Below(longest_ms + 1) + 1};
  }
  return write;
}

void AtomicPageReaders::WriteRepeatedly(uint64_t times, uint64_t kind) {
  const uint64_t key = random_.Below(kBusyKeys);
  node::Command command{.mutation = DrawWrite(key, kind)};
  if (kind == kInTransactions) {
    std::vector<node::KeyWrite> items = {DrawWrite(key, kind), DrawWrite(key + 1, kind)};
    command = {.mutation = partition::Mutation(std::move(items)), .is_transaction = true};
  }
  calls_.Call(std::move(command), [this, times, kind](const node::Result& result) {
    if (times > 1 && !std::holds_alternative<Refusal>(result)) WriteRepeatedly(times - 1, kind);
  });
}

void AtomicPageReaders::Judge(const node::ScanRequest& request, Truth::Step began,
                              const node::ScanPage& page) {
  if (!page.is_atomic) {
    if (around_.swarm.begins_old) return;
    return around_.world.Fail(FailureKind::kWrong, "a page is not atomic, although it must be");
  }
  ++judged_;
  const KeyRange rest = std::get<node::Scan>(node::MakeScan(request)).query.range;
  Moments::Sight sight{rest.Before(node::KeyOfScanToken(page.next), request.direction)};
  for (const node::ScanEntry& entry : page.entries) sight.keys[entry.key] = entry.version;
  const Moments moments(around_.truth, {.key = request.prefix}, around_.swarm.partitions);
  // A page may come from a snapshot, which may have keys that expired while it was taken.
  const Moments::Excuse excuse = Moments::ExpiredAfter(began);
  const auto fits = [&](Truth::Step step) {
    if (moments.HasUnfinishedWrite(step, sight.range)) return false;
    return request.want == node::ScanWant::kCount
               ? moments.FitsCount(step, sight.range, page.count, excuse)
               : moments.Fits(step, sight, excuse);
  };
  if (std::ranges::any_of(moments.Between(began, around_.truth.step()), fits)) return;
  around_.world.Fail(FailureKind::kWrong,
                     fmt::format("the atomic page from {} to {} shows no moment since step {}",
                                 Quoted(sight.range.start), Quoted(sight.range.end), began));
}

}  // namespace kvd::simulation
