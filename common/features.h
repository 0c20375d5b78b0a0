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

// The feature level of the first release. Its nodes report their level, but do not check others'.
inline constexpr uint32_t kFirstFeatureLevel = 1;

// Each value is the feature level that enables the feature.
enum class Feature : uint32_t {
  kLevelInCards = 2,       // Topology records include each member's feature level.
  kRequestPurpose = 2,     // A digest of each write is stored, to detect reuse of its request id.
  kForwardedRequests = 3,  // Nodes forward requests to each other in the client API's encoding.
  kKeyTags = 3,            // The topology records whether keys are placed by their tags.
  kExpiry = 3,             // Keys can expire, log entries have a time, writes have more conditions.
  kScan = 3,               // Nodes read ranges of keys for each other.
  kFirstIndex = 4,         // A partition's log may start above index 0 (cluster.first_index).
  kReadPartition = 4,      // A partition can be read page by page from a single snapshot.
  kHeartbeatPauses = 4,    // Heartbeats between idle nodes may be paused; see heartbeat/pacer.h.
  kIssuedBase = 5,         // A request id's `base` may be a time from a node; see request_base.h.
  kWatch = 6,              // Nodes ask each other for the changes of keys.
  kTransactions = 6,       // Transactions, atomic reads and cuts, with their entries and records.
  kRollCalls = 6,          // One question to a node confirms the reads of all groups.
  kReigns = 7,             // Owners log their reigns, and cursors of watches name them.
  kCopyClaims = 7,         // A cluster knows which copies write to it.
  kReplicaChecks = 7,      // Replicas are verified, and damaged nodes take turns to start empty.
  kReservations = 7,       // An atomic read may reserve its keys for a transaction.
  kBatchIncrements = 7,    // An increment may be an item of a batch or a transaction.
  kReverseScan = 7,        // A scan may run in descending order.
  kScanRounds = 7,         // Any replica reads pages for a peer that names their read indexes.
  kFoundingLevel = 7,      // The topology records the level at which its cluster was founded.
  kPatches = 7,            // A write may replace byte ranges of a value.
  kManyKeys = 7,           // The Redis port may read and write more than 1000 keys at once.
  kMessages = 7,           // Published messages are keys that only the Redis port sees.
  kCollections = 7,        // Values may be lists, sets, sorted sets and streams of the Redis port.
  kDatabases = 7,          // The Redis port has further databases; see reserved_keys.h.
  kParts = 7,              // A key may own parts; see parts.h.
  kAccess = 7,             // The topology holds rules, users and revocations.
  kFrequentBackups = 8,    // A backup folder may hold differences of key lists.
  kMaintenance = 8,        // The topology records which members are in maintenance.
  kStaging = 8,            // An edit may take parts from a draft, and a reservation may be firm.
  kSharedScripts = 8,      // The cluster stores the scripts that Redis clients have loaded.
  kConsumerGroups = 8,     // Streams of the Redis port may have consumer groups.
  kSharedMaster = 8,       // In a cluster founded with it, Sentinels name one master by default.
  kAccessInBackups = 8,    // The manifest of a backup may hold the access policy.
  kReplicationJobs = 8,    // A job may change the number of replicas.
  kStandby = 8,            // The topology holds standbys, and the system group their progress.
  kMixedShards = 8,        // An echoed heartbeat counts although the nodes differ in their shards.
  kJobTimes = 9,           // The topology records when each job started and ended.
  kOwnerPreference = 9,    // The topology may name a node or a zone that is to own the partitions.
  kClientAgeing = 9,       // A partition forgets the request ids of a client after a silent week.
  kCompactRemovals = 9,    // The topology records its removed members with varints.
  kReplicaCounts = 10,     // A node may ask how many replicas hold a write, for WAIT of Redis.
  kPathChecks = 10,        // Nodes test the paths between them for large packets.
  kRanges = 10,            // Ranges can be held, for snapshots, transactions and atomic watches.
  kLargeValues = 10,       // A string or an element of the Redis port may exceed one value.
  kGrantsOnly = 11,        // In a cluster founded with it, a client without a rule has no rights.
  kPrefixBackups = 11,     // A backup may read its partitions from a snapshot of ranges.
  kPartsByDefault = 11,    // Keys may get parts by default, however old the cluster is.
};

constexpr bool Includes(uint32_t level, Feature feature) {
  return level >= static_cast<uint32_t>(feature);
}

}  // namespace kvd
