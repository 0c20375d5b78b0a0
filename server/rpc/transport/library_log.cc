#include "server/rpc/transport/library_log.h"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/check.h"
#include "common/compat.h"

namespace kvd::rpc {
namespace {

using std::chrono::steady_clock;

// Global, because both libraries take a plain function as their log handler.
std::atomic<Logger*> destination = nullptr;

// Whether gRPC speaks only for the sake of its quota's trace.
std::atomic<bool> only_traces_quota = false;

// Lets one line pass in each `pause`.
struct LineThrottle {
  bool Passes() {
    const auto now = steady_clock::now().time_since_epoch().count();
    auto until = silent_until.load();
    const bool passes =
        now >= until && silent_until.compare_exchange_strong(until, now + pause.count());
    if (!passes) ++left_out;
    return passes;
  }

  const steady_clock::duration pause;
  std::atomic<steady_clock::rep> silent_until = steady_clock::duration::min().count();
  std::atomic<uint64_t> left_out = 0;
};

void Write(LogLevel level, std::string message, std::vector<LogField> fields) {
  Logger* logger = destination.load();
  if (logger == nullptr) return;
  while (!message.empty() && (message.back() == ' ' || message.back() == '\n')) message.pop_back();
  logger->Write({level, "rpc", std::move(message), std::move(fields)});
}

void OnQuotaTrace(const compat::LibraryLine& line) {
  static LineThrottle throttle{std::chrono::seconds(10)};
  if (line.text.find("abandon stream") == std::string::npos || !throttle.Passes()) return;
  Write(LogLevel::kWarn,
        "calls are cancelled, because arriving requests take too much memory; let clients send "
        "less at once, or raise limits.max_inflight_bytes",
        {{"left_out", throttle.left_out.exchange(0)}});
}

void OnProtobuf(const compat::LibraryLine& line) {
  static LineThrottle throttle{std::chrono::seconds(1)};
  if (!line.is_fatal && !throttle.Passes()) return;
  Write(line.is_fatal ? LogLevel::kError : LogLevel::kWarn, "protobuf: " + line.text,
        {{"left_out", throttle.left_out.exchange(0)}});
}

void OnLine(const compat::LibraryLine& line) {
  if (line.is_of_protobuf) return OnProtobuf(line);
  if (only_traces_quota) return OnQuotaTrace(line);
  Write(line.level, "grpc: " + line.text, {{"file", std::string(line.file)}, {"line", line.line}});
}

}  // namespace

LibraryLog::LibraryLog(Logger& logger) {
  KVD_CHECK(destination.exchange(&logger) == nullptr, "a second log for the libraries");
  compat::ForwardLibraryLogs(OnLine);
  if (compat::TraceSilentGrpc("resource_quota")) only_traces_quota = true;
}

LibraryLog::~LibraryLog() {
  destination = nullptr;
}

}  // namespace kvd::rpc
