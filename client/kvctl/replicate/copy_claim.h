// Holds the claim of a running copy in its target, by the rules of copy_claim_rules.h. A thread of
// its own makes the calls, so that they neither delay the copy nor wait for it.
//
// The claim is released when the object is destroyed, and before SIGINT or SIGTERM ends the
// process.
//
// Threading: the methods are confined to the main thread. REQUIRES: no Interruption exists.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "client/admin.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_claim_rules.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/term/interrupt.h"

namespace kvd::kvctl {

class CopyClaimKeeper {
 public:
  // The machine and `state_file` name the copy, so that it replaces its own claim after a crash.
  CopyClaimKeeper(CopyMonitor& monitor, const CopyState& state, const std::string& state_file);

  // Waits until the copy may send a round of writes. Fails with COPY_LOOP. Call it also while there
  // is nothing to write.
  Result<> AwaitTurn();

  // Set this while a stored update is written to a standby. That must be possible without the
  // source, so AwaitTurn() then asks for no claim. A signal waits for up to kFinishUpdateWithin.
  void SetMidUpdate(bool is_mid_update);

 private:
  struct Side {
    client::Admin admin;
    std::optional<client::Error> error{};  // Of the last call.
  };

  void Run(const std::stop_token& stop);
  void Keep(const std::stop_token& stop);
  void Look(const std::stop_token& stop);
  void Renew(const std::stop_token& stop);
  void Release();

  // Returns what `call` gets from the cluster of `side`. nullopt: it has failed, see Side::error.
  template <typename Answer, typename Call>
  std::optional<Answer> Ask(Side& side, const Call& call);

  CopyMonitor& monitor_;
  std::optional<Interruption> interruption_{std::in_place};
  bool may_be_claimed_ = false;  // Not used by the main thread.

  std::mutex mu_;  // Guards the members up to `is_ending_`.
  std::condition_variable_any changed_;
  CopyClaimRules rules_;
  Side source_;
  Side target_;
  std::optional<Failure> loop_;
  bool is_mid_update_ = false;
  bool is_interrupted_ = false;
  bool is_ending_ = false;

  std::jthread thread_;
};

}  // namespace kvd::kvctl
