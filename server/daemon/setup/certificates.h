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

// nullopt: the node speaks plaintext.
using MaybeCertificates = std::optional<security::Certificates>;

// Where they are, and who the node is to be by them.
[[nodiscard]] security::CertificateFiles FilesOf(const config::NodeSettings& node);
[[nodiscard]] std::string UriOf(const config::NodeSettings& node);

// What is in them; fails with kNoPermission, kNotYet or kConfiguration.
[[nodiscard]] OrFailure<MaybeCertificates> CertificatesOf(const Setup& setup);

// A sentence for whoever may wonder later why clients do not connect: the host they dial is not in
// the certificate. nullopt: it is.
[[nodiscard]] std::optional<std::string> WhatClientsRefuse(
    const Setup& setup, const security::Certificates& certificates);

// Looks at the files every second. What has changed and is good is used at once; what is not is
// said in the log, once, and changes nothing. Says in time when a certificate expires.
//
// Owns: a thread, from Start() on, which looks. Threading: SetFiles() on any thread; Look() only
// before Start().
class CertificateWatch {
 public:
  struct Options {
    security::CertificateFiles files;
    std::string uri;  // Who this node is to be by them.
    security::Certificates in_force;
    std::function<void(const security::Certificates&)> use;  // On the watch's thread.
  };

  CertificateWatch(Options options, Logger& logger);

  void Start();

  // From now on the certificates are in these files.
  void SetFiles(security::CertificateFiles files) ABSL_LOCKS_EXCLUDED(mu_);

  // Looks once. Files that have changed since the last look are left alone until the next one: they
  // may still be being written, and there are two of them.
  void Look(std::chrono::sys_seconds now) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  // What tells one file from the next: device, inode, size, times.
  using Stamp = std::array<int64_t, 6>;
  using Stamps = std::array<Stamp, 3>;

  [[nodiscard]] static Stamps StampsOf(const security::CertificateFiles& files);
  [[nodiscard]] security::CertificateFiles files() const ABSL_LOCKS_EXCLUDED(mu_);
  void Run(const std::stop_token& stop);
  void Renew(const security::CertificateFiles& files, std::chrono::sys_seconds now);
  void NoteExpiry(std::chrono::sys_seconds now);

  const std::string uri_;
  const std::function<void(const security::Certificates&)> use_;
  Logger& logger_;
  mutable absl::Mutex mu_;
  security::CertificateFiles files_ ABSL_GUARDED_BY(mu_);

  // Of whoever looks.
  security::Certificates in_force_;
  Stamps seen_ = {};
  std::optional<Stamps> judged_;
  std::string broken_;       // What was said of it last.
  std::string expiry_said_;  // Likewise.

  std::jthread thread_;  // Ends, and is waited for, before anything else here goes.
};

}  // namespace kvd::daemon
