// The feature level: how a cluster begins to use what a release adds, while some of its nodes still
// run the release before.
//
// An upgrade restarts one node after the other, and until the last one is restarted, the release
// before may be started again on any data directory. So a node reads everything its own build
// knows, whoever wrote it, but writes, proposes and sends only what every member can read. How much
// that is, is a number of the topology. It rises by itself when all members have said that they
// know more, it never falls, and from then on nodes of older releases are refused
// (NODE_TOO_OLD).
//
// To add something that the release before cannot read (a format of a record, a kind of log entry,
// a message that changes what a write means):
//   1. Name it in Feature, with the level that brings it: kFeatureLevel if no release has that
//      level yet, else one more, and raise kFeatureLevel to it.
//   2. Read it always, whatever the level is.
//   3. Write it only if Topology::Permits(Feature::kIt) (server/topology/topology.h).
//
// Pure values.
#pragma once

#include <cstdint>

namespace kvd {

// What this build knows. Adjacent releases differ by one at most.
inline constexpr uint32_t kFeatureLevel = 5;

// Of the first release, which tells it and never looks at it.
inline constexpr uint32_t kFirstFeatureLevel = 1;

// What waits for a level, and for which.
enum class Feature : uint32_t {
  kLevelInCards = 2,       // Records of the topology have the level that each member knows.
  kRequestPurpose = 2,     // Entries and sessions have what a request id was used for.
  kForwardedRequests = 3,  // Nodes forward the requests of clients as clients send them.
  kKeyTags = 3,            // Topologies say whether keys are placed by their tags.
  kExpiry = 3,             // Entries have a time, values an end, writes further conditions.
  kScan = 3,               // Nodes read ranges of keys for each other.
  kFirstIndex = 4,         // The logs of partitions may begin above 0.
  kReadPartition = 4,      // Nodes keep a snapshot of a partition between the pages of a reader.
  kHeartbeatPauses = 4,    // Nodes say that they miss a neighbour, so that others may pause.
  kIssuedBase = 5,         // Nodes give clients a base for request ids that is a time.
};

// Whether whoever knows `level` can read `feature`.
constexpr bool Includes(uint32_t level, Feature feature) {
  return level >= static_cast<uint32_t>(feature);
}

}  // namespace kvd
