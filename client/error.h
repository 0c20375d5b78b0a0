// Why an operation of the client library failed. Programs should switch over `kind`, which states
// what is known about the operation's effect. The other fields are for people and logs.
//
// Threading: no shared state.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>

#include "client/request_id.h"
#include "common/clock.h"
#include "common/refusal.h"

namespace kvd::client {

// Gets no further enumerators, because they would break the switches of programs.
enum class ErrorKind : uint8_t {
  kBadRequest,      // The options or arguments are invalid. Nothing was sent.
  kUnreachable,     // No endpoint could be reached. Nothing was sent.
  kRefused,         // A node refused; see Error::reason. Nothing was applied.
  kTimedOut,        // A read got no response in time, or a write was not begun in time.
  kOutcomeUnknown,  // A write may or may not have been applied, or may still be applied.
  kFault,           // A node sent an invalid response. Nothing was applied.
};

// Returns a name for logs, such as "refused".
[[nodiscard]] std::string_view KindName(ErrorKind kind);
std::ostream& operator<<(std::ostream& out, ErrorKind kind);

// Keys of Error::metadata that are present if no endpoint answered, and one failed for this cause.
inline constexpr char kConnectionRefused[] = "connection_refused";
inline constexpr char kCertificateExpired[] = "certificate_expired";
inline constexpr char kNoTls[] = "no_tls";  // The client uses TLS, and the node does not.

struct UnsettledCommit;

struct Error {
  ErrorKind kind = ErrorKind::kFault;

  // The node's reason. Always set with kRefused, and sometimes with kOutcomeUnknown.
  std::optional<Reason> reason{};

  // One sentence: what failed, why, and what to do. May contain escaped keys.
  std::string message{};

  // Details such as "limit", "partition" and "owner", listed per reason in errors.md. With
  // kOutcomeUnknown also "request_id", for RequestId::Parse().
  std::map<std::string, std::string> metadata{};

  // How long the node suggests waiting before a retry.
  std::optional<Duration> retry_after{};

  // The endpoint that responded or broke the connection; empty if none was reached.
  std::string endpoint{};

  // True if the cause was a timeout, rather than a refusal or a broken connection.
  bool timed_out = false;

  // Set if Client::Settle() can find out the outcome of a transaction function.
  std::shared_ptr<const UnsettledCommit> commit{};
};

// Whether the cluster or the way to it is out of service, so that the same call may succeed later.
[[nodiscard]] bool IsOutage(const Error& error);

// The id under which to repeat a write that was sent with `used` and has failed. nullopt: no
// attempt can be applied any more, so the write may take a new id.
[[nodiscard]] std::optional<RequestId> IdForRetry(const Error& error,
                                                  const std::optional<RequestId>& used);

// Whether a lock of Transaction::Require() is not held. The error is kRefused with BAD_REQUEST, and
// its metadata "lost_lock" is the lock's key.
[[nodiscard]] bool IsLockLost(const Error& error);

}  // namespace kvd::client
