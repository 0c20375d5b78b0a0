// The world of tests that run whole commands: a fake node, and a console in memory.
//
// Threading: confined to the test.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "client/kvctl/run.h"
#include "client/kvctl/term/console.h"
#include "tests/support/files.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::kvctl {

class MemoryConsole final : public Console {
 public:
  [[nodiscard]] Status WriteOut(std::string_view bytes) override {
    if (full) return MakeStatus(StatusCode::kUnknown, "write standard output: no space left");
    if (closed) return MakeStatus(StatusCode::kCancelled, "write standard output: broken pipe");
    out += bytes;
    if (on_out) on_out();
    return OkStatus();
  }
  [[nodiscard]] Status FinishOut() override {
    return fails_at_close ? MakeStatus(StatusCode::kUnknown, "write standard output: lost")
                          : OkStatus();
  }
  void WriteErr(std::string_view text) override {
    err += text;
    if (on_err) on_err();
  }
  [[nodiscard]] StatusOr<std::string> ReadIn(size_t limit) override {
    std::string bytes = in.substr(0, limit + 1);
    in.erase(0, limit + 1);
    return bytes;
  }
  [[nodiscard]] StatusOr<std::string> ReadSomeOfLine() override {
    return ReadIn(std::min(in.find('\n'), in.size()));
  }
  [[nodiscard]] std::optional<char> AwaitKey(Duration time) override {
    if (!in.empty()) return ReadIn(0)->front();
    std::this_thread::sleep_for(time);
    return std::nullopt;
  }
  [[nodiscard]] StatusOr<std::string> ReadSome() override { return ReadIn(1000); }
  [[nodiscard]] bool has_more_in() const override { return !in.empty(); }
  [[nodiscard]] bool in_is_terminal() const override { return terminal; }
  [[nodiscard]] bool out_is_terminal() const override { return terminal; }
  [[nodiscard]] bool err_is_terminal() const override { return err_terminal; }
  [[nodiscard]] size_t out_columns() const override { return columns; }
  [[nodiscard]] size_t err_columns() const override { return 100; }

  std::string in;
  std::string out;
  std::string err;
  bool terminal = false;  // Standard input and output.
  bool err_terminal = false;
  size_t columns = 80;  // Of standard output, if it is a terminal.
  bool full = false;
  bool closed = false;
  bool fails_at_close = false;
  std::function<void()> on_out;  // After every write to standard output.
  std::function<void()> on_err;  // After every write to standard error.
};

class RunWorld : public ::testing::Test {
 protected:
  ExitCode Do(const std::vector<std::string>& words) {
    console_.out.clear();
    console_.err.clear();
    const auto environment = [&](std::string_view name) -> std::optional<std::string> {
      if (name == "KVCTL_ENDPOINTS") return endpoints_;
      if (name == "TERM") return console_.err_terminal ? "xterm" : "dumb";
      if (name == "USER") return "alice";
      const auto it = variables_.find(name);
      return it == variables_.end() ? std::nullopt : std::optional(it->second);
    };
    return kvctl::Run(words, environment, console_);
  }

  // Standard output of a command that must succeed.
  std::string Out(const std::vector<std::string>& words) {
    EXPECT_EQ(Do(words), ExitCode::kDone) << console_.err;
    return console_.out;
  }

  // The one line of a command that must fail with `code`.
  std::string Err(ExitCode code, const std::vector<std::string>& words) {
    EXPECT_EQ(Do(words), code) << console_.err;
    EXPECT_EQ(std::ranges::count(console_.err, '\n'), 1) << console_.err;
    return console_.err;
  }

  client::FakeKvd node_{{.node = "n1", .nodes = {"n1", "n2"}}};
  std::string endpoints_ = node_.address();
  const testing::TempFolder default_home_;  // For undo records.
  std::map<std::string, std::string, std::less<>> variables_{{"HOME", default_home_.path()}};
  MemoryConsole console_;
};

}  // namespace kvd::kvctl
