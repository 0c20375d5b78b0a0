// Executes the requests of the driver protocol (tests/clients/README.md) with the C++ client.
//
// Threading: thread-safe. Each request runs on a thread of its own, and holds no lock in a call.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/lock.h"
#include "client/mirror.h"
#include "client/pipeline.h"
#include "client/session.h"
#include "client/snapshot.h"
#include "tests/clients/cpp/wire.h"
#include "tests/support/parked_call.h"

namespace kvd::conformance {

class Driver {
 public:
  enum class Mode : uint8_t {
    kPlain,
    kShared,    // Every call of a Client has another beside it, and `increments` uses threads.
    kPipeline,  // A Pipeline does single writes and reads, appends, batches and transactions.
  };

  explicit Driver(Mode mode) : mode_(mode) {}

  // Writes the notes and the answer of `request` to stdout.
  void Serve(const Json& request);

 private:
  using Answer = client::Result<Json>;

  struct RecordedMirror {
    std::mutex mu;  // Guards `updates`, and the opening of `mirror`.
    Json updates = Json::array();
    std::optional<client::Mirror> mirror;
  };

  struct Session {
    client::Client client;
    client::Pipeline pipeline;
    std::shared_ptr<RecordedMirror> mirror{};
    std::unique_ptr<testing::ParkedCall> parked{};
  };

  Answer Execute(const Json& request);
  Answer Open(const Json& request);
  Answer Transfer(const client::Client& client, const Json& request);
  void RunTransfer(client::Transaction& transaction, const Json& request, int run);
  Answer Function(const client::Client& client, const Json& request);
  static Answer OpenMirror(Session& session, const Json& request);
  Answer Scan(client::ScanIterator scan, const Json& request);
  // Sends the note and waits for `proceed`, if the request asks for that after `count` entries.
  void PassGate(const Json& request, uint64_t count);
  Answer KeepSnapshot(const client::Client& client, const Json& request);
  Answer ReadSnapshot(const Json& request);
  Answer KeepKeys(const client::Client& client, const Json& request);
  Answer WriteKeptKey(const Json& request);
  Answer Settle(const client::Client& client, const Json& request);
  Answer WriteGuarded(Session& session, const Json& request);
  Answer Watch(const client::Client& client, const Json& request);
  Answer Follow(const client::Client& client, const Json& request);
  Answer Hold(const client::Client& client, const Json& request);
  const client::Lock& LockOf(const Json& id);
  std::shared_ptr<Session> SessionOf(const Json& request);

  // `cancel` and `proceed` both signal their target.
  void AwaitSignal(const Json& request);
  bool IsCancelled(const Json& request);

  void Write(const Json& request, const char* field, const Json& content);

  const Mode mode_;
  std::mutex output_mu_;
  std::mutex attempts_mu_;
  std::map<std::string, std::vector<Json>> attempts_;  // By client.
  std::mutex mu_;                                      // Guards the members below.
  std::condition_variable signal_;
  std::set<int64_t> signalled_;
  std::set<int64_t> cancelled_;
  std::map<std::string, std::shared_ptr<Session>> sessions_;
  std::map<int64_t, client::Lock> locks_;          // Also released ones, for their guards.
  std::map<int64_t, client::Snapshot> snapshots_;  // Likewise.
  std::map<int64_t, client::Session> key_sessions_;
  std::map<int64_t, client::Error> failed_transfers_;
};

}  // namespace kvd::conformance
