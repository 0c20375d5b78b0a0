// Clients of a few keys with parts. They edit, replace, touch and delete them, alone and in
// transactions, and fill drafts that they attach early, late or never. They read chosen parts as
// the Redis port does, follow differences as a replication does, and read snapshots and cuts as a
// backup does.
//
// Truth judges the writes, and the reads are compared with it. The state in a cut may be one that
// no log has yet, so each value also begins with a digest of its parts.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/random.h"
#include "server/partition/edit.h"
#include "tests/simulation/actors/transaction_calls.h"
#include "tests/simulation/rules/key_rules.h"

namespace kvd::simulation {

class Editors {
 public:
  Editors(const Surroundings& around, TransactionCalls::Machines& machines, uint64_t seed);

  // No-op unless Swarm::has_parts is set. They ask until Stop().
  void Start();
  void Stop() { stopped_ = true; }

  // Brings the copy of each key up to date. REQUIRES: the cluster is whole.
  void Finish();

  [[nodiscard]] bool is_waiting() const { return calls_.is_waiting(); }
  [[nodiscard]] uint32_t parts_read() const { return parts_read_; }

 private:
  using Then = std::function<void()>;
  struct Reading;

  void ThinkAndAsk();
  void AskSomething(const Then& then);

  [[nodiscard]] node::KeyWrite DrawWrite(const std::string& key);

  // Adds changes to `edit`, and makes them in `state`, whose parts are its base. It may stage
  // the parts in `drafted`.
  [[nodiscard]] node::KeyWrite DrawEdit(node::KeyWrite write, partition::Edit edit, KeyState& state,
                                        const PartStates& drafted = {});
  [[nodiscard]] partition::Lifetime DrawLifetime();
  void Write(const node::KeyWrite& write, const Then& then);
  void FillDraft(const std::string& key, Index draft, KeyState state, const Then& then);

  void GetParts(const std::string& key, const Then& then);
  void Follow(const std::string& key, const Then& then);
  void BackUpFromCut(const std::string& key, const Then& then);
  void BackUp(const std::string& key, const std::string& cut, const Then& then);
  void ReadOn(const std::shared_ptr<Reading>& reading);
  void Judge(const Reading& reading, const node::ScanPage& last);

  [[nodiscard]] PartitionId PartitionOfKey(const std::string& key) const;
  [[nodiscard]] KeyState TrueState(const std::string& key) const;
  void Fail(const std::string& key, const std::string& what) const;

  const Surroundings& around_;
  Random random_;
  TransactionCalls calls_;
  const std::vector<std::string> keys_ = {"p0", "p1", "p2"};
  KeyStates copies_;  // As Follow() has last read them.
  uint64_t last_number_ = 0;
  uint32_t parts_read_ = 0;
  bool stopped_ = false;
};

}  // namespace kvd::simulation
