// One run of kvctl rolling. For each node it does this:
//
//   1. It waits until the node may stop (status/readiness.h).
//   2. It puts the node into maintenance, so that a slow reboot does not get it removed.
//   3. It repeats the check, and runs the command under a supervisor (lock/supervised_command.h).
//   4. It waits until the node has restarted (restart_watch.h) and the cluster is ready.
//   5. It waits until a node of another release has stayed up for a while.
//   6. It ends the maintenance.
//
// The progress is stored after steps 3 and 6. A run that continues thus repeats a command that has
// failed or was interrupted, and goes on with step 4 after one that has succeeded.
//
// Threading: confined to the main thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "client/answers.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/retrier.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/rolling/node_command.h"
#include "client/kvctl/rolling/restart_watch.h"
#include "client/kvctl/rolling/rolling_progress.h"
#include "client/kvctl/rolling/rolling_store.h"
#include "client/kvctl/term/interrupt.h"

namespace kvd::kvctl {

class RollingRun {
 public:
  // `status` is a recent one. The other arguments must outlive this object.
  RollingRun(Session& session, const RollingRequest& request, RollingStore& store,
             const Interruption& interruption, client::ClusterStatus status);

  // Takes over the progress of an unfinished run of the same request, if there is any.
  Result<> Resume();

  // Restarts the nodes that are left. The message of a failure says where the run stands.
  Result<> Run();

  // The signal that has ended the run, and of which kvctl must die too. 0: there was none.
  [[nodiscard]] int signal() const;

 private:
  Result<> RollAll();
  Result<> Roll(const std::string& node);
  Result<bool> NeedsCommand(const std::string& node);
  Result<> Restart(const std::string& node);
  Result<NodeCommand> AwaitTurn(const std::string& node);
  Result<> AwaitCanStop(const std::string& node);
  Result<> RunCommand(const std::string& node, const NodeCommand& command);
  [[nodiscard]] bool StopsSoon(const std::string& node, Duration command_began_at);
  Result<> AwaitReturn(const RollingProgress::Returning& returning);
  Result<> AwaitSettled(const std::string& node, const std::string& former_release);
  Result<> CheckNoRelapse();
  [[nodiscard]] Result<> CheckOneRelease() const;
  [[nodiscard]] std::string ReleaseOf(const std::string& node) const;
  Result<> BeginMaintenance(const std::string& node);
  void EndMaintenance(const std::string& node);
  Result<> Save();
  Result<> PrintDone(const std::string& node, Duration took);

  // Fetches `status_`, and notes in `asked_at_` when it was asked for.
  client::Result<std::monostate> Look(Duration timeout);

  // Returns a Retrier that shows why it waits. It stops at a signal, when the lock is lost, or when
  // `is_overdue` says so, which by default is after the node's timeout.
  [[nodiscard]] Retrier Waiting(std::string what,
                                std::function<bool(Duration now)> is_overdue = {});
  Result<> CheckMayGoOn() const;

  void Say(std::string_view text);
  [[nodiscard]] Duration MaintenanceTime() const;
  [[nodiscard]] Failure WithStanding(Failure failure) const;

  Session& session_;
  const RollingRequest& request_;
  RollingStore& store_;
  const Interruption& interruption_;
  client::ClusterStatus status_;
  Duration asked_at_{};
  RollingProgress progress_;
  RelapseWatch relapses_;
  bool has_begun_ = false;       // Whether this run or the one that it continues ran a command.
  bool in_maintenance_ = false;  // Whether this run has begun a maintenance that it has not ended.
  int forwarded_signal_ = 0;     // A signal that arrived while the command ran.
  std::string current_;          // The node whose turn it is.
};

}  // namespace kvd::kvctl
