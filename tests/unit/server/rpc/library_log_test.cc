// The libraries speak, and the log has it.

#include "server/rpc/transport/library_log.h"

#include <gmock/gmock.h>
#include <grpc/grpc.h>
#include <grpc/grpc_security.h>
#include <grpc/support/log.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "google/rpc/status.pb.h"

namespace kvd::rpc {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class Lines final : public Logger {
 public:
  void Write(const LogLine& line) override {
    const absl::MutexLock lock(&mu_);
    lines_.push_back(line);
  }

  std::vector<LogLine> Take() {
    const absl::MutexLock lock(&mu_);
    return std::exchange(lines_, {});
  }

 private:
  absl::Mutex mu_;
  std::vector<LogLine> lines_ ABSL_GUARDED_BY(mu_);
};

auto IsLine(LogLevel level, const std::string& library, const std::string& text) {
  return AllOf(Field(&LogLine::level, level), Field(&LogLine::room, "rpc"),
               Field(&LogLine::message, AllOf(StartsWith(library + ": "), HasSubstr(text))));
}

void ProvokeProtobuf() {
  EXPECT_FALSE(google::rpc::Status().ParseFromString("\x12\x01\xff"));  // Its message is no text.
}

void ProvokeGrpc() {
  EXPECT_EQ(grpc_ssl_server_credentials_create_with_options(nullptr), nullptr);
}

// One test, because protobuf gets one line a second, and no test waits for the next.
TEST(LibraryLogTest, WhatTheLibrariesSayIsALineAndAFloodIsOneLine) {
  Lines lines;
  gpr_log_verbosity_init();
  {
    const LibraryLog log(lines);
    for (int i = 0; i < 3; ++i) ProvokeProtobuf();
    EXPECT_THAT(lines.Take(), ElementsAre(IsLine(LogLevel::kWarn, "protobuf", "invalid UTF-8")));

    ProvokeGrpc();
    EXPECT_THAT(lines.Take(), Contains(IsLine(LogLevel::kError, "grpc", "Invalid options")));
  }
  ProvokeGrpc();
  EXPECT_THAT(lines.Take(), IsEmpty());
}

}  // namespace
}  // namespace kvd::rpc
