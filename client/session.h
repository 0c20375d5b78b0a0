// Keys that live as long as their process, and come back by themselves after an outage.
//
//   auto session = kvd::client::Session::Open(*client, {.ttl = 10s});
//   if (!session.ok()) return Complain(session.error());
//   const auto put = session->Put("services/http/{i1}", address);
//
// A thread renews the keys after each third of the TTL, in each partition independently. Keys of
// one partition, such as those of one {tag}, are renewed together. A session never prolongs or
// deletes what somebody else has written.
//
// A session has at most 1000 keys and 4 MiB. It needs write permission for them, and may need read
// permission after an outage, or when others change many of them. It shares the connections of a
// Client, and may outlive that Client.
//
// Threading: thread-safe. Owns a thread, on which the callbacks run. They delay the renewals, and
// must neither close nor destroy the session. None runs after Close().
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "client/client.h"
#include "client/result.h"

namespace kvd::client {

struct SessionOptions {
  // How long the keys outlive a dead process. Should be several times the duration of a failover.
  std::chrono::milliseconds ttl = std::chrono::seconds(10);

  // Somebody else has written or deleted the key, so it is no longer of the session.
  std::function<void(const std::string& key)> on_dropped{};

  // The key had expired in an outage, and the session has put it again.
  std::function<void(const std::string& key)> on_restored{};

  // A renewal has failed. The session keeps trying.
  std::function<void(const Error& error)> on_error{};
};

class SessionKeeper;

class Session {
 public:
  // Sends no request yet.
  static Result<Session> Open(const Client& client, SessionOptions options = {});

  Session(Session&&) noexcept;
  Session& operator=(Session&&) noexcept;

  // Calls Close().
  ~Session();

  // Writes the key, whatever it has, and keeps it alive. After kOutcomeUnknown, here and in
  // Delete(), the session repeats the write until it knows the outcome.
  Result<std::monostate> Put(std::string_view key, std::string_view value,
                             CallOptions options = {}) const;

  // Claims the key: like Put(), but returns false and writes nothing if the key exists, even as a
  // key of this session. A claim can be lost in an outage, so it does not replace a Lock. After
  // kOutcomeUnknown, the session keeps the key only if it learns that its own write created it.
  // Call Delete() to give up such a claim.
  Result<bool> PutIfAbsent(std::string_view key, std::string_view value,
                           CallOptions options = {}) const;

  // Returns false, and deletes nothing, if the key is not of the session.
  Result<bool> Delete(std::string_view key, CallOptions options = {}) const;

  // Deletes the session's keys. After an error some remain until their TTL is over. Further calls
  // do nothing, and writes fail with kBadRequest.
  Result<std::monostate> Close(CallOptions options = {});

 private:
  explicit Session(std::unique_ptr<SessionKeeper> keeper);

  std::unique_ptr<SessionKeeper> keeper_;
};

}  // namespace kvd::client
