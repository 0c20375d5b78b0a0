#include "client/kvctl/status/probing.h"

#include <filesystem>
#include <future>
#include <string>
#include <system_error>
#include <vector>

#include "client/kvctl/health/node_texts.h"

namespace kvd::kvctl {

std::optional<client::Client> PingAddress(const client::Options& options, const CallBudget& budget,
                                          Probe& probe) {
  const auto begun = std::chrono::steady_clock::now();
  auto at = client::Client::Open(options);
  auto answer = at.ok() ? at->Ping(budget.Left()) : at.error();
  probe.took = std::chrono::steady_clock::now() - begun;
  if (!answer.ok()) {
    probe.error = WithoutAddress(answer.error().message, probe.address);
    probe.is_refused = answer.error().metadata.contains(client::kConnectionRefused);
    probe.has_expired_certificate = answer.error().metadata.contains(client::kCertificateExpired);
    return std::nullopt;
  }
  probe.answer = *std::move(answer);
  return *std::move(at);
}

void ForEachAtOnce(size_t count, const std::function<void(size_t)>& ask) {
  constexpr size_t kAtOnce = 64;  // Limits the open file descriptors.
  for (size_t first = 0; first < count; first += kAtOnce) {
    std::vector<std::future<void>> asked;  // The destructors wait for the answers.
    for (size_t i = first; i < std::min(first + kAtOnce, count); ++i) {
      asked.push_back(std::async(std::launch::async, ask, i));
    }
  }
}

bool CanReadAgain(const std::optional<client::Tls>& tls) {
  const auto is_pipe = [](const std::string& path) {
    std::error_code ignored;
    return std::filesystem::is_fifo(path, ignored);
  };
  return !tls || (!is_pipe(tls->ca_file) && !is_pipe(tls->cert_file) && !is_pipe(tls->key_file));
}

}  // namespace kvd::kvctl
