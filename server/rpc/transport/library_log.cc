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

// When the next protobuf error may be logged, and how many were suppressed since the last one.
std::atomic<steady_clock::rep> silent_until = steady_clock::duration::min().count();
std::atomic<uint64_t> left_out = 0;

void Write(LogLevel level, std::string message, std::vector<LogField> fields) {
  Logger* logger = destination.load();
  if (logger == nullptr) return;
  while (!message.empty() && (message.back() == ' ' || message.back() == '\n')) message.pop_back();
  logger->Write({level, "rpc", std::move(message), std::move(fields)});
}

void OnProtobuf(const compat::LibraryLine& line) {
  const auto now = steady_clock::now().time_since_epoch().count();
  auto until = silent_until.load();
  const auto next = now + steady_clock::duration(std::chrono::seconds(1)).count();
  if (!line.is_fatal && (now < until || !silent_until.compare_exchange_strong(until, next))) {
    ++left_out;
    return;
  }
  Write(line.is_fatal ? LogLevel::kError : LogLevel::kWarn, "protobuf: " + line.text,
        {{"left_out", left_out.exchange(0)}});
}

void OnLine(const compat::LibraryLine& line) {
  if (line.is_of_protobuf) return OnProtobuf(line);
  Write(line.level, "grpc: " + line.text, {{"file", std::string(line.file)}, {"line", line.line}});
}

}  // namespace

LibraryLog::LibraryLog(Logger& logger) {
  KVD_CHECK(destination.exchange(&logger) == nullptr, "a second log for the libraries");
  compat::ForwardLibraryLogs(OnLine);
}

LibraryLog::~LibraryLog() {
  destination = nullptr;
}

}  // namespace kvd::rpc
