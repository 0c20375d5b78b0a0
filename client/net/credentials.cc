#include "client/net/credentials.h"

#include <fmt/format.h>
#include <grpcpp/security/credentials.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <utility>

namespace kvd::client {
namespace {

// A system's bundle of all public authorities has about 200 KiB.
constexpr size_t kMaxPemBytes = size_t{16} << 20U;

Error BadFile(std::string message) {
  return {.kind = ErrorKind::kBadRequest, .message = std::move(message)};
}

Result<std::string> ReadPem(const std::string& file) {
  errno = 0;
  std::ifstream in(file, std::ios::binary);
  std::string text;
  std::array<char, 16384> chunk{};
  while (in && text.size() <= kMaxPemBytes) {
    in.read(chunk.data(), chunk.size());
    text.append(chunk.data(), static_cast<size_t>(in.gcount()));
  }
  if (!in.is_open() || in.bad()) {
    return BadFile(fmt::format("read {}: {}", file, std::generic_category().message(errno)));
  }
  if (text.size() > kMaxPemBytes) {
    return BadFile(
        fmt::format("read {}: larger than {} MiB, so it is no certificate or key; name a PEM file",
                    file, kMaxPemBytes >> 20U));
  }
  if (text.find("-----BEGIN ") == std::string::npos) {
    return BadFile(fmt::format("read {}: not a PEM file (no -----BEGIN line)", file));
  }
  return text;
}

// Only regular files are read again. A pipe delivers its content once, and a second read may block.
bool CanBeReadAgain(const std::string& file) {
  std::error_code ignored;
  return file.empty() || std::filesystem::is_regular_file(file, ignored);
}

Result<grpc::SslCredentialsOptions> ReadCredentials(const std::optional<Tls>& tls) {
  if (!tls) return grpc::SslCredentialsOptions();
  if (tls->cert_file.empty() != tls->key_file.empty()) {
    return BadFile("a client certificate needs both its certificate and its key file");
  }

  grpc::SslCredentialsOptions options;
  for (const auto& [file, pem] : {std::pair{&tls->ca_file, &options.pem_root_certs},
                                  std::pair{&tls->cert_file, &options.pem_cert_chain},
                                  std::pair{&tls->key_file, &options.pem_private_key}}) {
    if (file->empty()) continue;
    auto text = ReadPem(*file);
    if (!text.ok()) return text.error();
    *pem = *std::move(text);
  }
  return options;
}

}  // namespace

Result<std::shared_ptr<Credentials>> Credentials::Open(const std::optional<Tls>& tls) {
  auto first = ReadCredentials(tls);
  if (!first.ok()) return first.error();
  return std::make_shared<Credentials>(tls, *std::move(first));
}

Credentials::Grpc Credentials::Current() {
  if (!tls_) return grpc::InsecureChannelCredentials();
  std::optional<grpc::SslCredentialsOptions> fresh;
  if (CanBeReadAgain(tls_->ca_file) && CanBeReadAgain(tls_->cert_file) &&
      CanBeReadAgain(tls_->key_file)) {
    if (auto read = ReadCredentials(tls_); read.ok()) fresh = *std::move(read);
  }
  const absl::MutexLock lock(&mu_);
  if (fresh) last_ = *std::move(fresh);
  return grpc::SslCredentials(last_);
}

}  // namespace kvd::client
