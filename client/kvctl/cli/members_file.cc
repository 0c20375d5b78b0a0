#include "client/kvctl/cli/members_file.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <utility>

#include "client/files/file.h"
#include "client/kvctl/term/console.h"
#include "common/machine/host.h"
#include "config/host_port.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kMaxMembersFileBytes = size_t{1} << 20U;
constexpr Duration kRefreshMembersAfter = std::chrono::minutes(10);

// While the first endpoint is down, every answer suggests a change.
constexpr Duration kRefreshSuspectMembersAfter = std::chrono::seconds(1);

// The endpoint with each IP address of its host. A slow name server must not hold up the command.
std::vector<std::string> ResolveEndpoint(const std::string& endpoint) {
  const auto at = config::HostPort::Parse(endpoint);
  if (!at.ok()) return {};
  std::vector<std::string> aliases = {at->ToString()};
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(100);
  const machine::Addresses found = machine::Host(at->host, at->port).Find(deadline);
  if (!found.ok()) return aliases;
  for (const machine::SocketAddress& each : *found) {
    aliases.push_back(config::HostPort{each.ToString(), at->port}.ToString());
  }
  return aliases;
}

}  // namespace

MembersFile::MembersFile(std::string path, std::vector<std::string> endpoints)
    : path_(std::move(path)), known_{.endpoints = std::move(endpoints)} {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path_, error)) return;
  const auto written_at = std::filesystem::last_write_time(path_, error);
  const auto text = ReadFile(path_, kMaxMembersFileBytes);
  auto stored = text.ok() ? ParseKnownMembers(*text) : std::nullopt;
  if (error || !stored || stored->endpoints != known_.endpoints) return;
  known_ = WithoutRepointedNames(*std::move(stored), ResolveEndpoint);
  // A file from the future is old too, or a wrong clock would stop all refreshes.
  age_ = std::chrono::abs(std::filesystem::file_time_type::clock::now() - written_at);
}

void MembersFile::Observe(const client::Served& served, const std::string& first_endpoint) {
  const bool is_new_owner =
      !served.owner.empty() && std::ranges::count(known_.names, served.owner) == 0;
  const bool has_failed_over = !served.endpoint.empty() && served.endpoint != first_endpoint;
  suspects_change_ = suspects_change_ || is_new_owner || has_failed_over;
}

bool MembersFile::IsDue() const {
  return !age_ || *age_ >= (suspects_change_ ? kRefreshSuspectMembersAfter : kRefreshMembersAfter);
}

Status MembersFile::CheckWritable() const {
  std::error_code ignored;
  const auto status = std::filesystem::symlink_status(path_, ignored);
  if (std::filesystem::exists(status) && !std::filesystem::is_regular_file(status)) {
    return MakeStatus(StatusCode::kInvalidArgument, "it is not a regular file");
  }
  const std::string folder = std::filesystem::absolute(path_, ignored).parent_path();
  KVD_RETURN_IF_ERROR(files::MakeFolders(folder, 0700));
  // With the slash, a file in the place of the folder fails too.
  return access((folder + "/").c_str(), W_OK) == 0 ? OkStatus() : files::ErrnoStatus(errno);
}

Status MembersFile::Save(const client::ClusterStatus& status) {
  if (!status.cluster_id || status.nodes.empty()) return OkStatus();
  KVD_RETURN_IF_ERROR(CheckWritable());
  KnownMembers learned = LearnMembers(known_, status, ResolveEndpoint);
  std::error_code error;
  const bool is_same = learned == known_;
  if (is_same) {
    std::filesystem::last_write_time(path_, std::filesystem::file_time_type::clock::now(), error);
  }
  if (!is_same || error) {
    KVD_RETURN_IF_ERROR(files::ReplaceFile(path_, KnownMembersJson(learned),
                                           files::Readers::kByUmask,
                                           fmt::format(".new.{}", getpid())));
  }
  known_ = std::move(learned);
  age_ = Duration::zero();
  return OkStatus();
}

}  // namespace kvd::kvctl
