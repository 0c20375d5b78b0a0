// The feature level, which lets a cluster adopt the formats of a new release in a rolling upgrade.
//
// An upgrade restarts one node at a time. Until the last node is restarted, any node may be rolled
// back to the previous release. A node therefore reads every format that its build knows, but
// writes, proposes and sends only formats that every member can read. The topology records this
// common level. It rises automatically when all members report a higher level, and never falls.
// Nodes of older releases are then refused (NODE_TOO_OLD). An operator can put that off with
// kvd --max-feature-level, so the members' releases never tell what may be written.
//
// To add something that the previous release cannot read (a record format, a kind of log entry, a
// message that changes what a write means):
//   1. Add it to Feature. Its level is kFeatureLevel if no release has that level yet.
//      Otherwise increment kFeatureLevel first.
//   2. Read it always, whatever the level is.
//   3. Write it only if Topology::Permits(Feature::kIt) (server/topology/topology.h).
//
// Pure values.
#pragma once

#include <cstdint>
#include <string_view>

namespace kvd {

// The highest feature level that this build supports. Each release raises it by at most one.
inline constexpr uint32_t kFeatureLevel = 11;

// The lowest feature level that this build works with, and the release that brought it. Nodes and
// clients refuse a node below it. Stored data of every earlier level still opens, after a cold
// start (server/daemon/data/cold_start.h).
inline constexpr uint32_t kLowestLevel = 10;
inline constexpr std::string_view kLowestRelease = "0.13.0";

// Each value is the feature level that enables the feature. Every cluster has all features up to
// kLowestLevel, so one of those is listed only if a default depends on the level at founding.
enum class Feature : uint32_t {
  kDatabases = 7,        // In a cluster founded with it, the Redis port has 16 databases.
  kParts = 7,            // In a cluster founded with it, keys may get parts; see parts.h.
  kGrantsOnly = 11,      // In a cluster founded with it, a client without a rule has no rights.
  kPrefixBackups = 11,   // A backup may read its partitions from a snapshot of ranges.
  kReadsInPieces = 11,   // An atomic read may return its values in several responses.
  kSnapshotMarks = 11,   // All replicas may keep the state of a snapshot, at a SnapshotMark.
  kPartsByDefault = 11,  // Keys may get parts by default, however old the cluster is.
  kAtomicPages = 11,     // All nodes can prove that their part of a page has not changed.
  kWatchSnapshots = 11,  // All owners can serve the poll of a watch from a snapshot.
  kWholeUpdates = 11,    // A standby stores whether its copy is in the middle of an update.
  kEventLogs = 11,       // A write may append to an event log.
  kValueStamps = 11,     // A range check may compare the keys that expire by their values.
  kReservedRanges = 11,  // A reservation may keep the writers of a range waiting.
};

constexpr bool Includes(uint32_t level, Feature feature) {
  return level >= static_cast<uint32_t>(feature);
}

}  // namespace kvd
