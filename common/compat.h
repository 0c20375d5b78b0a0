// The code that differs between the supported versions of gRPC, protobuf, abseil and RocksDB. No
// other source file checks a library version. A module only needs to link the libraries whose
// functions it calls.
//
// Threading: thread-safe.
#pragma once

#include <google/protobuf/arena.h>
#include <google/protobuf/stubs/common.h>
#include <grpc/grpc.h>
#include <grpc/grpc_security.h>
#include <grpc/support/log.h>
#include <grpcpp/security/server_credentials.h>

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include "absl/base/config.h"
#include "absl/strings/escaping.h"
#include "common/check.h"
#include "common/log.h"

#if __has_include(<grpcpp/version_info.h>)  // Older gRPC versions lack this header.
#include <grpcpp/version_info.h>
#endif
#define KVD_GRPC_LOGS_BY_ABSEIL (GRPC_CPP_VERSION_MINOR >= 65)
#define KVD_PROTOBUF_LOGS_BY_ABSEIL (GOOGLE_PROTOBUF_VERSION >= 4022000)

#if KVD_GRPC_LOGS_BY_ABSEIL || KVD_PROTOBUF_LOGS_BY_ABSEIL
#include "absl/log/globals.h"
#include "absl/log/initialize.h"
#include "absl/log/log_sink_registry.h"
#endif
#if !KVD_PROTOBUF_LOGS_BY_ABSEIL
#include <google/protobuf/stubs/logging.h>
#endif

namespace kvd::compat {

// REQUIRES: `hex` is an even number of hexadecimal digits.
inline std::string HexToBytes(const std::string& hex) {
#if ABSL_LTS_RELEASE_VERSION >= 20240722
  std::string bytes;
  const bool is_hex = absl::HexStringToBytes(hex, &bytes);
  KVD_CHECK(is_hex, "hexadecimal digits");
  return bytes;
#else
  return absl::HexStringToBytes(hex);
#endif
}

// Creates an empty message. `arena` owns the message and all its fields.
template <typename Message>
Message* NewMessage(google::protobuf::Arena& arena) {
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  return google::protobuf::Arena::Create<Message>(&arena);
#else
  return google::protobuf::Arena::CreateMessage<Message>(&arena);
#endif
}

// rocksdb::DB::Open(). A template, because the client is built without RocksDB's headers.
template <typename Db, typename Options>
auto OpenRocksDb(const Options& options, const std::string& path, std::unique_ptr<Db>& db) {
  if constexpr (requires { Db::Open(options, path, &db); }) {
    return Db::Open(options, path, &db);
  } else {
    Db* opened = nullptr;
    auto status = Db::Open(options, path, &opened);
    db.reset(opened);
    return status;
  }
}

// Wraps credentials of gRPC's C API for use with its C++ API. Takes ownership of `core`.
class CoreServerCredentials final : public grpc::ServerCredentials {
#if GRPC_CPP_VERSION_MINOR >= 63
 public:
  explicit CoreServerCredentials(grpc_server_credentials* core) : ServerCredentials(core) {}
#else
 public:
  explicit CoreServerCredentials(grpc_server_credentials* core) : core_(core) {}
  ~CoreServerCredentials() override {
    grpc_server_credentials_release(core_);
  }

  void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>&) override {
    KVD_UNREACHABLE("callers are known by their certificates only");
  }

 private:
  int AddPortToServer(const std::string& address, grpc_server* server) override {
    return grpc_server_add_http2_port(server, address.c_str(), core_);
  }

  grpc_server_credentials* const core_;
#endif
};

// If GRPC_VERBOSITY is NONE, turns on one of gRPC's tracers, and with it all lines of the level
// INFO and above. Returns whether it did, which it never does from gRPC 1.65 on.
inline bool TraceSilentGrpc([[maybe_unused]] const char* tracer) {
#if KVD_GRPC_LOGS_BY_ABSEIL
  return false;
#else
  gpr_log_verbosity_init();
  if (gpr_should_log(GPR_LOG_SEVERITY_ERROR) != 0) return false;
  grpc_tracer_set_enabled(tracer, 1);
  gpr_set_log_verbosity(GPR_LOG_SEVERITY_INFO);
  return true;
#endif
}

// Has the effect of GRPC_VERBOSITY=DEBUG after gRPC has read its environment.
inline void EnableGrpcDebugLog() {
#if KVD_GRPC_LOGS_BY_ABSEIL
  absl::SetMinLogLevel(absl::LogSeverityAtLeast::kInfo);
  absl::SetVLogLevel("*grpc*/*", 2);
#else
  gpr_set_log_verbosity(GPR_LOG_SEVERITY_DEBUG);
#endif
}

// One line that gRPC or protobuf would print to stderr.
struct LibraryLine {
  bool is_of_protobuf = false;
  bool is_fatal = false;
  LogLevel level = LogLevel::kError;
  std::string_view file;
  int line = 0;
  std::string text;
};

using LibraryLineHandler = void (*)(const LibraryLine&);

namespace internal {

inline std::atomic<LibraryLineHandler> library_line_handler = nullptr;

#if KVD_GRPC_LOGS_BY_ABSEIL || KVD_PROTOBUF_LOGS_BY_ABSEIL
class AbseilSink final : public absl::LogSink {
 public:
  AbseilSink() {
    // Let gRPC apply GRPC_VERBOSITY first. NONE turns abseil's log off, which would also silence
    // protobuf and all fatal messages. In that case, turn it on again and filter in Send().
    grpc_init();
    grpc_is_silent_ = absl::MinLogLevel() == absl::LogSeverityAtLeast::kInfinity;
    if (grpc_is_silent_) absl::SetMinLogLevel(absl::LogSeverityAtLeast::kError);
    absl::InitializeLog();
    absl::SetStderrThreshold(absl::LogSeverityAtLeast::kInfinity);
    absl::AddLogSink(this);
  }

  void Send(const absl::LogEntry& entry) override {
    using enum absl::LogSeverity;
    const std::string_view file(entry.source_filename().data(), entry.source_filename().size());
    const bool is_of_protobuf = file.find("google/protobuf/") != std::string_view::npos;
    const bool is_fatal = entry.log_severity() == kFatal;
    if (grpc_is_silent_ && !is_of_protobuf && !is_fatal) return;
    library_line_handler.load()({.is_of_protobuf = is_of_protobuf,
                                 .is_fatal = is_fatal,
                                 .level = entry.log_severity() >= kError     ? LogLevel::kError
                                          : entry.log_severity() == kWarning ? LogLevel::kWarn
                                                                             : LogLevel::kInfo,
                                 .file = file,
                                 .line = entry.source_line(),
                                 .text = std::string(entry.text_message())});
  }

 private:
  bool grpc_is_silent_ = false;
};
#endif

#if !KVD_PROTOBUF_LOGS_BY_ABSEIL
inline void OnProtobufLine(google::protobuf::LogLevel level, const char* file, int line,
                           const std::string& text) {
  library_line_handler.load()({.is_of_protobuf = true,
                               .is_fatal = level == google::protobuf::LOGLEVEL_FATAL,
                               .file = file,
                               .line = line,
                               .text = text});
}
#endif

#if !KVD_GRPC_LOGS_BY_ABSEIL
inline void OnGrpcLine(gpr_log_func_args* args) {
  library_line_handler.load()({.level = args->severity == GPR_LOG_SEVERITY_ERROR ? LogLevel::kError
                                        : args->severity == GPR_LOG_SEVERITY_INFO
                                            ? LogLevel::kInfo
                                            : LogLevel::kDebug,
                               .file = args->file,
                               .line = args->line,
                               .text = args->message});
}
#endif

}  // namespace internal

// Redirects the log lines of gRPC and protobuf from stderr to `handler`, which runs on any thread.
inline void ForwardLibraryLogs(LibraryLineHandler handler) {
  if (internal::library_line_handler.exchange(handler) != nullptr) return;
#if KVD_GRPC_LOGS_BY_ABSEIL || KVD_PROTOBUF_LOGS_BY_ABSEIL
  // Never freed, because other threads may log until the process ends.
  static auto* const kSink = new internal::AbseilSink;
  (void)kSink;
#endif
#if !KVD_PROTOBUF_LOGS_BY_ABSEIL
  google::protobuf::SetLogHandler(internal::OnProtobufLine);
#endif
#if !KVD_GRPC_LOGS_BY_ABSEIL
  gpr_set_log_function(internal::OnGrpcLine);
#endif
}

}  // namespace kvd::compat
