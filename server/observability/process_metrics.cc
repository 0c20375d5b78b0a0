#include "server/observability/process_metrics.h"

#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <sstream>
#include <string>
#include <system_error>
#include <vector>

#include "server/observability/metrics_page.h"

namespace kvd::observability {
namespace {

// The fields of /proc/self/stat after the command name, which may contain any character. at() takes
// the field numbers of proc(5), in which the first of these fields is number 3.
struct Stat {
  std::vector<std::string> fields;

  [[nodiscard]] double at(size_t number) const { return std::stod(fields.at(number - 3)); }
};

constexpr size_t kUserTime = 14, kSystemTime = 15, kThreads = 20, kStartTime = 22,
                 kVirtualBytes = 23, kResidentPages = 24;

std::optional<Stat> ReadStat() {
  std::string text;
  std::getline(std::ifstream("/proc/self/stat"), text);
  const size_t name_end = text.rfind(')');
  if (name_end == std::string::npos) return std::nullopt;
  std::istringstream rest(text.substr(name_end + 1));
  Stat stat{{std::istream_iterator<std::string>(rest), {}}};
  if (stat.fields.size() <= kResidentPages - 3) return std::nullopt;
  return stat;
}

// When the machine started, in seconds since 1970.
std::optional<double> MachineBootTime() {
  std::ifstream lines("/proc/stat");
  for (std::string word; lines >> word;) {
    double seconds = 0;
    if (word == "btime" && lines >> seconds) return seconds;
  }
  return std::nullopt;
}

void AddDescriptors(MetricsPage& page) {
  std::error_code error;
  const std::filesystem::directory_iterator open("/proc/self/fd", error);
  if (!error) {
    const auto count = std::distance(begin(open), end(open)) - 1;  // Less the iterator's own fd.
    page.AddGauge("process_open_fds", "Number of open file descriptors.", count);
  }
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  page.AddGauge("process_max_fds", "Maximum number of open file descriptors.", limit.rlim_cur);
}

}  // namespace

ProcessUsage ReadProcessUsage() {
  const auto stat = ReadStat();
  if (!stat) return {};
  const auto ticks = static_cast<double>(sysconf(_SC_CLK_TCK));
  return {.resident_bytes = static_cast<uint64_t>(stat->at(kResidentPages)) * sysconf(_SC_PAGESIZE),
          .user_seconds = stat->at(kUserTime) / ticks,
          .system_seconds = stat->at(kSystemTime) / ticks};
}

void AddProcessMetrics(MetricsPage& page) {
  AddDescriptors(page);
  const auto stat = ReadStat();
  if (!stat) return;
  const auto ticks = static_cast<double>(sysconf(_SC_CLK_TCK));
  page.AddCounter("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.",
                  (stat->at(kUserTime) + stat->at(kSystemTime)) / ticks);
  page.AddGauge("process_resident_memory_bytes", "Resident memory size in bytes.",
                stat->at(kResidentPages) * static_cast<double>(sysconf(_SC_PAGESIZE)));
  page.AddGauge("process_virtual_memory_bytes", "Virtual memory size in bytes.",
                stat->at(kVirtualBytes));
  page.AddGauge("process_threads", "Number of OS threads in the process.", stat->at(kThreads));
  if (const auto boot = MachineBootTime()) {
    page.AddGauge("process_start_time_seconds",
                  "Start time of the process since unix epoch in seconds.",
                  *boot + stat->at(kStartTime) / ticks);
  }
}

}  // namespace kvd::observability
