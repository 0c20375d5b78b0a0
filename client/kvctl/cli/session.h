// One run of a command: its settings, its streams, the time it has left, and the cluster.
//
// Threading: confined to the main thread.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.h"
#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/cli/failure.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/settings.h"
#include "client/kvctl/term/console.h"
#include "client/pipeline.h"

namespace kvd::kvctl {

// Whether both options connect to the same endpoints in the same way.
[[nodiscard]] bool AreSame(const client::Options& a, const client::Options& b);

// Caches a client::Client or client::Pipeline, and reopens it only if the options have changed.
template <typename Connection>
class Kept {
 public:
  client::Result<std::shared_ptr<Connection>> Open(const client::Options& options) {
    if (connection_ != nullptr && AreSame(options, options_)) return connection_;
    auto opened = Connection::Open(options);
    if (!opened.ok()) return opened.error();
    options_ = options;
    return connection_ = std::make_shared<Connection>(*std::move(opened));
  }

  // Replaces the cached connection by one that was made with `options`.
  void Keep(const client::Options& options, std::shared_ptr<Connection> connection) {
    options_ = options;
    connection_ = std::move(connection);
  }

 private:
  client::Options options_;
  std::shared_ptr<Connection> connection_;
};

// The state that all commands run by one `kvctl shell` share.
struct ShellState {
  Kept<client::Client> client;
  Kept<client::Pipeline> pipeline;

  // The first cluster that each list of endpoints has led to. Later commands are pinned to it.
  std::map<std::vector<std::string>, Uuid> clusters;
  std::function<void()> on_new_cluster;  // May be empty. Called when `clusters` has grown.

  // Whether the last output was a value without a final newline. The next output then adds one.
  bool is_after_value = false;

  // Whether a command claimed the rest of standard input as data, so no more commands are read.
  bool input_is_taken = false;

  uint64_t script_line = 0;  // The script line on which the running command begins; 0: no script.
};

struct FailureStyle {
  bool as_json = false;
  bool colour = false;
};

void ReportFailure(Console& console, const Failure& failure, FailureStyle style);

class Session;

// A function that runs instead of the command named on a command line, with that line's settings.
using Work = std::function<Result<>(Session&)>;

// Runs one command line of `kvctl shell` in this process, and prints its failure, if any. If `work`
// is not empty, it runs instead of the named command.
using Launcher = std::function<ExitCode(ShellState& shell, const std::vector<std::string>& words,
                                        const Work& work)>;

class Session {
 public:
  // Starts the command's timeout. `shell` is the state of the `kvctl shell` that runs the command,
  // or null outside a shell.
  Session(Settings settings, Console& console, ShellState* shell = nullptr, Launcher launcher = {});

  [[nodiscard]] const Settings& settings() const { return settings_; }
  [[nodiscard]] Console& console() { return console_; }
  [[nodiscard]] const Launcher& launcher() const { return launcher_; }
  [[nodiscard]] bool json() const { return settings_.output == Format::kJson; }

  // Opens cluster() for the endpoints of the settings, unless it is open. Sends nothing, except
  // that a shell asks for the id of its cluster until it knows it.
  Result<> Connect();

  // As Connect(), but never sends anything.
  Result<> ConnectWithoutAsking();

  // In a shell that does not know its cluster yet, pins this and all later commands to the one that
  // answers now, if any. Does nothing before Connect(). Fails only if it used up the timeout.
  Result<> PinShell();

  // REQUIRES: Connect() has succeeded.
  [[nodiscard]] const client::Client& cluster() const { return *client_; }

  // Opens a pipeline, for sending many operations at once. The session or its shell owns it.
  Result<client::Pipeline*> OpenPipeline();

  // Adds the nodes in `status` to the endpoints of cluster(), because the current endpoint may
  // stop. Such an address is used only while it leads to the same cluster. Like Pin(), it may
  // replace cluster(), so references to the old one end. Also saves them in Settings::members.
  void Widen(const client::ClusterStatus& status);

  // Asks for the cluster's members and saves them in Settings::members, if that file is due or if
  // `always` is set. Does nothing before Connect(). Errors do not change the command's result.
  void RefreshMembers(bool always);

  // Keeps cluster(), access() and the pipelines that are opened later in the cluster `id`. If the
  // endpoints lead only to others, calls fail with WRONG_CLUSTER. Sends nothing, and may be called
  // before Connect(). A session that is not pinned follows its endpoints to a new id.
  void Pin(const Uuid& id);

  // Pins the session to the cluster that answers now, unless it is pinned. A command that writes
  // or copies many keys calls this first. REQUIRES: Connect() has succeeded.
  Result<> PinHere(std::optional<Duration> timeout);

  // Replaces cluster() and later pipelines by those of a standby's copy. Sends nothing.
  Result<> ActAsCopy(uint64_t copy_id);

  // The options of cluster(), for opening further connections.
  [[nodiscard]] const client::Options& access() const { return access_; }

  // The options for a connection to `address` alone, which is pinned if `id` is set.
  [[nodiscard]] client::Options AccessTo(const std::string& address,
                                         const std::optional<Uuid>& id) const;

  // Restarts the command's timeout, so that waiting for input does not count.
  void StartClock() { started_at_ = std::chrono::steady_clock::now(); }

  // Removes the overall time limit unless the user set one. Each RPC keeps the default timeout.
  void LiftDefaultTimeout() { limited_ = settings_.timeout_given; }

  // Removes the command's time limit even if a timeout was given.
  void LiftTimeout() { limited_ = false; }

  // What is left of the command's timeout, at least 1 ms; nullopt: there is no limit.
  [[nodiscard]] std::optional<Duration> TimeLeft() const;
  [[nodiscard]] bool IsOutOfTime() const;

  // Writes to standard output. On failure the error message ends in `done`, which says what took
  // effect anyway ("the value was written"). A closed pipe is a failure without a message.
  Result<> Print(std::string_view result, std::string_view done = {});
  Result<> PrintUnlessQuiet(std::string_view result, std::string_view done = {}) {
    return settings_.quiet ? Ok() : Print(result, done);
  }

  // As Print(), for the value of a key as it is stored. In a shell, a newline separates it from the
  // next output.
  Result<> PrintValue(std::string_view value);

  // Declares that the rest of standard input is this command's data. `kvctl shell` then does not
  // run that input as commands, even if this command fails before reading it.
  void TakeInput();

  // Whether standard input holds the further commands of a shell.
  [[nodiscard]] bool in_script() const { return shell_ != nullptr && !console_.in_is_terminal(); }

  // Asks on standard output; true if the answer is yes. REQUIRES: settings().may_ask.
  [[nodiscard]] bool Confirm(std::string_view question);

  // The width of the terminal on standard output; kAnyWidth for JSON or without a terminal.
  [[nodiscard]] size_t columns() const;

  // As Print(), with the lines wrapped to the width of the terminal.
  Result<> PrintPage(std::string_view page);

  // Prints the failure of `result`, if any, and returns the exit code. Commands return their
  // failure instead; they call this only for a failure after which they go on.
  ExitCode Report(const Result<>& result);

  // Prints a remark on standard error, except with --quiet or -o json.
  void Note(std::string_view text);

  // Prints a warning on standard error, also with --quiet or -o json.
  void Warn(std::string_view reason, std::string_view message);

  // With --verbose, prints the endpoint, latency, partition and owner of an operation. Also notes
  // whether they suggest that the members have changed.
  void Trace(std::string_view operation, const client::Served& served);

 private:
  void Reopen(client::Options options);
  void ForgetMembersFile(const Status& why);
  [[nodiscard]] std::string AdviceFor(const Failure& failure) const;

  Settings settings_;
  Console& console_;
  std::chrono::steady_clock::time_point started_at_;
  bool limited_ = true;
  client::Options access_;
  ShellState* const shell_;
  const Launcher launcher_;
  std::shared_ptr<client::Client> client_;
  Kept<client::Pipeline> pipeline_;  // Used only outside a shell; a shell has its own pipeline.
};

}  // namespace kvd::kvctl
