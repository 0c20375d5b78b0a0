#include "tests/bench/versus/contestants.h"

#include <fmt/format.h>

namespace kvd::bench {

LoadedKvd::LoadedKvd(uint64_t records, double seconds) : seconds_(seconds), records_(records) {
  nodes_.Write(records, RecordPut);
}

LoadedEtcd::LoadedEtcd(const Plan& plan) : seconds_(plan.seconds), records_(plan.records) {
  members_.Fill(plan.records, RecordPut);
}

LoadedRedis::LoadedRedis(const Plan& plan, RedisTrio::Indexed indexed)
    : seconds_(plan.seconds), records_(plan.records) {
  servers_.Fill(plan.records, indexed);
}

// The analyser loses sight of what a std::function owns.
// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks)
Contestant LoadedKvd::Under(const std::string& name, Api api, const load::Workload& workload,
                            int callers) {
  const LoadOptions options{.api = api,
                            .work = {workload, records_, seconds_},
                            .endpoints = nodes_.access().endpoints,
                            .outstanding = callers};
  return {name, [options] { return RunLoad(options); }, nodes_.pids()};
}

Contestant LoadedEtcd::Under(const load::Workload& workload, int callers, Route route) {
  const bool to_leader = route == Route::kLeader;
  const auto run = [=, this] {
    return RunLoad(
        {.api = Api::kEtcd,
         .work = {workload, records_, seconds_},
         .endpoints = to_leader ? std::vector{members_.AwaitLeader()} : members_.endpoints(),
         .outstanding = callers});
  };
  return {fmt::format("etcd, {}{}", callers, to_leader ? ", leader" : ""), run, members_.pids()};
}

Contestant LoadedRedis::Under(const std::string& name, const load::Workload& workload,
                              int connections, int pipeline) {
  const Work work{workload, records_, seconds_};
  return {name, [=, this] { return servers_.Run(work, connections, pipeline); }, servers_.pids()};
}
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

}  // namespace kvd::bench
