// The C++ library of kvd: blocking calls to a cluster, from any number of threads.
//
//   auto client = kvd::client::Client::Open({.endpoints = {"10.0.0.1:7400", "10.0.0.2:7400"}});
//   if (!client.ok()) return Complain(client.error());
//   auto put = client->Put("greeting", "hello world");
//   if (!put.ok() && put.error().kind == kvd::client::ErrorKind::kOutcomeUnknown) ...
//
// Any node serves any key. The client uses the first endpoint that responds until that endpoint
// fails. An endpoint that refuses connections adds almost no delay, and an unresponsive one adds a
// fraction of a second. A node that is starting or stopping is skipped.
// Concurrent calls share a stream to the owner of their key, so use one Client in all threads.
//
// Reads and writes are retried, also at other endpoints, until they get a response or time out. A
// failover therefore delays an operation but does not fail it. Retries are safe because every write
// carries a request id, under which it is applied at most once. An operation that cannot be sent to
// any endpoint fails immediately.
//
// A write that was sent but has no definite result in time fails with ErrorKind::kOutcomeUnknown.
// The error has the request id in metadata["request_id"]. If you send the same write again with
// WriteOptions::request_id, it is still applied at most once.
//
// Keys and values are byte strings. A key has 1 byte to limits.max_key_bytes (4 KiB). A value has
// at most limits.max_value_bytes (1 MiB by default; the cluster file can raise it to 4 MiB).
//
// The client sends no request to a node below feature level 10, the level of release 0.13.0. If it
// finds no other node, an operation fails with NODE_TOO_OLD.
#pragma once

#include <any>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/answers.h"
#include "client/attempt.h"
#include "client/expiry.h"
#include "client/request_id.h"
#include "client/result.h"
#include "common/clock.h"
#include "common/uuid.h"

namespace kvd::client {

// No cluster accepts a larger value, so the client rejects one without sending it.
inline constexpr uint64_t kMaxValueBytes = uint64_t{4} << 20U;

// Limits of one batch or transaction: the size of its data, and the number of its keys.
inline constexpr uint64_t kMaxBatchBytes = uint64_t{4} << 20U;
inline constexpr size_t kMaxBatchItems = 1000;

// The most distinct keys of one atomic read. The keys themselves may take up to kMaxBatchBytes.
// Below feature level 11, a read has the limits of a transaction.
inline constexpr size_t kMaxReadKeys = 16'384;

// Limits of the ranges of one snapshot or transaction, and of the keys in those of a transaction.
inline constexpr size_t kMaxRanges = 16;
inline constexpr uint64_t kMaxCheckedKeys = 10'000;

// The longest value in an `if_value` condition.
inline constexpr size_t kMaxIfValueBytes = 4096;

inline constexpr uint32_t kMaxPageEntries = 10'000;
inline constexpr uint32_t kMaxPageBytes = uint32_t{3} << 20U;

// Paths of PEM files. They are read for each new connection, so they may be renewed at any time.
struct Tls {
  std::string ca_file{};    // The trusted CAs. Empty: the system's CAs.
  std::string cert_file{};  // The client certificate for mutual TLS. Needs `key_file`.
  std::string key_file{};
};

// The addresses that a cluster has told for its nodes, as in ClusterStatus.
struct LearnedNodes {
  std::string cluster{};  // The cluster's name.
  Uuid cluster_id{};
  std::vector<std::string> addresses{};

  friend bool operator==(const LearnedNodes&, const LearnedNodes&) = default;
};

struct Options {
  // host:port, [v6]:port or name:port. Endpoints are tried in this order. Concurrent calls also
  // use the addresses that the cluster tells, as far as these lead to it.
  std::vector<std::string> endpoints = {"127.0.0.1:7400"};

  // The time limit for one operation, including connecting and all retries. Zero: no limit.
  Duration timeout = std::chrono::seconds(5);

  // An attempt is abandoned if the node stays silent for this long beyond its usual response time.
  // The limit doubles after each attempt that times out, and is five times as long for a page of a
  // scan and for a transaction with a range check. If it is zero, only `timeout` limits an attempt.
  Duration try_timeout = std::chrono::milliseconds(300);

  // The files for connecting with TLS; nullopt: connect in plaintext.
  std::optional<Tls> tls{};

  // Allows plaintext to addresses other than loopback, which exposes keys and values in transit.
  bool insecure = false;

  // If set, no request is sent to a node of another cluster. Calls fail with WRONG_CLUSTER if the
  // endpoints lead only to others. If not, the client stays in the first cluster that it reaches
  // while one of `endpoints` leads there. README.md says when it follows them to a new id.
  std::optional<Uuid> cluster_id{};

  // Further addresses to try after `endpoints`. One is used only if it leads to the client's
  // cluster, and if `tls` and `insecure` permit it.
  std::optional<LearnedNodes> learned{};

  // Called after each attempt of an operation on keys, before the operation returns. It runs on the
  // caller's thread, or on one of the library for pipelines, calls with many keys, scan iterators
  // and renewals of locks. It must be thread-safe and must not block. Its exceptions are ignored.
  std::function<void(const AttemptInfo&)> on_attempt{};

  // Returns the calling thread's context, such as its current span, for AttemptInfo::context.
  std::function<std::any()> attempt_context{};

  // Only for the copy that writes a standby: its id. See Admin::SetStandby().
  uint64_t copy_id = 0;

  // These calls cannot return the value of a large collection or string of the Redis port. By
  // default a read, scan, watch or mirror that meets one is refused with BAD_REQUEST, field
  // "accepts_parts". If true, it returns the key with an empty value, and the caller must check
  // Entry::has_parts. Calls that ask for no values work either way.
  bool accepts_parts = false;
};

// Here and in the other per-call options, `timeout` overrides Options::timeout.
struct CallOptions {
  std::optional<Duration> timeout{};
};

// Tests of the network for large packets. They write no key.
struct StatusProbe {
  // The node starts to exchange a large message with each member; see NodeStatus::large_ago.
  bool check_paths = false;
  bool is_padded = false;  // The request itself has 16 KiB, which is more than a jumbo frame holds.
};

enum class Consistency : uint8_t {
  kLinearizable,  // The latest committed value.
  kStale,         // The contacted node's applied state. Needs no majority; may be out of date.
};

struct ReadOptions {
  std::optional<Duration> timeout{};
  Consistency consistency = Consistency::kLinearizable;
  std::optional<bool> atomic{};  // For GetMany() and Count(), as in ScanOptions.
};

struct PutManyOptions {
  std::optional<Duration> timeout{};               // The time limit for the write of each key.
  std::optional<std::chrono::milliseconds> ttl{};  // For every key. nullopt: they never expire.
};

struct DeletePrefixOptions {
  std::optional<Duration> timeout{};

  // True: delete all keys in one transaction, or fail. False: scan once, and delete in batches.
  std::optional<bool> atomic{};
};

// The options of a write. The write is applied only if all `if_...` conditions that are set hold.
struct WriteOptions {
  std::optional<Duration> timeout{};

  // Write only if the key has this version. 0: only if the key is absent.
  std::optional<Version> if_version{};

  // To retry a write, the request id of the earlier call. nullopt: the library generates an id.
  std::optional<RequestId> request_id{};

  // Write only if the key has this value. Needs read permission.
  std::optional<std::string> if_value{};

  // True: write only if the key exists. False: only if it is absent.
  std::optional<bool> if_exists{};

  Expiry expiry{};             // When the key expires. Not for Delete().
  IfEnd if_end = IfEnd::kAny;  // A condition on the key's current expiry time. Only for Touch().
};

// The subset of WriteOptions for calls that take no conditions.
struct RepeatOptions {
  std::optional<Duration> timeout{};
  std::optional<RequestId> request_id{};
};

struct AppendOptions {
  std::optional<Duration> timeout{};
  std::optional<RequestId> request_id{};  // As in WriteOptions.
  Expiry expiry{};                        // When the event expires: Ttl() or At().
};

// A range of keys. A key must satisfy every field that is not empty. Keys are compared as bytes.
struct KeyRange {
  std::string prefix{};
  std::string start{};  // Inclusive.
  std::string end{};    // Exclusive.

  friend bool operator==(const KeyRange&, const KeyRange&) = default;
};

// One item of a batch or a transaction. Conditions and expiry are as in WriteOptions.
struct BatchItem {
  enum class Action : uint8_t {
    kWrite,      // Puts `value`, or deletes the key.
    kTouch,      // Like Touch(); takes no value. An absent key counts as a failed condition.
    kCheck,      // Only checks conditions, of which it needs at least one. Needs read permission.
    kIncrement,  // Like Increment() with `by`, but returns no sum. Takes no value.

    // Appends `value` to the event log `key`, and may stand anywhere among the items. Conditions
    // apply to the log's counter. All logs of one call need the same {tag}, and all events of one
    // log the same expiry.
    kAppend,
  };

  std::string key{};
  std::optional<std::string> value{};  // The value to put; nullopt: delete the key.
  std::optional<Version> if_version{};
  std::optional<std::string> if_value{};
  std::optional<bool> if_exists{};
  Expiry expiry{};
  IfEnd if_end = IfEnd::kAny;
  Action action = Action::kWrite;
  int64_t by = 1;  // Only for kIncrement.

  // Makes this item the condition that the range has no key, before the transaction's own writes.
  // Set no other field. Not for Batch(). Needs read permission for the range.
  std::optional<KeyRange> if_empty{};
};

enum class Want : uint8_t {
  kKeys,
  kHeads,  // The key, version, value size and expiry time, but not the value.
  kValues,
  kCount,  // No entries, only their number.
};

struct ScanOptions {
  std::optional<Duration> timeout{};  // The time limit for fetching one page.
  Consistency consistency = Consistency::kLinearizable;
  Want want = Want::kValues;
  uint32_t limit = 0;      // The maximum number of entries per page. 0: 1000.
  uint32_t max_bytes = 0;  // Bytes per page; 0: 1 MiB. A larger entry gets a page of its own.
  std::optional<PartitionId> partition{};  // Scan only this partition.
  // Where to continue: ScanPage::next from the previous page of the same range and partition.
  std::string after{};
  bool reverse = false;    // In descending order. The range means the same.
  std::string snapshot{};  // Snapshot::token(), to read from that snapshot. Empty: the latest keys.

  // Whether the call shows the range as it was at one moment. If this is unset, it does, unless it
  // is stale, has `partition`, or meets a cluster below feature level 11. True: it does, or fails.
  // False: every partition of every page may be of another moment, and no snapshot is needed.
  std::optional<bool> atomic{};
};

class Core;
class Snapshot;
class Transaction;

// Threading: thread-safe. Concurrent calls share one connection. Calls block, but hold no lock
// while they wait for a node.
class Client {
 public:
  // Validates the options and reads the TLS files, or fails with kBadRequest. Does not connect: if
  // the cluster is unreachable, the first call fails.
  static Result<Client> Open(const Options& options);

  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;

  // REQUIRES: no call is in progress.
  ~Client();

  // Returns a client with connections of its own, and with these values for the options of the same
  // names. Unlike Open() it cannot fail, also if the TLS files were pipes or have gone.
  [[nodiscard]] Client With(const std::optional<Uuid>& cluster_id,
                            const std::optional<LearnedNodes>& learned) const;

  // Returns the value of a key. An absent key is not an error: GetAnswer::entry is then nullopt.
  Result<GetAnswer> Get(std::string_view key, ReadOptions options = {}) const;

  // Like Get(), but does not transfer the value.
  Result<ExistsAnswer> Exists(std::string_view key, ReadOptions options = {}) const;

  // Returns once the write is durable and applied. A failed condition is not an error.
  Result<PutAnswer> Put(std::string_view key, std::string_view value,
                        const WriteOptions& options = {}) const;

  // Returns once the deletion is durable and applied. Deleting an absent key writes nothing. A
  // failed condition is not an error: check DeleteAnswer::actual_version.
  Result<DeleteAnswer> Delete(std::string_view key, const WriteOptions& options = {}) const;

  // Adds `by` to a value that is a decimal 64-bit integer. An absent key counts as 0. Refused with
  // BAD_REQUEST, field "value", if the value is not a number or the sum overflows.
  Result<IncrementAnswer> Increment(std::string_view key, int64_t by = 1,
                                    const RepeatOptions& options = {}) const;

  // Like the Increment() above, but with conditions or an expiry. It is a template so that the
  // compiler prefers the other overload when a braced initializer fits both option types.
  template <typename = void>
  Result<IncrementAnswer> Increment(std::string_view key, int64_t by,
                                    const WriteOptions& options) const {
    return IncrementWith(key, by, options);
  }

  // Sets the expiry time of an existing key to `options.expiry`: Ttl(), At(), or unset to never
  // expire. The key keeps its value and gets a new version.
  Result<TouchAnswer> Touch(std::string_view key, const WriteOptions& options) const;

  // Adds an event to the event log with the name `log`, which must contain a {tag}. A log needs no
  // creation, and appends do not conflict with each other. To read a log, see event_log.h.
  Result<AppendAnswer> Append(std::string_view log, std::string_view value,
                              const AppendOptions& options = {}) const;

  // Deletes the events of a log up to the position `through`, the oldest first, and returns their
  // number. Later events keep their positions. After an error some events may be gone, and another
  // call deletes the rest. The timeout applies to each step of up to 2000 events.
  Result<uint64_t> Trim(std::string_view log, uint64_t through, CallOptions options = {}) const;

  // Returns LockOptions::holder of whoever holds the lock (lock.h), or nullopt if it is free.
  Result<std::optional<std::string>> LockHolder(std::string_view key,
                                                CallOptions options = {}) const;

  // Atomically writes distinct keys of one partition. A failed condition is not an error.
  Result<BatchAnswer> Batch(const std::vector<BatchItem>& items,
                            const RepeatOptions& options = {}) const;

  // Like Batch(), but the keys may be in any partitions.
  Result<TransactAnswer> Transact(const std::vector<BatchItem>& items,
                                  const RepeatOptions& options = {}) const;

  // Runs `function`, and commits its writes if nothing that it read has changed. Otherwise it runs
  // `function` again, until the timeout. See transaction.h.
  Result<TransactAnswer> Transact(const std::function<void(Transaction&)>& function,
                                  CallOptions options = {}) const;

  // Finds out what became of a transaction function that failed with kOutcomeUnknown, by sending
  // its commit again. True: its last run is committed, once. False: it is not and never will be, so
  // the function may run again. After an error the outcome is still unknown: call Settle() again.
  Result<bool> Settle(const Error& unknown, CallOptions options = {}) const;

  // Returns up to kMaxReadKeys keys of any partitions as they were at one moment, in the order of
  // `keys`. Values above 4 MiB in total come in several responses, each with its own timeout.
  Result<std::vector<GetAnswer>> Read(const std::vector<std::string>& keys,
                                      CallOptions options = {}) const;

  // Like Read(), but a key that is refused does not fail the others, and more keys take several
  // reads. The keys are read separately, each at its own moment, if `atomic` is false, if the read
  // is stale, or if a cluster below feature level 11 cannot read so much at once. If `atomic` is
  // true, the keys are read by one Read() or not at all.
  [[nodiscard]] std::vector<Result<GetAnswer>> GetMany(const std::vector<std::string>& keys,
                                                       ReadOptions options = {}) const;

  // Puts several keys, which may be in any partitions. The writes are not atomic together. The
  // results are in the order of `entries`. If a key is repeated, only its last value is written,
  // and all its entries get the result of that write.
  [[nodiscard]] std::vector<Result<PutAnswer>> PutMany(
      const std::vector<std::pair<std::string, std::string>>& entries,
      const PutManyOptions& options = {}) const;

  // Deletes several keys, which may be in any partitions. The deletions are not atomic together.
  // The results are in the order of `keys`. The first call opens an internal Pipeline.
  [[nodiscard]] std::vector<Result<DeleteAnswer>> DeleteMany(const std::vector<std::string>& keys,
                                                             CallOptions options = {}) const;

  // Returns one page of the keys in a range, as they were at one moment. Two pages may be of
  // different moments. To read all pages at one moment, see scan.h.
  Result<ScanPage> Scan(const KeyRange& range, const ScanOptions& options = {}) const;

  // Like Scan(), but reads on until it has `count` entries. Only the end of the range gives fewer.
  // ScanPage::next continues behind them, also in another process. If the entries do not fit into
  // one page, the call reads them from a snapshot of its own.
  Result<ScanPage> List(const KeyRange& range, uint64_t count, ScanOptions options = {}) const;

  // Keeps 1 to kMaxRanges ranges as they are at one moment during the call: see snapshot.h. A key
  // that expires during the call may be among them. Writers of the ranges wait meanwhile.
  Result<client::Snapshot> Snapshot(const std::vector<KeyRange>& ranges,
                                    CallOptions options = {}) const;

  // Deletes the keys that begin with `prefix`, which must not be empty, and returns their number.
  // Up to kMaxBatchItems keys are deleted in one transaction. If there are more, or after three
  // conflicts, it deletes in batches until a scan finds the prefix empty, but for at most three
  // scans. After an error some keys may then be gone, and another call deletes the rest. The
  // timeout applies to the transaction, to each page and to each write.
  Result<uint64_t> DeletePrefix(std::string_view prefix, CallOptions options = {}) const {
    return DeletePrefixWith(prefix, {.timeout = options.timeout});
  }

  // This overload is a template for the same reason as that of Increment().
  template <typename = void>
  Result<uint64_t> DeletePrefix(std::string_view prefix, const DeletePrefixOptions& options) const {
    return DeletePrefixWith(prefix, options);
  }

  // Counts the keys that a range has at one moment. Up to kMaxPageEntries keys take one request.
  // More are counted partition by partition in a snapshot. The timeout applies to each request.
  Result<uint64_t> Count(const KeyRange& range = {}, ReadOptions options = {}) const;

  // Waits until every partition has an owner with a majority, also for nodes that are not started
  // yet, and returns how long that took. Fails with the last cause at the timeout, and at once if
  // the client is not authenticated.
  Result<Duration> WaitReady(CallOptions options = {}) const;

  // Returns which nodes hold each partition. Refused with NODE_JOINING until the cluster forms.
  Result<Ring> GetRing(CallOptions options = {}) const;

  // Returns the members as the responding node sees them. A node that is not in a cluster yet is
  // used only if no other endpoint responds.
  Result<ClusterStatus> GetStatus(CallOptions options = {}) const;
  Result<ClusterStatus> ProbeStatus(StatusProbe probe, CallOptions options = {}) const;

  // Returns the identity of a node. Like GetStatus(), it prefers a node that is in a cluster.
  Result<PingAnswer> Ping(CallOptions options = {}) const;

 private:
  friend class Admin;
  friend class EventFollower;
  friend class EventIterator;
  friend class Lock;
  friend class PartitionReader;
  friend class PartsReader;
  friend class PartsWriter;
  friend class RangeReader;
  friend class Watcher;
  friend class Mirror;
  friend class Session;
  friend client::Snapshot;

  explicit Client(std::shared_ptr<Core> core);

  Result<IncrementAnswer> IncrementWith(std::string_view key, int64_t by,
                                        const WriteOptions& options) const;
  Result<uint64_t> DeletePrefixWith(std::string_view prefix,
                                    const DeletePrefixOptions& options) const;

  std::shared_ptr<Core> core_;
};

}  // namespace kvd::client
