#include "tests/simulation/actors/editors.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <limits>
#include <optional>
#include <utility>
#include <variant>

#include "common/hash.h"
#include "common/key_placement.h"
#include "server/partition/patch.h"

namespace kvd::simulation {
namespace {

using EditBase = partition::Edit::Base;
using WriteAction = node::KeyWrite::Action;

constexpr std::array<PartNumber, 7> kPartNumbers = {
    0, 1, 2, 3, 255, 256, std::numeric_limits<PartNumber>::max()};

std::string DigestOfParts(const PartStates& parts) {
  std::string all;
  for (const auto& [number, value] : parts) all += fmt::format("{}={};", number, value);
  return fmt::format("{:08x} ", Checksum32(all));
}

}  // namespace

// One key with its parts, page by page.
struct Editors::Reading {
  node::ReadPartsRequest request;
  Then then;
  KeyState state = {};  // At first that of the version `request.since`.
  Index committed = 0;  // When the reading began.
  std::optional<std::vector<node::ScanEntry>> listed = {};  // By the ReadPartition of a backup.
  std::vector<node::ScanEntry> entries = {};
  uint32_t refusals = 0;

  void Take(const node::ScanPage& page) {
    if (request.after.empty()) {
      entries = page.entries;
      const node::ScanEntry entry = entries.empty() ? node::ScanEntry() : entries.front();
      state = {entry.version, entry.value, entry.expires_at,
               page.parts->is_difference ? state.parts : PartStates()};
    }
    for (const Part& part : page.parts->parts) {
      state.parts.erase(part.number);
      if (part.value) state.parts[part.number] = *part.value;
    }
    request.after = page.next;
  }
};

Editors::Editors(const Surroundings& around, TransactionCalls::Machines& machines, uint64_t seed)
    : around_(around), random_(seed ^ Hash64("parts")), calls_(around, machines, random_, seed) {}

void Editors::Start() {
  if (!around_.swarm.has_parts) return;
  for (uint64_t clients = random_.Between(2, 5); clients > 0; --clients) ThinkAndAsk();
}

void Editors::ThinkAndAsk() {
  World& world = around_.world;
  world.After(world.Between(Duration::zero(), around_.swarm.safety_phase / 40), [this] {
    if (!stopped_) AskSomething([this] { ThinkAndAsk(); });
  });
}

void Editors::AskSomething(const Then& then) {
  const std::string& key = keys_[random_.Below(keys_.size())];
  const uint64_t dice = random_.Below(100);
  if (dice < 45) return Write(DrawWrite(key), then);
  if (dice < 57) return FillDraft(key, /*draft=*/0, {}, then);
  if (dice < 70) return GetParts(key, then);
  if (dice < 90) return Follow(key, then);
  if (dice < 95) return BackUp(key, /*cut=*/"", then);
  calls_.Call(node::Get{.key = key, .accepts_parts = true},
              [then](const node::Result&) { then(); });
}

node::KeyWrite Editors::DrawWrite(const std::string& key) {
  KeyState state = TrueState(key);
  const uint64_t dice = random_.Below(20);
  if (dice == 0) return {.key = key, .action = WriteAction::kDelete};
  node::KeyWrite write{.key = key, .lifetime = DrawLifetime()};
  if (dice == 1) {
    write.value = DigestOfParts({}) + std::to_string(++last_number_);
    return write;
  }
  if (dice < 4) {
    write.action = WriteAction::kTouch;
    if (write.lifetime.kind == partition::Lifetime::Kind::kKeep) write.lifetime = {};
    return write;
  }
  if (dice > 4) write.if_version = state.version;
  if (dice == 6 && state.version != 0) {
    write.action = WriteAction::kPatch;
    write.value = partition::MakePatch(state.value, state.value + "+");
    return write;
  }
  write.action = WriteAction::kEdit;
  const bool keeps = dice == 7 || (dice > 7 && !state.parts.empty());
  if (!keeps) state.parts.clear();
  return DrawEdit(write,
                  {.base = keeps ? EditBase::kKey : EditBase::kNone,
                   .is_patch = dice > 14 && state.version != 0},
                  state);
}

node::KeyWrite Editors::DrawEdit(node::KeyWrite write, partition::Edit edit, KeyState& state,
                                 const PartStates& drafted) {
  using Kind = partition::PartChange::Kind;
  PartStates sent;  // Owns the bytes of the changes.
  edit.shrinks = edit.base == EditBase::kKey && random_.Below(4) == 0;
  for (const PartNumber number : kPartNumbers) {
    if (random_.Below(2) == 0) continue;
    if (edit.shrinks || random_.Below(5) == 0) {
      state.parts.erase(number);
      edit.parts.push_back({number, Kind::kRemove});
      continue;
    }
    if (drafted.contains(number)) {
      state.parts[number] = drafted.at(number);
      edit.parts.push_back({number, Kind::kStaged});
      continue;
    }
    const std::string value = random_.Below(10) == 0 ? "" : fmt::format("part {}", ++last_number_);
    const bool patches =
        edit.base == EditBase::kKey && state.parts.contains(number) && random_.Below(2) == 0;
    sent[number] = patches ? partition::MakePatch(state.parts[number], value) : value;
    edit.parts.push_back({number, patches ? Kind::kPatch : Kind::kPut, sent[number]});
    state.parts[number] = value;
  }
  std::string root = DigestOfParts(state.parts) + std::to_string(++last_number_);
  if (edit.is_patch) root = partition::MakePatch(state.value, root);
  if (write.action == WriteAction::kEdit) edit.value = root;
  write.value = partition::EncodeEdit(edit);
  return write;
}

partition::Lifetime Editors::DrawLifetime() {
  using Kind = partition::Lifetime::Kind;
  const uint64_t dice = random_.Below(16);
  if (around_.swarm.expiring_ppm == 0 || dice > 8) return {};
  if (dice > 4) return {Kind::kKeep};
  if (dice == 0) return {Kind::kUntil, 1};
  return {Kind::kTtl,
          random_.Between(1, static_cast<uint64_t>(Milliseconds(around_.swarm.ttl_max)))};
}

// In a transaction, another key is the home. A cut right behind it may meet the intent of `write`.
void Editors::Write(const node::KeyWrite& write, const Then& then) {
  const std::string& other = keys_[random_.Below(keys_.size())];
  if (other == write.key || random_.Below(3) == 0) {
    return calls_.Write({.mutation = write}, [then](TransactionCalls::Outcome) { then(); });
  }
  calls_.Write({.mutation = partition::Mutation(std::vector{DrawWrite(other), write}),
                .is_transaction = true},
               [this, key = write.key, then](TransactionCalls::Outcome) {
                 const bool is_unfinished =
                     around_.truth.intents().OwedTo(PartitionOfKey(key), key) != 0;
                 is_unfinished || random_.Below(16) == 0 ? BackUpFromCut(key, then) : then();
               });
}

void Editors::FillDraft(const std::string& key, Index draft, KeyState state, const Then& then) {
  if (stopped_) return then();
  const partition::Edit edit{.base = draft == 0 ? EditBase::kNone : EditBase::kDraft,
                             .draft = draft};
  if (draft != 0 && random_.Below(2) == 0) {
    // Only within a partition is an id sure not to name a draft of the other key.
    const bool errs = random_.Below(8) == 0 && PartitionOfKey(keys_.front()) == PartitionOfKey(key);
    const std::string& target = errs ? keys_.front() : key;
    node::KeyWrite attach{.key = target, .action = WriteAction::kEdit, .lifetime = DrawLifetime()};
    if (around_.swarm.stages_parts && random_.Below(3) != 0) {
      KeyState kept = TrueState(target);
      attach.if_version = kept.version;
      return Write(DrawEdit(attach, {.base = EditBase::kKey, .draft = draft}, kept, state.parts),
                   then);
    }
    if (random_.Below(3) == 0) attach.if_version = TrueState(target).version;
    return Write(DrawEdit(attach, edit, state), then);
  }
  const node::KeyWrite write = DrawEdit({.key = key, .action = WriteAction::kDraft}, edit, state);
  calls_.Call(node::Command{.mutation = write}, [=, this](const node::Result& result) {
    const auto* written = std::get_if<node::Written>(&result);
    if (written == nullptr || random_.Below(8) == 0) return then();
    const uint64_t pause_ms = random_.Below(3) == 0 ? random_.Below(around_.swarm.draft_ms) : 0;
    const Index id = draft != 0 ? draft : written->version;
    around_.world.After(std::chrono::milliseconds(pause_ms),
                        [=, this] { FillDraft(key, id, state, then); });
  });
}

void Editors::GetParts(const std::string& key, const Then& then) {
  node::GetParts asked{.key = key, .stale = random_.Below(2) == 0};
  for (uint64_t count = random_.Between(1, 4); count > 0; --count) {
    asked.numbers.push_back(kPartNumbers.at(random_.Below(kPartNumbers.size())));
  }
  const Version known = asked.stale ? 0 : TrueState(key).version;
  calls_.Call(asked, [=, this](const node::Result& result) {
    const auto* found = std::get_if<node::FoundParts>(&result);
    if (found == nullptr) return then();
    const auto is_so = [&](const KeyState& state) {
      node::FoundParts expected{.version = state.version};
      for (const PartNumber number : asked.numbers) {
        expected.parts.push_back({number});
        if (state.parts.contains(number)) expected.parts.back().value = state.parts.at(number);
      }
      return *found == expected;
    };
    const PartitionId partition = PartitionOfKey(key);
    if (!around_.truth.Was(partition, key, known, around_.truth.applied(partition), is_so)) {
      Fail(key, fmt::format("the chosen parts are of no version from {} on", known));
    }
    then();
  });
}

void Editors::Follow(const std::string& key, const Then& then) {
  const KeyState copy = copies_[key];
  ReadOn(std::make_shared<Reading>(
      Reading{.request = {.key = key, .since = copy.version},
              .then = then,
              .state = copy,
              .committed = around_.truth.committed(PartitionOfKey(key))}));
}

void Editors::BackUpFromCut(const std::string& key, const Then& then) {
  calls_.Call(node::Cut{}, [=, this](const node::Result& result) {
    const auto* cut = std::get_if<node::CutTokens>(&result);
    cut != nullptr ? BackUp(key, cut->tokens.at(PartitionOfKey(key).value), then) : then();
  });
}

void Editors::BackUp(const std::string& key, const std::string& cut, const Then& then) {
  const node::ScanRequest request{.prefix = key,
                                  .partition = PartitionOfKey(key),
                                  .backup = node::BackupQuery{},
                                  .cut = cut,
                                  .accepts_parts = true};
  calls_.Call(std::get<node::Scan>(node::MakeScan(request)), [=, this](const node::Result& result) {
    const auto* page = std::get_if<node::ScanPage>(&result);
    if (page == nullptr || page->entries.empty()) return then();
    ReadOn(
        std::make_shared<Reading>(Reading{.request = {.key = key, .index = page->index, .cut = cut},
                                          .then = then,
                                          .listed = page->entries}));
  });
}

void Editors::ReadOn(const std::shared_ptr<Reading>& reading) {
  reading->request.max_bytes = static_cast<uint32_t>(random_.Below(500));
  calls_.Call(std::get<node::Scan>(node::MakePartsScan(reading->request)),
              [this, reading](const node::Result& result) {
                const auto* page = std::get_if<node::ScanPage>(&result);
                if (page == nullptr)
                  return ++reading->refusals < 3 ? ReadOn(reading) : reading->then();
                reading->Take(*page);
                if (!page->next.empty()) return ReadOn(reading);
                Judge(*reading, *page);
                if (!reading->listed) copies_[reading->request.key] = reading->state;
                reading->then();
              });
}

void Editors::Judge(const Reading& reading, const node::ScanPage& last) {
  const std::string& key = reading.request.key;
  const KeyState& state = reading.state;
  parts_read_ += static_cast<uint32_t>(state.parts.size());
  if (state.version != 0 && !state.value.starts_with(DigestOfParts(state.parts))) {
    return Fail(key, "the parts are not those of the value");
  }
  uint64_t bytes = 0;
  for (const auto& [number, value] : state.parts) bytes += value.size();
  if (last.parts->total_parts != state.parts.size() || last.parts->total_bytes != bytes ||
      std::ranges::any_of(reading.entries, &node::ScanEntry::has_parts) == state.parts.empty()) {
    return Fail(key, "the parts are miscounted");
  }
  if (reading.listed && *reading.listed != reading.entries) {
    return Fail(key, "the parts are not of the snapshot that has listed the key");
  }
  if (!reading.request.cut.empty()) return;
  const auto is_so = [&](const KeyState& truly) { return truly == state; };
  if (last.index < reading.committed ||
      !around_.truth.Was(PartitionOfKey(key), key, last.index, last.index, is_so)) {
    Fail(key, fmt::format("the snapshot of index {} is stale or wrong", last.index));
  }
}

void Editors::Finish() {
  if (!around_.swarm.has_parts) return;
  calls_.BePatient();
  World& world = around_.world;
  const Duration deadline = world.now() + std::chrono::minutes(1);
  for (const std::string& key : keys_) {
    while (!world.failure() && copies_[key] != TrueState(key)) {
      if (world.now() > deadline) {
        return world.Fail(FailureKind::kNoProgress,
                          "after healing parts are not read: " + calls_.last_refusal().message);
      }
      Follow(key, [] {});
      while (is_waiting() && world.now() <= deadline && world.Step()) {
      }
    }
  }
}

PartitionId Editors::PartitionOfKey(const std::string& key) const {
  return KeyPlacement{.partitions = around_.swarm.partitions}.PartitionOf(key);
}

KeyState Editors::TrueState(const std::string& key) const {
  const KeyStates& present = around_.truth.present(PartitionOfKey(key));
  return present.contains(key) ? present.at(key) : KeyState();
}

void Editors::Fail(const std::string& key, const std::string& what) const {
  around_.world.Fail(FailureKind::kWrong, fmt::format("key {}: {}", key, what));
}

}  // namespace kvd::simulation
