#include "tests/simulation/world/release.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "server/partition/command.h"
#include "server/partition/snapshot.h"

namespace kvd::simulation {
namespace {

constexpr int kNewestTopology = 2;
constexpr int kNewestOther = 1;

// Every record begins with its format.
std::string Beyond(std::string_view name, std::string_view record, int newest) {
  const int format = record.empty() ? 0 : static_cast<uint8_t>(record.front());
  return format > newest ? fmt::format("{} of format {}", name, format) : "";
}

bool HasKeyWrite(const partition::Command& command) {
  return !std::ranges::all_of(command.mutation.writes, &partition::KeyWrite::is_plain);
}

std::string BeyondIn(GroupId group, const storage::LogEntry& entry) {
  if (entry.kind != storage::EntryKind::kCommand || entry.payload.empty()) return "";
  std::string newer = Beyond("an entry", entry.payload, kNewestOther);
  if (!newer.empty()) return newer;
  const auto command = partition::DecodeCommand(entry.payload);
  if (command.ok() && HasKeyWrite(*command)) return "an entry with expiry or further conditions";
  if (group != kSystemGroup || !command.ok() || command->mutation.is_batch) return "";
  return Beyond("a topology", command->mutation.writes.front().value, kNewestTopology);
}

std::string BeyondIn(const node::SnapshotChunk& sent) {
  const auto chunk = partition::DecodeChunk(sent.bytes);
  if (!chunk.ok()) return "";
  for (const storage::StoredSession& session : chunk->sessions) {
    std::string newer = Beyond("a session", session.state, kNewestOther);
    if (!newer.empty()) return newer;
  }
  return Beyond("a chunk of a snapshot", sent.bytes, kNewestOther);
}

}  // namespace

std::string BeyondFirstRelease(const node::Frame& frame) {
  for (const node::GroupMessage& each : frame.raft) {
    const auto* append = std::get_if<raft::AppendRequest>(&each.message.body);
    if (append == nullptr) continue;
    for (const storage::LogEntry& entry : append->entries) {
      if (std::string newer = BeyondIn(each.group, entry); !newer.empty()) return newer;
    }
  }
  for (const node::Forward& forward : frame.forwards) {
    if (std::holds_alternative<node::WatchPoll>(forward.operation)) return "a poll of a watch";
    if (std::holds_alternative<node::Errand>(forward.operation)) return "a step of a transaction";
    const bool is_admins = std::holds_alternative<node::Administer>(forward.operation);
    if (!is_admins && !forward.as_released) return "a request as clients send it";
    const auto* command = std::get_if<node::Command>(&forward.operation);
    if (command != nullptr && HasKeyWrite(*command))
      return "a write with expiry or further conditions";
  }
  if (!frame.scan_batches.empty()) return "a batch of scans";
  for (const node::SnapshotChunk& chunk : frame.chunks) {
    if (std::string newer = BeyondIn(chunk); !newer.empty()) return newer;
  }
  return Beyond("a topology", frame.membership.topology, kNewestTopology);
}

}  // namespace kvd::simulation
