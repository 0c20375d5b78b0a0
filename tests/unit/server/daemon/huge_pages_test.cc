#include "server/daemon/process/huge_pages.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

namespace kvd::daemon {
namespace {

// Whether Linux was asked for huge pages in the mapping that holds `byte`.
bool IsAdvised(const char& byte) {
  const auto address = reinterpret_cast<uintptr_t>(&byte);
  std::ifstream mappings("/proc/self/smaps");
  bool is_inside = false;
  for (std::string line; std::getline(mappings, line);) {
    if (is_inside && line.starts_with("VmFlags:")) return line.find(" hg") != std::string::npos;
    uintptr_t begin = 0;
    uintptr_t end = 0;
    char dash = 0;
    std::istringstream range(line);
    if (range >> std::hex >> begin >> dash >> end && dash == '-') {
      is_inside = begin <= address && address < end;
    }
  }
  return false;
}

TEST(HugePagesTest, NewMemoryOfTheHeapAsksForHugePagesIfLinuxHasThem) {
  PreferHugePages();
  const std::vector<char> block((size_t{33} << 20U) + 1, 'x');
  EXPECT_EQ(IsAdvised(block.back()),
            std::filesystem::exists("/sys/kernel/mm/transparent_hugepage"));
}

}  // namespace
}  // namespace kvd::daemon
