#include "client/kvctl/cli/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/kvctl/term/layout.h"
#include "common/unicode/width.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kShellStays =
    ". A shell stays in the cluster that it first reached; start a new shell to use another";

bool IsYes(std::string answer) {
  absl::AsciiStrToLower(&answer);
  answer.erase(answer.find_last_not_of(" \r\n") + 1);
  return answer == "y" || answer == "yes";
}

}  // namespace

bool AreSame(const client::Options& a, const client::Options& b) {
  const auto files = [](const client::Options& options) {
    const client::Tls tls = options.tls.value_or(client::Tls{});
    return std::tuple(options.tls.has_value(), tls.ca_file, tls.cert_file, tls.key_file);
  };
  return a.endpoints == b.endpoints && a.timeout == b.timeout && a.insecure == b.insecure &&
         files(a) == files(b) && a.cluster_id == b.cluster_id && a.learned == b.learned &&
         a.copy_id == b.copy_id;
}

void ReportFailure(Console& console, const Failure& failure, FailureStyle style) {
  console.WriteErr(style.as_json ? JsonOnTerminal(FailureJson(failure))
                                 : FitForErr(console, FailureText(failure, style.colour)));
}

Session::Session(Settings settings, Console& console, ShellState* shell, Launcher launcher)
    : settings_(std::move(settings)),
      console_(console),
      started_at_(std::chrono::steady_clock::now()),
      access_(settings_.client),
      shell_(shell),
      launcher_(std::move(launcher)) {}

Result<> Session::Connect() {
  if (client_ != nullptr) return Ok();
  KVD_RETURN_IF_ERROR(ConnectWithoutAsking());
  return PinShell();
}

Result<> Session::PinShell() {
  if (shell_ == nullptr || client_ == nullptr || shell_->clusters.contains(access_.endpoints)) {
    return Ok();
  }
  const Result<> pinned = PinHere(TimeLeft());
  if (!pinned.ok()) return IsOutOfTime() ? pinned : Ok();
  shell_->clusters.emplace(access_.endpoints, access_.cluster_id.value_or(Uuid{}));
  shell_->client.Keep(access_, client_);
  if (shell_->on_new_cluster) shell_->on_new_cluster();
  return Ok();
}

Result<> Session::ConnectWithoutAsking() {
  if (shell_ != nullptr && shell_->clusters.contains(access_.endpoints)) {
    Pin(shell_->clusters.at(access_.endpoints));
  }
  if (client_ != nullptr) return Ok();
  Kept<client::Client> own;
  auto opened = (shell_ != nullptr ? shell_->client : own).Open(access_);
  if (!opened.ok()) return opened.error();
  client_ = *std::move(opened);
  return Ok();
}

Result<client::Pipeline*> Session::OpenPipeline() {
  if (shell_ != nullptr) KVD_RETURN_IF_ERROR(Connect());
  auto opened = (shell_ != nullptr ? shell_->pipeline : pipeline_).Open(access_);
  if (!opened.ok()) return opened.error();
  return opened->get();
}

void Session::Widen(const client::ClusterStatus& status) {
  if (!status.cluster_id) return;
  client::LearnedNodes learned{.cluster = status.cluster, .cluster_id = *status.cluster_id};
  for (const client::NodeStatus& node : status.nodes) learned.addresses.push_back(node.address);
  client::Options options = access_;
  options.learned = std::move(learned);
  Reopen(std::move(options));
  if (!settings_.members) return;
  if (const Status saved = settings_.members->Save(status); !saved.ok()) ForgetMembersFile(saved);
}

void Session::RefreshMembers(bool always) {
  constexpr Duration kLimit = std::chrono::seconds(1);
  if (!settings_.members || client_ == nullptr || IsOutOfTime()) return;
  if (!always && !settings_.members->IsDue()) return;
  // Otherwise every command of a user with a read-only home folder would ask in vain.
  Status saved = settings_.members->CheckWritable();
  if (saved.ok()) {
    const auto status =
        client_->GetStatus({.timeout = std::min(TimeLeft().value_or(kLimit), kLimit)});
    if (status.ok()) saved = settings_.members->Save(*status);
  }
  if (!saved.ok()) ForgetMembersFile(saved);
}

void Session::ForgetMembersFile(const Status& why) {
  if (settings_.members && (settings_.is_members_file_named || settings_.verbose)) {
    Warn("LOCAL_FILE", fmt::format("the cluster's members are not saved in {}: {}",
                                   settings_.members->path(), Message(why)));
  }
  settings_.members.reset();
}

void Session::Pin(const Uuid& id) {
  client::Options options = access_;
  options.cluster_id = id;
  Reopen(std::move(options));
}

Result<> Session::PinHere(std::optional<Duration> timeout) {
  if (access_.cluster_id) return Ok();
  const auto ping = client_->Ping({.timeout = timeout});
  if (!ping.ok()) return ping.error();
  if (!ping->cluster_id) {
    return Failure{ExitCode::kRefused, "NODE_JOINING",
                   "the cluster is not founded yet; wait with kvctl wait --ready"};
  }
  Pin(*ping->cluster_id);
  return Ok();
}

Result<> Session::ActAsCopy(uint64_t copy_id) {
  access_.copy_id = copy_id;
  client_.reset();
  return ConnectWithoutAsking();
}

void Session::Reopen(client::Options options) {
  if (AreSame(options, access_)) return;
  access_ = std::move(options);
  if (client_ == nullptr) return;
  client_ = std::make_shared<client::Client>(client_->With(access_.cluster_id, access_.learned));
}

client::Options Session::AccessTo(const std::string& address, const std::optional<Uuid>& id) const {
  client::Options options = settings_.client;
  options.endpoints = {address};
  options.cluster_id = id;
  options.learned.reset();
  return options;
}

std::optional<Duration> Session::TimeLeft() const {
  const Duration timeout = settings_.client.timeout;
  if (!limited_ || timeout == Duration::zero()) return std::nullopt;
  const Duration spent = std::chrono::steady_clock::now() - started_at_;
  // At least 1 ms, because callers pass this on as a timeout, where zero means "no limit".
  return std::max<Duration>(timeout - spent, std::chrono::milliseconds(1));
}

bool Session::IsOutOfTime() const {
  const Duration timeout = settings_.client.timeout;
  return limited_ && timeout != Duration::zero() &&
         std::chrono::steady_clock::now() - started_at_ >= timeout;
}

Result<> Session::Print(std::string_view result, std::string_view done) {
  if (shell_ != nullptr && std::exchange(shell_->is_after_value, false)) {
    (void)console_.WriteOut("\n").ok();  // If this fails, the next write fails and reports it.
  }
  const bool escapes = json() && console_.out_is_terminal();
  const Status written = console_.WriteOut(escapes ? JsonOnTerminal(result) : result);
  if (written.ok()) return Ok();
  if (written.code() == StatusCode::kCancelled) return ExitWith(ExitCode::kError);
  return WithSuffix(LocalFailure(written), done.empty() ? "" : fmt::format("; {}", done));
}

Result<> Session::PrintValue(std::string_view value) {
  Result<> printed = Print(value);
  if (shell_ != nullptr) shell_->is_after_value = true;
  return printed;
}

void Session::TakeInput() {
  if (shell_ != nullptr) shell_->input_is_taken = true;
}

bool Session::Confirm(std::string_view question) {
  if (Report(PrintPage(fmt::format("{} [y/N] ", question))) != ExitCode::kDone) return false;
  const auto answer = console_.ReadSomeOfLine();
  return answer.ok() && IsYes(*answer);
}

size_t Session::columns() const {
  return console_.out_is_terminal() && !json() ? console_.out_columns() : kAnyWidth;
}

Result<> Session::PrintPage(std::string_view page) {
  return Print(Fold(page, columns()));
}

// A refused connection is often the first error that a new user sees. During an outage, though, an
// empty cluster on the port of a dead node would look like lost data.
std::string Session::AdviceFor(const Failure& failure) const {
  if (shell_ != nullptr && HasReason(failure, Reason::kWrongCluster)) {
    return std::string(kShellStays);
  }
  // The file has tied the command to one cluster id, and the endpoints may now lead to a new one.
  const bool is_unreachable = failure.reason == "UNREACHABLE" && settings_.client.cluster_id;
  if ((is_unreachable || HasReason(failure, Reason::kWrongCluster)) && settings_.members &&
      settings_.client.learned) {
    return fmt::format(
        "{}. If the cluster was recovered or founded anew, check the saved endpoints, and delete "
        "{}, which has its former members",
        is_unreachable ? ". Start the nodes that are down" : "", settings_.members->path());
  }
  if (!settings_.tls_context.empty() && failure.metadata.contains(client::kNoTls)) {
    return fmt::format(
        ". The context {0} has such files; if its cluster has no TLS, run kvctl context rm {0}, "
        "and add it again",
        settings_.tls_context);
  }
  if (failure.reason == "UNREACHABLE" && !settings_.unread_cluster_file.empty()) {
    return ". Is kvd running? To try the other nodes too, add --cluster-file " +
           settings_.unread_cluster_file;
  }
  if (failure.reason != "UNREACHABLE" || !failure.metadata.contains(client::kConnectionRefused)) {
    return "";
  }
  if (!settings_.knows_of_cluster && !access_.cluster_id && !access_.learned) {
    return ". Is kvd running? Try: kvd --dev --background";
  }
  return ". Is kvd running there? Start the nodes that are down, or name others with -e or "
         "--context";
}

ExitCode Session::Report(const Result<>& result) {
  if (!result.ok() && !result.status().reason.empty()) {
    const Failure failure = WithSuffix(result.status(), AdviceFor(result.status()));
    ReportFailure(console_, InScript(failure, shell_ != nullptr ? shell_->script_line : 0),
                  {.as_json = json(), .colour = settings_.err_colour});
  }
  return result.exit_code();
}

void Session::Note(std::string_view text) {
  if (settings_.quiet || json()) return;
  console_.WriteErr(FitForErr(console_, fmt::format("kvctl: {}\n", Visible(text))));
}

void Session::Warn(std::string_view reason, std::string_view message) {
  if (json()) return console_.WriteErr(WarningJson(reason, message));
  console_.WriteErr((settings_.animated ? "\r\x1b[K" : "") +
                    FitForErr(console_, fmt::format("kvctl: warning: {}\n", Visible(message))));
}

void Session::Trace(std::string_view operation, const client::Served& served) {
  if (settings_.members) settings_.members->Observe(served, access_.endpoints.front());
  if (!settings_.verbose) return;
  console_.WriteErr(
      Visible(fmt::format("kvctl: {} at {} in {}: partition {}, owner {}, {}", operation,
                          served.endpoint, FormatLatency(served.took), served.partition.value,
                          served.owner, Plural(served.hops, "hop"))) +
      "\n");
}

}  // namespace kvd::kvctl
