// The certificates of this node. They are validated before the node starts, and again whenever
// their files change while it runs.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/log.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/setup/setup.h"
#include "server/security/certificates.h"

namespace kvd::daemon {

// The node's TLS certificates; nullopt if the node uses plaintext.
using MaybeCertificates = std::optional<security::Certificates>;

// The paths of the node's TLS files, and the URI that its certificate must contain.
[[nodiscard]] security::CertificateFiles FilesOf(const config::NodeSettings& node);
[[nodiscard]] std::string UriOf(const config::NodeSettings& node);

// Reads and validates the node's TLS files. Fails with kNoPermission, kNotYet or kConfiguration.
[[nodiscard]] OrFailure<MaybeCertificates> CertificatesOf(const Setup& setup);

// Returns a warning if the host that clients dial is not in the certificate, else nullopt.
[[nodiscard]] std::optional<std::string> WhatClientsRefuse(
    const Setup& setup, const security::Certificates& certificates);

// Polls the certificate files every second. Valid new files are used at once. Invalid ones are
// logged once and ignored. Also warns before a certificate expires.
//
// Owns: the polling thread, from Start() on. Threading: SetFiles() on any thread; Look() only
// before Start().
class CertificateWatch {
 public:
  struct Options {
    security::CertificateFiles files;
    std::string uri;  // The URI that the node's certificate must contain.
    security::Certificates in_effect;
    std::function<void(const security::Certificates&)> use;  // Called on the polling thread.
    std::function<void()> on_valid{};  // Likewise, if changed files are valid. May be empty.
  };

  CertificateWatch(Options options, Logger& logger);

  void Start();

  void SetFiles(security::CertificateFiles files) ABSL_LOCKS_EXCLUDED(mu_);

  // Polls once. Changed files are read only after they have stayed the same for one more poll,
  // because the certificate or the key may still be being written.
  void Look(std::chrono::sys_seconds now) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  // Identifies a version of a file: device, inode, size, times.
  using Stamp = std::array<int64_t, 6>;
  using Stamps = std::array<Stamp, 3>;

  [[nodiscard]] static Stamps StampsOf(const security::CertificateFiles& files);
  [[nodiscard]] security::CertificateFiles files() const ABSL_LOCKS_EXCLUDED(mu_);
  void Run(const std::stop_token& stop);
  void Renew(const security::CertificateFiles& files, std::chrono::sys_seconds now);
  void NoteExpiry(std::chrono::sys_seconds now);

  const std::string uri_;
  const std::function<void(const security::Certificates&)> use_;
  const std::function<void()> on_valid_;
  Logger& logger_;
  mutable absl::Mutex mu_;
  security::CertificateFiles files_ ABSL_GUARDED_BY(mu_);

  // The certificates in use. This member and the four below are used only by Look().
  security::Certificates in_effect_;
  Stamps seen_ = {};
  std::optional<Stamps> checked_;
  std::string broken_;         // The last error that was logged.
  std::string expiry_logged_;  // Identifies the last expiry warning that was logged.

  std::jthread thread_;  // Declared last, so that it is joined before other members are destroyed.
};

}  // namespace kvd::daemon
