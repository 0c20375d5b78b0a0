// The keys and clients that keep one node busy. See Admin::GetActivity().
//
// Threading: values.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace kvd::client {

// An access is one key of an operation, or an operation without keys. All figures are per second,
// and estimated from a sample of the last 3 to 4 seconds.
struct Activity {
  struct Rates {
    [[nodiscard]] double accesses() const { return reads + writes; }

    double reads = 0;
    double writes = 0;
    double bytes = 0;    // Of keys and values, in both directions.
    double refused = 0;  // A part of the reads and writes.
  };

  struct Row {
    std::string name{};  // A key. Or a client: the URI of its identity, or else its IP address.
    Rates rates{};
    std::string source{};  // A key's busiest client, or a client's busiest IP address.
    double source_accesses = 0;
  };

  // Values of the node's setting storage.block_cache.
  struct Cache {
    uint64_t size_bytes = 0;         // The one in effect.
    uint64_t for_filters_bytes = 0;  // Would hold the filters and indexes of its files.
    uint64_t for_reads_bytes = 0;    // Suits its data. 0 unless many reads have missed lately.
  };

  struct Certificate {
    std::string name{};  // The name of a node, the subject of an authority, or the URI of a client.
    std::chrono::sys_seconds expires{};
  };

  // The certificates that expire soon or have expired, by the node's clock.
  struct ExpiringCertificates {
    std::vector<Certificate> nodes;  // At most its own.
    std::vector<Certificate> authorities;
    std::vector<Certificate> clients;  // Those used at this node since its start.
  };

  std::string node{};
  Rates total{};
  std::vector<Row> keys{};
  std::vector<Row> clients{};
  double hidden_accesses = 0;  // Of keys that are left out, because the caller may not read them.
  Cache cache{};
  std::optional<ExpiringCertificates> expiring{};  // nullopt without TLS.
};

}  // namespace kvd::client
