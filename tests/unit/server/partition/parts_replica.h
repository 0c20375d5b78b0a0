// One replica with its log, behind a small write-back cache, for the tests of parts.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/partition/command.h"
#include "server/partition/edit.h"
#include "server/partition/reads/scan_snapshots.h"
#include "server/partition/state_machines.h"
#include "server/storage/write_back.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/partition/ids.h"

namespace kvd::partition {

using PartMap = std::map<PartNumber, std::string>;

inline KeyWrite EditOf(const std::string& key, const Edit& edit,
                       std::optional<Version> if_version = {}) {
  return {.key = key,
          .action = KeyWrite::Action::kEdit,
          .value = EncodeEdit(edit),
          .if_version = if_version};
}

inline KeyWrite DraftOf(const std::string& key, Index draft, std::vector<PartChange> parts) {
  const auto base = draft == 0 ? Edit::Base::kNone : Edit::Base::kDraft;
  return {key, KeyWrite::Action::kDraft,
          EncodeEdit({.base = base, .draft = draft, .parts = std::move(parts)})};
}

// A reader's copy of a key.
struct KeyCopy {
  Version version = 0;
  std::string value = {};
  PartMap parts = {};
  bool was_difference = false;
};

struct PartsReplica {
  PartsReplica() { Restart(); }

  // Loses what is not flushed.
  void Restart() {
    disk.Crash();
    store.emplace(disk, storage::MemoryLimits{1U << 16U, 1U << 12U});
    scans.emplace(*store, log);
    const storage::GroupExtent extent{.group = GroupOf(kP5)};
    EXPECT_TRUE(machines.emplace(*store).Open({&extent, 1}).ok());
  }

  Outcome Do(Mutation mutation, std::optional<Phase> phase = {}) {
    const Command command{.mutation = std::move(mutation), .now = now, .phase = std::move(phase)};
    entries.push_back({entries.size() + 1, 1, EncodeCommand(command)});
    const storage::GroupWrite write{.group = GroupOf(kP5), .entries = {entries.back()}};
    EXPECT_TRUE(log.Append({&write, 1}).ok());
    CatchUpWith(*this);
    return last.outcomes.at(0);
  }

  void CatchUpWith(const PartsReplica& leader) {
    const auto applied = static_cast<ptrdiff_t>(machines->applied(kP5).index);
    const ApplyJob job{kP5, {leader.entries.begin() + applied, leader.entries.end()}, 0, true};
    last = machines->Apply({&job, 1}).value().front();
    EXPECT_EQ(last.damage, OkStatus());
  }

  Status InstallFrom(const PartsReplica& leader) {
    SnapshotReader reader = leader.machines->ReadSnapshot(kP5).value();
    SnapshotWriter writer = machines->WriteSnapshot(kP5).value();
    while (!reader.done()) {
      KVD_ASSIGN_OR_RETURN(const std::string chunk, reader.Next(100));
      KVD_RETURN_IF_ERROR(writer.Add(chunk));
    }
    return machines->SwitchTo(kP5, writer.received());
  }

  Swept Sweep() { return machines->Sweep({kP5, now, true}).value(); }

  // The heads and parts that are stored, trash too.
  [[nodiscard]] size_t Records() const {
    const auto table = storage::PartTableOf(machines->applied(kP5).generation);
    return store->Scan(kP5, table, "", 10'000).value().size();
  }

  ScanRead Page(const KeyRange& range, const ReadView& view, const ScanSubject& subject) {
    const ScanSource source{kP5};
    const ScanQuery query{
        .range = range, .limit = 10, .max_bytes = 120, .view = view, .subject = subject};
    return scans->Read(query, {&source, 1}, {}, {}).value();
  }

  // Brings `copy` up to date, in small pages.
  KeyCopy Read(const std::string& key, KeyCopy copy = {}, ReadView view = HeldSnapshot()) {
    PartsQuery query{.since = copy.version};
    ScanPage page = Page({key, key + '\0'}, view, query).page;
    if (page.entries.empty()) return {};
    const bool is_difference = page.parts->is_difference;
    copy = {page.entries[0].version, page.entries[0].value, is_difference ? copy.parts : PartMap(),
            is_difference};
    EXPECT_EQ(page.entries[0].has_parts, page.parts->total_parts > 0);
    while (true) {
      for (const auto& [number, value] : page.parts.value().parts) {
        copy.parts.erase(number);
        if (value) copy.parts[number] = *value;
      }
      if (!page.parts->next) break;
      PinIndex(view, page.index);
      query = {is_difference ? query.since : 0, *page.parts->next};
      page = Page({key, key + '\0'}, view, query).page;
    }
    EXPECT_EQ(page.parts->total_parts, copy.parts.size());
    return copy;
  }

  UnixMillis now = 1000;
  std::vector<storage::LogEntry> entries;
  storage::MemoryLog log;
  storage::MemoryStore disk;
  std::optional<storage::WriteBackStore> store;
  std::optional<StateMachines> machines;
  std::optional<ScanSnapshots> scans;
  Applied last;
};

}  // namespace kvd::partition
