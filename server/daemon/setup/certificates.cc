#include "server/daemon/setup/certificates.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "server/daemon/process/log_lines.h"
#include "server/runtime/thread_name.h"
#include "server/security/identity.h"

namespace kvd::daemon {
namespace {

using std::chrono::sys_seconds;

sys_seconds Now() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

ExitCode CodeOf(const Status& refused) {
  switch (refused.code()) {
    case StatusCode::kPermissionDenied:
      return kNoPermission;
    case StatusCode::kUnavailable:
      return kNotYet;
    default:
      return kConfiguration;
  }
}

}  // namespace

OrFailure<MaybeCertificates> CertificatesOf(const Setup& setup) {
  if (setup.file.tls.mode == config::TlsMode::kDisabled) return MaybeCertificates();
  auto read = security::ReadCertificates(FilesOf(setup.node), UriOf(setup.node), Now());
  if (read.ok()) return MaybeCertificates(*std::move(read));
  return ExitError{CodeOf(read.status()), Message(read.status())};
}

security::CertificateFiles FilesOf(const config::NodeSettings& node) {
  return {.authorities = node.ca_file, .certificate = node.cert_file, .key = node.key_file};
}

std::string UriOf(const config::NodeSettings& node) {
  return security::NodeUri(node.uri_prefix, node.name);
}

std::optional<std::string> WhatClientsRefuse(const Setup& setup,
                                             const security::Certificates& certificates) {
  const std::string& host = setup.node.address.host;
  if (security::IsValidFor(certificates, host)) return std::nullopt;
  return fmt::format(
      "clients that dial {} will refuse the certificate in {}: add {} to its subject "
      "alternative names",
      host, setup.node.cert_file, host);
}

CertificateWatch::CertificateWatch(Options options, Logger& logger)
    : uri_(std::move(options.uri)),
      use_(std::move(options.use)),
      on_valid_(std::move(options.on_valid)),
      logger_(logger),
      files_(std::move(options.files)),
      in_effect_(std::move(options.in_effect)) {}

void CertificateWatch::Start() {
  thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
}

void CertificateWatch::Run(const std::stop_token& stop) {
  runtime::NameThread("kvd-certs");
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  while (!stop.stop_requested()) {
    Look(Now());
    stopped.wait_for(lock, stop, std::chrono::seconds(1), [] { return false; });
  }
}

security::CertificateFiles CertificateWatch::files() const {
  absl::MutexLock lock(&mu_);
  return files_;
}

void CertificateWatch::SetFiles(security::CertificateFiles files) {
  absl::MutexLock lock(&mu_);
  files_ = std::move(files);
}

CertificateWatch::Stamps CertificateWatch::StampsOf(const security::CertificateFiles& files) {
  Stamps stamps{};
  size_t i = 0;
  for (const std::string* path : {&files.authorities, &files.certificate, &files.key}) {
    Stamp& stamp = stamps.at(i++);
    struct stat info {};
    if (stat(path->c_str(), &info) != 0) continue;
    stamp = {static_cast<int64_t>(info.st_dev),
             static_cast<int64_t>(info.st_ino),
             static_cast<int64_t>(info.st_size),
             info.st_mtim.tv_sec,
             info.st_mtim.tv_nsec,
             info.st_ctim.tv_nsec};
  }
  return stamps;
}

void CertificateWatch::Look(sys_seconds now) {
  const security::CertificateFiles from = files();
  const Stamps stamps = StampsOf(from);
  const bool at_rest = std::exchange(seen_, stamps) == stamps;
  if (at_rest && checked_ != stamps) {
    checked_ = stamps;
    Renew(from, now);
  }
  NoteExpiry(now);
}

void CertificateWatch::Renew(const security::CertificateFiles& files, sys_seconds now) {
  auto read = security::ReadCertificates(files, uri_, now);
  if (!read.ok()) {
    // A certificate that is not valid yet may become valid without a change, so check it again.
    if (read.status().code() == StatusCode::kUnavailable) checked_.reset();
    if (std::exchange(broken_, Message(read.status())) == broken_) return;
    return logger_.Write(ErrorLine("new certificate not used, the old one stays: " + broken_,
                                   {{"expires", security::FormatTime(in_effect_.expires)}}));
  }
  if (on_valid_) on_valid_();
  const bool was_broken = !std::exchange(broken_, "").empty();
  if (*read == in_effect_) {
    if (was_broken) {
      logger_.Write(InfoLine("the files of the certificate are whole again"));
    }
    return;
  }
  in_effect_ = *std::move(read);
  use_(in_effect_);
  logger_.Write(
      InfoLine("new certificate in use", {{"expires", security::FormatTime(in_effect_.expires)}}));
}

void CertificateWatch::NoteExpiry(sys_seconds now) {
  if (!in_effect_.validity().EndsSoon(now)) return;
  const bool over = now >= in_effect_.expires;
  const std::string said = security::FormatTime(in_effect_.expires) + (over ? " over" : "");
  if (std::exchange(expiry_logged_, said) == said) return;
  logger_.Write({over ? LogLevel::kError : LogLevel::kWarn,
                 "daemon",
                 over ? "certificate has expired, nobody connects to this node any more; put a new "
                        "one in its place"
                      : "certificate expires soon; put a new one in its place",
                 {{"expires", security::FormatTime(in_effect_.expires)}}});
}

}  // namespace kvd::daemon
