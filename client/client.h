// The C++ library of kvd: blocking calls to a cluster, from any number of threads.
//
//   auto client = kvd::client::Client::Open({.endpoints = {"10.0.0.1:7400", "10.0.0.2:7400"}});
//   if (!client.ok()) return Complain(client.error());
//   auto put = client->Put("greeting", "hello world");
//   if (!put.ok() && put.error().kind == kvd::client::ErrorKind::kOutcomeUnknown) ...
//
// Any node answers for any key. The first endpoint that answers is used for as long as it answers.
// An endpoint that refuses connections costs next to nothing, and one that never answers a fraction
// of a second. A node that is starting or stopping is skipped.
//
// Reads and writes are tried again, at the other endpoints too, until they are answered or their
// time is over. An operation that a failover interrupts is thus a little late, and does not fail.
// This is safe because every write carries a request id, under which it is applied at most once.
// Only an operation that cannot be sent to any endpoint fails at once.
//
// A write that was sent and has no definite answer in time ends with ErrorKind::kOutcomeUnknown,
// and has its id in metadata["request_id"]. The same write, sent again with
// WriteOptions::request_id, is still applied at most once.
//
// Keys and values are bytes. Keys have 1 byte to limits.max_key_bytes (4 KiB), values at most
// limits.max_value_bytes (1 MiB unless the cluster file says otherwise, 4 MiB at most).
//
// Expiry, `if_value`, `if_exists`, Touch, Check and scans are refused with NODE_TOO_OLD until every
// node of the cluster runs a release that has them.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "client/expiry.h"
#include "client/request_id.h"
#include "client/result.h"
#include "common/clock.h"

namespace kvd::client {

// No node accepts a larger value; refused before anything is sent.
inline constexpr uint64_t kMaxValueBytes = uint64_t{4} << 20U;

// Of the keys and values of a batch together, and its operations.
inline constexpr uint64_t kMaxBatchBytes = uint64_t{4} << 20U;
inline constexpr size_t kMaxBatchItems = 1000;

// Of the condition `if_value`.
inline constexpr size_t kMaxIfValueBytes = 4096;

// Of one page of a scan.
inline constexpr uint32_t kMaxPageEntries = 10'000;
inline constexpr uint32_t kMaxPageBytes = uint32_t{3} << 20U;

// Names of PEM files. They are read for each new connection, so they may be renewed at any time.
struct Tls {
  std::string ca_file{};    // Whom to trust. Empty: the system's authorities.
  std::string cert_file{};  // Who we are, for clusters with mutual TLS. Both or neither.
  std::string key_file{};
};

struct Options {
  // host:port, [v6]:port or name:port; the order is the order of asking.
  std::vector<std::string> endpoints = {"127.0.0.1:7400"};

  // For one operation, connecting, all tries and endpoints included. Zero: no limit.
  Duration timeout = std::chrono::seconds(5);

  // A node that is silent for so long, beside the time that answers take, is passed over; the next
  // try may take twice as long. A page of a scan may take five times as long. Zero: it may take all
  // the time.
  Duration try_timeout = std::chrono::milliseconds(300);

  // Unset: plaintext.
  std::optional<Tls> tls{};

  // Plaintext to an address that is not loopback: keys and values can be read on the way.
  bool insecure = false;
};

// What differs for one call. `timeout`: instead of Options::timeout.
struct CallOptions {
  std::optional<Duration> timeout{};
};

enum class Consistency : uint8_t {
  kLinearizable,  // The latest committed value.
  kStale,         // What the node asked has applied: needs no majority, and may be out of date.
};

struct ReadOptions {
  std::optional<Duration> timeout{};
  Consistency consistency = Consistency::kLinearizable;
};

// All conditions that are set must hold.
struct WriteOptions {
  std::optional<Duration> timeout{};

  // Write only if the key is at this version; 0: only if it is absent.
  std::optional<Version> if_version{};

  // Of an earlier call of the same write, to repeat it. Unset: the library makes one.
  std::optional<RequestId> request_id{};

  // Write only if the key has this value. Needs the right to read.
  std::optional<std::string> if_value{};

  // Write only if the key exists; false: only if it is absent.
  std::optional<bool> if_exists{};

  Expiry expiry{};             // Not for a deletion.
  IfEnd if_end = IfEnd::kAny;  // Only for Touch().
};

// As WriteOptions, for writes without a condition of their own.
struct RepeatOptions {
  std::optional<Duration> timeout{};
  std::optional<RequestId> request_id{};
};

// One item of a batch. Conditions and expiry are as in WriteOptions.
struct BatchItem {
  enum class Action : uint8_t {
    kWrite,  // A put of the value, or a deletion.
    kTouch,  // As Touch(), without a value. An absent key is a condition that fails.
    kCheck,  // Writes nothing. Its conditions, one at least, must hold. Needs the right to read.
  };

  std::string key;
  std::optional<std::string> value{};  // nullopt: delete the key.
  std::optional<Version> if_version{};
  std::optional<std::string> if_value{};
  std::optional<bool> if_exists{};
  Expiry expiry{};
  IfEnd if_end = IfEnd::kAny;
  Action action = Action::kWrite;
};

// The keys for which all fields that are not empty hold, compared as bytes.
struct KeyRange {
  std::string prefix{};
  std::string start{};  // Inclusive.
  std::string end{};    // Exclusive.
};

// What a scan tells of each key.
enum class Want : uint8_t {
  kKeys,
  kHeads,  // Everything but the bytes of the value.
  kValues,
  kCount,  // No entries, only their number.
};

struct ScanOptions {
  std::optional<Duration> timeout{};  // Of one page.
  Consistency consistency = Consistency::kLinearizable;
  Want want = Want::kValues;
  uint32_t limit = 0;      // Entries of one page. 0: 1000.
  uint32_t max_bytes = 0;  // Of one page, whose first entry may be larger. 0: 1 MiB.
  std::optional<PartitionId> partition{};  // Only the keys of this partition.
  std::string after{};  // ScanPage::next of the page before, of the same range and partition.
};

class Core;

// Threading: thread-safe; calls of several threads share one connection. Calls block; they hold no
// lock while they wait for a node.
class Client {
 public:
  // Checks the options and reads the TLS files. Nothing is connected yet: an unreachable cluster is
  // an error of the first call. Fails with kBadRequest.
  static Result<Client> Open(const Options& options);

  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;

  // REQUIRES: no call is in progress.
  ~Client();

  // The value of a key. An absent key is an answer, not an error.
  Result<GetAnswer> Get(std::string_view key, ReadOptions options = {}) const;

  // As Get(), without sending the value.
  Result<ExistsAnswer> Exists(std::string_view key, ReadOptions options = {}) const;

  // Answered once the write is durable and applied. A condition that failed is an answer.
  Result<PutAnswer> Put(std::string_view key, std::string_view value,
                        const WriteOptions& options = {}) const;

  // Answered once the deletion is durable and applied. Deleting an absent key writes nothing. A
  // condition that failed is an answer.
  Result<DeleteAnswer> Delete(std::string_view key, const WriteOptions& options = {}) const;

  // Adds `by` to a value that is a decimal 64-bit integer; an absent key counts as 0. Refused with
  // BAD_REQUEST, field "value", if the value is no number or the sum does not fit.
  Result<IncrementAnswer> Increment(std::string_view key, int64_t by = 1,
                                    const RepeatOptions& options = {}) const;

  // The same with conditions or expiry. It is a template so that braces which fit both kinds of
  // options are not ambiguous.
  template <typename = void>
  Result<IncrementAnswer> Increment(std::string_view key, int64_t by,
                                    const WriteOptions& options) const {
    return IncrementWith(key, by, options);
  }

  // Gives an existing key a new version and the end of `options.expiry`: Ttl(), At(), or unset for
  // no end. The value stays.
  Result<TouchAnswer> Touch(std::string_view key, const WriteOptions& options) const;

  // Writes distinct keys of one partition, all or nothing. A condition that failed is an answer.
  Result<BatchAnswer> Batch(const std::vector<BatchItem>& items,
                            const RepeatOptions& options = {}) const;

  // One result per key, in the order of the keys. The keys may be of any partitions, and the
  // operations are independent of each other. They use a Pipeline, which the first call opens.
  [[nodiscard]] std::vector<Result<GetAnswer>> GetMany(const std::vector<std::string>& keys,
                                                       ReadOptions options = {}) const;
  [[nodiscard]] std::vector<Result<DeleteAnswer>> DeleteMany(const std::vector<std::string>& keys,
                                                             CallOptions options = {}) const;

  // One page of the keys of a range. scan.h reads all pages.
  Result<ScanPage> Scan(const KeyRange& range, const ScanOptions& options = {}) const;

  // The number of keys in a range, by a PartitionWalk. The timeout is that of each page.
  Result<uint64_t> Count(const KeyRange& range = {}, ReadOptions options = {}) const;

  // Who owns which partition. Refused with NODE_JOINING before the cluster is founded.
  Result<Ring> GetRing(CallOptions options = {}) const;

  // The members, and what the answering node knows of them. A node that has no cluster yet
  // answers only if no other endpoint does.
  Result<ClusterStatus> GetStatus(CallOptions options = {}) const;

  // Who answers, chosen as for GetStatus().
  Result<PingAnswer> Ping(CallOptions options = {}) const;

 private:
  // These share the connections.
  friend class Admin;
  friend class Lock;
  friend class PageFetcher;
  friend class PartitionReader;

  explicit Client(std::shared_ptr<Core> core);

  Result<IncrementAnswer> IncrementWith(std::string_view key, int64_t by,
                                        const WriteOptions& options) const;

  std::shared_ptr<Core> core_;
};

}  // namespace kvd::client
