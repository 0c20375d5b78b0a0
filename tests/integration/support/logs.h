// What nodes log. A thread of its own writes a node's lines, so a line may come later than the
// event that it reports: wait for it, unless the node has ended.
#pragma once

#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/files.h"

namespace kvd::testing {

// Waits until `file` has `text`.
[[nodiscard]] inline ::testing::AssertionResult Logs(const std::filesystem::path& file,
                                                     const std::string& text) {
  if (Eventually([&] { return ReadWholeFile(file).find(text) != std::string::npos; })) {
    return ::testing::AssertionSuccess();
  }
  return ::testing::AssertionFailure() << "the log is:\n" << ReadWholeFile(file);
}

[[nodiscard]] inline ::testing::AssertionResult Logs(const Cluster& cluster, int node,
                                                     const std::string& text) {
  return Logs(cluster.log_path(node), text);
}

}  // namespace kvd::testing
