#include "server/driver/host.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "server/driver/disk_worker.h"

namespace kvd::driver {
namespace {

template <typename T>
std::vector<T>& Collect(std::span<node::Effects> all, std::vector<T> node::Effects::*kind) {
  std::vector<T>& merged = all.front().*kind;
  for (node::Effects& effects : all.subspan(1)) {
    std::ranges::move(effects.*kind, std::back_inserter(merged));
  }
  return merged;
}

void CarryOutOnDisk(std::span<node::Effects> all, Host& host) {
  auto& appends = Collect(all, &node::Effects::appends);
  if (!appends.empty()) host.Write(std::move(appends));
  for (node::Effects& effects : all) {
    if (effects.founding.bind) host.Write(*effects.founding.bind);
    if (effects.founding.store) host.Write(*std::move(effects.founding.store));
    if (effects.incarnations) host.Write(IncarnationsRecord{*std::move(effects.incarnations)});
    if (effects.outvoted) host.Write(OutvotedRecord{*std::move(effects.outvoted)});
  }
  node::DiskJobs& jobs = all.front();
  for (node::Effects& effects : all.subspan(1)) MoveJobs(effects, jobs);
  if (!IsEmpty(jobs)) host.Work(std::move(jobs));
  for (node::Effects& effects : all) {
    for (node::ScanJob& job : effects.scans) host.Scan(std::move(job));
    for (node::EventsJob& job : effects.event_reads) host.Scan(std::move(job));
    for (node::CheckJob& job : effects.checks) host.Check(std::move(job));
  }
  auto& truncations = Collect(all, &node::Effects::truncations);
  if (!truncations.empty()) host.Write(std::move(truncations));
}

}  // namespace

void CarryOut(std::span<node::Effects> all, Host& host, Transport& transport) {
  for (const node::Effects& effects : all) {
    for (const LogLine& line : effects.log) host.Log(line);
  }
  for (const node::Effects& effects : all) {
    if (effects.condemned) return host.OnCondemned(*effects.condemned);
  }
  CarryOutOnDisk(all, host);
  for (node::Effects& effects : all) {
    for (auto& [shard, message] : effects.shard_messages)
      host.SendToShard(shard, std::move(message));
    if (effects.links) transport.SetLinks(*std::move(effects.links));
    for (auto& hello : effects.founding.hellos) transport.SendHello(std::move(hello));
    for (auto& [id, response] : effects.founding.answers) {
      transport.AnswerHello(id, std::move(response));
    }
  }
  auto& updates = Collect(all, &node::Effects::updates);
  if (!updates.empty()) transport.SendUpdates(std::move(updates));
  auto& answers = Collect(all, &node::Effects::answers);
  if (!answers.empty()) transport.AnswerCalls(std::move(answers));
  for (const node::Effects& effects : all) {
    for (const node::StepAnswer& answer : effects.step_answers) host.OnStepAnswer(answer);
  }
  auto& frames = Collect(all, &node::Effects::frames);
  if (!frames.empty()) transport.Send(std::move(frames));
  for (const node::Effects& effects : all) {
    if (effects.removed) host.OnRemoved();
    if (effects.renew) host.OnRenew();
  }
}

}  // namespace kvd::driver
